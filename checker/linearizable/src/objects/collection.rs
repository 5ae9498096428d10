//! Queues and stacks.

use super::{Response, Value, dependent, step};
use crate::operation::{BuiltIn, Operation};
use linearizable_core::{Call, CallOf, SequentialSpec};
use std::collections::VecDeque;
use std::marker::PhantomData;

/// A first-in, first-out queue, initially empty. Operations: [`Enqueue`], [`Dequeue`].
#[derive(Clone, Copy, Debug)]
pub struct Queue<T>(PhantomData<T>);

/// A last-in, first-out stack, initially empty. Operations: [`Push`], [`Pop`].
#[derive(Clone, Copy, Debug)]
pub struct Stack<T>(PhantomData<T>);

/// Adds an element to a [`Queue`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Enqueue<T>(pub T);

/// Removes the oldest element of a [`Queue`]; returns `None` if it is empty.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Dequeue;

/// Adds an element to a [`Stack`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Push<T>(pub T);

/// Removes the newest element of a [`Stack`]; returns `None` if it is empty.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Pop;

/// Input of a [`Queue`] or [`Stack`].
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum Transfer<T> {
    /// Adds an element.
    Add(T),
    /// Removes an element.
    Remove,
}

impl<T> Default for Queue<T> {
    fn default() -> Self {
        Queue(PhantomData)
    }
}

impl<T> Default for Stack<T> {
    fn default() -> Self {
        Stack(PhantomData)
    }
}

impl<T: Value> SequentialSpec for Queue<T> {
    type Input = Transfer<T>;
    type Output = Response<T>;
    type State = VecDeque<T>;

    fn initial(&self) -> VecDeque<T> {
        VecDeque::new()
    }

    fn step(
        &self,
        queue: &VecDeque<T>,
        input: &Transfer<T>,
        output: Option<&Response<T>>,
    ) -> Option<VecDeque<T>> {
        step(queue, output, |queue| transfer(queue, input, VecDeque::pop_front))
    }

    fn is_pure(&self, _: &Transfer<T>, output: Option<&Response<T>>) -> bool {
        found_nothing(output)
    }

    fn answer(&self, queue: &VecDeque<T>, input: &Transfer<T>) -> Option<Response<T>> {
        Some(transfer(&mut queue.clone(), input, VecDeque::pop_front))
    }

    fn state_bytes(&self, queue: &VecDeque<T>) -> usize {
        bytes(queue)
    }

    fn project(&self, core: &[&CallOf<Self>], others: &[&CallOf<Self>]) -> Vec<usize> {
        dependent(core, others, element)
    }

    fn show_input(&self, input: &Transfer<T>) -> String {
        match input {
            Transfer::Add(element) => format!("enqueue({element:?})"),
            Transfer::Remove => "dequeue()".to_owned(),
        }
    }
}

impl<T: Value> SequentialSpec for Stack<T> {
    type Input = Transfer<T>;
    type Output = Response<T>;
    type State = VecDeque<T>;

    fn initial(&self) -> VecDeque<T> {
        VecDeque::new()
    }

    fn step(
        &self,
        stack: &VecDeque<T>,
        input: &Transfer<T>,
        output: Option<&Response<T>>,
    ) -> Option<VecDeque<T>> {
        step(stack, output, |stack| transfer(stack, input, VecDeque::pop_back))
    }

    fn is_pure(&self, _: &Transfer<T>, output: Option<&Response<T>>) -> bool {
        found_nothing(output)
    }

    fn answer(&self, stack: &VecDeque<T>, input: &Transfer<T>) -> Option<Response<T>> {
        Some(transfer(&mut stack.clone(), input, VecDeque::pop_back))
    }

    fn state_bytes(&self, stack: &VecDeque<T>) -> usize {
        bytes(stack)
    }

    fn project(&self, core: &[&CallOf<Self>], others: &[&CallOf<Self>]) -> Vec<usize> {
        dependent(core, others, element)
    }

    fn show_input(&self, input: &Transfer<T>) -> String {
        match input {
            Transfer::Add(element) => format!("push({element:?})"),
            Transfer::Remove => "pop()".to_owned(),
        }
    }
}

/// Executes an operation. `remove` takes the element that comes next.
fn transfer<T: Clone>(
    elements: &mut VecDeque<T>,
    input: &Transfer<T>,
    remove: fn(&mut VecDeque<T>) -> Option<T>,
) -> Response<T> {
    match input {
        Transfer::Add(element) => {
            elements.push_back(element.clone());
            Response::Done
        }
        Transfer::Remove => Response::Element(remove(elements)),
    }
}

/// The element that a call adds or has removed. The calls of one element can be removed together,
/// since the other elements keep their order.
fn element<T>(call: &Call<Transfer<T>, Response<T>>) -> Option<&T> {
    match (&call.input, &call.output) {
        (Transfer::Add(element), _) => Some(element),
        (Transfer::Remove, Some(Response::Element(element))) => element.as_ref(),
        (Transfer::Remove, _) => None,
    }
}

fn found_nothing<T>(output: Option<&Response<T>>) -> bool {
    matches!(output, Some(Response::Element(None)))
}

fn bytes<T>(elements: &VecDeque<T>) -> usize {
    size_of::<VecDeque<T>>() + elements.capacity() * size_of::<T>()
}

impl<T: Value> Operation<Queue<T>, BuiltIn> for Enqueue<T> {
    type Returned = ();

    fn input(self) -> Transfer<T> {
        Transfer::Add(self.0)
    }

    fn output(_: &()) -> Response<T> {
        Response::Done
    }
}

impl<T: Value> Operation<Queue<T>, BuiltIn> for Dequeue {
    type Returned = Option<T>;

    fn input(self) -> Transfer<T> {
        Transfer::Remove
    }

    fn output(returned: &Option<T>) -> Response<T> {
        Response::Element(returned.clone())
    }
}

impl<T: Value> Operation<Stack<T>, BuiltIn> for Push<T> {
    type Returned = ();

    fn input(self) -> Transfer<T> {
        Transfer::Add(self.0)
    }

    fn output(_: &()) -> Response<T> {
        Response::Done
    }
}

impl<T: Value> Operation<Stack<T>, BuiltIn> for Pop {
    type Returned = Option<T>;

    fn input(self) -> Transfer<T> {
        Transfer::Remove
    }

    fn output(returned: &Option<T>) -> Response<T> {
        Response::Element(returned.clone())
    }
}
