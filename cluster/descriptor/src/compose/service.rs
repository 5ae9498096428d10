//! One service of a Compose file: what the descriptor can express. The rest becomes remarks.
//!
//! Read next: `environment`, `mounts` for `volumes`, `ports`, `unsupported` for the keys that have no counterpart.

use super::env_file::Variables;
use super::file::{Value, Yaml, at};
use super::health::{self, Health};
use super::ports::{self, Published};
use super::remarks::Remarks;
use super::{mounts, unsupported};
use crate::{NODES_MAX, check_folder};
use anyhow::{Context, Result};
use std::collections::BTreeMap;
use std::path::Path;

/// What a service waits for before it starts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Condition {
    Started,
    Healthy,
    /// The other service has done its work and ended.
    Completed,
}

/// A service, with paths and texts as in the file.
#[derive(Clone, Debug, Default)]
pub struct Service {
    pub name: String,
    pub line: usize,
    /// Other names under which the others know it.
    pub aliases: Vec<String>,
    /// Its fixed addresses.
    pub addresses: Vec<String>,
    pub entrypoint: Option<Vec<String>>,
    pub command: Option<Vec<String>>,
    pub env: BTreeMap<String, String>,
    /// Files of the machine by their path in the image, with their text.
    pub files: BTreeMap<String, String>,
    /// Folders for data in the image.
    pub volumes: Vec<String>,
    /// Volumes with a name, which other services may share, with their lines.
    pub named_volumes: BTreeMap<String, usize>,
    pub ports: Vec<u16>,
    pub published: Vec<Published>,
    pub health: Option<Health>,
    /// The values of `user`, `stop_signal` and `working_dir`.
    pub settings: BTreeMap<&'static str, String>,
    /// The services that start before it.
    pub starts_after: BTreeMap<String, Condition>,
    pub replicas: usize,
    /// Whether it is started again when it ends.
    pub restarts: bool,
    /// The line of each key.
    pub lines: BTreeMap<String, usize>,
}

/// What services refer to, and where remarks go.
pub struct Reader<'a> {
    pub folder: &'a Path,
    pub variables: &'a Variables,
    pub remarks: &'a mut Remarks,
}

impl Service {
    /// The line of a key, or that of the service.
    pub fn line_of(&self, key: &str) -> usize {
        self.lines.get(key).copied().unwrap_or(self.line)
    }

    /// All texts that may name other services.
    pub fn texts(&self) -> impl Iterator<Item = &String> {
        self.words().chain(self.env.values()).chain(self.files.values())
    }

    pub fn texts_mut(&mut self) -> impl Iterator<Item = &mut String> {
        let words = self.entrypoint.iter_mut().chain(&mut self.command).flatten();
        let health = self.health.iter_mut().flat_map(|health| &mut health.command);
        words
            .chain(self.env.values_mut())
            .chain(self.files.values_mut())
            .chain(health)
    }

    /// The words of its entrypoint and its command.
    pub fn words(&self) -> impl Iterator<Item = &String> {
        self.entrypoint.iter().chain(&self.command).flatten()
    }
}

impl Reader<'_> {
    /// Reads a service.
    ///
    /// # Errors
    /// When a value cannot be what its key needs.
    pub fn read(&mut self, name: &str, line: usize, yaml: &Yaml) -> Result<Service> {
        let mut service = Service {
            name: name.to_owned(),
            line,
            replicas: 1,
            ..Service::default()
        };
        for (key, value) in yaml.entries() {
            service.lines.insert(key.text.clone(), key.line);
            self.read_key(&mut service, &key.text, key.line, value)
                .with_context(|| format!("service {name}"))?;
        }
        // `environment` has priority over `env_file`, wherever they are.
        if let Some(files) = yaml.get("env_file") {
            for (name, value) in self.env_files(files)? {
                service.env.entry(name).or_insert(value);
            }
        }
        Ok(service)
    }

    fn read_key(&mut self, service: &mut Service, key: &str, line: usize, value: &Yaml) -> Result<()> {
        match key {
            "image" | "build" | "env_file" | "profiles" => {}
            "entrypoint" => service.entrypoint = words(value)?,
            "command" => service.command = words(value)?,
            "environment" => service.env = self.environment(value)?,
            "volumes" => mounts::read(self, service, value)?,
            "ports" | "expose" => ports::read(service, value)?,
            "healthcheck" => service.health = health::read(value)?,
            "working_dir" => {
                let folder = value.text().unwrap_or_default();
                let folder = match folder.trim_end_matches('/') {
                    "" => folder,
                    trimmed => trimmed,
                };
                match check_folder(folder) {
                    Err(reason) if folder != "/" => self
                        .remarks
                        .add(line, format!("working_dir is left out: {reason}")),
                    _ => drop(service.settings.insert("working_dir", folder.to_owned())),
                }
            }
            "user" | "stop_signal" => {
                let key = ["user", "stop_signal"].into_iter().find(|known| *known == key);
                if let (Some(key), Some(text)) = (key, value.text()) {
                    service.settings.insert(key, text.to_owned());
                }
            }
            "container_name" | "hostname" => service.aliases.extend(value.text().map(str::to_owned)),
            "networks" => {
                for (_, network) in value.entries() {
                    let aliases = network.get("aliases").into_iter().flat_map(Yaml::elements);
                    service
                        .aliases
                        .extend(aliases.filter_map(Yaml::text).map(str::to_owned));
                    service
                        .addresses
                        .extend(network.get_text("ipv4_address").map(str::to_owned));
                }
            }
            "depends_on" => {
                let condition = |of: &Yaml| match of.get_text("condition") {
                    Some("service_healthy") => Condition::Healthy,
                    Some("service_completed_successfully") => Condition::Completed,
                    _ => Condition::Started,
                };
                let with_condition = value
                    .entries()
                    .iter()
                    .map(|(name, of)| (name.text.clone(), condition(of)));
                let names = value.elements().iter().filter_map(Yaml::text);
                service.starts_after = with_condition
                    .chain(names.map(|name| (name.to_owned(), Condition::Started)))
                    .collect();
            }
            "restart" => service.restarts = value.text().is_some_and(|when| when != "no"),
            "scale" => service.replicas = number(value)?,
            "deploy" => {
                for (key, value) in value.entries() {
                    match key.text.as_str() {
                        "replicas" => service.replicas = number(value)?,
                        other => {
                            unsupported::remark(&format!("deploy.{other}"), value, key.line, self.remarks)
                        }
                    }
                }
            }
            _ => unsupported::remark(key, value, line, self.remarks),
        }
        Ok(())
    }
}

/// The containers of a service: `db-1`, `db-2`, as Compose numbers them.
pub fn replicas(service: Service) -> Vec<Service> {
    if service.replicas < 2 {
        return vec![service];
    }
    let replica = |number: usize| {
        let name = format!("{}-{number}", service.name);
        // Compose has one name for all of them. Here it is the first.
        let aliases = if number == 1 {
            vec![service.name.clone()]
        } else {
            Vec::new()
        };
        Service {
            name,
            aliases,
            ..service.clone()
        }
    };
    (1..=service.replicas.min(NODES_MAX)).map(replica).collect()
}

/// The words of a command: a list, or a text that is split like a shell does.
fn words(yaml: &Yaml) -> Result<Option<Vec<String>>> {
    let words = match &yaml.value {
        Value::Null => return Ok(None),
        Value::Text(text) => {
            // Compose knows no comments in commands.
            const HASH: &str = "\u{f0001}";
            let words = shlex::split(&text.replace('#', HASH));
            let words = words.ok_or_else(|| at(yaml.line, "a quotation mark of the command has no end"))?;
            words.iter().map(|word| word.replace(HASH, "#")).collect()
        }
        _ => {
            let text = |word: &Yaml| word.text().map(str::to_owned);
            let words: Option<Vec<String>> = yaml.elements().iter().map(text).collect();
            words.ok_or_else(|| at(yaml.line, "a command is a list of texts"))?
        }
    };
    Ok(Some(words).filter(|words| !words.is_empty()))
}

pub fn number(yaml: &Yaml) -> Result<usize> {
    let number = yaml.text().and_then(|text| text.parse().ok());
    number.ok_or_else(|| at(yaml.line, "expected a number"))
}
