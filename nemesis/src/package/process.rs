//! Forms of the process faults `kill`, `terminate`, `pause` and `member`: which nodes a fault hits, and how.
//!
//! To add a way to kill or pause, add a [`Mode`] here. `schedule/generator.rs` draws its parameters, and
//! `executor/nodes.rs` injects it.

use crate::Target;

/// The name of the form that makes a kind's faults last for the whole interval.
pub const STEADY: &str = "steady";

/// A form of a process fault, such as `majority` in `--nemesis kill:majority`.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub struct ProcessForm {
    /// The nodes that the fault hits.
    pub target: Target,
    /// How the fault hits the nodes, if that differs from the kind's default.
    pub mode: Option<Mode>,
}

/// A special way to kill, terminate, pause or replace nodes. A mode must be requested by name, and hits one
/// node.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Mode {
    /// SIGSTOP interrupts the next start of a killed node for a while.
    SlowStart,
    /// The power fails right before or after disk steps that the run learns. With `disk` in `--nemesis`, the
    /// default forms of `kill` include this mode.
    CrashPoint,
    /// Nodes stay down or paused for the whole interval. This mode applies to all forms listed for the kind;
    /// see [`crate::Package::is_steady`].
    Steady,
}

impl Mode {
    fn of_kind(kind: &str) -> &'static [Mode] {
        match kind {
            "kill" => &[Mode::SlowStart, Mode::CrashPoint, Mode::Steady],
            "terminate" | "pause" => &[Mode::Steady],
            _ => &[],
        }
    }

    fn name(self) -> &'static str {
        match self {
            Mode::SlowStart => "slow-start",
            Mode::CrashPoint => "crash-point",
            Mode::Steady => STEADY,
        }
    }

    fn summary(self) -> &'static str {
        match self {
            Mode::SlowStart => "one node, and SIGSTOP interrupts its next start; opt-in",
            Mode::CrashPoint => {
                "one node loses power at a step on disk, rarest steps first; default with disk"
            }
            Mode::Steady => {
                "keeps nodes down or paused for the whole interval; alone or with targets; opt-in"
            }
        }
    }
}

impl From<Target> for ProcessForm {
    fn from(target: Target) -> ProcessForm {
        ProcessForm { target, mode: None }
    }
}

impl ProcessForm {
    /// The default forms of a kind, as selected by `--nemesis kill`.
    pub fn usual(kind: &str) -> Vec<ProcessForm> {
        let targets = match kind {
            // A majority must remain to accept the new members.
            "member" => vec![Target::One, Target::Minority],
            _ => Target::USUAL.to_vec(),
        };
        targets.into_iter().map(ProcessForm::from).collect()
    }

    /// Every form of a kind, in documentation order. `n1` stands for any node name.
    pub fn all(kind: &str) -> Vec<ProcessForm> {
        let by_name = [Target::Primary, Target::Node("n1".to_owned())].map(ProcessForm::from);
        let modes = Mode::of_kind(kind).iter().map(|mode| ProcessForm {
            target: Target::One,
            mode: Some(*mode),
        });
        let mut forms = ProcessForm::usual(kind);
        forms.extend(by_name);
        forms.extend(modes);
        forms
    }

    /// Looks up a form of a kind by name.
    pub fn from_name(kind: &str, name: &str) -> Option<ProcessForm> {
        let number = name.strip_prefix('n');
        if number.is_some_and(|number| number.parse::<u16>().is_ok()) {
            return Some(Target::Node(name.to_owned()).into());
        }
        ProcessForm::all(kind)
            .into_iter()
            .find(|form| form.name() == name)
    }

    /// The name, as in `--nemesis kill:majority`.
    pub fn name(&self) -> &str {
        match self.mode {
            Some(mode) => mode.name(),
            None => self.target.name(),
        }
    }

    /// A one-line description.
    pub fn summary(&self) -> &'static str {
        match self.mode {
            Some(mode) => mode.summary(),
            None => self.target.summary(),
        }
    }
}
