//! Output for people and programs: `results.json`, the report, the terminal summary, and the store of runs.
//!
//! Everything is derived from a history and its analysis, so the documents of a stored run can be regenerated
//! on any machine. Text from the system under test is never trusted: [`text`] makes it printable, and the
//! templates escape it for HTML.
//!
//! Each layer uses only the layers before it:
//!
//! 1. [`text`], [`redaction`], `files`, `log_file` and `story` read untrusted text and make it printable.
//! 2. [`document`] is `results.json` and `options.json`.
//! 3. [`store`] keeps the directories of runs.
//! 4. `run`, `highlight` and `excerpts` select the log lines around a violation.
//! 5. [`render`] has the output formats.
//! 6. [`browse`] has the pages of `harness serve`.

// On other platforms, `harness/build.rs` fails the build.
#![cfg(target_os = "linux")]

pub mod browse;
pub mod commands;
pub mod document;
mod excerpts;
mod files;
mod highlight;
mod log_file;
pub mod redaction;
pub mod render;
mod run;
pub mod store;
mod story;
mod style;
pub mod text;

pub use document::{
    Checked, Environment, Failure, FindingKind, Ground, Outcome, ProgramFile, Replay, Replays, Results,
    RunInfo, Scenario, observations, replays, schema,
};
pub use redaction::Redaction;
pub use render::annotation::annotation;
pub use render::html::{STYLE as REPORT_STYLE, counterexample_svg, report_html};
pub use render::junit::{junit_xml, junit_xml_of};
pub use render::markdown::{markdown, markdown_of};
pub use render::terminal::{BlockOptions, final_block, final_block_of_command};
pub use render::{export, junit, markdown};
pub use store::{RunDir, RunFilter, RunRow, Store, StoreError, VerdictFilter};
