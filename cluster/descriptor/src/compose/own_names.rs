//! Names of the nodes. A service can have several: its own, `container_name`, `hostname` and those in networks.

use super::hosts;
use super::service::Service;
use crate::check_node_name;
use std::collections::{BTreeMap, BTreeSet};

/// Names the nodes as they call themselves in their configuration, such as `--name=db-a`. Others refer to them by
/// these names, too. Returns such names that a node cannot have, with the nodes.
pub fn adopt(nodes: &mut [Service]) -> BTreeMap<String, String> {
    let own = nodes.iter().map(|node| node.name.as_str()).collect::<Vec<_>>();
    if nodes.len() < 2 || call_themselves(nodes, &own) {
        return BTreeMap::new();
    }
    let count = nodes.iter().map(|node| node.aliases.len()).min().unwrap_or(0);
    for place in 0..count {
        let names: Vec<String> = nodes.iter().map(|node| node.aliases[place].clone()).collect();
        let shown: Vec<&str> = names.iter().map(String::as_str).collect();
        if !call_themselves(nodes, &shown) {
            continue;
        }
        if names.iter().any(|name| check_node_name(name).is_err()) {
            return names
                .into_iter()
                .zip(nodes.iter().map(|node| node.name.clone()))
                .collect();
        }
        for (node, name) in nodes.iter_mut().zip(names) {
            node.aliases[place] = std::mem::replace(&mut node.name, name);
        }
        return BTreeMap::new();
    }
    BTreeMap::new()
}

/// Whether there is a variable or a word of the command in which each node has its own name, and no other.
fn call_themselves(nodes: &[Service], names: &[&str]) -> bool {
    let distinct: BTreeSet<&&str> = names.iter().collect();
    let is_own = |text: Option<&String>, own: &str| {
        text.is_some_and(|text| {
            let has = |name: &&&str| hosts::has_word(text, name);
            hosts::has_word(text, own) && names.iter().filter(has).count() == 1
        })
    };
    let everywhere = |text_of: &dyn Fn(&Service) -> Option<&String>| {
        let mut nodes = nodes.iter().zip(names);
        nodes.all(|(node, name)| is_own(text_of(node), name))
    };
    let words = nodes[0].words().count();
    distinct.len() == names.len()
        && ((0..words).any(|place| everywhere(&|node| node.words().nth(place)))
            || nodes[0]
                .env
                .keys()
                .any(|name| everywhere(&|node| node.env.get(name))))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn nodes(aliases: [&str; 2]) -> Vec<Service> {
        let node = |(name, alias): (&str, &str)| Service {
            name: name.to_owned(),
            aliases: vec![alias.to_owned()],
            command: shlex::split(&format!("db --me={alias} --all={},{}", aliases[0], aliases[1])),
            ..Service::default()
        };
        ["one", "two"].into_iter().zip(aliases).map(node).collect()
    }

    #[test]
    fn nodes_have_the_names_that_they_use() {
        let mut used = nodes(["db-a", "db-b"]);
        assert!(adopt(&mut used).is_empty());
        assert_eq!(
            (used[1].name.as_str(), used[1].aliases[0].as_str()),
            ("db-b", "two")
        );
        let mut dotted = nodes(["a.db", "b.db"]);
        let names = adopt(&mut dotted);
        assert_eq!((names["a.db"].as_str(), dotted[0].name.as_str()), ("one", "one"));
        let mut same = nodes(["db", "db"]);
        assert!(adopt(&mut same).is_empty());
        assert_eq!(same[0].name, "one");
    }
}
