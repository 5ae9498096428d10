//! The objects of generated histories: the calls of the clients, and the results of a correct
//! object.
//!
//! `histories` decides whether and when a call takes effect. This implementation is independent of
//! the checker's models, because it is the reference for them.

use checker::Model;
use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};
use std::collections::VecDeque;

/// Number of distinct values in a register with few values.
const FEW_VALUES: i64 = 5;
/// A value written only by the client that gets the wrong response.
const RESERVED: i64 = FEW_VALUES;
/// Number of different elements in a set.
const ELEMENTS: i64 = 100;
/// Maximum length of a queue, so that the memory of the generator is bounded.
const QUEUE_MAX: usize = 1000;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Kind {
    /// `propose` and `read`.
    Decree,
    /// `read` and `write`.
    Register,
    /// `read`, `write` and `cas`.
    CasRegister,
    /// `enqueue` and `dequeue`.
    Queue,
    /// `add`, `remove` and `contains`, with a hundred elements.
    Set,
}

impl Kind {
    pub fn model(self) -> Model {
        match self {
            Kind::Decree => Model::Decree,
            Kind::Register | Kind::CasRegister => Model::CasRegister,
            Kind::Queue => Model::Queue,
            Kind::Set => Model::Set,
        }
    }
}

#[derive(Clone, Debug, PartialEq)]
pub struct Call {
    /// The function.
    pub f: &'static str,
    /// Index of the object.
    pub key: usize,
    pub argument: Value,
}

/// The result of a call: `None` if a compare-and-set failed.
pub type Answer = Option<Value>;

/// All objects of a history.
#[derive(Debug)]
pub struct Objects {
    kind: Kind,
    /// Whether registers have only [`FEW_VALUES`], instead of a new value for each write.
    few_values: bool,
    states: Vec<State>,
    last_value: i64,
}

#[derive(Clone, Debug)]
enum State {
    /// A decree or a register.
    Cell(Option<i64>),
    Queue(VecDeque<i64>),
    /// One bit per element.
    Set(u128),
}

impl Objects {
    /// Creates objects in their initial state.
    pub fn new(kind: Kind, keys: usize, few_values: bool) -> Objects {
        let state = match kind {
            Kind::Decree | Kind::Register | Kind::CasRegister => State::Cell(None),
            Kind::Queue => State::Queue(VecDeque::new()),
            Kind::Set => State::Set(0),
        };
        Objects {
            kind,
            few_values,
            states: vec![state; keys],
            last_value: 0,
        }
    }

    fn new_value(&mut self) -> i64 {
        self.last_value += 1;
        self.last_value
    }

    fn value(&mut self, random: &mut ChaCha8Rng) -> i64 {
        if self.few_values {
            random.random_range(0..FEW_VALUES)
        } else {
            self.new_value()
        }
    }

    /// Draws the next call of a client.
    pub fn draw(&mut self, random: &mut ChaCha8Rng) -> Call {
        let key = random.random_range(0..self.states.len());
        let choice = random.random_range(0..4);
        let (f, argument) = match (self.kind, choice) {
            (Kind::Decree, 0 | 1) => ("propose", json!(self.new_value())),
            (Kind::Decree | Kind::Register | Kind::CasRegister, 2 | 3) => ("read", Value::Null),
            (Kind::CasRegister, 0) => match self.states[key] {
                // The current value is the most likely one when the call takes effect.
                State::Cell(Some(old)) => ("cas", json!([old, self.value(random)])),
                _ => ("write", json!(self.value(random))),
            },
            (Kind::Queue, 0 | 1) if self.length(key) < QUEUE_MAX => ("enqueue", json!(self.new_value())),
            (Kind::Queue, _) => ("dequeue", Value::Null),
            (Kind::Set, 0) => ("add", json!(random.random_range(0..ELEMENTS))),
            (Kind::Set, 1) => ("remove", json!(random.random_range(0..ELEMENTS))),
            (Kind::Set, _) => ("contains", json!(random.random_range(0..ELEMENTS))),
            _ => ("write", json!(self.value(random))),
        };
        Call { f, key, argument }
    }

    fn length(&self, key: usize) -> usize {
        match &self.states[key] {
            State::Queue(queue) => queue.len(),
            State::Cell(_) | State::Set(_) => 0,
        }
    }

    /// Applies a call to its object. Returns the result.
    pub fn apply(&mut self, call: &Call) -> Answer {
        let number = call.argument.as_i64();
        match (&mut self.states[call.key], call.f) {
            (State::Cell(cell), "propose") => Some(json!(*cell.get_or_insert(number?))),
            (State::Cell(cell), "write") => {
                *cell = number;
                Some(call.argument.clone())
            }
            (State::Cell(cell), "cas") => {
                if cell.is_none() || *cell != call.argument[0].as_i64() {
                    return None;
                }
                *cell = call.argument[1].as_i64();
                Some(call.argument.clone())
            }
            (State::Cell(cell), _) => Some(json!(*cell)),
            (State::Queue(queue), "enqueue") => {
                queue.extend(number);
                Some(call.argument.clone())
            }
            (State::Queue(queue), _) => Some(json!(queue.pop_front())),
            (State::Set(bits), f) => {
                let bit = 1u128 << number?;
                let was_in = *bits & bit != 0;
                let answer = match f {
                    "add" => {
                        *bits |= bit;
                        !was_in
                    }
                    "remove" => {
                        *bits &= !bit;
                        was_in
                    }
                    _ => was_in,
                };
                Some(json!([number, answer]))
            }
        }
    }

    /// The next step of the client that will get a wrong response. The response is wrong in every order of
    /// the operations, whether or not those with an unknown outcome took effect. `last` is the result of the
    /// previous step.
    pub fn wrong_step(&mut self, mistake: Mistake, step: u32, last: &Value) -> WrongStep {
        match mistake {
            Mistake::StaleResponse => self.stale_response(step, last),
            Mistake::SecondWinner => self.second_winner(step, last),
            Mistake::SecondEffect => self.second_effect(step, last),
        }
    }

    /// The steps to a stale response:
    ///
    /// - a decree has the value of a proposal that began after another value was returned;
    /// - a register has a value that one client wrote once, and overwrote before it read;
    /// - a queue returns an element for the second time;
    /// - a set lacks an element that was added and never removed.
    fn stale_response(&mut self, step: u32, last: &Value) -> WrongStep {
        let reserved = if self.few_values { RESERVED } else { 0 };
        match (self.kind, step) {
            (Kind::Decree, 0) => WrongStep::Prepare(call("propose", json!(self.new_value()))),
            (Kind::Decree, _) => {
                let own = json!(self.new_value());
                WrongStep::Answer(call("propose", own.clone()), own)
            }
            // New values begin at 1, so 0 is free.
            (Kind::Register | Kind::CasRegister, 0) => WrongStep::Prepare(call("write", json!(reserved))),
            (Kind::Register | Kind::CasRegister, 1) => {
                let next = if self.few_values { 0 } else { self.new_value() };
                WrongStep::Prepare(call("write", json!(next)))
            }
            (Kind::Register | Kind::CasRegister, _) => {
                WrongStep::Answer(call("read", Value::Null), json!(reserved))
            }
            (Kind::Queue, 0) => WrongStep::Prepare(call("dequeue", Value::Null)),
            (Kind::Queue, _) if last.is_null() => WrongStep::Restart,
            (Kind::Queue, _) => WrongStep::Answer(call("dequeue", Value::Null), last.clone()),
            (Kind::Set, 0) => WrongStep::Prepare(call("add", json!(ELEMENTS))),
            (Kind::Set, _) => WrongStep::Answer(call("contains", json!(ELEMENTS)), json!([ELEMENTS, false])),
        }
    }

    /// A write of a new value gets no response. The client reads the value, overwrites it, and reads it
    /// again.
    fn second_effect(&mut self, step: u32, last: &Value) -> WrongStep {
        let value = json!(self.value_of_attempt(step));
        match step {
            0 => WrongStep::Unanswered(call("write", value)),
            1 => WrongStep::Prepare(call("read", Value::Null)),
            2 if *last != value => WrongStep::Restart,
            2 => WrongStep::Prepare(call("write", json!(0))),
            _ => WrongStep::Answer(call("read", Value::Null), value),
        }
    }

    /// A value is written once, and two compare-and-sets replace it.
    fn second_winner(&mut self, step: u32, last: &Value) -> WrongStep {
        let value = self.value_of_attempt(step);
        let second = json!([value, 1]);
        match step {
            0 => WrongStep::Prepare(call("write", json!(value))),
            1 => WrongStep::Prepare(call("cas", json!([value, 0]))),
            // The first compare-and-set failed. Failures prove nothing, so the second could legally succeed.
            _ if last.is_null() => WrongStep::Restart,
            _ => WrongStep::Answer(call("cas", second.clone()), second),
        }
    }

    /// The unique value of the current attempt to reach a wrong response, written only by step 0. Registers
    /// with few values use `last_value` for nothing else.
    fn value_of_attempt(&mut self, step: u32) -> i64 {
        if step == 0 {
            self.last_value += 1;
        }
        RESERVED + self.last_value
    }
}

fn call(f: &'static str, argument: Value) -> Call {
    Call { f, key: 0, argument }
}

/// The kinds of wrong responses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Mistake {
    /// A stale response, which matches only an earlier state.
    StaleResponse,
    /// Two compare-and-sets replace the same value. Only for registers with few values.
    SecondWinner,
    /// A write of unknown outcome takes effect twice. Only for registers with few values.
    SecondEffect,
}

#[derive(Clone, Debug, PartialEq)]
pub enum WrongStep {
    /// A call with a correct response.
    Prepare(Call),
    /// The call takes effect, but its response is lost.
    Unanswered(Call),
    Answer(Call, Value),
    /// The previous step did not return the required result; start again at step 0.
    Restart,
}
