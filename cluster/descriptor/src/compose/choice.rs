//! Chooses the services that become nodes: the most that share an image. Others with this image set up the
//! cluster once, or run beside each node.
//!
//! Read next: `same_image`, `part` for the part of each service, `order` for the first node.

use super::file::{Yaml, at};
use super::order;
use super::part::{self, Part};
use super::program::Program;
use super::remarks::Remarks;
use super::same_image::{self, Entry, image, repository};
use super::service::{Reader, Service};
use crate::NODES_MAX;
use anyhow::{Result, bail};
use std::collections::BTreeMap;

/// The services of a Compose file, by their part in a test.
pub struct Cluster {
    pub nodes: Vec<Service>,
    /// Whether the others start when the first node is ready.
    pub first_starts_alone: bool,
    /// Executed once, when the nodes have been started.
    pub setup: Option<Service>,
    /// Services of which each node runs one, such as sentinels.
    pub companions: Vec<Vec<Service>>,
    /// The mapping of the first node, for its image.
    pub yaml: Yaml,
}

/// Chooses the nodes. `requested` are those that the user names.
///
/// # Errors
/// When there is no service to test, or more than one possibility.
pub fn choose(services: &Yaml, requested: &[String], reader: &mut Reader<'_>) -> Result<Cluster> {
    let started = started(services, requested, reader.remarks);
    let chosen = same_image::choose(&started, requested)?;
    let (candidates, left_out): (Vec<&Entry>, Vec<&Entry>) = started
        .into_iter()
        .partition(|(_, yaml)| image(yaml).as_deref().map(repository) == Some(repository(&chosen)));
    // Some of them may not be nodes. They are counted before they are read, since each loads its files.
    if candidates.len() > 2 * NODES_MAX {
        bail!(
            "{} services share an image; the limit is {NODES_MAX} nodes",
            candidates.len()
        );
    }
    let candidates = candidates
        .iter()
        .map(|(key, yaml)| reader.read(&key.text, key.line, yaml));
    let candidates = candidates.collect::<Result<Vec<Service>>>()?;
    let has_image = |service: &Service| {
        let yaml = services.get(&service.name);
        yaml.and_then(image).as_ref() == Some(&chosen)
    };
    let parts = part::of_all(&candidates, requested, has_image);
    remark_shared_volumes(&candidates, &parts, reader.remarks);
    let (mut nodes, mut setups, mut others) = (Vec::new(), Vec::new(), Vec::new());
    for (service, part) in candidates.into_iter().zip(parts) {
        match part {
            Part::Node => nodes.push(service),
            Part::Setup => setups.push(service),
            Part::Companion => others.push(service),
            Part::None(reason) => reader.remarks.add(service.line, reason),
        }
    }
    let Some(first) = order::first(&nodes) else {
        bail!("no service has the program of a node; name the nodes with --service");
    };
    nodes[..=first].rotate_right(1);
    let yaml = services
        .get(&nodes[0].name)
        .expect("the name is from this mapping")
        .clone();
    let mut setups = setups.into_iter();
    let setup = setups.next();
    for other in setups {
        let remark = format!(
            "{} is left out: only one program sets up the cluster; join them with `sh -c`",
            other.name
        );
        reader.remarks.add(other.line, remark);
    }
    let mut companions: BTreeMap<String, Vec<Service>> = BTreeMap::new();
    for other in others {
        if let Program::Server(name) = Program::of(&other) {
            companions.entry(name).or_default().push(other);
        }
    }
    for node in nodes.iter().filter(|node| node.restarts) {
        let remark = "restart has no counterpart: a node that exits by itself has crashed and stays down";
        reader.remarks.add(node.line_of("restart"), remark);
    }
    for (key, _) in left_out {
        remark_left_out(&key.text, key.line, &nodes, reader.remarks);
    }
    Ok(Cluster {
        first_starts_alone: order::first_starts_alone(&nodes, reader.remarks),
        nodes,
        setup,
        companions: companions.into_values().collect(),
        yaml,
    })
}

/// The services that `docker compose up` starts, and those that the user names.
fn started<'a>(services: &'a Yaml, requested: &[String], remarks: &mut Remarks) -> Vec<&'a Entry> {
    let is_started = |(key, yaml): &&Entry| {
        let has_profile = yaml
            .get("profiles")
            .is_some_and(|profiles| !profiles.elements().is_empty());
        !has_profile || requested.contains(&key.text)
    };
    let (started, others): (Vec<_>, Vec<_>) = services.entries().iter().partition(is_started);
    for (key, _) in others {
        let remark = format!(
            "{} is not started, since it has `profiles`; name it with --service if it is a node",
            key.text
        );
        remarks.add(key.line, remark);
    }
    started
}

/// Says which volumes the nodes share with other services in the file, but not in a test.
fn remark_shared_volumes(services: &[Service], parts: &[Part], remarks: &mut Remarks) {
    let mut users: BTreeMap<&String, Vec<&Service>> = BTreeMap::new();
    let is_awaited = |service: &Service| {
        services
            .iter()
            .any(|other| other.starts_after.contains_key(&service.name))
    };
    for (service, part) in services.iter().zip(parts) {
        if matches!(part, Part::None(_)) && !is_awaited(service) {
            continue;
        }
        for volume in service.named_volumes.keys() {
            users.entry(volume).or_default().push(service);
        }
    }
    for (volume, users) in users {
        if let [one, other, ..] = users.as_slice() {
            let remark = format!(
                "{} and {} share the volume {volume}, but each node has one of its own, empty at first; build an image \
                 with files that they need",
                one.name, other.name
            );
            remarks.add(one.named_volumes[volume], remark);
        }
    }
}

fn remark_left_out(name: &str, line: usize, nodes: &[Service], remarks: &mut Remarks) {
    let is_needed = |node: &&Service| {
        node.starts_after.contains_key(name) || node.texts().any(|text| super::hosts::is_in(text, name))
    };
    let remark = match nodes.iter().find(is_needed) {
        Some(node) => format!(
            "{name} is not started, since it has another image, but {} needs it; configure the nodes to do without",
            node.name
        ),
        None => format!("{name} is not started: it has another image than the nodes"),
    };
    remarks.add(line, remark);
}

/// Reads the mapping with the services.
pub fn services(file: &Yaml) -> Result<&Yaml> {
    match file.get("services") {
        Some(services) if !services.entries().is_empty() => Ok(services),
        Some(services) => Err(at(services.line, "there are no services")),
        None => bail!("there is no `services`, so this is no Compose file"),
    }
}
