//! Merges the entrypoints and commands of services. A wrong command would start another system, so services whose
//! commands have too little in common are refused.

use super::file::at;
use super::hosts;
use super::merge::Merge;
use super::program::Program;
use super::service::Service;
use super::template::literal;
use super::words::{Words, split_bootstrap};
use anyhow::Result;

/// Servers that are the whole command of their images.
const USUAL_COMMANDS: [&str; 6] = [
    "mariadbd",
    "mongod",
    "mysqld",
    "postgres",
    "redis-server",
    "valkey-server",
];

impl Merge<'_> {
    pub fn entrypoint(&mut self) -> Option<Vec<String>> {
        let words = self.words(|service| service.entrypoint.as_ref(), &[]);
        if let Some(all) = words.and_then(Words::of_all) {
            return Some(all).filter(|all| !all.is_empty());
        }
        self.differs("entrypoint", "entrypoint", |one, other| {
            one.entrypoint == other.entrypoint
        });
        let first = self.services[0].entrypoint.as_ref()?;
        Some(first.iter().map(|word| literal(word)).collect())
    }

    /// The words of the commands.
    ///
    /// # Errors
    /// When they differ so that some of the nodes would have a wrong command.
    pub fn command(&mut self) -> Result<Words> {
        let services = self.services;
        // A service without a command has that of the image, which often is the program alone. With an entrypoint, it
        // has none.
        let has_entrypoint = services.iter().any(|service| service.entrypoint.is_some());
        let default = services.iter().find_map(server_of).filter(|_| !has_entrypoint);
        let default: Vec<String> = default.into_iter().cloned().collect();
        let Some(words) = self.words(|service| service.command.as_ref(), &default) else {
            return Err(self.commands_differ());
        };
        let without = services.iter().find(|service| service.command.is_none());
        let with = services.iter().find(|service| service.command.is_some());
        if let (Some(without), Some(with)) = (without, with)
            && !has_entrypoint
            && default
                .first()
                .is_none_or(|program| !USUAL_COMMANDS.contains(&program.as_str()))
        {
            let taken = match default.first() {
                Some(program) => format!("taken to be {program}, as in {}", with.name),
                None => format!(
                    "that of the image, to which the arguments of {} are added",
                    with.name
                ),
            };
            let remark = format!("the command of {} is {taken}; check that", without.name);
            self.remarks.add(without.line, remark);
        }
        self.without_first(words)
    }

    /// Gives options that only the first node has to all nodes, unless they create the cluster: a descriptor has no
    /// others for the first node alone.
    fn without_first(&mut self, mut words: Words) -> Result<Words> {
        let (bootstrap, more) = split_bootstrap(&words.first);
        words.first = bootstrap;
        let Some(option) = more.first() else {
            return Ok(words);
        };
        let first = &self.services[0];
        if !option.starts_with('-') || more.iter().any(|word| hosts::has_word(word, &first.name)) {
            return Err(self.commands_differ());
        }
        let remark = format!(
            "only {} has {} here; all nodes get it",
            first.name,
            history::text::command(&more)
        );
        self.remarks.add(first.line_of("command"), remark);
        words.all.extend(more);
        Ok(words)
    }

    fn commands_differ(&self) -> anyhow::Error {
        let first = &self.services[0];
        let is_other = |other: &&Service| other.command != first.command;
        // The last one, since the second may only have another name.
        let other = self.services.iter().rev().find(is_other).unwrap_or(first);
        at(
            first.line_of("command"),
            format!(
                "the commands of {} and {} (line {}) differ by more than names, numbers and options, so one of them would \
                 be wrong; choose the nodes with --service, or move the difference into `environment`",
                first.name,
                other.name,
                other.line_of("command")
            ),
        )
    }
}

/// The server with which the command of a service begins, if it does so.
fn server_of(service: &Service) -> Option<&String> {
    let first = service.command.as_ref()?.first()?;
    let is_server = Program::of(service) == Program::Server(first.rsplit('/').next()?.to_owned());
    is_server.then_some(first)
}
