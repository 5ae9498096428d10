//! Declares the models `owned-mutex`, `reentrant-mutex` and `fenced-lock`.

use super::{Lock, LockKind, tokens};
use crate::model::results::{CONDITIONAL, Results, updates};
use crate::model::{Definition, Inference};
use crate::objects::{check::boxed, checker::Constructor};
use crate::verdict::kind::declare_kinds;
use crate::{Capability, Family, Severity};

pub(crate) static OWNED_MUTEX: Definition = Definition {
    names: &["owned-mutex", "lock"],
    about: "acquire, and release by the same process or owner; initially free",
    noun: "lock",
    null_meaning: "ok",
    capabilities: &[Capability::Lock],
    functions: Some(&["acquire", "release"]),
    updates: updates! { "acquire": LOCKING; "release": LOCKING },
    kinds: &[kinds::ALL],
    inference: Inference::ByOperations,
    ..Definition::new(&Constructor(|history, settings| {
        let kind = LockKind {
            is_reentrant: false,
            is_fenced: false,
        };
        Ok(boxed(history, Lock::new(history, settings, kind)))
    }))
};

pub(crate) static REENTRANT_MUTEX: Definition = Definition {
    names: &["reentrant-mutex", "reentrant-lock"],
    about: "an owned mutex that its owner may acquire again, and releases as often; acquire may return a token",
    checked_results: Some(|history| {
        let is_explained = tokens::explained_numbers(history);
        Box::new(move |number| is_explained[number])
    }),
    checker: &Constructor(|history, settings| {
        let kind = LockKind {
            is_reentrant: true,
            is_fenced: tokens::has_tokens(history),
        };
        Ok(boxed(history, Lock::new(history, settings, kind)))
    }),
    ..OWNED_MUTEX
};

pub(crate) static FENCED_LOCK: Definition = Definition {
    names: &["fenced-lock", "fenced-mutex"],
    about: "an owned mutex; acquire returns a greater token each time",
    capabilities: &[Capability::Lock, Capability::FencingTokens],
    updates: updates! { "release": LOCKING },
    checker: &Constructor(|history, settings| {
        let kind = LockKind {
            is_reentrant: false,
            is_fenced: true,
        };
        Ok(boxed(history, Lock::new(history, settings, kind)))
    }),
    ..OWNED_MUTEX
};

/// Locks often return 0 for success, as in POSIX.
pub(crate) const LOCKING: Results = Results {
    has_zero_status: true,
    ..CONDITIONAL
};

const TOKENLESS: Family = Family::new(Severity::UpdateUndone, "returned no fencing token");

declare_kinds! {
    REFUSED_WHILE_FREE: "lock.refused-while-free", Family::REFUSED;
    REFUSED_WHILE_HELD: "lock.refused-while-held", Family::REFUSED;
    NO_TOKEN: "lock.no-token", TOKENLESS, titled("a lock is granted without a fencing token");
    RELEASED_NOT_HELD: "lock.released-not-held", Family::NOT_HELD;
    TWO_HOLDERS: "lock.two-holders", Family::TOO_MANY_HOLDERS;
    TOKEN_CHANGED: "lock.token-changed", Family::WRONG_ORDER, titled("a fencing token changes during a hold");
    ACQUIRED_TWICE: "lock.acquired-twice", Family::TOO_MANY_HOLDERS, titled("an owner acquires a lock twice");
    TOKEN_REPEATED: "lock.token-repeated", Family::REPEATED_RESULT, titled("a fencing token is issued twice");
    TOKEN_WENT_BACK: "lock.token-went-back", Family::WRONG_ORDER, titled("a fencing token is lower than an earlier one");
}
