//! Whether a run has stepped rounds, how long they last, and which faults they may use.
//!
//! Read next: `crate::run::stepped` for the rounds themselves.

use super::config::{RunConfig, StepsChoice};
use super::workload::{Argument, Chosen, PlannedOperation, numbered};
use super::{Mode, Plan};
use crate::model_program;
use anyhow::{Result, bail};
use checker::{Consistency, Model};
use cluster::{Capabilities, Need};
use descriptor::{NodeInfo, System};
use nemesis::{Package, Target};
use serde_json::Value;
use std::time::Duration;
use steps::{KEYS_PER_ROUND, Operation, Quorums, Script, Store};

/// The least time that timed rounds keep by default, and that the main phase of a system with keys keeps.
const TIMED_ROUNDS_MIN: Duration = Duration::from_secs(5);
const MAIN_PHASE_MIN: Duration = Duration::from_secs(25);
/// By default, a run has no stepped rounds if they would get less time than this.
const SEARCH_TIME_MIN: Duration = Duration::from_secs(2);
/// The keys of stepped rounds follow this number in a run of rounds, which has fewer timed rounds.
const KEY_BASE_OF_ROUNDS: u64 = 10_000;

/// The numbers of the operations of an own workload that the search uses as its updates.
const OWN_UPDATES: std::ops::Range<u64> = 105..305;

/// The largest key that a step file can ask for.
const KEY_MAX: u64 = 1 << 52;

/// The stepped rounds of a run.
#[derive(Clone, Debug)]
pub struct Stepping {
    pub task: Task,
    /// Whether the run has nothing but stepped rounds.
    pub is_whole_run: bool,
    /// The function that proposes or writes a value.
    pub update: &'static str,
    /// Whether the system is a store with many keys, and not a decree.
    pub is_store: bool,
    /// The key of the first round. The main phase uses smaller keys.
    first_key: u64,
    /// Whether the run fails if the nodes cannot be stepped.
    pub is_requested: bool,
}

#[derive(Clone, Debug)]
pub enum Task {
    /// Search for a violation for this long.
    Search(Duration),
    /// Play the round of a step file.
    Replay(Script),
}

/// The inputs that determine the stepped rounds, besides the configuration.
pub struct Inputs<'a> {
    pub chosen: &'a Chosen,
    pub consistency: Consistency,
    pub mode: Mode,
    pub system: &'a System,
    pub nodes: &'a [String],
    /// The content of `--schedule`, if it is a step file.
    pub script: Option<Script>,
}

impl Stepping {
    /// The stepped rounds that a configuration asks for, or why it has none.
    ///
    /// # Errors
    /// If the user has asked for stepped rounds that do not fit the workload.
    pub fn new(config: &RunConfig, inputs: Inputs<'_>) -> Result<Result<Stepping, Unstepped>> {
        let (update, obstacle) = (update_function(inputs.chosen), obstacle(&inputs));
        let exception = exception(config, &inputs);
        let is_store = inputs.chosen.kind.model != Model::Decree;
        let limit = config.time_limit;
        let main_phase_min = MAIN_PHASE_MIN.max(super::schedule::main_phase_min(config, inputs.system));
        let timed_min = if inputs.mode == Mode::Rounds {
            TIMED_ROUNDS_MIN
        } else {
            main_phase_min
        };
        let usual_time = (limit * 2 / 3).min(limit.saturating_sub(timed_min));
        let usual_time = Duration::from_secs(usual_time.as_secs());
        let has_time = usual_time >= SEARCH_TIME_MIN;
        let task = match (inputs.script, config.steps) {
            (Some(script), _) => Task::Replay(script),
            (None, StepsChoice::On | StepsChoice::Only) if config.schedule.is_some() => {
                bail!("--schedule has timed faults, which exclude --steps; omit one of them")
            }
            (None, StepsChoice::Only) => Task::Search(limit),
            (None, StepsChoice::On) => Task::Search(if has_time { usual_time } else { limit / 2 }),
            (None, StepsChoice::Off) => return Ok(Err(Unstepped::Unwanted("it has --steps off"))),
            (None, StepsChoice::Auto) => match exception {
                Some(reason) => return Ok(Err(reason)),
                None if !has_time => {
                    return Ok(Err(Unstepped::Optional(
                        "the timed faults need the whole time limit",
                    )));
                }
                None => Task::Search(usual_time),
            },
        };
        if let Some(obstacle) = obstacle {
            bail!("stepped rounds need {obstacle} (`harness docs stepped-rounds`)");
        }
        if let Task::Replay(script) = &task {
            script.check_calls(|operation| call_problem(inputs.chosen, operation))?;
        }
        Ok(Ok(Stepping {
            is_whole_run: matches!(task, Task::Replay(_)) || config.steps == StepsChoice::Only,
            is_requested: matches!(task, Task::Replay(_)) || config.steps != StepsChoice::Auto,
            first_key: match &task {
                // Messages may contain the key.
                Task::Replay(script) if script.key() > 0 => script.key().min(KEY_MAX),
                _ if inputs.mode == Mode::Rounds => KEY_BASE_OF_ROUNDS + 1,
                _ if is_store => key_base(config),
                _ => key_base(config) + 1,
            },
            task,
            update,
            is_store,
        }))
    }

    /// The key of a round. Rounds are numbered from 1.
    pub fn key(&self, round: u64) -> u64 {
        self.first_key + (round - 1) * if self.is_store { KEYS_PER_ROUND } else { 1 }
    }

    /// Whether the steps of a round begin as soon as the nodes are ready, so that they include the first election.
    /// Nodes with a start order may still have to join their cluster then.
    pub fn starts_cold(&self, has_start_order: bool) -> bool {
        match &self.task {
            Task::Search(_) => self.is_store && !has_start_order,
            Task::Replay(script) => script.starts_cold(),
        }
    }

    /// The part of the time limit that is planned for these rounds.
    pub fn time(&self) -> Duration {
        match self.task {
            Task::Search(duration) => duration,
            Task::Replay(_) => Duration::ZERO,
        }
    }

    /// The reason why machines or a network cannot run these rounds.
    pub fn obstacle(&self, capabilities: &dyn Capabilities) -> Option<String> {
        let mut needs = vec![Need::HeldMessages, Need::Reset, Need::StoppedClocks];
        let needs_disks = matches!(&self.task, Task::Replay(script) if script.cuts_power());
        needs.extend(needs_disks.then_some(Need::Disk));
        needs.into_iter().find_map(|need| capabilities.obstacle(need))
    }

    /// Whether a node may lose power, so that the nodes need simulated disks.
    pub fn cuts_power(&self, config: &RunConfig) -> bool {
        match &self.task {
            Task::Search(_) => may_cut_power(config),
            Task::Replay(script) => script.cuts_power(),
        }
    }
}

/// Why a run has no stepped rounds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Unstepped {
    /// The workload lacks this.
    Unfit(&'static str),
    /// The descriptor or the options ask for another kind of run.
    Unwanted(&'static str),
    /// The user may expect stepped rounds, and `--steps on` adds them.
    Optional(&'static str),
}

impl Unstepped {
    pub fn note(self) -> String {
        fallback(&match self {
            Unstepped::Unfit(need) => format!("stepped rounds need {need}"),
            Unstepped::Unwanted(reason) => reason.to_owned(),
            Unstepped::Optional(reason) => format!("{reason}; --steps on adds them"),
        })
    }
}

/// The rule: a run with random partitions begins with stepped rounds, if its system can be stepped. Steps withhold
/// messages, which a system need not survive if it is tested without partitions. A single decree always has to.
fn exception(config: &RunConfig, inputs: &Inputs<'_>) -> Option<Unstepped> {
    use Unstepped::{Optional, Unfit, Unwanted};
    let has_keys = inputs.mode != Mode::Rounds;
    let primary = inputs.system.node.primary.as_ref().filter(|_| has_keys);
    let exceptions = [
        (
            inputs.system.steps == Some(false),
            Unwanted("the descriptor has `steps = false`"),
        ),
        (
            primary.is_some_and(|it| it.is_fixed),
            Unwanted("the primary is fixed"),
        ),
        (
            config.schedule.is_some() || config.nemesis.packages.is_empty(),
            Unwanted("it has no random faults"),
        ),
        (config.op_limit.is_some(), Unwanted("it has --op-limit")),
        // The search for decrees does not change a leader, so failovers test such a system better.
        (
            primary.is_some() && inputs.chosen.kind.model == Model::Decree,
            Optional("the system has keys and a primary"),
        ),
        (
            has_keys && !has_fault(config, "partition"),
            Optional("its faults do not include `partition`"),
        ),
    ];
    let first = exceptions
        .into_iter()
        .find_map(|(applies, reason)| applies.then_some(reason));
    obstacle(inputs).map(Unfit).or(first)
}

/// The reason why a workload cannot perform an operation of a step file.
fn call_problem(chosen: &Chosen, operation: &Operation) -> Option<String> {
    let (kind, function) = (chosen.kind, operation.function.as_str());
    let functions = kind.functions.iter().chain(kind.optional).copied();
    let functions: Vec<&str> = functions.filter(|name| chosen.operations.has(name)).collect();
    if kind.model == Model::Decree {
        return Some("a decree has no \"call\"; use \"propose\" or \"read\"".to_owned());
    }
    if !functions.contains(&function) {
        return Some(format!(
            "the workload {} has no function {function:?}, only {}; correct \"f\", or pass another --workload",
            chosen.name,
            functions.join(", ")
        ));
    }
    let is_pair = |values: &Vec<Value>| values.len() == 2 && values.iter().all(Value::is_u64);
    let (is_valid, wanted) = match function {
        _ if model_program::is_custom(kind.model) => return None,
        "write" => (operation.argument.is_u64(), "an \"argument\" such as 111"),
        "cas" => (
            operation.argument.as_array().is_some_and(is_pair),
            "an \"argument\" such as [111, 222]",
        ),
        _ => (operation.argument.is_null(), "no \"argument\""),
    };
    (!is_valid).then(|| format!("{function:?} takes {wanted}"))
}

/// The note for a run that cannot have stepped rounds.
pub fn fallback(reason: &str) -> String {
    format!("the test has no stepped rounds, only timed faults, because {reason}")
}

/// A power of ten that exceeds the number of operations, and therefore every key, of the main phase.
fn key_base(config: &RunConfig) -> u64 {
    const RATE_MAX: f64 = 1e6;
    const OTHER_KEYS: f64 = 20_000.0;
    let keys = 2.0 * config.rate.min(RATE_MAX) * config.time_limit.as_secs_f64() + OTHER_KEYS;
    10_u64.saturating_pow(keys.log10().ceil() as u32)
}

fn has_fault(config: &RunConfig, kind: &str) -> bool {
    config
        .nemesis
        .packages
        .iter()
        .any(|package| package.kind() == kind)
}

fn may_cut_power(config: &RunConfig) -> bool {
    has_fault(config, "kill") && has_fault(config, "disk")
}

fn update_function(chosen: &Chosen) -> &'static str {
    match chosen.kind.model.variant() {
        Some(Model::Decree) => "propose",
        _ => "write",
    }
}

/// What the workload lacks for stepped rounds.
fn obstacle(inputs: &Inputs<'_>) -> Option<&'static str> {
    let chosen = inputs.chosen;
    // The writes of `guarded` depend on its setup, which a new round would lose.
    let is_register = chosen.kind.model == Model::CasRegister && chosen.kind.name != "guarded";
    let is_built_in =
        (is_register || chosen.kind.model == Model::Decree) && chosen.operations.has(update_function(chosen));
    if !is_built_in && !model_program::is_custom(chosen.kind.model) {
        Some("--workload decree, a register with `write`, or a workload with a model program")
    } else if inputs.consistency != Consistency::Linearizable {
        Some("--consistency linearizable")
    } else if inputs.mode == Mode::SingleObject {
        Some("a new object in each round: {key} in the requests, or a decree without --no-rounds")
    } else {
        (inputs.nodes.len() < 2).then_some("at least two nodes")
    }
}

/// The operations of a store. Starts the model program, if there is one.
fn store(plan: &Plan) -> Result<Store> {
    if !model_program::is_custom(plan.kind.model) {
        let has_cas = plan
            .kind
            .functions
            .iter()
            .chain(plan.kind.optional)
            .any(|name| *name == "cas");
        return Ok(Store::Registers {
            has_cas: has_cas && plan.operations.has("cas"),
        });
    }
    let request = |operation: PlannedOperation| match &operation.argument {
        Argument::Fixed(argument) | Argument::Unnumbered(argument) => {
            Some((operation.f.to_owned(), numbered(argument)))
        }
        _ => None,
    };
    let updates = Vec::from_iter(OWN_UPDATES.filter_map(|number| request(plan.workload.update(number)?)));
    match plan.workload.read_only(1).and_then(request) {
        Some(read) if !updates.is_empty() => Ok(Store::Objects { read, updates }),
        Some(_) => bail!("the workload has only reads"),
        None => bail!("the model does not name a function in `read_only` (`harness docs own-model`)"),
    }
}

/// Whether the requested faults end connections between the nodes. A partition alone only delays their data.
pub fn breaks_connections(config: &RunConfig) -> bool {
    let resets = |package: &Package| matches!(package, Package::Other("packet", forms) if forms.iter().any(|form| form.name == "reset"));
    has_fault(config, "kill") || has_fault(config, "terminate") || config.nemesis.packages.iter().any(resets)
}

/// Whether a kind of fault is not limited to a role, or the node has that role.
fn is_exposed(plan: &Plan, kind: &str, node: &NodeInfo) -> bool {
    plan.config
        .nemesis
        .roles
        .get(kind)
        .is_none_or(|role| node.is_named(role))
}

fn is_fixed_primary(plan: &Plan, node: &NodeInfo) -> bool {
    plan.system
        .node
        .primary
        .as_ref()
        .is_some_and(|primary| primary.is_fixed)
        && node.name == plan.nodes[0]
}

fn may_kill(plan: &Plan, node: &NodeInfo) -> bool {
    let is_hit = |target: &Target| match target {
        Target::One | Target::Minority | Target::Majority | Target::All => true,
        Target::Node(name) => *name == node.name,
        // No step asks the nodes for their primary.
        Target::Primary => is_fixed_primary(plan, node),
    };
    let hits = |package: &Package| {
        let Package::Process("kill", forms) = package else {
            return false;
        };
        // Beside other forms, `steady` only sets their length.
        let mut targeted = forms
            .iter()
            .filter(|form| forms.len() == 1 || form.name() != nemesis::package::process::STEADY);
        targeted.any(|form| is_hit(&form.target))
    };
    is_exposed(plan, "kill", node) && plan.config.nemesis.packages.iter().any(hits)
}

/// The nodes that have to make progress while a partition silences the others. Clients need all `learners`.
fn quorums(plan: &Plan, learners: &[usize]) -> Option<Quorums> {
    let config = &plan.config;
    // A proposal that starts its node cannot be repeated.
    if !has_fault(config, "partition") || !config.evidence.counts("progress") || plan.operations.start_nodes()
    {
        return None;
    }
    let (all, setup) = (|| 0..plan.nodes.len(), plan.history_setup());
    let role = |(names, needed): (&[String], usize)| {
        (
            all().filter(|&node| names.contains(&plan.nodes[node])).collect(),
            needed,
        )
    };
    let is_required = |node: &usize| {
        let info = &plan.layout[*node];
        learners.contains(node) || is_fixed_primary(plan, info) || !is_exposed(plan, "partition", info)
    };
    Some(Quorums {
        roles: setup.quorum(&plan.nodes).into_iter().map(role).collect(),
        required: all().filter(is_required).collect(),
        failover_ms: plan
            .system
            .failover
            .map_or(0, |failover| failover.0.as_millis() as u64),
        must_reconnect: breaks_connections(config),
    })
}

/// What the search may do. It always delays and loses messages; all other faults must be among the requested faults.
///
/// # Errors
/// If an own workload lacks a read or an update.
pub fn search_options(plan: &Plan, stepping: &Stepping) -> Result<steps::Options> {
    let (config, layout) = (&plan.config, &plan.layout);
    let store = stepping.is_store.then(|| store(plan)).transpose()?;
    let (read, update) = match &store {
        Some(Store::Objects { read, updates }) => (read.0.as_str(), updates[0].0.as_str()),
        _ => ("read", stepping.update),
    };
    let duplicates = |package: &Package| matches!(package, Package::Other("packet", forms) if forms.iter().any(|form| form.name == "duplicate"));
    let indexes = |is_selected: &dyn Fn(&NodeInfo) -> bool| -> Vec<usize> {
        (0..layout.len())
            .filter(|index| is_selected(&layout[*index]))
            .collect()
    };

    let readers = indexes(&|node| plan.operations.has(read) && node.serves(read));
    let has_learners = update == "propose"
        && !plan.operations.returns_value(update)
        && layout
            .iter()
            .any(|node| node.serves(update) && !node.serves("read"));
    Ok(steps::Options {
        quorums: quorums(plan, if has_learners { &readers } else { &[] }),
        learners: if has_learners { readers.clone() } else { Vec::new() },
        readers,
        proposers: indexes(&|node| node.serves(update)),
        crashable: indexes(&|node| may_kill(plan, node)),
        proposals_start_nodes: plan.operations.start_nodes(),
        may_reset: true,
        may_duplicate: config.nemesis.packages.iter().any(duplicates),
        may_kill: has_fault(config, "kill"),
        may_cut_power: may_cut_power(config),
        store,
    })
}
