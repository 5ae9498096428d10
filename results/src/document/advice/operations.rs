//! Chooses the advice for operations without a known outcome, and for functions without a success.

use super::causes::{Cause, Dominant, Miss};
use super::options::Flag;
use super::suggestion::leaves_outcome_open;
use super::{AdviceRow, Run, faults, load, responses, stalls};
use evidence::{misses, table};
use history::functions::{self, Effect};
use history::{Operation, Outcome};

pub fn for_unknown_outcomes(run: &Run<'_>) -> Option<AdviceRow> {
    let is_unknown = |it: &Operation| it.outcome == Outcome::Info && run.is_in_main_phase(it);
    let Some(dominant) = run.dominant(is_unknown) else {
        return load::for_too_few_operations(run);
    };
    in_descriptor_or_load(run, &dominant).or_else(|| Some(for_errors(run, &dominant)))
}

/// Advice for frequent errors of functions that also succeed.
pub fn for_errors(run: &Run<'_>, dominant: &Dominant<'_>) -> AdviceRow {
    let rules = (dominant.cause == Cause::Unmatched).then(|| responses::missing_rules(run));
    let of_faults = || {
        run.is_due_to_faults(dominant.cause)
            .then(|| faults::too_harsh(run, dominant))?
    };
    let is_unknown = dominant
        .misses
        .iter()
        .any(|miss| miss.operation.outcome == Outcome::Info);
    rules.flatten().or_else(of_faults).unwrap_or_else(|| {
        let remedy = match dominant.cause {
            Cause::TimedOut => return stalls::logs(dominant.finding(run)),
            Cause::Reported if is_unknown && !leaves_outcome_open(&dominant.error()) => {
                "the outcome fail for this error, only if it guarantees that the operation has no effect, \
                 now or later; otherwise the logs in nodes/ of the run"
                    .to_owned()
            }
            _ => run.options.inspection(),
        };
        AdviceRow::new("errors", dominant.finding(run), remedy)
    })
}

/// Advice for functions that had no success in the main phase.
pub fn for_missing_functions(run: &Run<'_>) -> Option<AdviceRow> {
    let is_missing = |operation: &Operation| {
        let function = run.history.function_name(operation);
        run.is_in_main_phase(operation) && !run.coverage.main_ok_functions.contains(function)
    };
    let Some(dominant) = run.dominant(is_missing) else {
        return load::for_too_few_operations(run);
    };
    in_descriptor_or_load(run, &dominant).or_else(|| {
        if !dominant.has_worked(run) {
            return Some(AdviceRow::new(
                "wrong-request",
                dominant.finding(run),
                run.options.inspection(),
            ));
        }
        // The requests are right, so the faults or the first election took the whole main phase.
        let longer = run
            .options
            .longer_run(2.0 * crate::text::seconds(run.failover_ns()) + 10.0)?;
        let calmer = run
            .options
            .nemesis(|_| false)
            .filter(|_| run.coverage.calm.total() < run.coverage.main.total());
        let calmer = calmer.map_or_default(|flag| format!(", or else, to rule out the faults, {flag}"));
        let finding = format!(
            "{} After the main phase, such operations succeeded.",
            dominant.finding(run)
        );
        Some(AdviceRow::new("late-service", finding, longer + &calmer))
    })
}

/// Advice for a system whose writes work, but whose described `cas` has never succeeded.
pub fn for_missing_cas(run: &Run<'_>) -> Option<AdviceRow> {
    let successes = |f: &str| run.results.ops.by_f.get(f).map(|row| row.ok);
    let others = &run.options.info.observations.other_workloads;
    let has_register = others.iter().any(|name| name == "register");
    (has_register && successes("cas") == Some(0) && successes("write") > Some(0)).then(|| {
        let remedy = "--workload register, if the system has no compare-and-set (the run then lacks `cas`)";
        AdviceRow::new("no-cas", "No cas succeeded.", remedy)
    })
}

/// Advice for a search that has had too few rounds, if its clients are programs.
pub fn for_client_retries(run: &Run<'_>) -> Option<AdviceRow> {
    let mut gaps = run
        .results
        .protocol_rules
        .iter()
        .filter_map(|rule| rule.gap.as_ref());
    let gap = gaps.find(|gap| gap.topic.as_deref() == Some(table::CLIENT_RETRIES))?;
    let finding = format!("The rounds were slow, and {}.", gap.reason);
    let remedy = gap.remedy.as_ref().filter(|_| run.results.is_only_stepped())?;
    Some(AdviceRow::new(table::CLIENT_RETRIES, finding, remedy))
}

/// Advice for rounds in which too few operations returned a decided value.
pub fn for_rounds(run: &Run<'_>, rule: &str) -> Option<AdviceRow> {
    let nodes = run.history.nodes.len() as f64;
    if run
        .options
        .value(Flag::CONCURRENCY)
        .is_some_and(|clients| clients < nodes.max(2.0))
    {
        let remedy = run.options.set(&[(Flag::CONCURRENCY, 4.0 * nodes)])?;
        return Some(AdviceRow::new(
            "too-few-clients",
            "Too few clients competed.",
            remedy,
        ));
    }
    let dominant = run.dominant(|_| true)?;
    if rule == table::STEPPED_ROUNDS_DECIDED && dominant.cause == Cause::TimedOut {
        return Some(AdviceRow::without_steps(dominant.finding(run)));
    }
    let advice = in_descriptor_or_load(run, &dominant);
    if dominant.cause == Cause::TimedOut {
        return advice.or_else(|| load::for_overload(run, &dominant));
    }
    let mut advice = advice
        .unwrap_or_else(|| AdviceRow::new("late-service", dominant.finding(run), run.options.inspection()));
    // Nodes that elect a leader refuse proposals at first. A timed round waits for the failover time.
    let may_elect = matches!(dominant.cause, Cause::Reported | Cause::Unmatched) && advice.edits.is_empty();
    let looks_temporary = dominant.has_worked(run) || run.misses().any(|miss| miss.is_from_follower());
    if may_elect && looks_temporary && rule == table::ROUNDS_DECIDED {
        advice.remedy += "; if the nodes refuse only until they have elected a leader, a higher `failover_ms` in the descriptor";
    }
    Some(advice)
}

/// Advice for a search that has read no write again. Timed faults do not help if the leader itself rejects a function.
pub fn for_unread_writes(run: &Run<'_>) -> Option<AdviceRow> {
    let never_works = |operation: &Operation| {
        let function = run.history.function_name(operation);
        functions::effect(function) != Some(Effect::Conditional)
            && run.results.ops.by_f.get(function).is_none_or(|row| row.ok == 0)
    };
    let log = run.results.search.as_ref().and_then(|search| search.log);
    let has_kept_its_leader = !run.history.promises.fixed_primary
        && log.is_some_and(|it| it.acknowledged_writes > 0 && it.leader_changes == 0 && !it.is_leaderless);
    match run.dominant(never_works) {
        Some(dominant)
            if dominant.cause != Cause::TimedOut && !dominant.misses.iter().any(Miss::is_from_follower) =>
        {
            in_descriptor_or_load(run, &dominant)
        }
        _ if has_kept_its_leader => Some(AdviceRow::new(
            "no-leader-change",
            "No other node took over while the leader was silent. That may be a liveness bug of the program, such as a \
             candidate that waits for the replies of all nodes.",
            "the logs in nodes/ of the run; --steps off tests the failover with timed faults instead",
        )),
        _ => Some(AdviceRow::without_steps("")),
    }
}

/// Advice for the causes that would keep operations from succeeding even without faults.
pub fn in_descriptor_or_load(run: &Run<'_>, dominant: &Dominant<'_>) -> Option<AdviceRow> {
    let has_worked = dominant.has_worked(run);
    let wrong_request = || AdviceRow::new("wrong-request", dominant.finding(run), run.options.inspection());
    match dominant.cause {
        Cause::TimedOut if !has_worked || misses::is_overloaded(run.history, run.coverage) => {
            load::for_overload(run, dominant)
        }
        Cause::Unreadable => Some(wrong_request()),
        Cause::Unmatched => {
            let rules = responses::missing_rules(run).filter(|advice| advice.cause == "unmatched-successes");
            rules.or_else(|| (!has_worked).then(wrong_request))
        }
        _ => (!has_worked).then(wrong_request),
    }
}
