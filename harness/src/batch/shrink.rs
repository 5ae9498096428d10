//! `harness shrink`: the smallest faults and load with which a run still fails.
//!
//! The core is pure. [`search`] tries ever smaller versions of a [`case`], which [`reduce`] and
//! [`fault`] propose, and accepts those that fail often enough by the rule in [`rate`]. It does not
//! know what a run is, so its tests use synthetic bugs.
//!
//! The shell makes real runs: [`runs`] starts each one as a process, [`command_line`] has its
//! arguments, and [`publish`] moves the last one into the store.
//!
//! Read next: [`search`]. [`failure`] has what failing runs tell, [`document`] and [`sentence`] what
//! the user sees in the end.

pub mod case;
pub mod command_line;
pub mod document;
pub mod failure;
pub mod fault;
pub mod publish;
pub mod rate;
pub mod reduce;
pub mod runs;
pub mod search;
pub mod sentence;
