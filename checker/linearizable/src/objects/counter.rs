//! A counter.

use super::register::Read;
use super::{Response, step};
use crate::operation::{BuiltIn, Operation};
use linearizable_core::SequentialSpec;

/// A counter, initially 0. Operations: [`Add`], [`FetchAdd`], [`Read`].
#[derive(Clone, Copy, Debug, Default)]
pub struct Counter;

/// Adds a number to a [`Counter`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Add(pub i64);

/// Adds a number to a [`Counter`], and returns the old value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FetchAdd(pub i64);

/// Input of a [`Counter`].
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Count {
    /// See [`Add`].
    Add(i64),
    /// See [`FetchAdd`].
    FetchAdd(i64),
    /// See [`Read`].
    Read,
}

impl SequentialSpec for Counter {
    type Input = Count;
    type Output = Response<i64>;
    type State = i64;

    fn initial(&self) -> i64 {
        0
    }

    fn step(&self, sum: &i64, input: &Count, output: Option<&Response<i64>>) -> Option<i64> {
        step(sum, output, |sum| count(sum, input))
    }

    fn is_pure(&self, input: &Count, _: Option<&Response<i64>>) -> bool {
        *input == Count::Read
    }

    fn answer(&self, sum: &i64, input: &Count) -> Option<Response<i64>> {
        let mut sum = *sum;
        Some(count(&mut sum, input))
    }

    fn show_input(&self, input: &Count) -> String {
        match input {
            Count::Add(amount) => format!("add({amount})"),
            Count::FetchAdd(amount) => format!("fetch_add({amount})"),
            Count::Read => "read()".to_owned(),
        }
    }
}

/// Executes an operation. Like an atomic, the sum wraps around.
fn count(sum: &mut i64, input: &Count) -> Response<i64> {
    let old = *sum;
    match input {
        Count::Add(amount) => {
            *sum = old.wrapping_add(*amount);
            Response::Done
        }
        Count::FetchAdd(amount) => {
            *sum = old.wrapping_add(*amount);
            Response::Value(old)
        }
        Count::Read => Response::Value(old),
    }
}

impl Operation<Counter, BuiltIn> for Add {
    type Returned = ();

    fn input(self) -> Count {
        Count::Add(self.0)
    }

    fn output(_: &()) -> Response<i64> {
        Response::Done
    }
}

impl Operation<Counter, BuiltIn> for FetchAdd {
    type Returned = i64;

    fn input(self) -> Count {
        Count::FetchAdd(self.0)
    }

    fn output(returned: &i64) -> Response<i64> {
        Response::Value(*returned)
    }
}

impl Operation<Counter, BuiltIn> for Read {
    type Returned = i64;

    fn input(self) -> Count {
        Count::Read
    }

    fn output(returned: &i64) -> Response<i64> {
        Response::Value(*returned)
    }
}
