//! Decides the verdict of a run, and words its reason.
//!
//! A violation always makes a run invalid, and so does a crash that only a bug explains. Otherwise, the first
//! failed evidence rule makes the run unknown.

use super::spans::{SpanRow, spans};
use super::violation::weaker::still;
use super::{FaultRow, Outcome, availability, core_operations};
use crate::text::{self, count, counted};
use checker::{AnyAnalysis, Capability, Diagnoses, Violation};
use evidence::coverage::Coverage;
use evidence::table::CHECKER_FINISHED;
use evidence::{Crash, Failure, Rule, Strictness, crashes, table};
use history::History;
use history::functions::{self, Effect};
use schemars::JsonSchema;
use serde::{Deserialize, Serialize};

/// Reason for a verdict.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize, JsonSchema)]
pub struct ReasonGiven {
    /// `violation`, `checker-limit`, `evidence`, `error` or `none`; `finding` for a stall or an exit in a stepped round.
    pub kind: String,
    /// Kind of violation, such as `register.stale-read`, or the failed evidence rule. Otherwise empty.
    pub code: String,
    /// The reason in one sentence. All output formats use the same sentence.
    pub sentence: String,
    /// Parts of `sentence`, with values and operations marked. Absent if they are not known.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub spans: Vec<SpanRow>,
    /// Further sentences of explanation.
    pub detail: Vec<String>,
}

/// The kind of reason of an unknown run whose stepped rounds have found a stall or an exit.
pub const FINDING: &str = "finding";

/// The most failed rules of the timed part that follow the story of a stall.
const TIMED_FAILURES_MAX: usize = 3;

/// The rules whose failure may be why later rules and all other rules failed, root causes first.
const CAUSES: [&[&str]; 10] = [
    &[crashes::RULE],
    &[
        evidence::FINDINGS_CONFIRMED,
        evidence::STEPS_FIT,
        evidence::STEPS_REPEATED,
    ],
    &[
        table::UPGRADES_SUCCEEDED,
        CHECKER_FINISHED,
        table::SOMETHING_JUDGED,
    ],
    &[table::RUN_FINISHED],
    &[table::RECOVERED],
    &[table::PROGRESS],
    &[table::OBJECTS_ANSWERED],
    &[table::ELEMENTS_ACCOUNTED_FOR],
    &[table::NO_RECURRING_DOUBT],
    &[table::EVERY_OPERATION_WORKED, table::WORKED_UNDER_FAULTS],
];

/// The rules whose failure a node that stays down does not explain.
const BEFORE_UNHEALED: [&str; 5] = [
    evidence::FINDINGS_CONFIRMED,
    crashes::RULE,
    evidence::STEPS_FIT,
    evidence::STEPS_REPEATED,
    table::UPGRADES_SUCCEEDED,
];

fn cause_rank(rule: &Rule) -> Option<usize> {
    CAUSES
        .iter()
        .position(|names| names.contains(&rule.rule.as_str()))
}

/// The failed rules that count, ordered from causes to effects.
pub fn failed_rules(rules: &[Rule], strictness: Strictness) -> Vec<&Rule> {
    let mut failed = Vec::from_iter(
        rules
            .iter()
            .filter(|rule| !rule.ok && strictness.counts(&rule.rule)),
    );
    failed.sort_by_key(|rule| cause_rank(rule).unwrap_or(CAUSES.len()));
    failed
}

pub fn decide(
    history: &History,
    analysis: &AnyAnalysis,
    diagnoses: &Diagnoses,
    coverage: &Coverage,
    rules: &[Rule],
    crashes: &[Crash],
    strictness: Strictness,
) -> (Outcome, ReasonGiven) {
    if let Some(violation) = analysis.violations.first() {
        let reason = violation_reason(history, analysis, violation, diagnoses);
        return (Outcome::Invalid, with_crash(reason, history, violation, crashes));
    }
    let operations = counted(coverage.operations.total(), "operation");
    // Crashes come first among the rules.
    let mut violated: Vec<&Rule> = rules.iter().filter(|rule| is_violated(rule, crashes)).collect();
    violated.sort_by_key(|rule| rule.rule != crashes::RULE);
    if let Some((first, others)) = violated.split_first() {
        let code = match first.rule.as_str() {
            crashes::RULE => crashes::CODE,
            rule => rule,
        };
        let mut detail: Vec<String> = others.iter().map(|rule| as_sentence(rule)).collect();
        detail.push(format!("No other problem was found in {operations}."));
        let reason = reason("violation", code, as_sentence(first), detail);
        return (Outcome::Invalid, reason);
    }
    let (mut failed, unhealed) = (
        failed_rules(rules, strictness),
        unhealed_sentence(history, coverage),
    );
    // The code of the reason stays the first failed rule, whatever has caused that failure.
    let first_rule = failed.first().copied();
    if unhealed.is_some() {
        failed.sort_by_key(|rule| {
            let is_cause = BEFORE_UNHEALED.contains(&rule.rule.as_str());
            (!is_cause, !is_cause && rule.rule != evidence::FAULTS_CONFIRMED)
        });
    }
    if let Some(stall) =
        evidence::stepped_stall(history).filter(|stall| evidence::is_clear_stall(history, stall))
        && let Some(rule) = failed.iter().find(|rule| rule.rule == evidence::PROGRESS)
    {
        // Timed faults may have met another bug, such as a node that cannot restart.
        let is_timed = |other: &&&Rule| {
            coverage.confirmed().1 > 0 && other.rule != rule.rule && !other.rule.starts_with("stepped-")
        };
        let timed = failed.iter().filter(is_timed).take(TIMED_FAILURES_MAX);
        let mut detail = vec![stall_advice(&stall)];
        detail.extend(timed.map(|other| format!("Under timed faults, {}.", other.value)));
        detail.push(format!("No violation was found in {operations}."));
        return (
            Outcome::Unknown,
            reason(FINDING, &rule.rule, as_sentence(rule), detail),
        );
    }
    if let Some(first) = first_rule {
        let mut detail: Vec<String> = failed.iter().map(|rule| as_sentence(rule)).collect();
        detail.push(format!("No violation was found in {operations}."));
        let (kind, sentence) = unknown_reason(analysis, first);
        // A limit of the checker must not be the headline of a stall.
        let stall = failed
            .iter()
            .find(|rule| rule.failure >= Some(Failure::Stall) && first.rule == CHECKER_FINISHED);
        let sentence = stall.map_or(sentence, |rule| unknown_reason(analysis, rule).1);
        let unhealed = unhealed.filter(|_| failed[0].rule == evidence::FAULTS_CONFIRMED);
        return (
            Outcome::Unknown,
            reason(kind, &first.rule, unhealed.unwrap_or(sentence), detail),
        );
    }
    // Stepped rounds have faults that the coverage does not count.
    let is_stepped = history.setup.first_stepped_key.is_some() && coverage.confirmed().1 == 0;
    let detail = Vec::from_iter((!is_stepped).then(|| faults_sentence(history, coverage)));
    let lines = evidence::agreement::Comparison::of(history).unwrap_or_default();
    let mut sentence = if lines.is_only_check {
        format!(
            "{}. Without a read, the responses to {operations} were not checked.",
            text::capitalized(&lines.summary())
        )
    } else {
        valid_sentence(history, analysis, coverage)
    };
    if let Some(clause) = unsuccessful_functions(history, coverage) {
        sentence = format!("{}, but {clause}.", sentence.trim_end_matches('.'));
    }
    if history.setup.reads_may_lag && !analysis.model.has(Capability::DecidedOnce) {
        sentence += " Each read first waited for its node to catch up.";
    }
    let weakness = evidence::search_report(history).and_then(|report| report.weakness());
    for caveat in weakness
        .map(|it| format!("the search covered little: {it}"))
        .into_iter()
        .chain(evidence::futile_operator_requests(history))
    {
        sentence += &format!(" But {caveat}.");
    }
    (Outcome::Valid, reason("none", "", sentence, detail))
}

/// The headline for a failed restart:
/// `Kill n1 could not be healed: n1 ended during the start: exit status 1 after 9 ms; it printed: stale lock`
fn unhealed_sentence(history: &History, coverage: &Coverage) -> Option<String> {
    let span = evidence::unhealed_fault(coverage)?;
    let (event, (_, exit)) = (
        span.trouble.as_deref()?.lines().next()?,
        evidence::failed_restarts(history, span).into_iter().next()?,
    );
    let mut cause = text::visible(&crate::story::without_timestamp(&exit.fatal_lines.join(" ")), 200);
    if !cause.is_empty() {
        cause.insert_str(0, "; it printed: ");
    }
    let mut fault = coverage.names.describe(span, history::text::fault);
    if let Some(initial) = fault.get_mut(..1) {
        initial.make_ascii_uppercase();
    }
    Some(text::line(&format!(
        "{fault} could not be healed: {}{cause}",
        text::visible(event, 100)
    )))
}

/// `no write and no cas succeeded`, for the file of another tool, which needs no evidence by default.
fn unsuccessful_functions(history: &History, coverage: &Coverage) -> Option<String> {
    let is_unsuccessful = |f: &&String| {
        let mut operations = history
            .operations
            .iter()
            .filter(|it| history.function_name(it) == *f)
            .peekable();
        operations.peek().is_some() && operations.all(|it| it.outcome != history::Outcome::Ok)
    };
    let missing = coverage.functions.difference(&coverage.main_ok_functions);
    let mut missing = Vec::from_iter(missing.filter(|f| history.header.is_none() && is_unsuccessful(f)));
    // A correct system may refuse every conditional update.
    missing.sort_by_key(|f| functions::effect(f) == Some(Effect::Conditional));
    let missing = Vec::from_iter(missing.iter().map(|f| format!("no {}", text::visible(f, 40))));
    (!missing.is_empty()).then(|| format!("{} succeeded", text::listed(&missing, "and")))
}

/// What to change in the program, or how to say that a stall is no bug.
fn stall_advice(stall: &steps::StallNote) -> String {
    if stall.is_duel {
        return "The proposers duel: each begins a higher ballot at once, and so aborts the other. Let a proposer wait \
                for a random, growing time (a back-off) before it retries."
            .to_owned();
    }
    let mut advice =
        "If the system may take longer to recover, raise failover_ms in its descriptor.".to_owned();
    if stall.lag.is_some() {
        advice += " A member has to catch up without an election, and to keep printing the lines of [[node.agreement]].";
    } else if !stall.silent.is_empty() {
        advice += " If it needs more nodes by design, set tolerated_failures; 0 means that it needs all. Nodes without a vote, \
                   such as learners, need a role with votes = false.";
        if stall.follows_restart {
            advice += " If a restarted node first has to recover from its peers, the restart is one failure too many: test \
                       with --nemesis partition, and separately with --nemesis kill:one.";
        }
    }
    advice
}

/// Whether a failed rule makes the run invalid: a crash shows a bug, nodes disagree, or the user required the rule.
pub fn is_violated(rule: &Rule, crashes: &[Crash]) -> bool {
    match rule.rule.as_str() {
        crashes::RULE => crashes.iter().any(|crash| crash.is_bug),
        name => [availability::NAME, table::NODES_AGREED].contains(&name) && !rule.ok,
    }
}

/// Mentions the first crash after the violation. If a crash that shows a bug may have caused the violation, that
/// crash becomes the headline instead. Any other exit does not make a run invalid, so it cannot be the reason.
fn with_crash(
    mut reason: ReasonGiven,
    history: &History,
    violation: &Violation,
    crashes: &[Crash],
) -> ReasonGiven {
    let Some(first) = crashes.first() else {
        return reason;
    };
    let mut bugs = crashes.iter().filter(|crash| crash.is_bug);
    let cause = bugs.find(|crash| may_cause(history, violation, crash));
    let mut sentence = text::line(&format!("{}.", cause.unwrap_or(first).sentence()));
    if cause.is_some() {
        std::mem::swap(&mut reason.sentence, &mut sentence);
        reason.spans.clear();
    }
    reason.detail.insert(0, sentence);
    reason
}

/// Whether all operations of a violation began after a crash, and the node was serving again by the last of
/// them. The node may then have lost state.
fn may_cause(history: &History, violation: &Violation, crash: &Crash) -> bool {
    let starts = || core_operations(history, violation).map(|operation| operation.start_ns);
    let (Some(first_ns), Some(last_ns)) = (starts().min(), starts().max()) else {
        return false;
    };
    // Each round begins with new nodes.
    let key = history.keys.get(violation.key as usize);
    if history.setup.rounds || key.is_some_and(|key| history.setup.is_stepped(*key)) {
        return false;
    }
    let crashed_ns = crash.at_ns[0];
    let mut later = history.operations.iter();
    crashed_ns < first_ns
        && later.any(|operation| {
            (crashed_ns..=last_ns).contains(&operation.start_ns)
                && operation.outcome == history::Outcome::Ok
                && history.node_name(operation) == Some(&crash.node)
        })
}

pub(super) fn reason(kind: &str, code: &str, sentence: String, detail: Vec<String>) -> ReasonGiven {
    ReasonGiven {
        kind: kind.to_owned(),
        code: code.to_owned(),
        sentence: text::line(&sentence),
        spans: Vec::new(),
        detail,
    }
}

fn violation_reason(
    history: &History,
    analysis: &AnyAnalysis,
    violation: &Violation,
    diagnoses: &Diagnoses,
) -> ReasonGiven {
    let (keys, noun, property) = (&analysis.keys, analysis.model.noun(), analysis.property());
    let headline = if evidence::counts_jobs(history) {
        Some("Two jobs held the same lock at once, and an addition was lost.".to_owned())
    } else {
        findings_sentence(analysis)
    };
    let mut detail = Vec::new();
    detail.extend(headline.is_some().then(|| violation.sentence.clone()));
    detail.extend(violation.detail.iter().cloned());
    detail.extend(evidence::missing(analysis).map(|missing| format!("{missing}.")));
    detail.extend(still(history, violation, diagnoses));
    detail.extend(match (keys.invalid, keys.valid) {
        _ if !analysis.consistency.is_compositional() => Some(format!("The history is not {property}.")),
        (1, 0) => None,
        (1, 1) => Some(format!("The other {noun} is {property}.")),
        (1, valid) => Some(format!("The other {} are {property}.", counted(valid, noun))),
        (invalid, _) if analysis.violations.len() < invalid => Some(format!(
            "{} of {} are not {property}.",
            count(invalid),
            counted(keys.total, noun)
        )),
        (invalid, _) => Some(format!(
            "{} of {} are not {property}; this is the worst one.",
            count(invalid),
            counted(keys.total, noun)
        )),
    });
    if let Some(headline) = headline {
        return reason("violation", violation.code, headline, detail);
    }
    let reason = reason("violation", violation.code, violation.sentence.clone(), detail);
    ReasonGiven {
        spans: spans(&violation.spans, &reason.sentence),
        ..reason
    }
}

/// Counts the objects by kind of violation, worst first: `13 keys lost acknowledged writes; 28 more had stale
/// reads.`
///
/// Returns `None` for a single object, for transactions, and for decrees, where one decree that was decided
/// twice is the clearest headline.
fn findings_sentence(analysis: &AnyAnalysis) -> Option<String> {
    const KINDS_MAX: usize = 3;
    let (findings, invalid) = (analysis.findings(), analysis.keys.invalid);
    if invalid < 2 || analysis.model.has(Capability::Anomalies) || analysis.model.has(Capability::DecidedOnce)
    {
        return None;
    }
    let are_keys = analysis.model.has(Capability::StoreEntries);
    let noun = if are_keys { "key" } else { analysis.model.noun() };
    let mut clauses: Vec<String> = Vec::new();
    let mut counted_objects = 0;
    for finding in findings.iter().take(KINDS_MAX) {
        let objects = if clauses.is_empty() {
            counted(finding.objects, noun)
        } else {
            format!("{} more", count(finding.objects))
        };
        clauses.push(format!("{objects} {}", finding.description));
        counted_objects += finding.objects;
    }
    // Some invalid objects have no explanation.
    let others = invalid.saturating_sub(counted_objects);
    if others > 0 {
        let property = analysis.property();
        let verb = if others == 1 { "is" } else { "are" };
        clauses.push(format!("{} more {verb} not {property}", count(others)));
    }
    Some(format!("{}.", clauses.join("; ")))
}

/// The reason kind and sentence for an unknown verdict, given the first failed rule.
fn unknown_reason(analysis: &AnyAnalysis, failed: &Rule) -> (&'static str, String) {
    let sentence = match failed.rule.as_str() {
        CHECKER_FINISHED => return ("checker-limit", checker_limit_sentence(analysis)),
        // Short enough for lists. The detail adds that no violation was found.
        crashes::RULE
        | evidence::FINDINGS_CONFIRMED
        | evidence::STEPS_FIT
        | evidence::STEPS_REPEATED
        | table::RUN_FINISHED
        | table::ELEMENTS_ACCOUNTED_FOR => as_sentence(failed),
        _ if cause_rank(failed).is_some() || failed.failure.is_some() => {
            format!("{}; no violation was found.", capitalized_value(failed))
        }
        _ => "No violation was found, but too little was tested to call this valid.".to_owned(),
    };
    ("evidence", sentence)
}

fn checker_limit_sentence(analysis: &AnyAnalysis) -> String {
    if analysis.reached_time_limit() && analysis.undecided.is_empty() {
        "The check reached its time limit before it found a violation; raise --checker-timeout.".to_owned()
    } else if let Some(levels) = &analysis.isolation {
        let level = levels.level;
        format!(
            "No violation of {level} was found, but no order of the transactions explains all reads either."
        )
    } else if analysis.consistency.is_compositional() {
        let (keys, noun) = (&analysis.keys, analysis.model.noun());
        let undecided = match keys.total {
            1 => format!("the only {noun}"),
            total => format!("{} of {}", count(keys.unknown), counted(total, noun)),
        };
        format!("The checker could not decide {undecided}; no violation was found.")
    } else {
        let property = analysis.property();
        format!("The checker could not decide whether the history is {property}; raise --checker-memory.")
    }
}

/// `All 21,372 operations on 342 decrees are linearizable, without faults.`
fn valid_sentence(history: &History, analysis: &AnyAnalysis, coverage: &Coverage) -> String {
    let property = analysis.property();
    // A history from another tool does not say whether it had faults.
    let has_no_faults = history
        .header
        .as_ref()
        .is_some_and(|header| header.nemesis.is_empty());
    let is_calm = has_no_faults && history.setup.first_stepped_key.is_none();
    let without_faults = if is_calm { ", without faults" } else { "" };
    if let Some(levels) = &analysis.isolation {
        let transactions = match history.operations.len() {
            1 => "The only transaction satisfies".to_owned(),
            transactions => format!("{} satisfy", text::all_of(transactions, "transaction")),
        };
        return format!("{transactions} isolation level {}{without_faults}.", levels.level);
    }
    if analysis.model.has(Capability::Subscriptions) {
        let events = history.watch_events.iter().filter(|event| event.kind.is_change());
        return format!(
            "{} of {} came as promised{without_faults}, and agree with {}.",
            text::all_of(events.count(), "event"),
            counted(history.subscriptions.len(), "subscription"),
            counted(coverage.operations.total(), "operation")
        );
    }
    let objects = if analysis.consistency.is_compositional() {
        analysis.keys.total
    } else {
        history.keys.len()
    };
    match coverage.operations.total() {
        1 => format!("The only operation is {property}{without_faults}."),
        operations => format!(
            "{} on {} are {property}{without_faults}.",
            text::all_of(operations, "operation"),
            counted(objects, analysis.model.noun())
        ),
    }
}

/// The measured value of a rule, as a sentence.
pub(crate) fn as_sentence(rule: &Rule) -> String {
    format!("{}.", capitalized_value(rule))
}

fn capitalized_value(rule: &Rule) -> String {
    match rule.rule.as_str() {
        // Do not capitalise a node name at the start of the sentence.
        crashes::RULE | table::UPGRADES_SUCCEEDED | table::NODES_AGREED if !rule.ok => rule.value.clone(),
        _ => text::capitalized(&rule.value),
    }
}

/// `With 9 partitions and 12 kills (all confirmed) and 4.8 s without quorum.`
fn faults_sentence(history: &History, coverage: &Coverage) -> String {
    let kinds: Vec<String> = coverage
        .kinds
        .iter()
        .filter(|kind| kind.installed > 0)
        .map(|kind| text::fault::counted(&kind.kind, kind.installed, coverage.power_failures()))
        .collect();
    if history.header.is_none()
        && coverage
            .faults
            .iter()
            .all(|span| FaultRow::is_unmeasured(history, span))
    {
        return if kinds.is_empty() {
            "No faults were recognised in the file.".to_owned()
        } else {
            format!("The file records {}.", text::listed(&kinds, "and"))
        };
    }
    if kinds.is_empty() {
        return "No faults were injected.".to_owned();
    }
    let (confirmed, installed) = coverage.confirmed();
    let mut faults = coverage.faults.iter().filter(|span| span.installed_ns.is_some());
    let confirmed = if confirmed == installed {
        "all confirmed"
    } else if faults.all(|span| span.confirmed() || span.is_unobservable()) {
        let unobservable = || coverage.faults.iter().filter(|span| span.is_unobservable());
        let clocks = unobservable().filter(|span| span.fault.kind() == "clock").count();
        match (confirmed, clocks) {
            (0, 0) => "without effect on nodes that exchange no messages",
            (_, 0) => "all confirmed, except on links that carried nothing",
            _ if clocks < unobservable().count() => "confirmed, except on links and clocks that no node used",
            (0, _) => "without effect, because no node read the wall clock",
            _ => "all confirmed, except when no node read the wall clock",
        }
    } else {
        "not all confirmed"
    };
    let kinds = text::listed(&kinds, "and");
    if !coverage.knows_nodes {
        return format!("With {kinds} ({confirmed}); whether a quorum was lost is unknown.");
    }
    let no_quorum_s = text::seconds(coverage.no_quorum_ns());
    format!("With {kinds} ({confirmed}) and {no_quorum_s:.1} s without quorum.")
}
