//! The environment variables of a service: `environment` and `env_file`.

use super::file::{Yaml, at};
use super::service::{Reader, Service};
use anyhow::{Context, Result};
use std::collections::BTreeMap;

impl Reader<'_> {
    /// Reads `environment`: a mapping, or a list of `NAME=value`.
    pub fn environment(&self, service: &mut Service, yaml: &Yaml) -> Result<()> {
        let mut add = |name: &str, value: Option<&str>, line: usize| {
            if name.is_empty() {
                return Err(at(line, "a variable without a name"));
            }
            // A name without a value takes its value from the environment.
            match value.map(str::to_owned).or_else(|| self.variables.get(name)) {
                Some(value) => drop(service.env.insert(name.to_owned(), value)),
                None => service.remark(
                    line,
                    format!("the variable {name} is not set here, so the nodes lack it"),
                ),
            }
            Ok(())
        };
        for (name, value) in yaml.entries() {
            add(&name.text, value.text(), name.line)?;
        }
        for element in yaml.elements() {
            let text = element
                .text()
                .ok_or_else(|| at(element.line, "expected NAME=value"))?;
            match text.split_once('=') {
                Some((name, value)) => add(name, Some(value), element.line)?,
                None => add(text, None, element.line)?,
            }
        }
        Ok(())
    }

    /// Reads `env_file`. `environment` takes precedence, regardless of the order of the two keys.
    pub fn env_files(&self, service: &mut Service, yaml: &Yaml) -> Result<()> {
        let mut env = BTreeMap::new();
        for file in yaml.elements() {
            let path = file.text().or_else(|| file.get_text("path"));
            let path = path.ok_or_else(|| at(file.line, "env_file needs a path"))?;
            let is_optional = file.get_text("required") == Some("false");
            let path = self.directory.join(path);
            if !is_optional || path.exists() {
                let found = self.variables.read_file(&path);
                env.extend(found.with_context(|| format!("line {}: env_file", file.line))?);
            }
        }
        env.append(&mut service.env);
        service.env = env;
        Ok(())
    }
}
