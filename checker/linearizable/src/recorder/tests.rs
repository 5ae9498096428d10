//! Tests which calls get an unknown outcome, and that a check never misses calls.

use super::*;
use crate::{Queue, Read, Register, Write};
use std::future::pending;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::pin;
use std::task::{Context, Waker};

/// Whether reads with these responses are legal after a write of 1 to a register of 0, which
/// `write` starts but does not complete.
fn is_legal(write: impl Fn(&mut Client<Register<i32>>), reads: &[i32]) -> bool {
    let record = Recorder::new(Register::new(0));
    let mut client = record.client();
    write(&mut client);
    for value in reads {
        client.call(Read, || *value);
    }
    drop(client);
    record.check().is_ok()
}

/// A write of unknown outcome may take effect late or never, but only once.
fn assert_unknown(write: impl Fn(&mut Client<Register<i32>>)) {
    for reads in [&[0, 0][..], &[0, 1], &[1, 1]] {
        assert!(is_legal(&write, reads), "{reads:?}");
    }
    for reads in [[1, 0], [0, 2]] {
        assert!(!is_legal(&write, &reads), "{reads:?}");
    }
}

#[test]
fn a_call_that_panics_has_an_unknown_outcome() {
    assert_unknown(|client| {
        let call = || client.call(Write(1), || panic!("this panic is part of the test"));
        assert!(catch_unwind(AssertUnwindSafe(call)).is_err());
    });
}

#[test]
fn a_call_that_fails_has_an_unknown_outcome() {
    assert_unknown(|client| {
        let result = client.try_call(Write(1), || Err("connection lost"));
        assert_eq!(result, Err("connection lost"));
    });
}

#[test]
fn a_call_whose_future_is_dropped_has_an_unknown_outcome() {
    assert_unknown(|client| {
        let mut call = pin!(client.call_async(Write(1), pending::<()>));
        let mut context = Context::from_waker(Waker::noop());
        assert!(call.as_mut().poll(&mut context).is_pending());
    });
}

#[test]
fn a_completed_call_counts() {
    let write = |client: &mut Client<Register<i32>>| client.call(Write(1), || ());
    assert!(is_legal(write, &[1]) && !is_legal(write, &[0]));
}

#[test]
fn an_empty_history_is_linearizable() {
    assert_eq!(Recorder::new(Queue::<i32>::default()).check(), Ok(()));
}

#[test]
#[should_panic(expected = "clients still in use: 1")]
fn a_check_panics_while_a_client_exists() {
    let record = Recorder::new(Register::new(0));
    let _client = record.client();
    let _ = record.check();
}

#[test]
fn a_search_that_reaches_its_limit_is_undecided() {
    let record = Recorder::new(Register::new(0));
    let mut clients: Vec<Client<Register<i32>>> = (0..1000).map(|_| record.client()).collect();
    for (client, value) in clients.iter_mut().zip(1..) {
        client.call(Write(value), || ());
        client.call(Read, || value);
    }
    drop(clients);
    let failure = record.check_within(Duration::ZERO).unwrap_err();
    assert!(
        matches!(failure, Failure::Undecided { of: 2000, .. }),
        "{failure}"
    );
}
