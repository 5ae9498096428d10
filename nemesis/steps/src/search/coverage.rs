//! Which rules of the protocol the stepped rounds have tested, why not the others, and what to do about that.

use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

use super::report::SearchReport;
use crate::stepper::Options;

const SEE_MANUAL: &str = "see `harness docs stepped-rounds`";
const MORE_TIME: &str = "raise --time-limit";

/// Whether the stepped rounds have tested one rule.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(rename = "RuleCoverage")]
pub struct Coverage {
    /// The rule, as the situation that depends on it: `two candidates in one term`.
    pub rule: String,
    /// The name of the plan for this rule, if there is one.
    pub plan: Option<String>,
    /// Null if the rule was tested.
    pub gap: Option<Gap>,
}

/// Why a rule was not tested.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize, JsonSchema)]
#[serde(default)]
#[schemars(rename = "CoverageGap")]
pub struct Gap {
    /// A name for all rules with this reason, such as `snapshots`.
    pub topic: Option<String>,
    /// The reason. It can quote the tested system: escape it.
    pub reason: String,
    /// Null if the rule does not apply to this system.
    pub remedy: Option<String>,
}

impl Coverage {
    /// The kind of the notes in a history that each have a list of rules.
    pub const NOTE: &str = "coverage";

    /// A rule that has no plan, and was not tested.
    pub fn untested(rule: &str, reason: &str, remedy: &str) -> Coverage {
        Coverage {
            rule: rule.to_owned(),
            plan: None,
            gap: Some(Gap::new(reason, remedy)),
        }
    }
}

impl Gap {
    fn new(reason: &str, remedy: &str) -> Gap {
        Gap {
            topic: None,
            reason: reason.to_owned(),
            remedy: Some(remedy.to_owned()),
        }
    }

    fn about(self, topic: &str) -> Gap {
        Gap {
            topic: Some(topic.to_owned()),
            ..self
        }
    }

    fn not_applicable(reason: &str) -> Gap {
        Gap {
            reason: reason.to_owned(),
            ..Gap::default()
        }
    }
}

/// What a plan needs of the run or of the system.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Need {
    Crashes,
    PowerFailures,
    Duplicates,
    Transfers,
    Compactions,
    Members,
    Retries,
    /// The majority of a leader has a voter that the majority of its rival lacks.
    FiveNodes,
    /// An election has to end before the new leader has replicated anything.
    VisibleVictory,
    /// Such a plan is always played, because the search can overlook a snapshot.
    Snapshots,
    SpareAcceptor,
    /// A proposer asks for the vote of an acceptor that has not promised.
    UnpromisedRequests,
    /// A proposer tries a second ballot. Such a plan is always played, because the search can fail to provoke that.
    SecondAttempts,
    Datagrams,
    LastingConnections,
    QuorumReads,
}

impl Need {
    /// Whether the options alone rule the need out.
    pub(crate) fn is_denied_by(self, options: &Options) -> bool {
        match self {
            Need::Crashes => !options.may_crash(),
            Need::PowerFailures => !(options.may_crash() && options.may_cut_power),
            Need::Duplicates => !options.may_duplicate,
            Need::Transfers => !options.requests.iter().any(|it| it.names_member),
            Need::Compactions => options.requests.iter().all(|it| it.names_member),
            Need::Members => options.removable.is_empty(),
            Need::Retries => !options.may_retry,
            _ => false,
        }
    }

    fn gap(self) -> Gap {
        const DESCRIBE: &str = "`harness docs stepped-rounds` says what to add to the descriptor";
        match self {
            Need::Crashes => Gap::new("no node may be killed", "add `kill` to --nemesis").about("restarts"),
            Need::PowerFailures => {
                Gap::new("it needs power failures", "add `disk` to --nemesis").about("syncs")
            }
            Need::Duplicates => Gap::new("it needs duplicates", "add `packet` to --nemesis"),
            Need::Transfers => Gap::new("no request in [operator] has {member}", DESCRIBE)
                .about("transfers of the leadership"),
            Need::Compactions => Gap::new("[operator] has no request without {member}", DESCRIBE),
            Need::Members => Gap::new("it needs [node.member], and `member` in --nemesis", DESCRIBE)
                .about("membership changes"),
            Need::Retries => Gap::new("it needs `retries = true` in the workload", DESCRIBE).about("retries"),
            Need::FiveNodes => Gap::new("it needs five nodes", "use --node-count 5"),
            Need::VisibleVictory => Gap::new(
                "only a write shows that a node has won an election",
                "let a new leader send a heartbeat at once",
            ),
            Need::Snapshots => Gap::new(
                "none was seen",
                "lower the threshold to 100 entries, and log \"installed snapshot\"",
            )
            .about("snapshots"),
            Need::SpareAcceptor => Gap::new("it needs more acceptors", "raise --node-count"),
            Need::UnpromisedRequests => {
                Gap::not_applicable("no proposer has asked for a vote without that acceptor's promise")
            }
            Need::SecondAttempts => Gap::new(
                "no proposer has tried a second ballot",
                "if they should, write a step file",
            ),
            Need::Datagrams => Gap::not_applicable("it needs UDP"),
            Need::LastingConnections => Gap::not_applicable("it needs lasting connections"),
            Need::QuorumReads => Gap::not_applicable("it needs reads that ask the acceptors"),
        }
    }
}

/// What has become of a plan.
pub(crate) struct PlanResult {
    pub(crate) name: &'static str,
    pub(crate) rule: &'static str,
    pub(crate) fate: PlanFate,
}

#[derive(Clone, Copy)]
pub(crate) enum PlanFate {
    Reached,
    /// Reached, but too seldom to find most bugs against the rule.
    Seldom,
    /// With the probable cause.
    Missed(Option<Need>),
    NotPlayed,
    RuledOut(Need),
}

impl PlanResult {
    pub(super) fn add_to(&self, report: &mut SearchReport) {
        let name = self.name.to_owned();
        match self.fate {
            PlanFate::Reached | PlanFate::Seldom => report.plans_reached.push(name),
            PlanFate::Missed(_) => report.plans_missed.push(name),
            PlanFate::NotPlayed => report.plans_not_played.push(name),
            PlanFate::RuledOut(need) => drop(report.plans_skipped.insert(name, need.gap().reason)),
        }
    }

    fn gap(&self, options: &Options) -> Option<Gap> {
        Some(match self.fate {
            PlanFate::Reached => return None,
            PlanFate::RuledOut(Need::Crashes) if options.may_kill => {
                Gap::new("the search could not restart a node", SEE_MANUAL).about("restarts")
            }
            PlanFate::RuledOut(need) | PlanFate::Missed(Some(need)) => need.gap(),
            PlanFate::Missed(None) => Gap::new(
                "the search could not steer the nodes there",
                "try a longer run, or write a step file",
            ),
            PlanFate::Seldom => Gap::new("too few rounds had the situation", MORE_TIME),
            PlanFate::NotPlayed => Gap::new("no time was left", MORE_TIME),
        })
    }
}

/// Lists one rule for each plan, followed by the progress rules.
pub(super) fn of(plans: &[PlanResult], report: &SearchReport, options: &Options) -> Vec<Coverage> {
    let unsteered = match report.lasting_shortfall() {
        Some(shortfall) => Some(report.explain(shortfall)),
        None if report.rounds > 0 && report.log.is_none() && report.protocol.is_none() => {
            Some("the phases of Paxos were not recognised".to_owned())
        }
        None => None,
    };
    let unsteered = unsteered.map(|reason| Gap::new(&reason, SEE_MANUAL));
    let mut rules = Vec::from_iter(plans.iter().map(|plan| Coverage {
        rule: plan.rule.to_owned(),
        plan: Some(plan.name.to_owned()),
        gap: plan.gap(options).map(|gap| unsteered.clone().unwrap_or(gap)),
    }));
    rules.extend(of_progress(report, options));
    rules
}

fn of_progress(report: &SearchReport, options: &Options) -> Vec<Coverage> {
    const RULE: &str = "progress without a minority";
    let (Some(progress), Some(quorums)) = (report.progress, &options.quorums) else {
        let reason = if options.proposals_start_nodes || options.nodes_propose_unasked {
            "no client can repeat a proposal"
        } else {
            "the faults or --evidence rule out liveness checks"
        };
        return vec![Coverage::untested(RULE, reason, SEE_MANUAL)];
    };
    let mut rules = vec![
        if quorums.roles.iter().all(|(nodes, needed)| *needed >= nodes.len()) {
            let (reason, remedy) = if quorums.roles.len() > 1 {
                (
                    "a majority of each role needs every node",
                    "if the roles vote together, make them one role with [override.NODE]",
                )
            } else {
                (
                    "the system needs every node",
                    "raise --node-count or `tolerated_failures` if it should survive a failure",
                )
            };
            Coverage::untested(RULE, reason, remedy)
        } else if progress.passed == 0 {
            Coverage::untested(RULE, "no liveness check had a result", SEE_MANUAL)
        } else {
            Coverage {
                rule: RULE.to_owned(),
                ..Coverage::default()
            }
        },
    ];
    if progress.excused > 0 {
        let remedy = "keep the state in files if a restarted node should serve";
        rules.push(Coverage::untested(
            "progress after a restart",
            "a node stores nothing",
            remedy,
        ));
    }
    if progress.late > 0 {
        let reason = format!(
            "{} of {} liveness checks passed only after a jump of the clocks",
            progress.late, progress.passed
        );
        rules.push(Coverage::untested(
            "timely progress",
            &reason,
            "set `failover_ms` to the longest lease or back-off",
        ));
    }
    rules
}
