//! Declares the models `mutex` and `semaphore`.

use super::Semaphore;
use crate::Family;
use crate::model::results::{ALWAYS, updates};
use crate::model::{Definition, Inference};
use crate::models::lock::definition::{LOCKING, OWNED_MUTEX};
use crate::objects::checker::object;
use crate::verdict::kind::declare_kinds;

pub(crate) static MUTEX: Definition = Definition {
    names: &["mutex"],
    about: "acquire and release, by any process; initially free",
    kinds: &[kinds::ALL],
    checker: object!(Semaphore<true>),
    ..OWNED_MUTEX
};

pub(crate) static SEMAPHORE: Definition = Definition {
    names: &["semaphore"],
    about: "acquire and release of permits; an operation `permits` sets their number",
    noun: "semaphore",
    null_meaning: "ok",
    functions: Some(&["acquire", "release", "permits"]),
    updates: updates! { "acquire": LOCKING; "release": LOCKING; "permits": ALWAYS },
    // The number of permits may be the result instead of the argument.
    checked_results: Some(|history| {
        Box::new(|number| {
            let operation = &history.operations[number];
            history.function_name(operation) == "permits" && operation.input.is_null()
        })
    }),
    kinds: &[kinds::ALL],
    inference: Inference::ByOperations,
    ..Definition::new(object!(Semaphore<false>))
};

declare_kinds! {
    MUTEX_RELEASED_WHILE_FREE: "mutex.released-while-free", Family::NOT_HELD;
    SEMAPHORE_RELEASED_WHILE_FREE: "semaphore.released-while-free", Family::NOT_HELD;
    MUTEX_REFUSED_WHILE_FREE: "mutex.refused-while-free", Family::REFUSED;
    SEMAPHORE_REFUSED_WHILE_FREE: "semaphore.refused-while-free", Family::REFUSED;
    MUTEX_REFUSED_WHILE_HELD: "mutex.refused-while-held", Family::REFUSED;
    SEMAPHORE_REFUSED_WHILE_HELD: "semaphore.refused-while-held", Family::REFUSED;
    TWO_HOLDERS: "mutex.two-holders", Family::TOO_MANY_HOLDERS;
    TOO_MANY_HOLDERS: "semaphore.too-many-holders", Family::TOO_MANY_HOLDERS, titled("a semaphore has too many holders");
}
