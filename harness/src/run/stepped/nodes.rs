//! The nodes during stepped rounds: their processes, held messages, virtual clocks and output.

mod backoff;
mod bytecode;
mod output;
mod start;
mod stop;
mod wait;

use super::content::{Content, Contents};
use super::decoder::Decoder;
use crate::client::Framing;
use crate::run::stepped::interruption::{Interruption, Stepped};
use crate::ui::log;
use backoff::Backoff;
use bytecode::BytecodeWatch;
use cluster::network::{HeldNetwork, HoldEvents, MessageId, SentMessage};
use cluster::saves::SaveWatcher;
use cluster::{
    Cluster, LinePattern, LogLines, NodeBreakpoint, NodeState, RoundStart, StartError, VirtualClocks,
};
use disk::{Aim, LossPolicy};
use history::exit::ExitRecord;
use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::time::{Duration, Instant};
use steps::{Chance, Conditions, Crash, Timing};
use tokio::runtime::Handle;

/// The nodes get a burst although a client has stayed busy for this long, because it may be polling them.
const BUSY_CLIENT_MAX: Duration = Duration::from_secs(5);
/// A client that stays busy for this long is stuck, and so is a node that stays busy without using a processor.
const IDLE_TIMEOUT: Duration = Duration::from_secs(20);
/// A client that retries without a sleep never lets a step end, because the nodes' clocks stand still. This limits the sum of
/// all waits in a step. The time in which the nodes run does not count.
const RETRIES_TIMEOUT: Duration = Duration::from_secs(40);
/// The least time that a restart takes on the nodes' clocks.
const RESTART_TIME: Duration = Duration::from_millis(10);
/// After their start, the nodes get this many periods without faults to connect and to elect a leader.
const WARM_UP_PERIODS: u32 = 10;
const WARM_UP_MIN: Duration = Duration::from_secs(1);
/// The most exchanges of messages in one period.
const WARM_UP_EXCHANGES_MAX: usize = 20;

pub struct Nodes<'a> {
    cluster: &'a Cluster,
    framing: &'a Framing,
    pub network: HeldNetwork<'a>,
    /// One for each node, or none if the round does not watch saves.
    pub watchers: Vec<SaveWatcher>,
    clocks: VirtualClocks,
    /// The time that has passed on the nodes' clocks since the last [`Nodes::take_elapsed`].
    elapsed: Duration,
    logs: Vec<LogLines>,
    /// The size of the output in this round.
    logged_bytes: usize,
    /// The Unix time at which the round began.
    pub wall_time_s: u32,
    /// All that each node has written to stderr in the last step.
    pub errors: Vec<Vec<String>>,
    /// The output and the errors of this step that have been read before its end.
    read_early: (Vec<steps::LogLine>, Vec<Vec<String>>),
    /// The exit of a node whose last shutdown has ended in an accident.
    pub failed_stop: Option<ExitRecord>,
    /// Whether the messages before the first step stay held.
    holds_early_messages: bool,
    /// The time at which a start is given up.
    pub start_deadline: Option<Instant>,
    /// Whether the round has had no warm-up.
    is_cold: bool,
    timing: Timing,
    contents: RefCell<Contents>,
    pub decoder: Decoder<'a>,
    /// The messages that the decoder has yet to read. It must not take time from a start.
    unread: RefCell<Vec<SentMessage>>,
    /// Whether a message before the last reset was gRPC.
    had_grpc: bool,
    /// The processor time of a start on real time.
    pub start_work: Duration,
    /// Whether time has passed for a step that is not recorded yet.
    has_begun_step: bool,
    /// The reasons why a replay of this round may differ.
    chances: RefCell<BTreeSet<Chance>>,
    has_any_spun: Cell<bool>,
    bytecode: BytecodeWatch,
}

impl<'a> Nodes<'a> {
    /// Kills the nodes, holds their network and stops their clocks.
    pub fn new(cluster: &'a Cluster, framing: &'a Framing) -> anyhow::Result<Nodes<'a>> {
        Handle::current().block_on(cluster.reset())?;
        let any_line = LinePattern::new(r"\S").expect("the pattern is valid");
        let follow = |node: &String| cluster.follow_log(node, any_line.clone());
        Ok(Nodes {
            cluster,
            framing,
            network: cluster.network().hold()?,
            watchers: Vec::new(),
            clocks: cluster.begin_virtual_time()?,
            elapsed: Duration::ZERO,
            holds_early_messages: false,
            start_deadline: None,
            is_cold: false,
            timing: Timing::default(),
            logged_bytes: 0,
            wall_time_s: 0,
            errors: vec![Vec::new(); cluster.nodes().len()],
            read_early: Default::default(),
            failed_stop: None,
            contents: RefCell::default(),
            decoder: Decoder::new(cluster),
            unread: RefCell::default(),
            had_grpc: false,
            bytecode: BytecodeWatch::default(),
            start_work: cluster.first_start_work(),
            has_begun_step: false,
            has_any_spun: Cell::new(false),
            chances: RefCell::default(),
            logs: cluster.nodes().iter().map(follow).collect(),
        })
    }

    pub fn are_up(&self) -> bool {
        (0..self.logs.len()).all(|node| self.is_up(node))
    }

    pub fn is_up(&self, node: usize) -> bool {
        self.cluster.state(&self.cluster.nodes()[node]) == NodeState::Up
    }

    /// Kills all nodes, and deletes their data and messages. The seed determines the random bytes of later starts.
    pub fn reset(&mut self, seed: u64, conditions: Conditions) -> Stepped {
        self.bytecode.end_round(self.cluster);
        Handle::current().block_on(self.cluster.reset())?;
        self.watchers.clear();
        self.cluster.check_view()?;
        self.network.clear();
        self.had_grpc |= self.contents.take().has_grpc();
        self.unread.take();
        self.decoder.forget_connections();
        self.chances.take();
        self.logged_bytes = 0;
        self.wall_time_s = self.clocks.begin_round(RoundStart {
            seed,
            order: conditions.order.unwrap_or_default(),
            wall_time_s: conditions.wall_time_s,
            work: self.start_work,
        });
        self.timing = conditions.timing;
        self.cluster.skip_shims(conditions.skips_shims);
        Ok(())
    }

    /// Watches the saves of the nodes, which are down, until the next reset.
    pub fn watch_saves(&mut self) -> Stepped {
        let watchers = (0..self.logs.len()).map(|node| self.clocks.watch_saves(node));
        self.watchers = watchers.collect::<Result<_, _>>()?;
        Ok(())
    }

    /// Completes the held calls of all nodes, without a step.
    pub fn complete_saves(&self) {
        self.watchers.iter().for_each(SaveWatcher::complete);
    }

    /// Starts all nodes. Unless the round `is_cold`, they then run without faults for a moment.
    pub fn start_all(&mut self, is_cold: bool) -> Stepped {
        (self.holds_early_messages, self.is_cold) = (false, is_cold);
        self.start(self.cluster.start_all(), None)?
            .map_err(|error| Interruption::FailedStart(error.to_string()))?;
        self.start_standbys()?;
        if is_cold { self.settle() } else { self.warm_up() }
    }

    /// Starts the nodes that propose at their start and also vote, for now without a proposal. Otherwise the
    /// first proposal would find no quorum. A proposal replaces the process, so no message may arrive before the steps.
    fn start_standbys(&mut self) -> Stepped {
        let cluster = self.cluster;
        let is_standby = |(node, name): &(usize, &String)| {
            cluster.starts_with_proposal(name) && !self.runs_only_to_propose(*node)
        };
        let standbys = cluster.nodes().iter().enumerate().filter(is_standby);
        let standbys: Vec<String> = standbys.map(|(_, name)| name.clone()).collect();
        if standbys.is_empty() {
            return Ok(());
        }
        self.holds_early_messages = true;
        let starts = self.start(cluster.start_together(&standbys), None)?;
        match starts.iter().find(|(_, start)| start.is_err()) {
            Some((name, _)) => Err(Interruption::FailedStart(format!(
                "{name} does not start without a proposal; if it is no acceptor, give it a role with `votes = false`"
            ))),
            None => Ok(()),
        }
    }

    /// Whether a node proposes at its start and does not vote. It stays down until its proposal.
    pub fn runs_only_to_propose(&self, node: usize) -> bool {
        let info = &self.cluster.layout()[node];
        let role = info
            .role
            .as_ref()
            .and_then(|role| self.cluster.system().roles.get(role));
        self.cluster.starts_with_proposal(&info.name) && role.is_some_and(|role| !role.votes)
    }

    /// Lets time pass, and delivers all messages.
    pub fn warm_up(&mut self) -> Stepped {
        let failover = self.cluster.system().failover.map(|failover| failover.0);
        let period = failover.unwrap_or_default().max(WARM_UP_MIN) / WARM_UP_PERIODS;
        let mut is_busy = self.deliver_all()?;
        for _ in 0..WARM_UP_PERIODS {
            is_busy |= self.advance(period);
            // One node after another, so that a replay elects the same leader.
            for node in 0..self.logs.len() {
                if self.resume(node) | self.clocks.wake(node..node + 1) || is_busy && node == 0 {
                    is_busy = self.deliver_all()?;
                }
            }
        }
        Ok(())
    }

    /// Delivers the new messages, and the messages that they cause. Returns whether the nodes are still busy.
    fn deliver_all(&mut self) -> Stepped<bool> {
        for _ in 0..WARM_UP_EXCHANGES_MAX {
            self.settle()?;
            if !self.deliver_new() {
                return Ok(false);
            }
        }
        Ok(true)
    }

    /// Lets a message arrive in the next exchange.
    pub fn deliver(&self, id: MessageId, receiver: usize) {
        self.clocks.advance(Duration::ZERO);
        self.network.deliver(id);
        self.resume(receiver);
    }

    /// Lets a node that spins run until the nodes have settled. Returns whether it was paused.
    pub fn resume(&self, node: usize) -> bool {
        self.clocks.resume(node)
    }

    pub fn is_paused(&self, node: usize) -> bool {
        self.clocks.is_paused(node)
    }

    /// Whether any node has created a thread or a process since its last start.
    pub fn have_threads(&self) -> bool {
        (0..self.logs.len()).any(|node| self.clocks.has_threads(node))
    }

    pub fn note_chance(&self, chance: Chance) {
        self.chances.borrow_mut().insert(chance);
    }

    pub fn chances(&self) -> BTreeSet<Chance> {
        self.chances.borrow().clone()
    }

    fn deliver_new(&self) -> bool {
        let mut sent = if self.holds_early_messages {
            Vec::new()
        } else {
            self.take_events().sent
        };
        sent.sort_by_key(|message| message.from);
        sent.iter()
            .for_each(|message| self.deliver(message.id, message.to));
        self.network.exchange();
        !sent.is_empty()
    }

    /// Waits until no node and no client can make progress.
    ///
    /// # Errors
    /// If a node or a client stays busy.
    pub fn settle(&self) -> Stepped {
        let mut backoff = Backoff::new();
        let mut waited = Duration::ZERO;
        let mut busy_max = BUSY_CLIENT_MAX;
        self.network.begin_exchange();
        loop {
            backoff.pause();
            if self.cluster.is_harness_asleep() {
                let wait = backoff.elapsed();
                if self.cluster.run_nodes() {
                    waited += wait;
                    if waited > RETRIES_TIMEOUT {
                        return Err(Interruption::Stuck(format!(
                            "a client kept sending requests for {} s in one step",
                            RETRIES_TIMEOUT.as_secs()
                        )));
                    }
                    backoff = Backoff::new();
                } else if !self.framing.is_waiting() {
                    self.check_sources()?;
                    if !self.network.release_control() {
                        self.examine_bursts();
                        return Ok(());
                    }
                    self.clocks.advance(Duration::ZERO);
                    self.network.begin_exchange();
                    backoff = Backoff::new();
                }
            } else if backoff.elapsed() > busy_max {
                self.note_chance(Chance::BusyClient);
                self.cluster.run_nodes();
                busy_max += BUSY_CLIENT_MAX / 50;
            }
            if backoff.elapsed() > IDLE_TIMEOUT {
                self.check_sources()?;
                let mut names = self.cluster.nodes().iter().enumerate();
                let busy = names.find(|(node, _)| !self.cluster.is_idle(*node));
                let (name, state) = match self.logs.iter().position(LogLines::has_overflowed) {
                    Some(node) => (self.cluster.nodes()[node].as_str(), "printing"),
                    None => (busy.map_or("a client or a node", |(_, name)| name), "busy"),
                };
                let seconds = IDLE_TIMEOUT.as_secs();
                return Err(Interruption::Stuck(format!(
                    "{name} was still {state} after {seconds} s without input"
                )));
            }
        }
    }

    /// Notes the nodes that compute for long or spin.
    fn examine_bursts(&self) {
        for (node, name) in self.cluster.nodes().iter().enumerate() {
            if self.clocks.has_forced_switch(node) {
                self.note_chance(Chance::LongComputation(node));
            }
            if self.is_paused(node) && !self.has_any_spun.replace(true) {
                let thread = self.clocks.describe_spin(node);
                log::println_once(&format!(
                    "note: {name} spins{}, so it is paused between its steps; such rounds are slow and show no stalls. If it polls \
                     in a loop, add a sleep to that loop",
                    thread.map_or(String::new(), |it| format!(" ({it})"))
                ));
                log::println_once(
                    "note: a program may spin at the end of a connection, or of its stdin, which `terminal = true` keeps open",
                );
            }
        }
    }

    /// Fails if a node waits for a time that cannot be stopped or leaves the network, or the private view holds a call.
    fn check_sources(&self) -> Stepped {
        self.network.check()?;
        self.cluster.check_view()?;
        for (node, name) in self.cluster.nodes().iter().enumerate() {
            if let Some(source) = self.clocks.unserved_source(node) {
                return Err(Interruption::Failed(format!(
                    "{name} uses {source}, whose time cannot be stopped (`harness docs virtual-time`)"
                )));
            }
        }
        Ok(())
    }

    /// Moves all clocks. No wait ends, but timers expire. Returns whether one did.
    fn advance(&mut self, by: Duration) -> bool {
        self.elapsed += by;
        self.clocks.advance(by)
    }

    /// Lets about a millisecond pass, because programs may use the time as a ballot. An action that has had no effect gets no
    /// step, and must take no time either, because a replay lacks it.
    pub fn begin_step(&mut self) -> Stepped {
        self.cluster.node_files().begin_work();
        if std::mem::replace(&mut self.has_begun_step, true) {
            return Ok(());
        }
        self.elapsed += Duration::from_millis(1);
        if self.clocks.advance_to_next_millisecond() {
            self.settle()?;
        }
        Ok(())
    }

    /// Moves all clocks, without firing a timeout.
    pub fn skip_time(&mut self, time: Duration) -> Stepped {
        self.clocks.advance(time);
        self.settle()
    }

    /// Freezes a node's disk before its next sync, until the result is dropped.
    pub fn freeze_before_sync(&self, node: usize) -> Stepped<Box<dyn NodeBreakpoint>> {
        self.cluster.node_files().end_work();
        self.watchers.get(node).inspect(|it| it.suspend());
        let disk = self.cluster.disk(&self.cluster.nodes()[node])?;
        Ok(disk.aim(Aim::before_any_sync())?)
    }

    /// Stops a node, and ends its connections. A node that has exited by itself stays as it is. Returns the changes
    /// that its disk has lost.
    pub fn crash(&mut self, node: usize, kind: Crash) -> Stepped<disk::Lost> {
        let (cluster, name) = (self.cluster, &self.cluster.nodes()[node]);
        cluster.node_files().end_work();
        let mut lost = disk::Lost::default();
        if cluster.state(name) == NodeState::Up {
            let runtime = Handle::current();
            match kind {
                Crash::Stop => self.stop(node)?,
                Crash::Kill => drop(runtime.block_on(cluster.kill(name))?),
                Crash::PowerFailure => {
                    lost = runtime
                        .block_on(cluster.lose_power(name, LossPolicy::Everything))?
                        .lost;
                }
            }
        }
        self.watchers.get(node).inspect(|it| it.forget_process());
        self.network.exchange();
        self.network.disconnect(node);
        self.settle().map(|()| lost)
    }

    /// Starts a node that is down. If the node exits instead, even with the help of its peers, returns its exit.
    pub fn restart(&mut self, node: usize) -> Stepped<Option<ExitRecord>> {
        let (cluster, name) = (self.cluster, &self.cluster.nodes()[node]);
        cluster.node_files().end_work();
        self.advance(RESTART_TIME);
        let Err(error) = self.start(cluster.start(name), Some(node))? else {
            return Ok(None);
        };
        let text = error.to_string();
        // A held connection of the last process can occupy a port, also one that the descriptor does not list.
        let is_blocked = self.clocks.has_met_occupied_port(node);
        if matches!(error, StartError::Exited { .. }) && !is_blocked {
            let may_need_peers = self.network.has_sent(node);
            if !may_need_peers || self.exits_despite_peers(node)? {
                return Ok(error.exit_record());
            }
        }
        let reason = text.lines().next().unwrap_or_default();
        Err(Interruption::Stuck(format!(
            "a restart failed while the messages were held: {reason}"
        )))
    }

    /// Starts a node again, while all new messages arrive and all timers fire.
    fn exits_despite_peers(&mut self, node: usize) -> Stepped<bool> {
        let (cluster, was_cold) = (self.cluster, std::mem::take(&mut self.is_cold));
        self.network.clear();
        self.complete_saves();
        self.warm_up()?;
        let started = self.start(cluster.start(&cluster.nodes()[node]), None)?;
        self.is_cold = was_cold;
        Ok(matches!(started, Err(StartError::Exited { .. })))
    }

    /// The changes in the network since the last call. All messages have to pass here, so that they can be decoded.
    pub fn take_events(&self) -> HoldEvents {
        let events = self.network.take_events();
        events.sent.iter().for_each(|sent| {
            self.contents
                .borrow_mut()
                .add(sent, &self.cluster.system().proto_schema.methods)
        });
        if self.decoder.is_active() {
            self.unread.borrow_mut().extend_from_slice(&events.sent);
        }
        events
    }

    /// Whether the nodes have called each other with gRPC in any round.
    pub fn use_grpc(&self) -> bool {
        self.had_grpc || self.contents.borrow().has_grpc()
    }

    pub fn content(&mut self, sent: &SentMessage) -> Content {
        let contents = self.contents.get_mut();
        for unread in self.unread.take() {
            let text = self.decoder.decode(&unread);
            contents.decoded.extend(text.map(|text| (unread.id, text)));
        }
        contents.of(sent)
    }

    /// Ends a step, and returns its duration.
    pub fn take_elapsed(&mut self) -> Duration {
        self.has_begun_step = false;
        std::mem::take(&mut self.elapsed)
    }
}

impl Drop for Nodes<'_> {
    /// The nodes must be down before their network and their clocks run freely again.
    fn drop(&mut self) {
        Handle::current().block_on(self.cluster.stop_all());
    }
}
