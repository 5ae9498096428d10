//! The processes of a service that ran before the test, as long as it is the node of a run.

use super::service::wait_until_gone;
use crate::process::{Control, End, Exit, Isolation, Process, ProcessId, ProcessTree};
use nix::sys::signal::Signal;
use nix::unistd::Pid;
use std::os::unix::process::ExitStatusExt;
use std::process::ExitStatus;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Instant;
use tokio::sync::watch;

/// An attached service. Only a kill ends it.
#[derive(Clone)]
pub struct Attached(Arc<Inner>);

struct Inner {
    process: Process,
    tree: ProcessTree,
    roots: Arc<[ProcessId]>,
    is_killed: AtomicBool,
    /// Whether the run does not need it any more.
    released: std::sync::mpsc::Sender<()>,
}

impl Attached {
    /// Watches a service. `at_end` is called once: when it has ended, or the run has released it.
    pub fn new(tree: ProcessTree, epoch: Instant, at_end: impl FnOnce(&Exit) + Send + 'static) -> Attached {
        let Isolation::Service(roots) = &tree.isolation else {
            unreachable!("services are found by their processes")
        };
        let roots = Arc::clone(roots);
        let (exit_sender, exit) = watch::channel(None);
        let (released, release) = std::sync::mpsc::channel();
        let attached = Attached(Arc::new(Inner {
            process: Process::new(tree.clone(), tree.leader, exit),
            tree,
            roots: Arc::clone(&roots),
            is_killed: AtomicBool::new(false),
            released: released.clone(),
        }));
        std::thread::spawn(move || {
            wait_until_gone(&roots);
            // Fails if it was released before.
            let _ = released.send(());
        });
        let watched = attached.clone();
        std::thread::spawn(move || {
            // The sender is in `watched`.
            let _ = release.recv();
            let has_ended = !watched.0.roots.iter().any(|root| root.exists());
            let by_us = !has_ended || watched.0.is_killed.load(Ordering::Acquire);
            let exit = Exit {
                status: ExitStatus::from_raw(if by_us { Signal::SIGKILL as i32 } else { 0 }),
                end: if by_us { End::Seen } else { End::Unseen },
                at: epoch.elapsed(),
                out_of_memory: false,
                stderr: Vec::new(),
            };
            at_end(&exit);
            exit_sender.send_replace(Some(exit));
        });
        attached
    }

    pub fn process(&self) -> &Process {
        &self.0.process
    }

    pub fn roots(&self) -> &[ProcessId] {
        &self.0.roots
    }

    /// Kills all of its processes. Those that lose their parent meanwhile are known by then.
    pub fn kill(&self) {
        self.0.is_killed.store(true, Ordering::Release);
        self.0.tree.signal(Signal::SIGSTOP);
        let members = self.0.tree.members().unwrap_or_default();
        let members: Vec<ProcessId> = members.into_keys().filter_map(ProcessId::of).collect();
        members.iter().for_each(|member| member.signal(Signal::SIGKILL));
    }

    /// Lets it go on without faults.
    pub fn release(&self) {
        for pid in self.0.tree.members().unwrap_or_default().into_keys() {
            // Fails only if it has ended.
            let _ = nix::sys::signal::kill(Pid::from_raw(pid.as_raw()), Signal::SIGCONT);
        }
        // Fails only if it has ended.
        let _ = self.0.released.send(());
    }
}
