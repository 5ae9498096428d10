//! The image that the nodes share, by which they are found among the services.

use super::file::{Key, Value, Yaml};
use crate::suggest;
use anyhow::{Result, anyhow, bail};

/// A service, with its name.
pub type Entry = (Key, Yaml);

/// Finds the image of the nodes: that of the services which the user names, or else of the most services.
///
/// # Errors
/// When there is none, or more than one possibility.
pub fn choose(services: &[&Entry], requested: &[String]) -> Result<String> {
    let [first, others @ ..] = requested else {
        return most_common(services);
    };
    let image = |name: &str| {
        let named = services.iter().find(|(key, _)| key.text == name);
        named.and_then(|(_, yaml)| image(yaml))
    };
    let names: Vec<&str> = services.iter().map(|(key, _)| key.text.as_str()).collect();
    if let Some(unknown) = requested.iter().find(|name| !names.contains(&name.as_str())) {
        let error = suggest::unknown("service", unknown, &names);
        bail!("--service {unknown}: {error}");
    }
    if let Some(other) = others.iter().find(|other| image(other) != image(first)) {
        bail!("--service: {first} and {other} have different images, but all nodes need the same");
    }
    image(first).ok_or_else(|| anyhow!("the service {first} has no image"))
}

/// The image of a service, or what it is built from.
pub fn image(service: &Yaml) -> Option<String> {
    let built = |build: &Yaml| format!("build:{}", plain(build));
    service
        .get_text("image")
        .map(str::to_owned)
        .or_else(|| service.get("build").map(built))
}

/// A value without its lines.
fn plain(yaml: &Yaml) -> String {
    match &yaml.value {
        Value::Null => String::new(),
        Value::Text(text) => format!("{text:?}"),
        Value::List(elements) => elements.iter().map(plain).collect::<Vec<_>>().join(","),
        Value::Map(entries) => entries
            .iter()
            .map(|(key, value)| format!("{:?}={};", key.text, plain(value)))
            .collect(),
    }
}

/// The name of an image without its version: `redis:7` and `redis:7-alpine` are the same.
pub fn repository(image: &str) -> &str {
    let image = image.split('@').next().unwrap_or_default();
    match image.rsplit_once(':') {
        Some((name, version)) if !version.contains('/') && !image.starts_with("build:") => name,
        _ => image,
    }
}

/// The name of an image without its registry, its owner and its version.
pub fn short_name(image: &str) -> &str {
    repository(image).rsplit('/').next().unwrap_or_default()
}

fn most_common(services: &[&Entry]) -> Result<String> {
    let mut images: Vec<(String, usize, Vec<&str>)> = Vec::new();
    for (key, yaml) in services.iter().copied() {
        let Some(image) = image(yaml) else { continue };
        let replicas = yaml.get("deploy").and_then(|deploy| deploy.get_text("replicas"));
        let replicas = replicas
            .or(yaml.get_text("scale"))
            .and_then(|text| text.parse().ok());
        let count: usize = replicas.unwrap_or(1);
        match images.iter_mut().find(|(known, ..)| *known == image) {
            Some((_, total, names)) => {
                *total = total.saturating_add(count);
                names.push(&key.text);
            }
            None => images.push((image, count, vec![&key.text])),
        }
    }
    let most = images.iter().map(|(_, count, _)| *count).max().unwrap_or(0);
    let largest: Vec<_> = images.iter().filter(|(_, count, _)| *count == most).collect();
    match largest.as_slice() {
        [] | [(_, 0, _)] => bail!("there is no service with an image, so there is nothing to test"),
        [(image, ..)] => Ok(image.clone()),
        several => {
            let names: Vec<String> = several.iter().map(|(_, _, names)| names.join(" and ")).collect();
            let list = names.join(", or ");
            bail!(
                "any of these could be the nodes: {list}; choose with --service {}",
                several[0].2[0]
            )
        }
    }
}
