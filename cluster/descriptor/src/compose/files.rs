//! Merges the mounted files of nodes. Those of single nodes can have the same purpose under different paths, such as
//! `server1.json` and `server2.json`.

use super::merge::Merge;
use super::recipe::File;
use super::service::Service;
use super::template::{Merged, Nodes, literal};
use std::collections::BTreeMap;

impl Merge<'_> {
    /// The files of the nodes. Those that a descriptor cannot express become remarks.
    pub fn files(&mut self) -> Vec<File> {
        let services = self.services;
        let mut counts: BTreeMap<&String, usize> = BTreeMap::new();
        for path in services.iter().flat_map(|service| service.files.keys()) {
            *counts.entry(path).or_default() += 1;
        }
        let is_own = |path: &String| services.len() > 1 && counts[path] == 1;
        let mut files = Vec::new();
        for path in counts.keys().filter(|path| !is_own(path)) {
            self.add_shared(path, &mut files);
        }
        let own: Vec<Vec<&String>> = services
            .iter()
            .map(|service| service.files.keys().filter(|path| is_own(path)).collect())
            .collect();
        self.add_own(&own, &mut files);
        files
    }

    /// Adds a file that several nodes have, or the only one.
    fn add_shared(&mut self, path: &str, files: &mut Vec<File>) {
        let texts: Vec<Option<&str>> = self
            .services
            .iter()
            .map(|service| service.files.get(path).map(String::as_str))
            .collect();
        let mut add = |text: Option<String>, nodes: Option<&'static str>| {
            files.extend(text.map(|text| File {
                path: path.to_owned(),
                text,
                nodes,
            }));
        };
        match self.nodes.optional_text(&texts) {
            Merged::All(text) => add(Some(text), None),
            Merged::Roles { first, others } => {
                add(first, Some("first"));
                add(others, Some("others"));
            }
            Merged::Different => {
                let with_file = |service: &&Service| service.files.contains_key(path);
                let service = self.services.iter().find(with_file).unwrap_or(&self.services[0]);
                let remark = format!(
                    "{path} is left out: it differs between the nodes by more than names and numbers; mount the same \
                     file into all of them"
                );
                self.remarks.add(service.line_of("volumes"), remark);
            }
        }
    }

    /// Adds the files that only one node has. `own` are their paths for each node.
    fn add_own(&mut self, own: &[Vec<&String>], files: &mut Vec<File>) {
        let services = self.services;
        if let Some(merged) = merge(self.nodes, services, own, None) {
            return files.extend(merged);
        }
        files.extend(own[0].iter().map(|path| File {
            path: (*path).clone(),
            text: literal(&services[0].files[*path]),
            nodes: Some("first"),
        }));
        match merge(self.nodes.others(), &services[1..], &own[1..], Some("others")) {
            Some(merged) => files.extend(merged),
            None => {
                for (service, paths) in services[1..].iter().zip(&own[1..]) {
                    self.remark_own(service, paths);
                }
            }
        }
    }

    fn remark_own(&mut self, service: &Service, paths: &[&String]) {
        for path in paths {
            let remark = format!(
                "{path} is left out, since only {} has it; mount the same file into all nodes",
                service.name
            );
            self.remarks.add(service.line_of("volumes"), remark);
        }
    }
}

/// Merges the files at the same places of the lists. `None` if their paths or texts have nothing in common.
fn merge(
    names: Nodes<'_>,
    services: &[Service],
    own: &[Vec<&String>],
    nodes: Option<&'static str>,
) -> Option<Vec<File>> {
    let count = own.first()?.len();
    if own.iter().any(|paths| paths.len() != count) {
        return None;
    }
    let file = |place: usize| {
        let paths: Vec<&str> = own.iter().map(|paths| paths[place].as_str()).collect();
        let texts = services.iter().zip(&paths);
        let texts: Vec<&str> = texts
            .map(|(service, path)| service.files[*path].as_str())
            .collect();
        Some(File {
            path: names.text(&paths)?,
            text: names.text(&texts)?,
            nodes,
        })
    };
    (0..count).map(file).collect()
}
