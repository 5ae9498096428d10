//! Detects acknowledged transfers that are missing from the final balances. The total does not reveal them.
//!
//! The final balances follow from one earlier read and the transfers after it. Transfers with an unknown
//! outcome widen each expected balance to a range.

use super::definition::kinds;
use super::{Bank, Read, amount};
use crate::model::anomalies::{Anomaly, json, marked};
use crate::model::loss::{Absence, Ending, Replicas, operations_on};
use crate::proof::format::plain;
use history::replicas::{Outages, Replica};
use history::text::count;
use history::timeline::{CATCH_UP_NS, settled_ns};
use history::{History, Operation, Outcome};
use std::collections::BTreeMap;

const TRANSFERS_STAY: &str = "An acknowledged transfer is never lost.";
const TRANSFERS_ARRIVE: &str = "Eventually every node shows all acknowledged transfers.";
const ONLY_TRANSFERS: &str = "Only a transfer changes a balance.";

/// The range of possible final balances of an account.
#[derive(Clone, Copy, Debug)]
struct Range {
    least: i128,
    most: i128,
}

impl Range {
    fn contains(self, balance: i128) -> bool {
        (self.least..=self.most).contains(&balance)
    }

    fn add(&mut self, amount: i128, outcome: Outcome) {
        if outcome == Outcome::Ok || amount < 0 {
            self.least += amount;
        }
        if outcome == Outcome::Ok || amount > 0 {
            self.most += amount;
        }
    }
}

/// Finds a final read that contradicts the first known balances and the later transfers.
pub(super) fn lost(bank: &Bank<'_>) -> Option<Anomaly> {
    let first = bank.first_balances()?;
    let expected = ranges(bank, first, |transfer| transfer.outcome)?;
    let after_losses = ranges(bank, first, |_| Outcome::Info)?;
    let settled_ns = settled_ns(bank.history, bank.transfers.iter().copied(), CATCH_UP_NS)?;
    // A transfer without a response may still take effect, but its client has given up.
    let ends = bank.transfers.iter().map(|transfer| match transfer.outcome {
        Outcome::Ok => transfer.complete,
        _ => transfer.invoke,
    });
    let last_end = ends.max();
    let later = Vec::from_iter(
        bank.reads
            .iter()
            .filter(|read| last_end < Some(read.operation.invoke)),
    );
    let counted = unexcused(bank, &later, settled_ns, (first, &expected));
    let last_reads = || counted.iter().copied();
    let wrong_account = |read: &Read<'_>| {
        let accounts = read.balances.iter();
        let mut wrong = accounts.filter_map(|(account, balance)| {
            let (balance, range) = (i128::from((*balance)?), *expected.get(account)?);
            (!range.contains(balance)).then(|| (account.clone(), balance, range))
        });
        wrong.next()
    };
    let (read, (account, balance, range)) =
        last_reads().find_map(|read| Some((read, wrong_account(read)?)))?;
    let is_explained_by_loss = after_losses[&account].contains(balance);
    let (account, balance) = (marked(&account), amount(balance));
    let right = last_reads().find(|read| wrong_account(read).is_none());
    let node = |read: &Read<'_>| bank.history.node_name(read.operation).map(plain);
    let nodes = node(read).zip(right.and_then(node));
    let mut expected = amount(range.least);
    if range.least != range.most {
        expected += &format!(" to {}", amount(range.most));
    }
    let operations = [first.number, read.number];
    if right.is_none() && !is_explained_by_loss {
        let sentence = format!(
            "In the end, account {account} had {balance} instead of {expected}, which no transfer explains."
        );
        return Some(kinds::UNEXPLAINED_BALANCE.anomaly(sentence, ONLY_TRANSFERS, &operations));
    }
    if right.is_none() && !is_lost(bank, last_reads()) {
        let sentence =
            format!("A final read returned {balance} from account {account} instead of {expected}.");
        return Some(kinds::MISSING_TRANSFER.anomaly(sentence, TRANSFERS_ARRIVE, &operations));
    }
    let sentence = if let Some((wrong, right)) = nodes.filter(|(wrong, right)| wrong != right) {
        format!(
            "Nodes diverged permanently: in the end, {wrong} returned {balance} from account {account}, and {right} did not."
        )
    } else if right.is_some() {
        format!(
            "The final reads disagree: one returned {balance} from account {account}, and another did not."
        )
    } else if read.balances == first.balances {
        let later = bank.transfers.iter().filter(|it| first.operation.precedes(it));
        let acknowledged = later.filter(|it| it.outcome == Outcome::Ok);
        let lost = match acknowledged.count() {
            1 => "The only acknowledged transfer was lost".to_owned(),
            2 => "Both acknowledged transfers were lost".to_owned(),
            transfers => format!("All {} acknowledged transfers were lost", count(transfers)),
        };
        format!("{lost}: in the end, every account had its first balance.")
    } else {
        format!(
            "Acknowledged transfers were lost: in the end, account {account} had {balance} instead of {expected}."
        )
    };
    let kind = right.map_or(kinds::LOST_TRANSFER, |_| kinds::DIVERGED);
    Some(kind.anomaly(sentence, TRANSFERS_STAY, &operations))
}

/// The reads from `settled_ns` on, without the reads whose balances a fault explains. `later` has all reads after the last transfer.
fn unexcused<'r, 'a>(
    bank: &Bank<'_>,
    later: &[&'r Read<'a>],
    settled_ns: u64,
    (first, expected): (&Read<'_>, &BTreeMap<String, Range>),
) -> Vec<&'r Read<'a>> {
    let outages = Outages::new(bank.history);
    let fits = |read: &Read<'_>, ranges: &BTreeMap<String, Range>| {
        read.balances.iter().all(|(account, balance)| {
            let known = balance.zip(ranges.get(account));
            known.is_none_or(|(balance, range)| range.contains(balance.into()))
        })
    };
    let mut disturbed = Replicas::default();
    let mut counts = |read: &Read<'_>| {
        if !outages.may_delay(read.operation, CATCH_UP_NS) {
            return true;
        }
        // A replica that catches up during a fault is judged by its last read.
        if !disturbed.insert(Replica::of(bank.history, read.operation)) {
            return false;
        }
        let disturbance = outages.around(read.operation, CATCH_UP_NS);
        let outcome = |transfer: &Operation| match transfer.outcome {
            Outcome::Ok if disturbance.may_withhold(transfer) => Outcome::Info,
            outcome => outcome,
        };
        let was_right =
            |it: &&Read<'_>| outages.must_remember(it.operation, read.operation) && fits(it, expected);
        fits(read, expected)
            || later.iter().any(was_right)
            || ranges(bank, first, outcome).is_some_and(|delayed| !fits(read, &delayed))
    };
    let settled = later
        .iter()
        .rev()
        .filter(|read| read.operation.start_ns >= settled_ns);
    let mut reads = Vec::from_iter(settled.copied().filter(|read| counts(read)));
    reads.reverse();
    reads
}

/// Applies the [rule for a loss](crate::model::loss). Balances do not show which transfer is missing, so the rule has to
/// hold for each.
fn is_lost<'a>(bank: &Bank<'_>, last_reads: impl Iterator<Item = &'a Read<'a>>) -> bool {
    let replica = |operation: &Operation| Replica::of(bank.history, operation);
    let ending = Ending::new(
        bank.history,
        &operations_on(bank.history, bank.reads[0].operation.key),
    );
    let missed_by = Replicas::from_iter(last_reads.map(|read| replica(read.operation)));
    let acknowledged = bank.transfers.iter().filter(|it| it.outcome == Outcome::Ok);
    Replicas::from_iter(acknowledged.map(|it| replica(it)))
        .into_iter()
        .all(|origin| {
            ending.proves_loss(&Absence {
                origins: Replicas::from_iter([origin]),
                shown_by: Replicas::default(),
                missed_by: missed_by.clone(),
                is_skipped: false,
            })
        })
}

/// The two accounts of a transfer, each with the change of its balance.
pub(super) fn parse(history: &History, transfer: &Operation) -> Option<[(String, i128); 2]> {
    let value = json(history, transfer.input);
    let amount = i128::from(value["amount"].as_i64()?);
    let account = |field: &str| match &value[field] {
        serde_json::Value::String(name) => Some(name.clone()),
        serde_json::Value::Number(number) => Some(number.to_string()),
        _ => None,
    };
    Some([(account("from")?, -amount), (account("to")?, amount)])
}

/// The possible final balances by account, if each transfer has this `outcome`. `None` if a transfer has no
/// argument.
fn ranges(
    bank: &Bank<'_>,
    first: &Read<'_>,
    outcome: impl Fn(&Operation) -> Outcome,
) -> Option<BTreeMap<String, Range>> {
    let balances = first.balances.iter();
    let range = |balance: i64| Range {
        least: balance.into(),
        most: balance.into(),
    };
    let mut expected: BTreeMap<String, Range> = balances
        .filter_map(|(account, balance)| Some((account.clone(), range((*balance)?))))
        .collect();
    let is_later = |transfer: &&&Operation| !transfer.precedes(first.operation);
    for transfer in bank.transfers.iter().filter(is_later) {
        for (account, amount) in parse(bank.history, transfer)? {
            if let Some(range) = expected.get_mut(&account) {
                range.add(amount, outcome(transfer));
            }
        }
    }
    Some(expected)
}

#[cfg(test)]
mod tests {
    use crate::{Model, Severity, check};

    /// Transfers 5 from account 1 to account 2 three times, the last time with an unknown outcome, then runs
    /// `reads` (node and result).
    fn sentences(reads: &[(&str, &str)], pause_s: u64) -> Vec<String> {
        let transfer = r#"{"from":1,"to":2,"amount":5}"#;
        let mut operations = vec![("n1", "read", "null", "ok", r#"{"1":20,"2":0}"#)];
        operations.extend([("n1", "transfer", transfer, "ok", transfer); 2]);
        operations.push(("n1", "transfer", transfer, "info", transfer));
        operations.extend(
            reads
                .iter()
                .map(|(node, read)| (*node, "read", "null", "ok", *read)),
        );
        let mut lines = String::new();
        for (process, (node, f, input, outcome, output)) in operations.iter().enumerate() {
            let pause_s = if process > 3 { pause_s } else { 0 };
            for (kind, value, ms) in [("invoke", input, 0), (*outcome, output, 10)] {
                let time = (pause_s * 1000 + 20 * process as u64 + ms) * 1_000_000;
                lines += &format!(
                    r#"{{"time":{time},"process":{process},"type":"{kind}","f":"{f}","value":{value},"node":"{node}"}}"#
                );
                lines.push('\n');
            }
        }
        let history = history::read_bytes(lines.as_bytes()).unwrap();
        let analysis = check(&history, Model::Bank).unwrap();
        let violations = analysis.violations.into_iter();
        violations
            .map(|violation| {
                let is_loss = violation.code != super::kinds::UNEXPLAINED_BALANCE.code;
                assert_eq!(Severity::new(violation.code) == Severity::DataLost, is_loss);
                violation.sentence
            })
            .collect()
    }

    #[test]
    fn the_last_balances_follow_from_the_transfers() {
        for right in [r#"{"1":10,"2":10}"#, r#"{"1":5,"2":15}"#] {
            assert!(sentences(&[("n1", right)], 5).is_empty(), "{right}");
        }
        let one_is_lost = r#"{"1":15,"2":5}"#;
        assert_eq!(
            sentences(&[("n1", one_is_lost)], 5),
            ["Acknowledged transfers were lost: in the end, account 1 had 15 instead of 5 to 10."]
        );
        assert!(
            sentences(&[("n1", one_is_lost)], 0).is_empty(),
            "the read may be stale"
        );
        assert_eq!(
            sentences(&[("n1", r#"{"1":20,"2":0}"#)], 5),
            ["Both acknowledged transfers were lost: in the end, every account had its first balance."]
        );
    }

    #[test]
    fn nodes_that_keep_different_balances_are_named() {
        let reads = [("n1", r#"{"1":10,"2":10}"#), ("n2", r#"{"1":20,"2":0}"#)];
        assert_eq!(
            sentences(&reads, 5),
            ["Nodes diverged permanently: in the end, n2 returned 20 from account 1, and n1 did not."]
        );
    }

    #[test]
    fn transfers_count_as_lost_only_if_their_loss_explains_the_final_reads() {
        assert_eq!(
            sentences(&[("n1", r#"{"1":21,"2":-1}"#)], 5),
            ["In the end, account 1 had 21 instead of 5 to 10, which no transfer explains."]
        );
        let one_node = [("n1", r#"{"1":20,"2":0}"#), ("n1", r#"{"1":10,"2":10}"#)];
        assert_eq!(
            sentences(&one_node, 5),
            ["The final reads disagree: one returned 20 from account 1, and another did not."]
        );
    }
}
