//! The rule that the system keeps working while a majority of its nodes is up and connected.
//!
//! Read next: `coverage::progress` for the measurements.

use crate::coverage::{Failover, Progress, Stall};
use crate::{Failure, Rule, table};
use history::text::{count, names, seconds, times, visible};

/// Name of the rule.
pub const NAME: &str = table::PROGRESS;

/// Describes the longest period without a success while a majority was up and connected.
pub fn stall(progress: &Progress) -> Option<String> {
    let stall = progress.stalls.first()?;
    Some(sentence(stall, progress))
}

/// Like `stall`, but only for a stall that seems permanent.
pub fn final_stall(progress: &Progress) -> Option<String> {
    let stall = progress.stalls.iter().find(|stall| stall.is_final)?;
    Some(sentence(stall, progress))
}

/// `no write succeeded from 8.1 to 18.2 s, although all nodes were up and connected (0 of 2,411)`
fn sentence(stall: &Stall, progress: &Progress) -> String {
    let (from_s, to_s) = (seconds(stall.from_ns), seconds(stall.to_ns));
    let time = match stall.spans {
        1 => format!("from {from_s:.1} to {to_s:.1} s"),
        spans => format!(
            "for {:.1} s in {} spans between {from_s:.1} and {to_s:.1} s",
            seconds(stall.lasted_ns),
            count(spans)
        ),
    };
    let majority = match stall.nodes.as_slice() {
        [] => "a majority was up and connected".to_owned(),
        [node] => format!("{} was up", visible(node, 40)),
        nodes if nodes.len() == progress.nodes => "all nodes were up and connected".to_owned(),
        nodes => format!("{} were up and connected", names(nodes)),
    };
    let failover = progress.failover.as_ref().map_or(String::new(), |failover| {
        let relation = if stall.includes_failover {
            "longer than"
        } else {
            "after"
        };
        format!(", {relation} the {}", failover.describe())
    });
    // Nodes outside the majority may have served operations, but these do not count as progress.
    let through = if stall.nodes.len() == progress.nodes {
        ""
    } else {
        " through the majority"
    };
    format!(
        "no {} succeeded{through} {time}, although {majority}{failover} (0 of {})",
        visible(&stall.function, 40),
        count(stall.begun)
    )
}

/// Operations kept succeeding while a majority was up and connected, including under faults.
pub fn under_faults(progress: &Progress) -> Rule {
    if let Some(stall) = stall(progress) {
        return Rule::of_system(Failure::Stall, NAME, false, stall);
    }
    let failover_time = progress.failover.as_ref().map(Failover::describe);
    if progress
        .set_aside
        .iter()
        .any(|it| it.is_doubt || progress.judged == 0)
    {
        return Rule::not_applicable(NAME, "a period without a success was set aside");
    }
    if progress.judged == 0 && progress.has_long_span {
        // Clients were slow, or used only decided decrees and held locks.
        let reason = "too few operations under faults needed the connected majority";
        return Rule::not_applicable(NAME, reason);
    }
    if progress.judged == 0 {
        let beyond = failover_time.map_or(String::new(), |time| format!(", beyond the {time}"));
        let reason = format!("no majority stayed connected long enough under faults{beyond}");
        return Rule::not_applicable(NAME, reason);
    }
    let excluding = failover_time.map_or(String::new(), |time| format!(", excluding the {time}"));
    let value = format!(
        "every kind of operation succeeded while a majority was up and connected under faults (checked {}{excluding})",
        times(progress.judged)
    );
    Rule::new(NAME, true, value)
}

/// Operations kept succeeding in a run without faults. `None` if the run was too short to judge.
pub fn without_faults(progress: &Progress) -> Option<Rule> {
    match stall(progress) {
        Some(stall) => Some(Rule::of_system(Failure::Stall, NAME, false, stall)),
        None => (progress.judged_throughout > 0)
            .then(|| Rule::new(NAME, true, "every kind of operation kept succeeding")),
    }
}
