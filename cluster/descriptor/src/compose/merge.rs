//! Merges the values of services into those of one node.
//!
//! Read next: `command` for `entrypoint` and `command`, `files` for mounted files.

use super::health::Health;
use super::remarks::Remarks;
use super::service::Service;
use super::template::{Merged, Nodes, literal};
use super::words::Words;
use crate::StopSignal;
use std::collections::{BTreeMap, BTreeSet};

/// Finds what services have in common. Other differences become remarks.
pub struct Merge<'a> {
    pub nodes: Nodes<'a>,
    pub services: &'a [Service],
    pub remarks: &'a mut Remarks,
}

impl Merge<'_> {
    /// Says that a value is that of the first node for all nodes, with the lines of two that differ.
    pub fn differs(&mut self, key: &str, what: &str, is_equal: impl Fn(&Service, &Service) -> bool) {
        let first = &self.services[0];
        let other = self
            .services
            .iter()
            .find(|other| !is_equal(first, other))
            .unwrap_or(first);
        let remark = format!(
            "{what} differs between {} and {} (line {}) by more than names and numbers; all get that of {}",
            first.name,
            other.name,
            other.line_of(key),
            first.name
        );
        self.remarks.add(first.line_of(key), remark);
    }

    /// What the services have in common in a command, such as the entrypoint. `default` is for those without
    /// one.
    pub fn words(&self, own: impl Fn(&Service) -> Option<&Vec<String>>, default: &[String]) -> Option<Words> {
        let of_each = self.services.iter().map(own);
        let all: Vec<&[String]> = of_each.map(|own| own.map_or(default, Vec::as_slice)).collect();
        self.nodes.words(&all)
    }

    /// The variables, for services that cannot differ.
    pub fn same_env(&mut self) -> BTreeMap<String, String> {
        let (env, of_others) = self.env();
        if !of_others.is_empty() {
            self.differs("environment", "environment", |one, other| one.env == other.env);
        }
        env
    }

    /// The variables of all nodes, and those that the others have in addition.
    pub fn env(&mut self) -> (BTreeMap<String, String>, BTreeMap<String, String>) {
        let (mut env, mut of_others) = (BTreeMap::new(), BTreeMap::new());
        let names: BTreeSet<&String> = self
            .services
            .iter()
            .flat_map(|service| service.env.keys())
            .collect();
        for name in names {
            let texts: Vec<Option<&str>> = self
                .services
                .iter()
                .map(|service| service.env.get(name).map(String::as_str))
                .collect();
            let (all, others) = match self.nodes.optional_text(&texts) {
                Merged::All(all) => (Some(all), None),
                Merged::Roles {
                    first,
                    others: Some(others),
                } => (first, Some(others)),
                Merged::Roles { first, others: None } => {
                    let line = self.services[0].line_of("environment");
                    let remark = format!(
                        "only {} has the variable {name} here; it is empty in the others",
                        self.services[0].name
                    );
                    self.remarks.add(line, remark);
                    (first, Some(String::new()))
                }
                Merged::Different => {
                    self.differs("environment", &format!("the variable {name}"), |one, other| {
                        one.env.get(name) == other.env.get(name)
                    });
                    (texts.iter().flatten().next().map(|text| literal(text)), None)
                }
            };
            env.extend(all.map(|value| (name.clone(), value)));
            of_others.extend(others.map(|value| (name.clone(), value)));
        }
        (env, of_others)
    }

    pub fn settings(&mut self) -> BTreeMap<&'static str, String> {
        let services = self.services;
        let mut settings = services[0].settings.clone();
        for key in ["user", "stop_signal", "working_dir"] {
            let own = |service: &Service| service.settings.get(key).cloned();
            if services.iter().any(|service| own(service) != own(&services[0])) {
                self.differs(key, key, |one, other| own(one) == own(other));
            }
        }
        if let Some(signal) = settings.get_mut("stop_signal") {
            match StopSignal::parse(signal) {
                Some(known) => known.name().clone_into(signal),
                None => {
                    let line = self.services[0].line_of("stop_signal");
                    self.remarks.add(
                        line,
                        format!("stop_signal {signal} is left out: it can be SIGTERM, SIGINT or SIGQUIT"),
                    );
                    settings.remove("stop_signal");
                }
            }
        }
        settings
    }

    pub fn health(&mut self) -> Option<Health> {
        let words = self.words(|service| Some(&service.health.as_ref()?.command), &[]);
        let same = words.and_then(Words::of_all);
        if same.is_none() {
            self.differs("healthcheck", "healthcheck", |one, other| {
                one.health == other.health
            });
        }
        let health = self.services[0].health.clone()?;
        let command = same.unwrap_or_else(|| health.command.iter().map(|word| literal(word)).collect());
        Some(Health { command, ..health })
    }
}
