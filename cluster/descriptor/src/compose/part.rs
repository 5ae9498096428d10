//! The part that each service with the nodes' image has in a test.

use super::hosts;
use super::program::Program;
use super::service::{Condition, Service};
use std::collections::{BTreeMap, BTreeSet};

/// What a service becomes.
#[derive(Debug, PartialEq, Eq)]
pub enum Part {
    Node,
    /// A program that is executed once, when the nodes have been started.
    Setup,
    /// A program of which each node runs one.
    Companion,
    /// Nothing, for this reason.
    None(String),
}

/// Finds the part of each service. `requested` are the nodes that the user names; `has_image` recognizes those
/// with exactly the image of the nodes.
pub fn of_all(services: &[Service], requested: &[String], has_image: impl Fn(&Service) -> bool) -> Vec<Part> {
    let is_requested = |service: &Service| requested.contains(&service.name);
    let programs: Vec<Program> = services.iter().map(Program::of).collect();
    let part = |(service, program): (&Service, &Program)| match is_requested(service) {
        true => Part::Node,
        false => guess(service, program, services),
    };
    let mut parts: Vec<Part> = services.iter().zip(&programs).map(part).collect();
    let is_sure = |service: &Service| match requested {
        [] => has_image(service),
        _ => is_requested(service),
    };
    let sure = services.iter().zip(&programs).zip(&parts);
    let sure = sure.filter(|((service, _), part)| **part == Part::Node && is_sure(service));
    let main = main_program(sure.map(|((_, program), _)| program));
    for ((service, program), part) in services.iter().zip(&programs).zip(&mut parts) {
        if *part != Part::Node || is_requested(service) {
            continue;
        }
        let reason = match program.can_be(&main) {
            false => {
                *part = Part::Companion;
                continue;
            }
            true if !requested.is_empty() => "--service does not name it",
            true if !has_image(service) => "it has another version of the nodes' image",
            true => continue,
        };
        *part = Part::None(format!("{} is not started: {reason}", service.name));
    }
    if requested.is_empty() {
        leave_out_strangers(services, &mut parts);
    }
    parts
}

/// The part of a service by itself.
fn guess(service: &Service, program: &Program, services: &[Service]) -> Part {
    let is_client = matches!(program, Program::Client(_));
    let waits = |other: &&Service| {
        let is_server = || !matches!(Program::of(other), Program::Client(_));
        other.starts_after.contains_key(&service.name) && is_server()
    };
    let waiting = services.iter().find(waits);
    let ends = |other: &Service| other.starts_after.get(&service.name) == Some(&Condition::Completed);
    let has_state = !service.ports.is_empty() || !service.volumes.is_empty() || service.health.is_some();
    let name = service.name.to_ascii_lowercase();
    let is_named_so = ["init", "setup", "bootstrap", "create"]
        .iter()
        .any(|word| name.contains(word));
    let is_setup = services.iter().any(ends)
        || creates_cluster(service, is_client)
        || is_named_so && (is_client || !has_state && waiting.is_none());
    match (program, waiting) {
        (_, Some(node)) if is_setup => Part::None(format!(
            "{name} is left out, but {} waits for its work: `setup` of a descriptor runs after the start of the nodes; \
             build an image with the result",
            node.name,
            name = service.name
        )),
        _ if is_setup => Part::Setup,
        (Program::Client(client), _) => Part::None(format!(
            "{} is not started: {client} is not a server",
            service.name
        )),
        _ => Part::Node,
    }
}

/// Whether a service makes a cluster of the nodes, as `cockroach init` does.
fn creates_cluster(service: &Service, is_client: bool) -> bool {
    let words: Vec<&String> = service.words().collect();
    let does_so = |word: &&String| {
        ["--cluster create", "rs.initiate", "replSetInitiate"]
            .iter()
            .any(|it| word.contains(it))
    };
    let creates = |pair: &[&String]| pair[0] == "--cluster" && pair[1] == "create";
    words.iter().take(2).any(|word| *word == "init")
        || is_client && (words.iter().any(does_so) || words.windows(2).any(creates))
}

/// The program of most services. Sentinels only watch nodes.
fn main_program<'a>(programs: impl Iterator<Item = &'a Program>) -> Program {
    let mut counts: BTreeMap<&str, usize> = BTreeMap::new();
    for program in programs {
        if let Program::Server(name) = program {
            *counts.entry(name).or_default() += 1;
        }
    }
    let most = counts
        .into_iter()
        .max_by_key(|(name, count)| (*name != "sentinel", *count));
    most.map_or(Program::OfImage, |(name, _)| Program::Server(name.to_owned()))
}

/// Leaves out a server that has other options than most nodes, and that no other service names: a cache beside a
/// cluster, for instance.
fn leave_out_strangers(services: &[Service], parts: &mut [Part]) {
    let options = |service: &Service| -> BTreeSet<String> {
        let options = service.words().filter(|word| word.starts_with('-'));
        let name = |word: &String| word.split('=').next().unwrap_or_default().to_owned();
        options.map(name).collect()
    };
    let nodes = services.iter().zip(&*parts);
    let nodes: Vec<&Service> = nodes
        .filter(|(_, part)| **part == Part::Node)
        .map(|(service, _)| service)
        .collect();
    let alike = |one: &Service| {
        let own = options(one);
        nodes.iter().filter(|node| options(node) == own).count()
    };
    // The first of them, unless all differ.
    let usual = nodes.iter().rev().copied().max_by_key(|node| alike(node));
    let Some(usual) = usual.filter(|node| alike(node) > 1) else {
        return;
    };
    let is_stranger = |service: &Service| {
        let mut others = services.iter().filter(|other| other.name != service.name);
        options(service) != options(usual)
            && !others.any(|other| names(other, service) || names(service, other))
    };
    for (service, part) in services.iter().zip(parts) {
        if *part == Part::Node && is_stranger(service) {
            *part = Part::None(format!(
                "{} is not started: it seems to belong to another system than {}; choose the nodes with --service",
                service.name, usual.name
            ));
        }
    }
}

/// Whether a service refers to another.
fn names(service: &Service, other: &Service) -> bool {
    let mut names = other.aliases.iter().chain(&other.addresses).chain([&other.name]);
    let is_named = |name: &String| service.texts().any(|text| hosts::has_word(text, name));
    service.starts_after.contains_key(&other.name) || names.any(is_named)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn service(name: &str, command: &str) -> Service {
        Service {
            name: name.to_owned(),
            command: shlex::split(command).filter(|words| !words.is_empty()),
            ..Service::default()
        }
    }

    fn parts(services: &[Service]) -> Vec<Part> {
        of_all(services, &[], |_| true)
    }

    #[test]
    fn clients_and_other_systems_are_no_nodes() {
        let node = |name: &str| service(name, "redis-server --cluster-enabled yes");
        let found = parts(&[
            service("cache", "redis-server"),
            node("a"),
            node("b"),
            node("c"),
            service("backup", "sh -c 'redis-cli --rdb /x'"),
            service("watch", "redis-sentinel /x"),
            service("join", "redis-cli --cluster create a:1 b:1 c:1"),
        ]);
        assert!(matches!(&found[0], Part::None(reason) if reason.contains("another system than a")));
        assert_eq!(found[1..4], [Part::Node, Part::Node, Part::Node]);
        assert!(matches!(&found[4], Part::None(reason) if reason.contains("redis-cli is not a server")));
        assert_eq!(found[5..], [Part::Companion, Part::Setup]);
    }

    #[test]
    fn a_setup_has_no_state_and_nobody_waits_for_it() {
        let mut create = service("create-db", "");
        assert_eq!(parts(&[service("a", ""), create.clone()])[1], Part::Setup);
        create.ports = vec![80];
        assert_eq!(parts(&[service("a", ""), create.clone()])[1], Part::Node);
        let mut waiting = service("a", "");
        waiting
            .starts_after
            .insert("create-db".to_owned(), Condition::Completed);
        let found = parts(&[waiting, create]);
        assert!(matches!(&found[1], Part::None(reason) if reason.contains("a waits for its work")));
    }
}
