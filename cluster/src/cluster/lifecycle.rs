//! The lifecycle of a node, as a pure state machine.
//!
//! ```text
//!           Start               Ready          Pause
//!   Down ----------> Starting ----------> Up ----------> Paused
//!    ^                  |                 | ^------------  |
//!    |                  |                 |     Resume     |
//!    |                  |                 | Kill, Terminate, Stop
//!    +------ Exit ------+------ Exit -----+-----> Stopping -- Exit ---> Down
//! ```
//!
//! The power can also fail while a node is *starting*. After a power failure, a node remains in *stopping* until its disk has power again, which is
//! long after its process has ended.
//!
//! This module has no processes, signals or locks. `start`, `stop` and `pause` carry out the
//! transitions.

use std::fmt;

/// State of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Hash)]
pub enum NodeState {
    /// The node has no process.
    Down,
    /// The node has a process but is not ready yet.
    Starting,
    /// The node has passed its readiness probe.
    Up,
    /// The node was up, and its processes are now stopped until they are resumed or killed.
    Paused,
    /// The node was killed or terminated but has not exited yet, or its disk has no power.
    Stopping,
}

impl fmt::Display for NodeState {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            NodeState::Down => "down",
            NodeState::Starting => "starting",
            NodeState::Up => "up",
            NodeState::Paused => "paused",
            NodeState::Stopping => "stopping",
        })
    }
}

/// Event in the lifecycle of a node.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Event {
    /// The process is about to be spawned.
    Start,
    /// The node has passed its readiness probe.
    Ready,
    /// The processes are about to receive SIGSTOP.
    Pause,
    /// The processes are running again, or are about to.
    Resume,
    /// The node is about to receive SIGTERM.
    Terminate,
    /// The node is about to be killed, as a fault.
    Kill,
    /// The node is about to be killed, and its disk is about to lose power.
    LosePower,
    /// The disk has power again.
    RestorePower,
    /// The run is over: the node is about to be killed, regardless of its state.
    Stop,
    /// The process has ended.
    Exit,
}

/// Internal state of a node, which also records why the node is stopping.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub(super) enum Phase {
    #[default]
    Down,
    Starting,
    Up,
    Paused,
    /// The node received SIGTERM, or was stopped during its start. It may exit in any way.
    Terminating,
    Killing,
    /// The node is being killed while its disk loses power.
    LosingPower,
    /// The process has exited, and the disk has no power yet.
    Unpowered,
}

impl Phase {
    /// The phase after an event, or `None` if the current phase does not allow it.
    pub fn next(self, event: Event) -> Option<Phase> {
        Some(match (self, event) {
            (Phase::Down, Event::Start) => Phase::Starting,
            (Phase::Starting, Event::Ready) => Phase::Up,
            (Phase::Up, Event::Pause) => Phase::Paused,
            (Phase::Paused, Event::Resume) => Phase::Up,
            (Phase::Up, Event::Terminate) => Phase::Terminating,
            // A paused process does not handle SIGTERM, but SIGKILL still ends it.
            (Phase::Up | Phase::Paused, Event::Kill) => Phase::Killing,
            (Phase::Starting | Phase::Up | Phase::Paused, Event::LosePower) => Phase::LosingPower,
            (Phase::Unpowered, Event::RestorePower) => Phase::Down,
            (Phase::Down | Phase::Unpowered, Event::Stop | Event::Exit) => return None,
            // The start reports the exit of a node that was never up, even if the node exits before the SIGKILL arrives.
            (Phase::Starting | Phase::Terminating, Event::Stop) => Phase::Terminating,
            (Phase::LosingPower, Event::Stop) => Phase::LosingPower,
            (Phase::LosingPower, Event::Exit) => Phase::Unpowered,
            (_, Event::Stop) => Phase::Killing,
            (_, Event::Exit) => Phase::Down,
            _ => return None,
        })
    }

    /// The public state.
    pub fn state(self) -> NodeState {
        match self {
            Phase::Down => NodeState::Down,
            Phase::Starting => NodeState::Starting,
            Phase::Up => NodeState::Up,
            Phase::Paused => NodeState::Paused,
            Phase::Terminating | Phase::Killing | Phase::LosingPower | Phase::Unpowered => {
                NodeState::Stopping
            }
        }
    }

    /// Whether an exit is expected in this phase. An exit during startup is returned as an error by
    /// [`super::Cluster::start`], so it need not be reported again.
    pub fn expects_exit(self, by_sigkill: bool) -> bool {
        match self {
            Phase::Starting | Phase::Terminating => true,
            // A node that exits just before the SIGKILL arrives has crashed by itself.
            Phase::Killing | Phase::LosingPower => by_sigkill,
            Phase::Up | Phase::Paused | Phase::Down | Phase::Unpowered => false,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const PHASES: [Phase; 8] = [
        Phase::Down,
        Phase::Starting,
        Phase::Up,
        Phase::Paused,
        Phase::Terminating,
        Phase::Killing,
        Phase::LosingPower,
        Phase::Unpowered,
    ];
    const EVENTS: [(Event, &str); 10] = [
        (Event::Start, "start"),
        (Event::Ready, "ready"),
        (Event::Pause, "pause"),
        (Event::Resume, "resume"),
        (Event::Terminate, "terminate"),
        (Event::Kill, "kill"),
        (Event::LosePower, "lose-power"),
        (Event::RestorePower, "restore-power"),
        (Event::Stop, "stop"),
        (Event::Exit, "exit"),
    ];

    /// The next phase for each event and phase; `-` means that the event is refused. The columns are
    /// `PHASES`.
    const TABLE: &str = "
        start          Starting  -            -            -            -            -        -            -
        ready          -         Up           -            -            -            -        -            -
        pause          -         -            Paused       -            -            -        -            -
        resume         -         -            -            Up           -            -        -            -
        terminate      -         -            Terminating  -            -            -        -            -
        kill           -         -            Killing      Killing      -            -        -            -
        lose-power     -         LosingPower  LosingPower  LosingPower  -            -        -            -
        restore-power  -         -            -            -            -            -        -            Down
        stop           -         Terminating  Killing      Killing      Terminating  Killing  LosingPower  -
        exit           -         Down         Down         Down         Down         Down     Unpowered    -
    ";

    #[test]
    fn the_table_lists_every_transition() {
        let rows: Vec<Vec<&str>> = TABLE
            .lines()
            .map(|line| line.split_whitespace().collect::<Vec<_>>())
            .filter(|row| !row.is_empty())
            .collect();
        assert_eq!(rows.len(), EVENTS.len());
        for ((event, name), row) in EVENTS.iter().zip(rows) {
            assert_eq!(row[0], *name);
            for (phase, expected) in PHASES.iter().zip(&row[1..]) {
                let next = phase
                    .next(*event)
                    .map_or("-".to_owned(), |next| format!("{next:?}"));
                assert_eq!(next, *expected, "{name} in {phase:?}");
            }
        }
    }

    #[test]
    fn an_exit_is_unexpected_unless_the_node_was_stopped() {
        let expected = |by_sigkill| PHASES.map(|phase| phase.expects_exit(by_sigkill));
        assert_eq!(
            expected(true),
            [false, true, false, false, true, true, true, false]
        );
        assert_eq!(
            expected(false),
            [false, true, false, false, true, false, false, false]
        );
    }

    #[test]
    fn a_node_that_exits_while_its_start_is_abandoned_has_not_crashed() {
        let stopped = |phase: Phase| phase.next(Event::Stop).unwrap();
        assert!(stopped(Phase::Starting).expects_exit(false));
        assert!(!stopped(Phase::Up).expects_exit(false));
    }

    #[test]
    fn a_node_with_a_process_can_always_be_stopped_and_restarted() {
        let without_process = [Phase::Down, Phase::Unpowered];
        for phase in PHASES
            .into_iter()
            .filter(|phase| !without_process.contains(phase))
        {
            let stopped = phase.next(Event::Stop).and_then(|phase| phase.next(Event::Exit));
            let down = match stopped {
                Some(Phase::Unpowered) => Phase::Unpowered.next(Event::RestorePower),
                other => other,
            };
            assert_eq!(
                down.and_then(|phase| phase.next(Event::Start)),
                Some(Phase::Starting)
            );
        }
    }
}
