//! Operations and their return types.
//!
//! [`Operation`] ties the two together, so that a test does not compile if it records the response of another
//! operation.

use linearizable_core::SequentialSpec;

/// An operation on an object with the specification `S`.
///
/// The built-in objects have a type for each of their operations, such as [`Dequeue`](crate::Dequeue). For a
/// custom [`SequentialSpec`], the inputs are used directly as operations, and return the specification's
/// output type. The marker type `Kind` distinguishes these cases; it is always inferred.
pub trait Operation<S: SequentialSpec, Kind> {
    /// The type that the tested code returns.
    type Returned;

    /// Converts the operation to the specification's input.
    fn input(self) -> S::Input;

    /// Converts the returned value to the specification's output.
    fn output(returned: &Self::Returned) -> S::Output;
}

/// Marker type for the operations of built-in objects.
#[derive(Debug)]
pub struct BuiltIn;

/// Marker type for operations that are plain inputs of a specification.
#[derive(Debug)]
pub struct Plain;

impl<S: SequentialSpec<Input = I>, I> Operation<S, Plain> for I {
    type Returned = S::Output;

    fn input(self) -> I {
        self
    }

    fn output(returned: &S::Output) -> S::Output {
        returned.clone()
    }
}
