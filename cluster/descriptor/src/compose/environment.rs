//! The environment variables of a service: `environment` and `env_file`.

use super::file::{Yaml, at};
use super::references::{Place, Use, path_from};
use super::service::{Reader, Service};
use crate::env_file::Variables;
use crate::outside::Outside;
use anyhow::{Context, Result};
use std::collections::BTreeMap;
use std::path::Path;

impl Reader<'_> {
    /// Reads `environment`: a mapping, or a list of `NAME=value`.
    pub fn environment(&self, service: &mut Service, yaml: &Yaml, marked: &Yaml) -> Result<()> {
        let mut add = |name: &str, value: Option<&str>, marked: &Yaml| {
            if name.is_empty() {
                return Err(at(marked.line, "a variable without a name"));
            }
            let (value, mut uses) = match (value, self.variable(name)) {
                (Some(value), _) => (value.to_owned(), self.uses(marked.text().as_slice())),
                // A name without a value takes its value from the environment.
                (None, Some(outside)) => (outside.value.clone(), vec![outside]),
                (None, None) => {
                    let remark = format!("the variable {name} is not set here, so the nodes lack it");
                    service.remark(marked.line, remark);
                    return Ok(());
                }
            };
            for outside in &mut uses {
                outside.is_secret |= secrets::is_secret(name, &value);
            }
            service.env.insert(name.to_owned(), value);
            service.uses.insert(Place::Variable(name.to_owned()), uses);
            Ok(())
        };
        for ((name, value), (_, marked)) in yaml.entries().iter().zip(marked.entries()) {
            add(&name.text, value.text(), marked)?;
        }
        for (element, marked) in yaml.elements().iter().zip(marked.elements()) {
            let text = element
                .text()
                .ok_or_else(|| at(element.line, "expected NAME=value"))?;
            match text.split_once('=') {
                Some((name, value)) => add(name, Some(value), marked)?,
                None => add(text, None, marked)?,
            }
        }
        Ok(())
    }

    /// Reads `env_file`. `environment` takes precedence, regardless of the order of the two keys.
    pub fn env_files(&self, service: &mut Service, yaml: &Yaml) -> Result<()> {
        let mut entries = BTreeMap::new();
        for file in yaml.elements() {
            let path = file.text().or_else(|| file.get_text("path"));
            let path = path.ok_or_else(|| at(file.line, "env_file needs a path"))?;
            let is_optional = file.get_text("required") == Some("false");
            let path = self.directory.join(path);
            if !is_optional || path.exists() {
                entries.extend(
                    self.entries(&path)
                        .with_context(|| format!("line {}: env_file", file.line))?,
                );
            }
        }
        entries.retain(|name, _| !service.env.contains_key(name));
        for (name, outside) in entries {
            service.env.insert(name.clone(), outside.value.clone());
            service.uses.insert(Place::Variable(name), vec![outside]);
        }
        Ok(())
    }

    fn entries(&self, path: &Path) -> Result<Vec<(String, Use)>> {
        let entries = self.variables.read_file(path)?;
        let alone = Variables::default().read_file(path).unwrap_or_default();
        let file = path_from(self.descriptor_directory, path)?;
        let entry = |(name, value): (String, String)| {
            let source = Outside::Entry {
                name: name.clone(),
                file: file.clone(),
                variables: self.env_file.clone().filter(|_| alone.get(&name) != Some(&value)),
            };
            let outside = Use::of_variable(&name, source, value);
            (name, outside)
        };
        Ok(entries.into_iter().map(entry).collect())
    }
}
