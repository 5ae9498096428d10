//! The rule that every object responds at the end of a run. Also reports the longest period in which an
//! object did not respond.
//!
//! A single queue whose leader is gone can stall while all other queues work. Its operations then have
//! unknown outcomes, which make any history legal.
//!
//! Read next: `deadline` for final operations that run out of time.

mod deadline;

use crate::{Failure, Rule, SetAside, operations, recorded, table};
use checker::Model;
use history::text::{count, counted, names, seconds};
use history::{History, Operation, Outcome};
use std::collections::{BTreeMap, BTreeSet};

pub(crate) const NAME: &str = table::OBJECTS_ANSWERED;
/// The name of the failed rule for a file of another tool. Such a file may end at any time, so only
/// `--evidence strict` counts the rule.
const NAME_IN_FILES: &str = table::ANSWERED_AT_THE_END;

/// An object is stalled at the end if at least this many consecutive operations got no valid response.
const UNANSWERED_MIN: usize = 3;
/// The lower threshold that applies if all these operations timed out, and one was a final operation.
const TIMEOUTS_MIN: usize = 2;
/// In a slow system, timeouts show a stall only if they would coincide by chance in fewer runs than this.
const CHANCE_MAX: f64 = 0.001;
/// Shorter standstills are not reported.
const REPORTED_NS_MIN: u64 = 1_000_000_000;
/// If clients do not use an object for longer than this, the object counts as idle: its availability during
/// that time is unknown.
const IDLE_NS_MAX: u64 = 3_000_000_000;

/// A series of consecutive unsuccessful operations on an object.
#[derive(Clone, Debug, Default)]
struct Standstill {
    /// Index of the object in `History::keys`.
    key: usize,
    /// Start of the first unsuccessful operation since the object was last idle.
    from_ns: u64,
    /// Whether the object was idle between two of the operations.
    was_idle: bool,
    /// End of the next successful operation, or else of the last unsuccessful operation.
    until_ns: u64,
    unanswered: usize,
    timed_out: usize,
    is_final: bool,
    /// Indices of the nodes that the operations went through.
    nodes: BTreeSet<u16>,
}

impl Standstill {
    fn lasted_ns(&self) -> u64 {
        self.until_ns.saturating_sub(self.from_ns)
    }

    fn is_idle_before(&self, operation: &Operation) -> bool {
        operation.start_ns.saturating_sub(self.until_ns) > IDLE_NS_MAX
    }

    /// Whether enough operations failed to rule out bad luck.
    fn is_certain(&self) -> bool {
        let only_timeouts = self.timed_out == self.unanswered;
        self.unanswered >= UNANSWERED_MIN || self.is_final && only_timeouts && self.timed_out >= TIMEOUTS_MIN
    }

    /// `queue 2 through n3`
    fn place(&self, history: &History, model: Model) -> String {
        let object = recorded::object(history, model, self.key as u32);
        let nodes = self
            .nodes
            .iter()
            .filter_map(|node| history.nodes.get(usize::from(*node)));
        let nodes: Vec<&String> = nodes.collect();
        if nodes.is_empty() {
            object
        } else {
            format!("{object} through {}", names(&nodes))
        }
    }
}

/// Checks that every object responds at the end. `None` if no object stalled for long.
pub(crate) fn objects_answered(history: &History, model: Model) -> Option<Rule> {
    examine(history, model).0
}

/// The objects without a final response that do not fail the rule.
pub(crate) fn unread_objects(history: &History, model: Model) -> Option<SetAside> {
    examine(history, model).1
}

fn examine(history: &History, model: Model) -> (Option<Rule>, Option<SetAside>) {
    let Some(end) = End::new(history) else {
        return (None, None);
    };
    let cut_short = deadline::CutShort::new(history, end.from_ns);
    let mut open: Vec<Standstill> = vec![Standstill::default(); history.keys.len()];
    let mut has_final_response = vec![false; history.keys.len()];
    let mut longest = Standstill::default();
    // The nodes that have served a final operation, and the weight of the failures for each node and key.
    let (mut servers, mut failures) = (BTreeSet::new(), BTreeMap::new());
    for (_, operation) in recorded::sent_operations(history) {
        let key = operation.key as usize;
        let standstill = &mut open[key];
        let is_final = operation.start_ns >= end.from_ns;
        if operations::is_answered(history, operation) {
            has_final_response[key] |= is_final;
            servers.extend(is_final.then_some(operation.node));
            if standstill.unanswered > 0 {
                if !standstill.is_idle_before(operation) {
                    standstill.until_ns = operation.known_end_ns();
                }
                if standstill.lasted_ns() > longest.lasted_ns() {
                    longest = std::mem::take(standstill);
                }
            }
            *standstill = Standstill::default();
            continue;
        }
        // The final phase reached its deadline before the client timed out.
        if is_final && operation.end_ns == u64::MAX && history.header.is_some() {
            continue;
        }
        if standstill.unanswered == 0 {
            (standstill.key, standstill.from_ns) = (key, operation.start_ns);
        } else if standstill.is_idle_before(operation) {
            if standstill.lasted_ns() > longest.lasted_ns() {
                longest = standstill.clone();
            }
            (standstill.from_ns, standstill.was_idle) = (operation.start_ns, true);
        }
        // The leader may have changed, and the time for another attempt may have been missing.
        let may_be_follower = operation.outcome == Outcome::Fail
            && cut_short.as_ref().is_some_and(|it| !it.was_serving(operation));
        if is_final && !may_be_follower {
            let weight = if operation.outcome == Outcome::Info {
                1
            } else {
                TIMEOUTS_MIN
            };
            *failures.entry((operation.node, key)).or_default() += weight;
        }
        standstill.unanswered += 1;
        standstill.timed_out += usize::from(operation.outcome == Outcome::Info);
        standstill.is_final |= is_final && history.header.is_some();
        standstill.until_ns = standstill.until_ns.max(operation.known_end_ns());
        standstill.nodes.insert(operation.node);
    }
    // The final operations can run out of time before the primary is asked, or asked again after a timeout. The other
    // nodes refuse by design.
    let has_primary = recorded::is_served_by_primary(history) && !servers.is_empty();
    let was_asked = |key: usize| {
        !has_primary
            || servers
                .iter()
                .any(|&node| failures.get(&(node, key)) >= Some(&TIMEOUTS_MIN))
    };
    let unlucky = unlucky_objects(history, &end, &servers);
    let is_still = |standstill: &&Standstill| {
        standstill.is_certain()
            && was_asked(standstill.key)
            && !unlucky.contains(&standstill.key)
            && !has_final_response[standstill.key]
            && standstill.until_ns >= end.used_ns
    };
    let mut still: Vec<&Standstill> = open.iter().filter(is_still).collect();
    still.sort_by_key(|standstill| std::cmp::Reverse(standstill.lasted_ns()));
    if let Some(first) = still.first() {
        let others = match still.len() - 1 {
            0 => String::new(),
            others => format!("; {} also failed at the end", counted(others, "other object")),
        };
        let since = if first.was_idle {
            String::new()
        } else {
            format!(" (from {:.1} s on)", seconds(first.from_ns))
        };
        let value = format!(
            "none of the last {} operations on {} succeeded{since}{others}",
            count(first.unanswered),
            first.place(history, model)
        );
        let (name, failure, limit) = match (&history.header, cut_short) {
            (None, _) => (NAME_IN_FILES, Failure::Suspected, ""),
            (Some(_), None) => (NAME, Failure::Stall, ""),
            (Some(_), Some(_)) => (NAME, Failure::Suspected, ", and the final reads ran out of time"),
        };
        return (Some(Rule::of_system(failure, name, false, value + limit)), None);
    }
    let is_unread = |key: &usize| {
        let is_due =
            open[*key].is_final || cut_short.is_some() && !history.setup.is_stepped(history.keys[*key]);
        is_due && !has_final_response[*key]
    };
    let unread = Vec::from_iter((0..history.keys.len()).filter(is_unread));
    if let Some(first) = unread.first() {
        let objects = match (recorded::object(history, model, *first as u32), unread.len() - 1) {
            (first, 0) => first,
            (first, others) => format!("{first} and {}", counted(others, "other object")),
        };
        let reason = match cut_short {
            Some(_) => "the final reads ran out of time while they still reached new objects",
            None => "too few attempts failed to prove a stall",
        };
        let text = format!("{objects} had no final result, but {reason}");
        return (None, Some(table::set_aside(table::UNREAD_OBJECT, text)));
    }
    // If only the primary serves clients, a series of refusals by other nodes does not show that the object
    // stalled.
    let rule =
        (longest.lasted_ns() >= REPORTED_NS_MIN && !recorded::is_served_by_primary(history)).then(|| {
            let place = longest.place(history, model);
            let lasted_s = seconds(longest.lasted_ns());
            let value = format!(
                "every object answered at the end; the longest standstill was {lasted_s:.1} s ({place})"
            );
            Rule::new(NAME, true, value)
        });
    (rule, None)
}

/// The objects whose final operations at the `servers` have only timed out, and no more often than chance explains. That
/// applies if the system is merely slow, so that an object has both timed out and responded at one node.
fn unlucky_objects(history: &History, end: &End, servers: &BTreeSet<u16>) -> BTreeSet<usize> {
    let mut timeouts = BTreeMap::<usize, i32>::new();
    let mut slow_places = BTreeSet::new();
    let mut served_places = Vec::new();
    let mut refused = BTreeSet::new();
    let is_counted =
        |it: &&Operation| it.start_ns >= end.from_ns && it.end_ns != u64::MAX && servers.contains(&it.node);
    for operation in recorded::sent_operations(history)
        .map(|(_, it)| it)
        .filter(is_counted)
    {
        let key = operation.key as usize;
        if operations::is_answered(history, operation) {
            served_places.push((operation.node, key));
        } else if operation.outcome == Outcome::Info {
            slow_places.insert((operation.node, key));
            *timeouts.entry(key).or_default() += 1;
        } else {
            refused.insert(key);
        }
    }
    if !served_places.iter().any(|place| slow_places.contains(place)) {
        return BTreeSet::new();
    }
    let total: i32 = timeouts.values().sum();
    timeouts.retain(|key, count| {
        let others = f64::from(total - *count);
        let chance =
            (others / (others + served_places.len() as f64)).powi(*count) * history.keys.len() as f64;
        chance > CHANCE_MAX && !refused.contains(key)
    });
    timeouts.into_keys().collect()
}

/// The last part of a history. Objects must respond during this time.
struct End {
    /// Start of the final operations, or the midpoint of a history from another tool.
    from_ns: u64,
    /// Objects that were not used after this time need not respond.
    used_ns: u64,
}

impl End {
    /// `None` if the history lacks timestamps, or the run was cut off.
    fn new(history: &History) -> Option<End> {
        if history.header.is_some() {
            let from_ns = recorded::final_ops_ns(history)?;
            let used_ns = from_ns;
            return Some(End { from_ns, used_ns });
        }
        let start = |operation: &Operation| operation.start_ns;
        let begin_ns = history.operations.iter().map(start).min()?;
        let end_ns = history.operations.iter().map(Operation::known_end_ns).max()?;
        let lasted_ns = end_ns.checked_sub(begin_ns).filter(|lasted_ns| *lasted_ns > 0)?;
        Some(End {
            from_ns: begin_ns + lasted_ns / 2,
            used_ns: end_ns - lasted_ns / 10,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use checker::Model;

    /// Queue 1 always responds. Queue 2 responds at 0 s, then not until `answers_s`.
    fn history(answers_s: u64) -> History {
        let mut lines = Vec::new();
        for second in 0..10 {
            for key in [1, 2] {
                let is_answered = key == 1 || second == 0 || second >= answers_s;
                let process = second * 2 + key;
                let event = |kind: &str, ms: u64| {
                    let time = (second * 1000 + ms) * 1_000_000;
                    format!(
                        r#"{{"process":{process},"type":"{kind}","f":"dequeue","key":{key},"value":null,"time":{time},"node":"n{key}"}}"#
                    )
                };
                lines.push((second * 1000 + key, event("invoke", key)));
                let kind = if is_answered { "ok" } else { "info" };
                lines.push((second * 1000 + 900 + key, event(kind, 900 + key)));
            }
        }
        lines.sort();
        let lines: Vec<String> = lines.into_iter().map(|(_, line)| line).collect();
        history::read_bytes(lines.join("\n").as_bytes()).unwrap()
    }

    #[test]
    fn an_object_that_fails_at_the_end_is_named_with_its_node() {
        let rule = objects_answered(&history(99), Model::Queue).unwrap();
        assert!(!rule.ok);
        assert_eq!(
            rule.value,
            "none of the last 9 operations on queue 2 through n2 succeeded (from 1.0 s on)"
        );
    }

    #[test]
    fn failures_at_followers_count_only_if_the_primary_was_asked_too() {
        let mut history = history(99);
        let header = serde_json::json!({"schema": "harness.history/v1", "run": "r", "system": "s", "workload": "queue",
            "model": "queue", "seed": 1, "nodes": ["n1", "n2"], "clients": 2, "nemesis": [], "client_timeout_ns": 1,
            "started_at": "2026-11-23T06:45:12Z", "served_by_primary": true});
        history.header = Some(serde_json::from_value(header).unwrap());
        let phases = [(0, history::Phase::SetUp), (5_000_000_000, history::Phase::Final)];
        history
            .notes
            .extend(phases.map(|(time_ns, phase)| (time_ns, history::Note::Phase(phase))));
        assert!(objects_answered(&history, Model::Queue).is_none());
        history.operations[19].node = history.operations[0].node;
        assert!(objects_answered(&history, Model::Queue).is_none());
        history.operations[17].node = history.operations[0].node;
        assert!(!objects_answered(&history, Model::Queue).unwrap().ok);
        // The primary is slow for the other queue too, so two timeouts are no surprise.
        history.operations[12].outcome = Outcome::Info;
        assert!(objects_answered(&history, Model::Queue).is_none());
    }

    #[test]
    fn the_longest_standstill_is_reported_even_if_it_ended() {
        let rule = objects_answered(&history(8), Model::Queue).unwrap();
        assert!(rule.ok);
        assert!(
            rule.value
                .ends_with("the longest standstill was 7.9 s (queue 2 through n2)"),
            "{}",
            rule.value
        );
        assert!(objects_answered(&history(0), Model::Queue).is_none());
    }
}
