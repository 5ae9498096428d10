//! Jepsen's `bank` workload: money moves between accounts, and the total never changes. If the system
//! [promises](history::Promises) no overdrafts, no balance may be negative either.
//!
//! A transaction that sees half of a transfer, or loses one of two updates, changes the total. The expected
//! total comes from a read that overlaps no transfer. If there is no such read, the most frequent total is
//! used.
//!
//! Read next: `transfers` for lost transfers.

pub(crate) mod definition;
mod transfers;

use crate::CheckError;
use crate::model::anomalies::{Anomaly, marked, through};
use crate::objects::indices::counts;
use definition::kinds;
use history::{History, Operation, Outcome, Promises, functions};
use std::cmp::Reverse;
use std::collections::BTreeMap;

const SAME_TOTAL: &str = "A transfer only moves money, so all reads return the same total.";
const NO_DEBTS: &str = "The system promises that no balance is ever negative.";
const ALL_ACCOUNTS: &str = "A read returns the balances of all accounts.";
const NO_BALANCES: &str = "a read of a bank has to return {account: balance, ...} with integers";
const NO_TRANSFER: &str = "a transfer has to be {\"from\": account, \"to\": account, \"amount\": integer}; to check only \
                           the totals, pass --map transfer.argument=none";

/// The balances by account; `None` for null.
type Balances = BTreeMap<String, Option<i64>>;

struct Read<'h> {
    number: u32,
    operation: &'h Operation,
    balances: Balances,
    total: i128,
}

struct Bank<'h> {
    history: &'h History,
    reads: Vec<Read<'h>>,
    /// All transfers that took effect or may have taken effect.
    transfers: Vec<&'h Operation>,
}

/// Returns the anomalies in this order: lost transfers, wrong totals, missing balances, overdrafts.
pub fn anomalies(history: &History, promises: &Promises) -> Result<Vec<Anomaly>, CheckError> {
    let banks = Bank::all(history)?;
    let mut anomalies: Vec<Anomaly> = banks.iter().filter_map(transfers::lost).collect();
    anomalies.extend(banks.iter().flat_map(Bank::wrong_totals));
    anomalies.extend(banks.iter().flat_map(Bank::without_balance));
    if promises.overdraft == Some(false) {
        anomalies.extend(banks.iter().flat_map(Bank::overdrafts));
    }
    Ok(anomalies)
}

impl<'h> Bank<'h> {
    fn all(history: &'h History) -> Result<Vec<Bank<'h>>, CheckError> {
        let empty = || Bank {
            history,
            reads: Vec::new(),
            transfers: Vec::new(),
        };
        let mut banks: Vec<Bank<'h>> = history.keys.iter().map(|_| empty()).collect();
        for (number, operation) in (0u32..).zip(&history.operations) {
            let bank = &mut banks[operation.key as usize];
            let is_read = functions::is_read(history.function_name(operation));
            match (is_read, operation.outcome) {
                (true, Outcome::Ok) => {
                    let malformed = || CheckError::malformed(operation.complete, NO_BALANCES);
                    let balances = balances(history, operation).ok_or_else(malformed)?;
                    let total = balances.values().flatten().copied().map(i128::from).sum();
                    bank.reads.push(Read {
                        number,
                        operation,
                        balances,
                        total,
                    });
                }
                (false, Outcome::Ok | Outcome::Info) => {
                    if !operation.input.is_null() && transfers::parse(history, operation).is_none() {
                        return Err(CheckError::malformed(operation.invoke, NO_TRANSFER));
                    }
                    bank.transfers.push(operation);
                }
                _ => {}
            }
        }
        Ok(banks)
    }

    /// The first quiescent read, which overlaps no acknowledged transfer. Transfers with an unknown outcome
    /// may still take effect later.
    fn first_balances(&self) -> Option<&Read<'h>> {
        /// Quiescent reads are rare in a busy history, so a long search does not pay off.
        const READS_MAX: usize = 100;
        let is_quiescent = |read: &&Read<'h>| {
            let mut transfers = self.transfers.iter().filter(|it| it.outcome == Outcome::Ok);
            transfers.all(|it| it.precedes(read.operation) || read.operation.precedes(it))
        };
        self.reads.iter().take(READS_MAX).find(is_quiescent)
    }

    /// A read with the expected total: a quiescent read, or else the first read with the most frequent total.
    fn reference(&self) -> Option<&Read<'h>> {
        self.first_balances().or_else(|| {
            let counts = counts(self.reads.iter().map(|read| read.total));
            self.reads.iter().min_by_key(|read| Reverse(counts[&read.total]))
        })
    }

    fn wrong_totals(&self) -> Vec<Anomaly> {
        let Some(reference) = self.reference() else {
            return Vec::new();
        };
        let expected = reference.total;
        let wrong = self.reads.iter().filter(|read| read.total != expected);
        let anomaly = |read: &Read<'h>| {
            let (through, difference) = (through(self.history, read.number), read.total.abs_diff(expected));
            let direction = if read.total < expected { "few" } else { "many" };
            let [sum, total] = [read.total, expected].map(amount);
            let sentence = format!(
                "The balances of a read{through} add up to {sum}, but the total is {total}: {difference} too {direction}."
            );
            kinds::WRONG_TOTAL.anomaly(sentence, SAME_TOTAL, &[reference.number, read.number])
        };
        wrong.map(anomaly).collect()
    }

    /// Finds reads with a null balance, and reads that return no account after an acknowledged transfer.
    fn without_balance(&self) -> Vec<Anomaly> {
        let mut anomalies = Vec::new();
        let acknowledged = self.transfers.iter().filter(|it| it.outcome == Outcome::Ok);
        let first_end = acknowledged.map(|transfer| transfer.complete).min();
        for read in &self.reads {
            let through = through(self.history, read.number);
            let null = read.balances.iter().find(|(_, balance)| balance.is_none());
            let sentence = if let Some((account, _)) = null {
                format!("Account {} has no balance in a read{through}.", marked(account))
            } else if read.balances.is_empty() && first_end.is_some_and(|end| end < read.operation.invoke) {
                format!("A read{through} returned no account, although transfers had been acknowledged.")
            } else {
                continue;
            };
            anomalies.push(kinds::NO_BALANCE.anomaly(sentence, ALL_ACCOUNTS, &[read.number]));
        }
        anomalies
    }

    fn overdrafts(&self) -> Vec<Anomaly> {
        let debt = |read: &Read<'h>| {
            let mut balances = read.balances.iter();
            let (account, balance) =
                balances.find_map(|(account, balance)| Some((account, balance.filter(|it| *it < 0)?)))?;
            let (account, balance) = (marked(account), amount(balance.into()));
            let through = through(self.history, read.number);
            let sentence = format!("Account {account} has a balance of {balance} in a read{through}.");
            Some(kinds::OVERDRAFT.anomaly(sentence, NO_DEBTS, &[read.number]))
        };
        self.reads.iter().filter_map(debt).collect()
    }
}

/// Returns an error message if a read did not return a map of balances.
pub fn response_problem(history: &History, operation: &Operation) -> Option<&'static str> {
    let is_read = functions::is_read(history.function_name(operation));
    (is_read && balances(history, operation).is_none()).then_some(NO_BALANCES)
}

/// Formats an amount of money as a marked value.
fn amount(amount: i128) -> String {
    marked(&amount.to_string())
}

fn balances(history: &History, operation: &Operation) -> Option<Balances> {
    serde_json::from_str(&history.values.json(operation.output)).ok()
}

#[cfg(test)]
mod tests {
    use crate::{CheckError, Model, Settings};

    /// Checks reads with these results, each after a transfer.
    fn sentences(reads: &[&str], overdraft: Option<bool>) -> Result<Vec<String>, CheckError> {
        let mut lines = String::new();
        for read in reads {
            let transfer = r#"{"from":1,"to":2,"amount":5}"#;
            for (f, argument, result) in [("transfer", transfer, transfer), ("read", "null", *read)] {
                for (kind, value) in [("invoke", argument), ("ok", result)] {
                    lines += &format!(r#"{{"process":0,"type":"{kind}","f":"{f}","value":{value}}}"#);
                    lines.push('\n');
                }
            }
        }
        let history = history::read_bytes(lines.as_bytes()).unwrap();
        let mut settings = Settings::default();
        settings.promises.overdraft = overdraft;
        let analysis = Model::Bank.check(&history, &settings)?;
        let violations = analysis.violations.into_iter();
        Ok(violations.map(|violation| violation.sentence).collect())
    }

    #[test]
    fn a_read_with_another_total_than_the_first_is_named_with_both() {
        let reads = [r#"{"1":10,"2":10}"#, r#"{"1":5,"2":15}"#, r#"{"1":0,"2":15}"#];
        assert_eq!(
            sentences(&reads, None).unwrap(),
            ["The balances of a read add up to 15, but the total is 20: 5 too few."]
        );
        assert!(sentences(&reads[..2], None).unwrap().is_empty());
    }

    #[test]
    fn a_negative_balance_is_a_violation_only_if_the_system_promises_none() {
        let reads = [r#"{"1":10,"2":10}"#, r#"{"1":-5,"2":25}"#];
        assert!(sentences(&reads, None).unwrap().is_empty());
        assert!(sentences(&reads, Some(true)).unwrap().is_empty());
        assert_eq!(
            sentences(&reads, Some(false)).unwrap(),
            ["Account 1 has a balance of -5 in a read."]
        );
    }

    #[test]
    fn non_integer_balances_are_rejected() {
        for read in ["null", "[10,10]", r#"{"1":"5"}"#, r#"{"1":1.5}"#] {
            assert!(sentences(&[read], None).is_err(), "{read}");
        }
    }
    #[test]
    fn a_read_during_a_transfer_does_not_define_the_total() {
        let lines = r#"{"process":0,"type":"invoke","f":"transfer","value":{"from":1,"to":2,"amount":5}}
{"process":1,"type":"invoke","f":"read","value":null}
{"process":1,"type":"ok","f":"read","value":{"1":5,"2":10}}
{"process":0,"type":"ok","f":"transfer","value":{"from":1,"to":2,"amount":5}}
"#;
        let read = r#"{"process":1,"type":"invoke","f":"read","value":null}
{"process":1,"type":"ok","f":"read","value":{"1":5,"2":15}}
"#;
        let history = history::read_bytes([lines, read, read].concat().as_bytes()).unwrap();
        let analysis = Model::Bank.check(&history, &Settings::default()).unwrap();
        let sentences: Vec<&str> = analysis
            .violations
            .iter()
            .map(|it| it.sentence.as_str())
            .collect();
        assert_eq!(
            sentences,
            ["The balances of a read add up to 15, but the total is 20: 5 too few."]
        );
    }

    #[test]
    fn a_read_has_a_balance_for_every_account() {
        let read = r#"{"1":10,"2":10}"#;
        assert_eq!(
            sentences(&["{}", "{}"], None).unwrap()[0],
            "A read returned no account, although transfers had been acknowledged."
        );
        let null = sentences(&[read, r#"{"1":20,"2":null}"#], None).unwrap();
        assert_eq!(null, ["Account 2 has no balance in a read."]);
    }
}
