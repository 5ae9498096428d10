//! The `healthcheck` of a service, which becomes the node's readiness check.

use super::file::{Yaml, at};
use anyhow::Result;
use std::time::Duration;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Health {
    pub command: Vec<String>,
    /// Time limit of one check.
    pub timeout: Option<Duration>,
    /// How long checks may fail before the container counts as unhealthy.
    pub grace_period: Duration,
}

/// Reads a health check. `None` if it is disabled.
pub fn read(yaml: &Yaml) -> Result<Option<Health>> {
    let Some(test) = yaml.get("test") else {
        return Ok(None);
    };
    let shell = |script: &str| ["/bin/sh", "-c", script].map(str::to_owned).to_vec();
    let words = test.elements().iter().filter_map(Yaml::text).collect::<Vec<_>>();
    let command = match words.as_slice() {
        _ if yaml.get_text("disable") == Some("true") => return Ok(None),
        [] | ["NONE", ..] => return Ok(None),
        ["CMD", words @ ..] if !words.is_empty() => words.iter().map(|word| (*word).to_owned()).collect(),
        ["CMD-SHELL", script] => shell(script),
        [script] if test.text().is_some() => shell(script),
        _ => return Err(at(test.line, "a test begins with CMD, CMD-SHELL or NONE")),
    };
    let time = |key: &str| -> Result<Option<Duration>> {
        let Some(value) = yaml.get(key) else {
            return Ok(None);
        };
        let text = value.text().unwrap_or_default();
        let time = text.parse::<jiff::SignedDuration>().ok();
        let time = time.and_then(|time| Duration::try_from(time).ok());
        let time =
            time.ok_or_else(|| at(value.line, format!("{text:?} is not a time; an example is 10s")))?;
        Ok(Some(time))
    };
    let retries = yaml.get("retries").map(Yaml::number).transpose()?.unwrap_or(3);
    let retries = u32::try_from(retries).unwrap_or(u32::MAX);
    let interval = time("interval")?.unwrap_or(Duration::from_secs(30));
    Ok(Some(Health {
        command,
        timeout: time("timeout")?,
        grace_period: time("start_period")?
            .unwrap_or_default()
            .saturating_add(interval.saturating_mul(retries)),
    }))
}
