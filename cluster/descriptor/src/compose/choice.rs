//! Decides for each service whether it becomes a node, sets up the cluster, or is left out.

use super::file::at;
use super::hosts::refers_to;
use super::known::{APPLICATIONS, BALANCERS, CLIENTS, JOBS, MONITORING, has_word};
use super::program::{self, Program};
use super::remarks::Remarks;
use super::roles::stem;
use super::service::{Condition, Service};
use crate::suggest;
use anyhow::{Result, bail};
use history::text::visible;

#[derive(Clone, Copy, PartialEq, Eq)]
enum Part {
    Node,
    Setup,
    /// Not started. Nodes work without a monitoring service, even if they send metrics to it.
    Monitoring,
    /// Not started, for the given reason.
    LeftOut(&'static str),
}

/// Returns the services that become nodes, and the services that set up the cluster. If `requested` is empty,
/// heuristics select them.
///
/// # Errors
/// If there is no node, or a selected service cannot be converted or depends on an excluded service.
pub fn choose(
    services: &[Service],
    requested: &[String],
    remarks: &mut Remarks,
) -> Result<[Vec<Service>; 2]> {
    let names: Vec<&str> = services.iter().map(|service| service.name.as_str()).collect();
    if let Some(unknown) = requested.iter().find(|name| !names.contains(&name.as_str())) {
        let error = suggest::unknown("service", unknown, &names);
        bail!("--service {unknown}: {}", visible(&error.to_string(), 1000));
    }
    let mut parts: Vec<Part> = services
        .iter()
        .map(|service| part(service, services, requested))
        .collect();
    if !parts.contains(&Part::Node) {
        promote_jobs(services, requested, &mut parts);
    }
    if requested.is_empty() {
        exclude_broken_load_balancers(services, &mut parts);
    }
    let with = |part: Part| {
        let chosen = services.iter().zip(&parts).filter(|(_, other)| **other == part);
        chosen.map(|(service, _)| service.clone()).collect::<Vec<_>>()
    };
    let chosen = [with(Part::Node), with(Part::Setup)];
    for (service, part) in services.iter().zip(&parts) {
        let reason = match part {
            Part::Node | Part::Setup => continue,
            Part::Monitoring => "it looks like a tool for monitoring, analysis or administration",
            Part::LeftOut(reason) => reason,
        };
        remarks.add(service.line, format!("{} is not started: {reason}", service.name));
    }
    if chosen[0].is_empty() {
        bail!("no service looks like a server; name the nodes with --service");
    }
    for service in chosen.iter().flatten() {
        if let Some(error) = &service.error {
            bail!("{error} (service {})", visible(&service.name, 100));
        }
        if let Some(unknown) = service
            .depends_on
            .keys()
            .find(|name| !names.contains(&name.as_str()))
        {
            let reason = format!(
                "{} depends on {unknown}, which is not in this file; join several files with `docker \
                 compose -f A -f B config`",
                service.name
            );
            return Err(at(service.line_of("depends_on"), reason));
        }
        let left_out = services
            .iter()
            .zip(&parts)
            .filter(|(_, part)| matches!(part, Part::LeftOut(_)));
        let missing: Vec<&Service> = left_out
            .map(|(other, _)| other)
            .filter(|other| needs(service, other))
            .collect();
        if let Some(first) = missing.first() {
            let all = chosen.iter().flatten().chain(missing.iter().copied());
            let reason = format!(
                "{} needs {}, which is not started; use {}",
                service.name,
                first.name,
                options(all)
            );
            return Err(at(service.line, reason));
        }
    }
    Ok(chosen)
}

/// The `--service` options that select these services.
pub fn options<'a>(services: impl Iterator<Item = &'a Service>) -> String {
    let mut options: Vec<String> = services
        .map(|service| format!("--service {}", service.name))
        .collect();
    options.dedup();
    options.join(" ")
}

pub fn needs(service: &Service, other: &Service) -> bool {
    service.name != other.name && (service.depends_on.contains_key(&other.name) || refers_to(service, other))
}

fn part(service: &Service, all: &[Service], requested: &[String]) -> Part {
    let is_monitoring = service.name_matches(MONITORING);
    if requested.contains(&service.name) {
        return if is_job(service, all) && service.words().next().is_some() {
            Part::Setup
        } else {
            Part::Node
        };
    }
    match () {
        () if is_monitoring => Part::Monitoring,
        () if !requested.is_empty() => Part::LeftOut("--service does not name it"),
        () if service.has_profile => Part::LeftOut("it has `profiles`"),
        () if service.replicas == 0 => Part::LeftOut("it has 0 replicas"),
        () if is_client(service, all) => Part::LeftOut("it looks like a client"),
        () if is_job(service, all) => Part::Setup,
        () => Part::Node,
    }
}

/// Whether a service is a client of the system rather than a part of it.
fn is_client(service: &Service, all: &[Service]) -> bool {
    let mut others = all.iter().filter(|other| other.name != service.name);
    if has_word(&service.name, JOBS) || all.len() == 1 {
        return false;
    }
    if has_word(&service.name, CLIENTS) {
        // A client agent of Consul runs the same program as the servers, and is a member of the cluster.
        let is_server = |other: &Service| !has_word(&other.name, CLIENTS) && !other.name_matches(MONITORING);
        let is_same = |other: &Service| other.image == service.image && other.program == service.program;
        return others.clone().any(is_server) && !others.any(|other| is_server(other) && is_same(other));
    }
    match &service.program {
        Program::Client(name) => program::is_backup_or_benchmark(name) || service.words().count() == 1,
        Program::Tool => service.mounts.is_empty(),
        _ => {
            let is_single =
                service.replicas == 1 && !others.any(|other| stem(&other.name) == stem(&service.name));
            is_single && APPLICATIONS.split(' ').any(|name| name == service.name)
        }
    }
}

/// Whether a service is a one-off job that exits when it is done.
fn is_job(service: &Service, all: &[Service]) -> bool {
    let is_peer = |other: &Service| other.name != service.name && stem(&other.name) == stem(&service.name);
    match &service.program {
        _ if is_awaited(service, all) => true,
        // The name of a program can mislead: `dbctl run` in db1 and db2, each with a port, is a server.
        Program::Client(_) | Program::Tool => {
            let has_peers = service.replicas > 1 || all.iter().any(is_peer);
            !has_peers || service.ports.is_empty() || has_word(&service.name, JOBS)
        }
        Program::Server(name) if has_word(name, JOBS) && !all.iter().any(is_peer) => true,
        // A service with a port is a server, even if it also initializes the cluster.
        _ => has_word(&service.name, JOBS) && service.ports.is_empty(),
    }
}

/// Whether another service waits until this service has exited.
fn is_awaited(service: &Service, all: &[Service]) -> bool {
    let mut conditions = all.iter().filter_map(|other| other.depends_on.get(&service.name));
    conditions.any(|condition| *condition == Condition::Completed)
}

/// Turns presumed jobs into nodes, for a file in which nothing else is a node. A job needs a server, so the
/// guess was wrong.
fn promote_jobs(services: &[Service], requested: &[String], parts: &mut [Part]) {
    let is_requested = |service: &Service| requested.contains(&service.name);
    let is_likely = |service: &Service| {
        let may_serve = is_requested(service) || !service.ports.is_empty();
        may_serve && !has_word(&service.name, JOBS) && !is_awaited(service, services)
    };
    for is_node in [&is_likely as &dyn Fn(&Service) -> bool, &is_requested] {
        for (service, part) in services.iter().zip(parts.iter_mut()) {
            if *part == Part::Setup && is_node(service) {
                *part = Part::Node;
            }
        }
        if parts.contains(&Part::Node) {
            return;
        }
    }
}

/// Excludes load balancers that cannot start. Clients connect directly to the nodes, so the file is still
/// usable.
fn exclude_broken_load_balancers(services: &[Service], parts: &mut [Part]) {
    for (index, service) in services.iter().enumerate() {
        if parts[index] != Part::Node || !service.name_matches(BALANCERS) {
            continue;
        }
        let lacks = |(other, part): (&Service, &Part)| *part != Part::Node && needs(service, other);
        if service.error.is_some() || services.iter().zip(parts.iter()).any(lacks) {
            parts[index] =
                Part::LeftOut("this load balancer lacks a file or a service, and clients do not need it");
        }
    }
}
