//! The reference implementation of each object, with the tests that [`super::compare`] generates for it.

mod append;
mod append_string;
mod collection;
mod counter;
mod lock;
mod max_register;
mod multi_register;
mod register;
mod semaphore;
mod set;
mod unique_ids;
mod versioned_register;
