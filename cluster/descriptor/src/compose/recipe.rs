//! How to start a node, from the services that become nodes: what they have in common, with variables for
//! what differs.
//!
//! Read next: `merge`, `companion` for further programs, `setup`.

use super::choice::Cluster;
use super::companion::Companion;
use super::health::Health;
use super::merge::Merge;
use super::remarks::Remarks;
use super::service::{self, Service};
use super::template::Nodes;
use super::words::Words;
use super::{hosts, own_names};
use crate::ROLE_NAMES;
use crate::{FILES_MAX, PORTS_MAX, check_node_name};
use anyhow::{Result, anyhow};
use std::collections::BTreeMap;

/// The values of a descriptor. Commands, variables and files are templates.
#[derive(Debug, Default)]
pub struct Recipe {
    pub nodes: Vec<String>,
    /// Further names of nodes.
    pub aliases: BTreeMap<String, String>,
    pub entrypoint: Option<Vec<String>>,
    pub command: Words,
    pub env: BTreeMap<String, String>,
    /// What all nodes but the first have in addition.
    pub env_of_others: BTreeMap<String, String>,
    pub setup: Vec<String>,
    /// The text for each node in `{peers}`, separated by spaces.
    pub peers: Option<String>,
    /// `user`, `stop_signal` and `working_dir`.
    pub settings: BTreeMap<&'static str, String>,
    pub volumes: Vec<String>,
    pub ports: Vec<u16>,
    /// Whether the others start when the first node is ready.
    pub first_starts_alone: bool,
    pub health: Option<Health>,
    pub companions: Vec<Companion>,
    pub files: Vec<File>,
}

#[derive(Debug)]
pub struct File {
    pub path: String,
    pub text: String,
    /// `first` or `others`, unless all nodes have it.
    pub nodes: Option<&'static str>,
}

impl Recipe {
    /// Merges the services. `image` is the name of their image.
    ///
    /// # Errors
    /// When the name of a service cannot be that of a node, or commands differ.
    pub fn new(cluster: Cluster, image: &str, remarks: &mut Remarks) -> Result<Recipe> {
        let (mut setup, mut companions) = (cluster.setup, cluster.companions);
        let mut nodes: Vec<Service> = cluster.nodes.into_iter().flat_map(service::replicas).collect();
        let mut replaced = own_names::adopt(&mut nodes);
        nodes.iter().try_for_each(|node| check_name(node, remarks))?;
        replaced.extend(hosts::addresses(&nodes, &companions));
        let others = companions.iter_mut().flatten();
        for service in nodes.iter_mut().chain(&mut setup).chain(others) {
            hosts::replace_addresses(service, &replaced);
            hosts::replace_published_ports(service);
        }
        let names: Vec<String> = nodes.iter().map(|node| node.name.clone()).collect();
        let aliases = hosts::aliases(&nodes, &companions, remarks);
        let mut merge = Merge {
            nodes: Nodes::new(&names),
            services: &nodes,
            remarks,
        };
        let (env, env_of_others) = merge.env();
        let mut recipe = Recipe {
            entrypoint: merge.entrypoint(),
            command: merge.command()?,
            settings: merge.settings(),
            health: merge.health(),
            files: merge.files(),
            volumes: unique(nodes.iter().flat_map(|node| &node.volumes)),
            ports: unique(nodes.iter().flat_map(|node| &node.ports)),
            first_starts_alone: cluster.first_starts_alone,
            nodes: names.clone(),
            aliases,
            env,
            env_of_others,
            ..Recipe::default()
        };
        if recipe.ports.len() > PORTS_MAX {
            let remark = format!(
                "the ports after the first {PORTS_MAX} are left out; only --network proxy needs them"
            );
            remarks.add(nodes[0].line_of("ports"), remark);
            recipe.ports.truncate(PORTS_MAX);
        }
        for services in &companions {
            recipe.add_companion(services, image, remarks);
        }
        if let Some(setup) = &setup {
            recipe.add_setup(setup, image, remarks);
        }
        for file in recipe.files.split_off(recipe.files.len().min(FILES_MAX)) {
            let remark = format!(
                "{} is left out: a descriptor has at most {FILES_MAX} files; build an image with them",
                file.path
            );
            remarks.add(nodes[0].line_of("volumes"), remark);
        }
        Ok(recipe)
    }

    /// Adds the files that the nodes do not have yet.
    pub fn add_files(&mut self, mut files: Vec<File>) {
        files.retain(|new| !self.files.iter().any(|file| file.path == new.path));
        self.files.extend(files);
    }
}

/// Checks the name of a node. Some are also targets of faults.
fn check_name(node: &Service, remarks: &mut Remarks) -> Result<()> {
    check_node_name(&node.name).map_err(|reason| {
        anyhow!(
            "line {}: the service {} becomes a node, but {reason}",
            node.line,
            node.name
        )
    })?;
    if ROLE_NAMES.contains(&node.name.as_str()) {
        let remark = format!(
            "a node with the name {0} hides the target {0} of faults; rename the service, to {0}-1 for instance",
            node.name
        );
        remarks.add(node.line, remark);
    }
    Ok(())
}

/// The different values, in their order.
pub fn unique<'a, T: Clone + PartialEq + 'a>(values: impl Iterator<Item = &'a T>) -> Vec<T> {
    let mut unique = Vec::new();
    for value in values {
        if !unique.contains(value) {
            unique.push(value.clone());
        }
    }
    unique
}
