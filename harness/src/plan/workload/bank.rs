//! Transfers between the accounts of a bank, and reads of all balances, as in Jepsen's `bank`. The
//! total must never change.

use super::{Argument, PlannedOperation, Workload, operation_rng, read};
use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use serde_json::json;
use std::ops::RangeInclusive;

/// The only object.
const BANK: u64 = 1;
/// Number of accounts. They are numbered from 1.
const ACCOUNTS: u64 = 8;
const AMOUNT_MAX: u64 = 5;
/// Number of operations that start together.
const BURST: u64 = 8;

pub struct BankWorkload(pub ChaCha8Rng);

impl Workload for BankWorkload {
    fn operation(&self, number: u64) -> PlannedOperation {
        let mut rng = operation_rng(&self.0, number);
        if rng.random_bool(0.5) {
            return read(BANK);
        }
        let from = rng.random_range(1..=ACCOUNTS);
        let to = (from + rng.random_range(1..ACCOUNTS) - 1) % ACCOUNTS + 1;
        let transfer = json!({"from": from, "to": to, "amount": rng.random_range(1..=AMOUNT_MAX)});
        PlannedOperation::new(BANK, "transfer", Argument::Fixed(transfer))
    }

    fn burst_ending_at(&self, number: u64) -> Option<u64> {
        (number % BURST == BURST - 1).then_some(BURST)
    }

    fn keys(&self, _: u64) -> RangeInclusive<u64> {
        BANK..=BANK
    }

    /// A read, which establishes the total before the first transfer.
    fn setup_ops(&self) -> Vec<PlannedOperation> {
        vec![read(BANK)]
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use rand::SeedableRng;
    use std::collections::BTreeSet;

    #[test]
    fn money_moves_between_all_pairs_of_different_accounts() {
        let workload = BankWorkload(ChaCha8Rng::seed_from_u64(5));
        let mut pairs = BTreeSet::new();
        for number in 0..2_000 {
            let Argument::Fixed(transfer) = workload.operation(number).argument else {
                panic!("arguments are fixed");
            };
            if let (Some(from), Some(to)) = (transfer["from"].as_u64(), transfer["to"].as_u64()) {
                assert!(from != to && (1..=ACCOUNTS).contains(&to));
                pairs.insert((from, to));
            }
        }
        assert_eq!(pairs.len() as u64, ACCOUNTS * (ACCOUNTS - 1));
    }
}
