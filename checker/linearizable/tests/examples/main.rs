//! Examples to copy. Read next: `queue` for a race, `map` for an object with keys, `own_model` for a custom
//! object, `service` for async code, and `programs` for test programs from proptest. The package in
//! `../../schedules` has thread schedules from shuttle.

#![expect(clippy::unwrap_used, reason = "a test that cannot go on fails")]

mod map;
mod own_model;
mod programs;
mod queue;
mod service;
