//! Errors of fault steps. The message becomes the step's evidence in the history.

use cluster::StartError;

/// The failure of a step.
#[derive(Debug, thiserror::Error)]
pub enum StepError {
    /// A cluster operation failed.
    #[error(transparent)]
    Cluster(#[from] cluster::Error),
    /// These nodes did not start.
    #[error("{}", join(.0))]
    Start(Vec<StartError>),
    /// Any other reason.
    #[error("{0}")]
    Other(String),
}

/// Builds a [`StepError::Other`] from `format!` arguments.
macro_rules! step_error {
    ($($arguments:tt)+) => {
        $crate::executor::StepError::Other(format!($($arguments)+))
    };
}
pub(super) use step_error;

fn join(errors: &[StartError]) -> String {
    let errors: Vec<String> = errors.iter().map(StartError::to_string).collect();
    // Errors that quote the node's output have several lines.
    let has_lines = errors.iter().any(|error| error.contains('\n'));
    errors.join(if has_lines { "\n" } else { "; " })
}
