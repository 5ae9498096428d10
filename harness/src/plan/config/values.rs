//! Option values and their lookup by name. Errors suggest the closest known name.

use anyhow::{Result, anyhow};
use checker::{Capability, Consistency};
use cluster::network::Latency;
use descriptor::suggest;
use nemesis::{Package, PackageError};
use protocols::maelstrom::Topology;
use std::collections::BTreeMap;
use std::fmt;
use std::time::Duration;

/// The number of clients, absolute or per node.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Concurrency {
    Clients(u32),
    PerNode(u32),
}

impl Concurrency {
    pub fn clients(self, nodes: usize) -> usize {
        match self {
            Concurrency::Clients(count) => count as usize,
            Concurrency::PerNode(count) => count as usize * nodes,
        }
    }
}

impl fmt::Display for Concurrency {
    /// Formats the value as on the command line: `10`, `2n`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Concurrency::Clients(count) => write!(f, "{count}"),
            Concurrency::PerNode(count) => write!(f, "{count}n"),
        }
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Seed {
    Number(u64),
    /// The seed of the newest run in the store.
    Last,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Nemesis {
    pub text: String,
    /// The parsed kinds of fault with their variants.
    pub packages: Vec<Package>,
    /// The kinds of fault that target only the nodes of one role, with that role: `kill@acceptor`.
    pub roles: BTreeMap<&'static str, String>,
}

impl Nemesis {
    /// Whether the value is `all`, which means all faults that the network supports.
    pub fn is_all(&self) -> bool {
        self.text.trim() == "all"
    }

    /// Whether the value has `packet` without forms, which means the forms that the network has.
    pub fn has_plain_packet(&self) -> bool {
        self.is_all() || self.text.split([',', '@']).any(|item| item.trim() == "packet")
    }

    /// The value that means these packages, with the same roles.
    pub fn with_packages(&self, packages: Vec<Package>) -> Nemesis {
        let name = |package: &Package| {
            // Stepped rounds have further forms, which a repetition of the run needs too.
            let is_plain = package.kind() == "packet" && self.has_plain_packet();
            let name = if is_plain {
                "packet".to_owned()
            } else {
                package.to_string()
            };
            match self.roles.get(package.kind()) {
                Some(role) => format!("{name}@{role}"),
                None => name,
            }
        };
        let names: Vec<String> = packages.iter().map(name).collect();
        let text = if names.is_empty() {
            "none".to_owned()
        } else {
            names.join(",")
        };
        Nemesis {
            text,
            packages,
            roles: self.roles.clone(),
        }
    }
}

/// A model, and its name as the user typed it.
#[derive(Clone, Copy, Debug)]
pub struct NamedModel {
    pub model: checker::Model,
    /// Whether the name denotes a grow-only counter. The model itself also allows decrements.
    pub only_grows: bool,
}

impl NamedModel {
    pub fn new(model: checker::Model) -> NamedModel {
        NamedModel {
            model,
            only_grows: false,
        }
    }

    /// Parses `--model`. Text from a file must go to [`parse_model`] instead, which accepts no program.
    pub fn parse(text: &str) -> Result<NamedModel> {
        let model = if text.contains('/') {
            crate::model_program::of_option(text)?
        } else {
            parse_model(text)
                .map_err(|error| anyhow!("{error}; a program needs a path, such as ./model.py"))?
        };
        Ok(NamedModel {
            model,
            only_grows: text == "g-counter",
        })
    }
}

pub fn parse_nemesis(text: &str) -> Result<Nemesis> {
    let items = text.split(',').map(|item| {
        item.split_once('@')
            .map_or((item, None), |(it, role)| (it, Some(role)))
    });
    let (items, roles): (Vec<&str>, Vec<Option<&str>>) =
        items.filter(|(item, _)| !item.trim().is_empty()).unzip();
    let packages = nemesis::parse(&items.join(",")).map_err(|error| match error {
        PackageError::Unknown { what, name, known } => anyhow!(suggest::unknown(&what, &name, known)),
        other => other.into(),
    })?;
    if text.contains('@') && (packages.len() != roles.len() || roles.is_empty()) {
        anyhow::bail!("a role follows one kind of fault, as in kill@acceptor");
    }
    let roles = packages
        .iter()
        .zip(roles)
        .filter_map(|(package, role)| Some((package.kind(), role?.trim().to_owned())));
    Ok(Nemesis {
        roles: roles.collect(),
        text: text.to_owned(),
        packages,
    })
}

pub fn parse_model(text: &str) -> Result<checker::Model> {
    let names = checker::Model::ALL.into_iter().map(checker::Model::name);
    checker::Model::from_name(text).ok_or_else(|| suggest::unknown("model", text, names).into())
}

/// Parses an isolation level, or a product's name for one: `postgres:repeatable-read`.
pub fn parse_isolation(text: &str) -> Result<isolation::Level> {
    isolation::Level::from_name(text).ok_or_else(|| {
        let product = text.split_once(':').map_or("", |(product, _)| product);
        let names: Vec<String> = isolation::Level::product_names()
            .map(|(name, _)| name)
            .filter(|name| name.split_once(':').is_some_and(|(known, _)| known == product))
            .collect();
        if !names.is_empty() {
            return suggest::unknown("isolation level", text, &names).into();
        }
        let levels = isolation::Level::ALL.map(isolation::Level::name);
        let unknown = suggest::unknown("isolation level", text, levels);
        anyhow!("{unknown}, or the name that a product has for it, such as postgres:repeatable-read")
    })
}

pub fn parse_consistency(text: &str) -> Result<Consistency> {
    Ok(suggest::find(
        "consistency model",
        text,
        Consistency::ALL,
        Consistency::name,
    )?)
}

/// Refuses a consistency model that does not apply to a model.
pub fn check_consistency(consistency: Consistency, model: checker::Model) -> Result<()> {
    if model.supports(consistency) {
        return Ok(());
    }
    let models = checker::Model::ALL.into_iter();
    let models = models.filter(|model| model.supports(Consistency::Sequential));
    let models: Vec<&str> = models.map(checker::Model::name).collect();
    let remedy = match (
        model.has(Capability::Transactions),
        model.supports(Consistency::Linearizable),
    ) {
        (true, _) => "for transactions, use --isolation, such as strong-session-serializable",
        (_, true) => "use `linearizable`",
        (_, false) => "omit the consistency model",
    };
    Err(anyhow!(
        "consistency `{consistency}` is not defined for the model {}; {remedy}. The weaker consistency models are for {}",
        model.name(),
        results::text::listed(&models, "and")
    ))
}

pub fn parse_bug(text: &str) -> Result<paxos::Bug> {
    Ok(suggest::find("bug", text, &paxos::Bug::ALL, paxos::Bug::name)?)
}

/// The values of `--latency-dist`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LatencyDistribution {
    Constant,
    Uniform,
    Exponential,
}

impl LatencyDistribution {
    pub fn name(self) -> &'static str {
        match self {
            LatencyDistribution::Constant => "constant",
            LatencyDistribution::Uniform => "uniform",
            LatencyDistribution::Exponential => "exponential",
        }
    }

    /// The distribution with this mean.
    pub fn with_mean(self, mean: Duration) -> Latency {
        match self {
            LatencyDistribution::Constant => Latency::Uniform(mean..=mean),
            LatencyDistribution::Uniform => Latency::Uniform(Duration::ZERO..=mean * 2),
            LatencyDistribution::Exponential => Latency::Exponential(mean),
        }
    }
}

/// Returns the topology with this name, which the parser has checked.
pub fn topology(name: &str) -> Topology {
    let known = Topology::ALL.into_iter().find(|(known, _)| *known == name);
    known.map_or_else(Topology::default, |(_, topology)| topology)
}
