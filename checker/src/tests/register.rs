//! A register for tests that is not one of the built-in models, so it exercises the general code.

use crate::SequentialSpec;
use std::fmt::Debug;
use std::hash::Hash;
use std::marker::PhantomData;

/// A register of numbers that starts at 0: `Some` writes, `None` reads.
#[derive(Debug, Default)]
pub struct TestRegister<T>(PhantomData<T>);

/// A register of bytes.
pub const BYTE_REGISTER: TestRegister<u8> = TestRegister(PhantomData);

impl<T: Copy + Default + Eq + Hash + Debug + Send + Sync> SequentialSpec for TestRegister<T> {
    type Input = Option<T>;
    type Output = T;
    type State = T;

    fn initial(&self) -> T {
        T::default()
    }

    fn step(&self, state: &T, input: &Option<T>, output: Option<&T>) -> Option<T> {
        match input {
            Some(new) => Some(*new),
            None => output.is_none_or(|value| value == state).then_some(*state),
        }
    }

    fn show_state(&self, state: &T) -> Option<String> {
        Some(format!("{state:?}"))
    }

    fn is_pure(&self, input: &Option<T>, _: Option<&T>) -> bool {
        input.is_none()
    }
}
