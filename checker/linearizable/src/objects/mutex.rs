//! A lock.

use super::Response;
use crate::operation::{BuiltIn, Operation};
use linearizable_core::SequentialSpec;

/// A lock, initially free. Operations: [`Lock`], [`TryLock`], [`Unlock`]. Any client may unlock it.
///
/// If the tested lock returns a guard, store the guard: `client.call(Lock, || guard = Some(lock.lock()))` and
/// `client.call(Unlock, || drop(guard.take()))`.
#[derive(Clone, Copy, Debug, Default)]
pub struct Mutex;

/// Acquires a [`Mutex`] as soon as it is free.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Lock;

/// Acquires a [`Mutex`] if it is free; returns whether that succeeded.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct TryLock;

/// Releases a [`Mutex`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Unlock;

/// Input of a [`Mutex`].
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Locking {
    /// See [`Lock`].
    Lock,
    /// See [`TryLock`].
    TryLock,
    /// See [`Unlock`].
    Unlock,
}

impl SequentialSpec for Mutex {
    type Input = Locking;
    type Output = Response<()>;
    type State = bool;

    fn initial(&self) -> bool {
        false
    }

    fn step(&self, is_locked: &bool, input: &Locking, output: Option<&Response<()>>) -> Option<bool> {
        let response = self.answer(is_locked, input)?;
        let fits = output.is_none_or(|output| *output == response);
        fits.then_some(*input != Locking::Unlock)
    }

    fn is_pure(&self, _: &Locking, output: Option<&Response<()>>) -> bool {
        matches!(output, Some(Response::Flag(false)))
    }

    /// `None` for `Lock` on a held lock, which blocks, and for `Unlock` on a free lock, which is illegal.
    fn answer(&self, is_locked: &bool, input: &Locking) -> Option<Response<()>> {
        match (input, is_locked) {
            (Locking::TryLock, _) => Some(Response::Flag(!is_locked)),
            (Locking::Lock, false) | (Locking::Unlock, true) => Some(Response::Done),
            (Locking::Lock, true) | (Locking::Unlock, false) => None,
        }
    }

    fn show_input(&self, input: &Locking) -> String {
        let name = match input {
            Locking::Lock => "lock()",
            Locking::TryLock => "try_lock()",
            Locking::Unlock => "unlock()",
        };
        name.to_owned()
    }

    fn show_state(&self, is_locked: &bool) -> Option<String> {
        Some(if *is_locked { "locked" } else { "free" }.to_owned())
    }
}

impl Operation<Mutex, BuiltIn> for Lock {
    type Returned = ();

    fn input(self) -> Locking {
        Locking::Lock
    }

    fn output(_: &()) -> Response<()> {
        Response::Done
    }
}

impl Operation<Mutex, BuiltIn> for TryLock {
    type Returned = bool;

    fn input(self) -> Locking {
        Locking::TryLock
    }

    fn output(returned: &bool) -> Response<()> {
        Response::Flag(*returned)
    }
}

impl Operation<Mutex, BuiltIn> for Unlock {
    type Returned = ();

    fn input(self) -> Locking {
        Locking::Unlock
    }

    fn output(_: &()) -> Response<()> {
        Response::Done
    }
}
