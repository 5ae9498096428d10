//! The guarantees that a run checks, from the options or else from the descriptor.

use super::Subscriptions;
use super::config::{
    RunConfig, check_consistency, parse_consistency, parse_consistency_models, parse_isolation,
};
use super::workload::Chosen;
use anyhow::{Result, anyhow, bail};
use checker::Model;
use descriptor::{Operations, System, WATCH, WATCH_ALL};
use std::collections::BTreeMap;
use std::sync::Arc;

/// The subscription recipes of the workload. Empty unless it is the watch workload.
pub(super) fn subscriptions(config: &RunConfig, chosen: &Chosen, system: &System) -> Result<Subscriptions> {
    if chosen.kind.model != Model::Watch {
        if config.promises.is_some() {
            bail!("--promises is for subscriptions; use it with --workload watch");
        }
        return Ok(BTreeMap::new());
    }
    let recipe = system.workloads.get(&chosen.section);
    let recipes = recipe.map_or_default(|recipe| recipe.subscriptions.clone());
    if let Operations::Program(program) = &chosen.operations {
        if ![WATCH, WATCH_ALL].iter().any(|f| program.has_optional(f)) {
            bail!(
                "{}: [workload.{}]: the client program cannot subscribe; if it can, add functions = [\"watch\"] or \
                 [\"watch-all\"]",
                config.system,
                chosen.section
            );
        }
        return Ok(BTreeMap::new());
    }
    if recipes.is_empty() {
        bail!(
            "{}: [workload.{}.watch] is missing; describe how to subscribe to a key, or with watch-all to all keys",
            config.system,
            chosen.section
        );
    }
    let database = system.node.database.as_ref();
    let checked = recipes.into_iter().map(|(name, recipe)| {
        let place = || format!("{}: [workload.{}.{name}]", config.system, chosen.section);
        recipe
            .check(database)
            .map_err(|problem| anyhow!("{}: {problem}", place()))?;
        Ok((name, Arc::new(recipe)))
    });
    checked.collect()
}

/// The consistency model of a workload: from `--consistency`, or else from the descriptor.
pub(super) fn consistency(
    config: &RunConfig,
    chosen: &Chosen,
    system: &System,
) -> Result<checker::Consistency> {
    let checked = |consistency| check_consistency(consistency, chosen.kind.model).map(|()| consistency);
    if let Some(consistency) = config.consistency {
        return checked(consistency).map_err(|error| anyhow!("--workload {}: {error}", chosen.name));
    }
    let recipe = system.workloads.get(&chosen.section);
    let Some(name) = recipe.and_then(|recipe| recipe.consistency.as_deref()) else {
        return Ok(checker::Consistency::default());
    };
    let consistency = parse_consistency(name).and_then(checked);
    consistency.map_err(|error| anyhow!("{}: [workload.{}]: {error}", config.system, chosen.section))
}

/// The isolation level at which a workload's transactions are checked: from `--isolation` or
/// `--consistency-models`, or else from the descriptor. `None` for workloads without transactions.
pub(super) fn isolation_level(
    config: &RunConfig,
    chosen: &Chosen,
    system: &System,
) -> Result<Option<isolation::Level>> {
    if !chosen.kind.has_isolation() {
        if config.isolation.is_some() {
            bail!(
                "--isolation is for transactions, not for --workload {}; use txn, rw-register or long-fork",
                chosen.name
            );
        }
        return Ok(None);
    }
    if let Some(level) = config.isolation {
        return Ok(Some(level));
    }
    if let Some(models) = &config.consistency_models {
        return parse_consistency_models(models)
            .map(Some)
            .map_err(|error| anyhow!("--consistency-models: {error}"));
    }
    let Some(name) = system.isolation(&chosen.section) else {
        return Ok(Some(isolation::Level::default()));
    };
    let level = parse_isolation(name);
    let level = level.map_err(|error| anyhow!("[workload.{}]: isolation: {error}", chosen.section))?;
    Ok(Some(level))
}
