//! Starts a node's main process and companions, and waits until the node is ready.

use super::hooks::{HookFailure, LastFailure};
use super::lifecycle::{Event, Phase};
use super::node::Node;
use super::{Hindrance, NodeState, ReadinessError, Shared, SlowStart, StartError, Started, readiness};
use crate::process::python::LineBuffering;
use crate::process::{End, Exit, Process};
use crate::threads::lock;
use descriptor::ReadyProbe;
use futures_util::StreamExt;
use futures_util::stream::FuturesUnordered;
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::Arc;
use std::time::{Duration, Instant};

/// Number of the client that sends `init` to Maelstrom's nodes.
const OPERATOR: u64 = 0;
/// Timeout for the full readiness probe after a node with a new version has opened its `restart_port`. It is
/// short, because the probe may never pass without a quorum.
const NEW_VERSION_PROBE_MAX: Duration = Duration::from_secs(3);
/// How long a node with a new version must keep running if its only probe is an open port. A server may open its
/// port before it reads, and refuses, the old data.
const NEW_VERSION_DELAY: Duration = Duration::from_secs(1);

/// Timeout and poll interval for waiting until a closing connection releases a port.
const OCCUPIED_PORT_MAX: Duration = Duration::from_secs(5);
const OCCUPIED_PORT_POLL: Duration = Duration::from_millis(20);

impl Shared {
    /// Starts nodes concurrently; see [`super::Cluster::start_together`].
    pub(super) async fn start_together(
        self: &Arc<Self>,
        indices: Vec<usize>,
    ) -> BTreeMap<usize, Result<Started, StartError>> {
        let last_failure = LastFailure::default();
        let mut needs_setup = self.needs_setup(&indices);
        let setup = self.run_setup_hooks(&last_failure);
        let failed = |failure: HookFailure| (failure.index, Err(failure.into()));
        let unfinished_setup = || failed(last_failure.get().expect("a pending hook has begun"));
        tokio::pin!(setup);
        let mut starts: FuturesUnordered<_> = indices
            .into_iter()
            .map(|index| async move { (index, self.start(index, None).await) })
            .collect();
        let mut exits = FuturesUnordered::new();
        let mut results = BTreeMap::new();
        let begin = Instant::now();
        loop {
            let (index, result) = tokio::select! {
                // A replay needs the same order.
                biased;
                Some((index, error)) = exits.next() => (index, Err(error)),
                next = starts.next() => match next {
                    Some((index, Ok((started, process)))) => {
                        exits.push(async move {
                            let exit = process.ended().await;
                            (index, self.nodes[index].exit_error( &exit, begin.elapsed()))
                        });
                        (index, Ok(started))
                    }
                    // Report the failed setup, which is the likely reason why the node is not ready.
                    Some((_, Err(StartError::NotReady { .. }))) if needs_setup => unfinished_setup(),
                    Some((index, Err(error))) => (index, Err(error)),
                    None if needs_setup => tokio::select! {
                        biased;
                        result = &mut setup => match result {
                            Ok(()) => return results,
                            Err(failure) => failed(failure),
                        },
                        Some((index, error)) = exits.next() => (index, Err(error)),
                        () = self.start_time.sleep(self.setup_timeout()) => unfinished_setup(),
                    },
                    None => return results,
                },
                result = &mut setup, if needs_setup => {
                    needs_setup = false;
                    let Err(failure) = result else { continue };
                    failed(failure)
                }
            };
            let is_fatal = matches!(
                result,
                Err(StartError::Exited { .. }
                    | StartError::Spawn { .. }
                    | StartError::SetUp { .. }
                    | StartError::Rejected { .. })
            );
            results.insert(index, result);
            if is_fatal {
                // The other nodes may depend on this node, and their timeouts would hide its error.
                for process in self.kill_all() {
                    process.ended().await;
                }
                return results;
            }
        }
    }

    /// Starts a node and waits until it is ready. Also returns its process.
    ///
    /// A program without SO_REUSEADDR cannot listen while a connection of its previous process is still
    /// closing. If the start fails in that situation, it is retried once the port is free, unless the harness
    /// itself ended the start.
    pub(super) async fn start(
        &self,
        index: usize,
        slow: Option<SlowStart>,
    ) -> Result<(Started, Arc<Process>), StartError> {
        let node = &self.nodes[index];
        let is_occupied = || self.network.has_occupied_port(&node.name, &node.info.ports);
        let was_occupied = is_occupied();
        let may_retry = || {
            let lifecycle = node.lock();
            was_occupied && lifecycle.unexpected_exit_ns.is_none() && !lifecycle.was_stopped
        };
        let result = self.start_once(index, slow).await;
        if !matches!(
            result,
            Err(StartError::Exited { .. } | StartError::NotReady { .. })
        ) {
            return result;
        }
        let deadline = Instant::now() + OCCUPIED_PORT_MAX;
        while may_retry() && is_occupied() && Instant::now() < deadline {
            tokio::time::sleep(OCCUPIED_PORT_POLL).await;
        }
        if may_retry() {
            self.start_once(index, slow).await
        } else {
            result
        }
    }

    async fn start_once(
        &self,
        index: usize,
        slow: Option<SlowStart>,
    ) -> Result<(Started, Arc<Process>), StartError> {
        let node = &self.nodes[index];
        let probe = node.readiness.choose(node.lock().has_been_ready);
        let ready_line = match &probe {
            ReadyProbe::Log(pattern) => Some(node.watches.add(pattern.clone())),
            _ => None,
        };
        let may_finish = self.may_finish_in_start(node);
        let process = {
            // A pause that is still scanning for processes must not find the new processes.
            let _signals = node.signal_lock.lock().await;
            self.spawn(index)?
        };
        if let Err(error) = self.spawn_companions(node, &process) {
            process.release();
            process.ended().await;
            return Err(error);
        }
        let begin = Instant::now();
        let stopped = match slow {
            Some(slow) => interrupt(&process, slow, &node.name).await,
            None => None,
        };
        let ready = &node.recipe(&self.spec).ready;

        let mut failed_hook = None;
        let waiting = async {
            if let Err(failure) = self.run_start_hooks(node).await {
                failed_hook = Some(format!("the hook {}", failure.hook));
                return Err(ReadinessError::Other(failure.reason));
            }
            if node.lock().proposal.is_some() {
                return Ok(());
            }
            match (self.network.maelstrom_client(OPERATOR), ready_line) {
                (Some(operator), _) => readiness::initialize(self, &operator, index).await,
                (None, Some(line)) => {
                    let printed = self.within_start_timeout(node, line.matched()).await;
                    printed.map(drop).ok_or(ReadinessError::NotPrinted)
                }
                (None, None) => {
                    readiness::wait(self, node, &probe, ready).await?;
                    self.wait_for_new_version(node, &probe).await;
                    Ok(())
                }
            }
        };
        let exited = |exit: Exit, took| {
            let started = may_finish.then(|| self.finish_start(node, &process, &exit, took));
            let started = started.flatten().ok_or_else(|| node.exit_error(&exit, took))?;
            Ok((started, Arc::clone(&process)))
        };
        let result = tokio::select! {
            exit = process.ended() => return exited(exit, begin.elapsed()),
            result = waiting => result,
        };
        if let Err(last_try) = result {
            // Polling fails only at the timeout, but a rejection or a wrong response to `init` fails earlier.
            let after = match probe {
                ReadyProbe::Init => begin.elapsed(),
                _ if failed_hook.is_some() => begin.elapsed(),
                // A busy machine has extended the timeout.
                _ if begin.elapsed() > ready.timeout + Duration::from_secs(1) => begin.elapsed(),
                _ => ready.timeout,
            };
            // A rejection that lasts until the timeout was not fatal, for example because `setup` is pending.
            let is_early = begin.elapsed() < ready.timeout;
            let listening = self.listening(&process).await;
            let hindrance = if is_early {
                None
            } else {
                Hindrance::of(&process, !listening.is_empty()).await
            };
            process.release();
            let exit = process.ended().await;
            if is_early && let ReadinessError::Rejected(rejection) = last_try {
                let node = node.name.clone();
                return Err(StartError::Rejected { node, rejection });
            }
            return Err(StartError::NotReady {
                node: node.name.clone(),
                after,
                probe: failed_hook.unwrap_or_else(|| probe.to_string()),
                last_try: Box::new(last_try),
                listening: Box::new(listening),
                hindrance,
                output: node.explained_output(&exit),
            });
        }
        let took = begin.elapsed();
        node.set_recovering(false);
        if !node.lock().has_ever_been_ready {
            let work = process.thread_times().total();
            node.lock().first_start_work = work;
        }
        let is_up = {
            let mut lifecycle = node.lock();
            (lifecycle.has_been_ready, lifecycle.has_new_version) = (true, false);
            lifecycle.has_ever_been_ready = true;
            lifecycle.apply(Event::Ready).is_ok()
        };
        if is_up {
            let started = Started {
                pid: process.pid(),
                took,
                stopped,
            };
            return Ok((started, process));
        }
        // The node was ready, but has exited or been killed since.
        exited(process.ended().await, took)
    }

    /// Extends the first start after a version change if the `passed` probe only shows an open port. Programs
    /// such as etcd listen before they read their data. If they then reject the data and exit, that must
    /// count as a failed start of the new version, not as a crash.
    async fn wait_for_new_version(&self, node: &Node, passed: &ReadyProbe) {
        if !node.lock().has_new_version || !matches!(passed, ReadyProbe::Connect(_) | ReadyProbe::Bound(_)) {
            return;
        }
        match &node.readiness.first_start {
            ReadyProbe::Connect(_) | ReadyProbe::Bound(_) => tokio::time::sleep(NEW_VERSION_DELAY).await,
            probe => {
                let ready = &node.recipe(&self.spec).ready;
                let serving = readiness::wait(self, node, probe, ready);
                // Without a quorum the probe may never pass, which is not this node's fault.
                let _ = tokio::time::timeout(NEW_VERSION_PROBE_MAX, serving).await;
            }
        }
    }

    /// The TCP addresses on which a node listens, as its programs see them.
    pub(super) async fn listening(&self, process: &Process) -> BTreeSet<SocketAddr> {
        process
            .listening()
            .await
            .into_iter()
            .map(|real| self.network.shown(real))
            .collect()
    }

    /// Spawns the main process of a node that is down.
    pub(super) fn spawn(&self, index: usize) -> Result<Arc<Process>, StartError> {
        let node = &self.nodes[index];
        if node.state() == NodeState::Down {
            node.set_recovering(true);
        }
        // Held until the new process is stored. The exit callback takes the same lock, so it cannot run too
        // early.
        let mut lifecycle = node.lock();
        let starting = lifecycle
            .phase
            .next(Event::Start)
            .ok_or_else(|| StartError::NotDown {
                node: node.name.clone(),
                state: lifecycle.phase.state(),
            })?;
        lifecycle.starts += 1;
        let programs = node.programs();
        let first_command = programs.first_command.as_ref();
        let first_command = first_command.filter(|_| !lifecycle.has_been_ready);
        let command = lifecycle.join_command.as_ref().or(first_command);
        let mut command = command.unwrap_or(&programs.command).clone();
        command.argv.extend(lifecycle.proposal.iter().flatten().cloned());
        let not_spawned = |source| StartError::Spawn {
            node: node.name.clone(),
            program: programs.command.argv[0].clone(),
            source,
        };
        let command = node
            .prepare_run_alias(&self.without_shim(node, &command))
            .map_err(not_spawned)?;
        let mut spec = node.process_spec(&command, None, self.spec.epoch);
        spec.messages = self.network.messages().map(|router| (Arc::clone(router), index));
        spec.has_stdin = self.spec.system.uses_node_stdin();
        spec.compares_lines = !self.spec.system.node.agreement.is_empty();
        spec.buffers_python_lines = programs.line_buffering == LineBuffering::Module;
        spec.has_terminal = node.recipe(&self.spec).has_terminal;
        let started = node.machine.spawn(&spec, Box::new(self.exit_callback(node)));
        let process = started.map_err(not_spawned)?;
        let process = Arc::new(process);
        self.network.open(&node.name);
        (lifecycle.phase, lifecycle.process) = (starting, Some(Arc::clone(&process)));
        (lifecycle.unexpected_exit_ns, lifecycle.companion_exit) = (None, None);
        lifecycle.was_stopped = false;
        Ok(process)
    }

    /// Returns the callback for the exit of a node's main process. It updates the lifecycle and
    /// reports the exit if it is unexpected.
    fn exit_callback(&self, node: &Node) -> impl FnOnce(&Exit) + Send + use<> {
        let name = node.name.clone();
        let exit_sender = self.exit_sender.clone();
        let lifecycle = Arc::clone(&node.lifecycle);
        // A weak reference, so that the network is dropped with the cluster, not with its last process.
        let network = Arc::downgrade(&self.network);
        move |exit: &Exit| {
            let mut lifecycle = lock(&lifecycle);
            if let Some(network) = network.upgrade() {
                network.close(&name);
            }
            // An exit during startup is normally returned as a start error. But a program that dies of a bug
            // during a restart is reported as crashed, because it will crash again.
            let is_failed_restart = lifecycle.phase == Phase::Starting && lifecycle.has_been_ready;
            let is_expected = lifecycle.may_exit
                || lifecycle.proposal.is_some() && exit.end == End::Seen && exit.status.success()
                // A lost connection ends the run with a separate error, and is not the node's fault.
                || exit.end == End::ConnectionLost
                || lifecycle.phase.expects_exit(exit.by_sigkill()) && !(is_failed_restart && exit.is_bug());
            lifecycle.phase = lifecycle.phase.next(Event::Exit).unwrap_or(Phase::Down);
            lifecycle.process = None;
            if !is_expected {
                // Fails at the end of a run, when the receiver is gone.
                let _ = exit_sender.send(lifecycle.note_unexpected_exit(&name, exit));
            }
        }
    }

    /// Spawns the companions of a node. If the main process or any companion exits, all the others are
    /// killed.
    pub(super) fn spawn_companions(&self, node: &Node, process: &Arc<Process>) -> Result<(), StartError> {
        for (name, command) in &node.programs().companions {
            let not_spawned = |source| StartError::Spawn {
                node: node.name.clone(),
                program: command.argv[0].clone(),
                source,
            };
            let command = &node
                .prepare_run_alias(&self.without_shim(node, command))
                .map_err(not_spawned)?;
            let spec = node.process_spec(command, Some(name), self.spec.epoch);
            let (lifecycle, process, name) =
                (Arc::clone(&node.lifecycle), Arc::downgrade(process), name.clone());
            let at_end = move |exit: &Exit| {
                let Some(process) = process.upgrade() else { return };
                let mut lifecycle = lock(&lifecycle);
                // The main process may already have ended, or been replaced.
                if !lifecycle.is_current(&process) {
                    return;
                }
                // A plain SIGKILL comes from the node's own shutdown, so it is not the cause of the exit.
                if !exit.by_sigkill() || exit.out_of_memory {
                    lifecycle.companion_exit.get_or_insert((name, exit.clone()));
                }
                process.kill();
            };
            node.machine.spawn(&spec, Box::new(at_end)).map_err(not_spawned)?;
        }
        Ok(())
    }
}

/// Pauses and resumes a node that has just been started. Returns how long the node was stopped, or `None` if
/// pausing failed or the node exited. The caller detects an exit separately.
async fn interrupt(process: &Process, slow: SlowStart, node: &str) -> Option<Duration> {
    let interruption = async {
        tokio::time::sleep(slow.after).await;
        process.pause().await?;
        let stopped_at = Instant::now();
        tokio::time::sleep(slow.stopped).await;
        process.resume().await?;
        Ok::<_, crate::error::Error>(stopped_at.elapsed())
    };
    tokio::select! {
        stopped = interruption => stopped
            .inspect_err(|error| tracing::warn!("cannot interrupt the start of {node}: {error}"))
            .ok(),
        _ = process.ended() => None,
    }
}
