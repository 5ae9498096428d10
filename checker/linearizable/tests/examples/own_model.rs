//! A custom model: an account that cannot be overdrawn.

use linearizable::{Failure, Recorder, SequentialSpec};
use std::sync::Mutex;
use std::thread;

struct Account;

/// Deposits an amount, or withdraws it if negative.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
struct Transfer(i32);

impl SequentialSpec for Account {
    type Input = Transfer;
    type Output = bool; // whether the balance sufficed
    type State = i32; // the balance

    fn initial(&self) -> i32 {
        0
    }

    fn step(&self, balance: &i32, Transfer(amount): &Transfer, output: Option<&bool>) -> Option<i32> {
        let sufficed = balance + amount >= 0;
        let balance = if sufficed { balance + amount } else { *balance };
        output.is_none_or(|output| *output == sufficed).then_some(balance)
    }
}

/// Tests an account that refuses to go below `minimum`, which should be 0.
fn test(minimum: i32) -> Result<(), Failure> {
    let (balance, record) = (Mutex::new(0_i32), Recorder::new(Account));
    let transfer = |amount: i32| {
        let mut balance = balance.lock().unwrap();
        let sufficed = *balance + amount >= minimum;
        *balance += if sufficed { amount } else { 0 };
        sufficed
    };
    thread::scope(|s| {
        for _ in 0..3 {
            s.spawn(|| {
                let mut client = record.client();
                for amount in [5, -2, -3] {
                    client.call(Transfer(amount), || transfer(amount));
                }
            });
        }
    });
    record.check()
}

#[test]
fn a_withdrawal_that_was_refused_wrongly_is_found() {
    assert_eq!(test(0), Ok(()));
    let failure = test(1).unwrap_err().to_string();
    let sentence = "not linearizable: Transfer(-3) returned false, which fits no order of the calls\n";
    assert!(failure.starts_with(sentence), "{failure}");
}
