//! Output for users and their programs: the live display, events, the log, tables, prompts and CI reports.

pub mod browser;
pub mod ci;
pub mod confirmation;
pub mod events;
pub mod heartbeat;
pub mod log;
pub mod progress;
pub mod table;

/// The values of `--progress`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ProgressKind {
    Auto,
    Bar,
    Lines,
    None,
}

/// The values of `--format` for commands that check a history.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    Human,
    Json,
    Ndjson,
}
