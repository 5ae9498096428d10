//! Programs that run beside each node, such as sentinels: `[[node.also]]` of a descriptor.

use super::merge::Merge;
use super::recipe::{Recipe, unique};
use super::remarks::Remarks;
use super::same_image::short_name;
use super::service::Service;
use super::template::Nodes;
use super::words::Words;
use std::collections::BTreeMap;

#[derive(Debug)]
pub struct Companion {
    pub name: String,
    pub command: Vec<String>,
    pub env: BTreeMap<String, String>,
}

impl Recipe {
    /// Adds the program of these services. `image` is the name of their image.
    pub fn add_companion(&mut self, services: &[Service], image: &str, remarks: &mut Remarks) {
        let names: Vec<String> = services.iter().map(|service| service.name.clone()).collect();
        let mut nodes = Nodes::new(&names);
        if names.len() == self.nodes.len() {
            nodes.nodes = &self.nodes;
        }
        let mut merge = Merge {
            nodes,
            services,
            remarks,
        };
        let env = merge.same_env();
        let entrypoint = merge.entrypoint().unwrap_or_default();
        let command = merge.command().ok().and_then(Words::of_all);
        let files = merge.files();
        let (first, line) = (&services[0], services[0].line);
        let mut leave_out = |reason| remarks.add(line, format!("{} is left out: {reason}", names.join(", ")));
        let Some(command) = command else {
            return leave_out("the commands differ by more than names and numbers");
        };
        let command = [entrypoint, command].concat();
        if command.is_empty() {
            return leave_out("it has no command of its own");
        }
        let command = with_program(command, first, image, remarks);
        let is_plain = |c: &char| c.is_ascii_lowercase() || c.is_ascii_digit();
        let program = command[0].rsplit('/').next().unwrap_or_default();
        let name = if first.name.contains("sentinel") {
            "sentinel"
        } else {
            program
        };
        let mut name: String = name.chars().filter(is_plain).take(20).collect();
        if name.is_empty() || self.companions.iter().any(|other| other.name == name) {
            name = format!("{name}-{}", self.companions.len() + 1)
                .trim_matches('-')
                .to_owned();
        }
        if services.len() != self.nodes.len() {
            let remark = format!(
                "each of the {} nodes runs a {name}, not {} of them",
                self.nodes.len(),
                services.len()
            );
            remarks.add(line, remark);
        }
        remark_settings(first, remarks);
        self.volumes = unique(
            self.volumes
                .iter()
                .chain(services.iter().flat_map(|service| &service.volumes)),
        );
        self.add_files(files);
        self.companions.push(Companion { name, command, env });
    }
}

/// Says which settings of the nodes also apply to a program that runs in them.
pub fn remark_settings(service: &Service, remarks: &mut Remarks) {
    for key in service.settings.keys() {
        let remark = format!("{key} of {} is left out: it runs like the nodes", service.name);
        remarks.add(service.line_of(key), remark);
    }
}

/// Puts the program before the arguments of a service whose image has it as its entrypoint.
pub fn with_program(
    words: Vec<String>,
    service: &Service,
    image: &str,
    remarks: &mut Remarks,
) -> Vec<String> {
    let is_argument = words[0] == "init" || words[0].starts_with('-');
    if service.entrypoint.is_some() || !is_argument {
        return words;
    }
    let program = short_name(image).to_owned();
    let remark = format!(
        "the program of {} is taken to be {program}, after its image; check that",
        service.name
    );
    remarks.add(service.line_of("command"), remark);
    [vec![program], words].concat()
}
