//! The limit on open files (`ulimit -n`). If the harness runs out of file descriptors, it cannot restart
//! nodes or connect clients, which would look like a failure of the system under test.

use crate::plan::Plan;
use anyhow::{Context, Result, ensure};
use descriptor::Operations;
use nix::sys::resource::{Resource, getrlimit, setrlimit};

/// Files of the harness itself, including the pipes during the start of a node, and the raw sockets of the clients'
/// endpoint.
const FILES_OF_HARNESS: u64 = 66;
/// Logs, pipes, namespaces, and the two raw sockets with which the switch notices refused loopback calls.
const FILES_PER_NODE: u64 = 10;
/// The pipes of a client program. Other clients have one connection.
const FILES_PER_PROGRAM: u64 = 3;
/// The usual soft limit.
const USUAL_LIMIT: u64 = 1024;
/// Safety factor for files that the plan cannot predict, such as the files that nodes open on simulated
/// disks.
const MARGIN: u64 = 4;

/// Raises the soft limit if the plan may need more files. Nodes inherit the limit, so a sufficient limit is
/// left unchanged.
///
/// # Errors
/// If the hard limit is too low.
pub fn reserve(plan: &Plan) -> Result<()> {
    let per_client = match *plan.operations {
        Operations::Program(_) => FILES_PER_PROGRAM,
        _ if plan.operations.are_commands() => FILES_PER_PROGRAM,
        _ => 1,
    };
    let needed =
        FILES_OF_HARNESS + FILES_PER_NODE * plan.nodes.len() as u64 + per_client * plan.all_clients();
    let (soft, hard) = getrlimit(Resource::RLIMIT_NOFILE).context("cannot read the limit on open files")?;
    // The advice includes the margin, because the proxy network needs further files.
    let ample = (needed * MARGIN).max(USUAL_LIMIT);
    ensure!(
        hard >= needed,
        "the run needs at least {needed} open files, but the hard limit is {hard}; raise it with `ulimit -n {ample}` as \
         root, or with `--ulimit nofile={ample}` for a container. Fewer clients (--concurrency) need fewer files"
    );
    let wanted = ample.min(hard);
    if soft < wanted {
        setrlimit(Resource::RLIMIT_NOFILE, wanted, hard)
            .with_context(|| format!("cannot raise the limit on open files; use `ulimit -n {wanted}`"))?;
    }
    Ok(())
}
