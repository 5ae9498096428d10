//! The commands besides `test` and `check`, their options, and the manual.

mod campaign;
mod config;
mod conformance;
mod init;
mod manual;
mod refusals;
mod replay;
mod series;
mod serve;
mod shrink;
mod signals;
