//! Starts the nodes, and again without the tracer if that fails. `test` and `doctor` both use this.

use anyhow::{Error, Result};
use cluster::Cluster;

/// Nodes that have been started once, and the result of that start.
pub type Attempt<T> = (T, Result<()>);

pub enum Start<T> {
    /// The first start is the only one that counts, whether it has failed or not.
    Traced(Result<T>),
    /// The nodes start only without the tracer. Has the error of the first start.
    Untraced(T, Error),
    /// Without the tracer, the nodes have broken a guard of the user's files. Has the error of the first start, and the guard's.
    Refused(Error, Error),
}

/// `untraced` ends the failed nodes, and starts new ones with real addresses. It returns `None` if the system cannot run so. A
/// start whose error has a known remedy is not repeated.
pub async fn repeat_if_failed<T>(
    (nodes, started): Attempt<T>,
    cluster_of: fn(&T) -> &Cluster,
    untraced: impl AsyncFnOnce(T) -> Result<Option<Attempt<T>>>,
) -> Result<Start<T>> {
    let cluster = cluster_of(&nodes);
    let error = match (cluster.check_files(), started, cluster.limit()) {
        (Err(guard), ..) => return Ok(Start::Traced(Err(guard.into()))),
        (_, Ok(()), _) => return Ok(Start::Traced(Ok(nodes))),
        (_, Err(error), Some(limit)) => error.context(format!("{limit}, which works only with namespaces")),
        (_, Err(error), None) if cluster.has_missed_hidden_file() => return Ok(Start::Traced(Err(error))),
        (_, Err(error), None) => error,
    };
    let Some((nodes, started)) = untraced(nodes).await? else {
        return Ok(Start::Traced(Err(error)));
    };
    Ok(match (cluster_of(&nodes).check_files(), started) {
        (Err(guard), _) => Start::Refused(error, guard.into()),
        (_, Ok(())) => Start::Untraced(nodes, error),
        (_, Err(_)) => Start::Traced(Err(error)),
    })
}
