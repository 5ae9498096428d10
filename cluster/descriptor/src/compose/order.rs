//! The order in which nodes start: `depends_on`. A descriptor can only start the first node before the others.

use super::remarks::Remarks;
use super::service::{Condition, Service};

/// Finds the first node: the one for which all others wait, if there is one.
pub fn first(nodes: &[Service]) -> Option<usize> {
    let is_first = |node: &Service| {
        let mut others = nodes.iter().filter(|other| other.name != node.name);
        others.all(|other| waits_for(other, &node.name, nodes).is_some())
    };
    let first = nodes.iter().position(is_first);
    first.or((!nodes.is_empty()).then_some(0))
}

/// Whether all other nodes wait until the first is healthy. Says which order is lost.
pub fn first_starts_alone(nodes: &[Service], remarks: &mut Remarks) -> bool {
    let (first, others) = nodes.split_first().expect("there are nodes");
    let is_after = |node: &Service| waits_for(node, &first.name, nodes) == Some(Condition::Healthy);
    let starts_alone = !others.is_empty() && others.iter().all(is_after);
    for node in others {
        let is_lost = |(name, condition): &(&String, &Condition)| {
            let is_kept = starts_alone && **name == first.name;
            **condition == Condition::Healthy && !is_kept && nodes.iter().any(|other| other.name == **name)
        };
        if let Some((other, _)) = node.starts_after.iter().find(is_lost) {
            let remark = format!(
                "{} does not wait until {other} is healthy: only the first node can start before the others",
                node.name
            );
            remarks.add(node.line_of("depends_on"), remark);
        }
    }
    starts_alone
}

/// The condition under which a service starts after another, also by way of others.
fn waits_for(service: &Service, leader: &str, services: &[Service]) -> Option<Condition> {
    let mut found = None;
    let mut seen = vec![service.name.as_str()];
    let mut next = vec![service];
    while let Some(service) = next.pop() {
        match service.starts_after.get(leader) {
            Some(Condition::Healthy) => return Some(Condition::Healthy),
            condition => found = found.or(condition.copied()),
        }
        let is_next = |other: &&Service| service.starts_after.contains_key(&other.name);
        for other in services.iter().filter(is_next) {
            if !seen.contains(&other.name.as_str()) {
                seen.push(&other.name);
                next.push(other);
            }
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::path::Path;

    fn service(name: &str, after: &[(&str, Condition)]) -> Service {
        let after = after
            .iter()
            .map(|(name, condition)| ((*name).to_owned(), *condition));
        Service {
            name: name.to_owned(),
            starts_after: after.collect(),
            ..Service::default()
        }
    }

    #[test]
    fn nodes_wait_by_way_of_others() {
        let nodes = [
            service("a", &[]),
            service("b", &[("a", Condition::Healthy)]),
            service("c", &[("b", Condition::Healthy)]),
        ];
        let mut remarks = Remarks::default();
        assert_eq!(first(&nodes), Some(0));
        assert!(first_starts_alone(&nodes, &mut remarks));
        let text = remarks.text(Path::new("x"));
        assert!(text.contains("c does not wait until b is healthy"), "{text}");
        assert!(!text.contains("until a is healthy"), "{text}");
        let circle = [
            service("a", &[("b", Condition::Started)]),
            service("b", &[("a", Condition::Started)]),
        ];
        assert_eq!(first(&circle), Some(0));
        assert!(!first_starts_alone(&circle, &mut remarks));
    }
}
