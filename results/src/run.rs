//! The recorded data of a run, from which excerpts, pages and exports are built.

use crate::redaction::Redaction;
use checker::Analysis;
use evidence::coverage::Coverage;
use history::History;
use std::path::Path;

/// The inputs of pages and exports, in addition to the results.
pub struct Run<'a> {
    /// History of the run.
    pub history: &'a History,
    /// Coverage of the history.
    pub coverage: &'a Coverage,
    /// Analysis of the history, if it was checked.
    pub analysis: Option<&'a Analysis>,
    /// The run's directory, which has the node logs, if there is one.
    pub directory: Option<&'a Path>,
    /// The redaction to apply to text from nodes and clients.
    pub redaction: &'a Redaction,
}
