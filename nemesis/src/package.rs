//! The `--nemesis` list: fault kinds, each with the forms that it may take.
//!
//! Examples: `partition,kill`, `partition:halves+bridge`, `kill:one`, `packet:delay+hold`, `all`, `none`.
//!
//! # Adding a form of fault
//!
//! - Add its variant or its effect to `Fault` in `checker/history/src/fault.rs`, and validate it in `schedule/file/check.rs`.
//! - Implement the effect in `cluster/src/`. For disks, see `fault.rs` and `filesystem/requests.rs` in
//!   `cluster/disk/src/`.
//! - Add its row in `nemesis/src/package/`. Use `.by_name()`, unless the schedules of existing seeds may change.
//! - Collect its evidence in `nemesis/src/executor/`.
//! - Add a test in `cluster/tests/world/`, and list it in the `tests!` of its file.
//! - Document it in `docs/reference/faults.md`.
//!
//! A new kind of fault also needs a last row in `KINDS` of `nemesis/src/package.rs`, a call in
//! `nemesis/src/executor.rs`, and its requirements on machines in `nemesis/src/availability.rs`.

pub mod client;
pub mod clock;
pub mod disk;
pub mod packet;
pub mod process;
pub mod rollout;
pub mod shape;

use crate::{Error, Target, invalid};
use history::Fault;
use process::{Mode, ProcessForm};
use rand_chacha::ChaCha8Rng;
use rollout::Rollout;
use shape::Shape;
use std::{fmt, iter};

/// Stands for all default partition shapes, so that users can add to them: `partition:usual+clients`.
const USUAL: &str = "usual";

/// A fault kind and the forms that it may take.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Package {
    /// Partitions: dropped packets on directed links.
    Partition(Vec<Shape>),
    /// A kind that stops nodes, such as `kill`.
    Process(&'static str, Vec<ProcessForm>),
    /// Upgrades: all nodes change to the next version.
    Upgrade(Vec<Rollout>),
    /// Any other kind, such as `disk`. Selecting `disk` also turns every kill into a power failure.
    Other(&'static str, Vec<Form>),
}

/// A form of a fault kind, such as `slow` in `--nemesis disk:slow`.
#[derive(Clone, Copy, Debug)]
pub struct Form {
    /// The name.
    pub name: &'static str,
    /// A one-line description.
    pub summary: &'static str,
    /// Whether this is a default form, selected by the bare kind as in `--nemesis disk`.
    pub is_usual: bool,
    /// Draws a random fault for a cluster of the given nodes.
    pub draw: fn(&[String], &mut ChaCha8Rng) -> Fault,
}

impl Form {
    const fn new(
        name: &'static str,
        summary: &'static str,
        draw: fn(&[String], &mut ChaCha8Rng) -> Fault,
    ) -> Form {
        Form {
            name,
            summary,
            is_usual: true,
            draw,
        }
    }

    /// Makes the form opt-in: it is used only if requested by name.
    const fn by_name(self) -> Form {
        Form {
            is_usual: false,
            ..self
        }
    }
}

impl PartialEq for Form {
    fn eq(&self, other: &Form) -> bool {
        self.name == other.name
    }
}

impl Eq for Form {}

/// A fault kind, such as `kill` or `disk`.
pub struct Kind {
    /// The name, as in `--nemesis disk`.
    pub name: &'static str,
    /// A one-line description.
    pub summary: &'static str,
    /// The id of the kind's random stream. `schedule/generator.rs` lists the other stream ids.
    pub(crate) stream: u64,
    /// The kind's forms. Empty for partitions, upgrades and kinds that stop nodes.
    forms: &'static [Form],
}

const fn kind(name: &'static str, stream: u64, forms: &'static [Form], summary: &'static str) -> Kind {
    Kind {
        name,
        summary,
        stream,
        forms,
    }
}

/// Every kind, in documentation order.
pub static KINDS: [Kind; 11] = [
    kind(
        "partition",
        1,
        &[],
        "drops packets between nodes, by directed link",
    ),
    kind("kill", 2, &[], "kills nodes with SIGKILL and restarts them"),
    kind("pause", 6, &[], "stops nodes with SIGSTOP and resumes them"),
    kind(
        "packet",
        7,
        packet::FORMS,
        "delays, drops, duplicates, reorders, corrupts or holds packets, or resets connections",
    ),
    kind(
        "disk",
        8,
        disk::FORMS,
        "makes disks slow, full or faulty; kills become power failures that lose unsynced data",
    ),
    kind(
        "clock",
        9,
        clock::FORMS,
        "makes clocks jump, strobe, or run too fast or too slow",
    ),
    kind("terminate", 13, &[], "ends nodes with SIGTERM and restarts them"),
    kind(
        "member",
        14,
        &[],
        "kills nodes, removes them from the membership, and adds them as new members with empty disks",
    ),
    kind(
        "client-pause",
        15,
        client::PAUSES,
        "stops clients in the middle of their work, and resumes them",
    ),
    kind(
        "client-kill",
        16,
        client::KILLS,
        "kills clients; they restart without their state",
    ),
    kind(
        "upgrade",
        41,
        &[],
        "restarts one node after another with the next version; needs --upgrade-to or versions in the descriptor",
    ),
];

impl Kind {
    /// The kind with this name.
    pub fn find(name: &str) -> Option<&'static Kind> {
        KINDS.iter().find(|kind| kind.name == name)
    }

    /// The package that the bare kind selects, with its default forms.
    fn usual(&self) -> Package {
        match self.name {
            "partition" => Package::Partition(Shape::USUAL.to_vec()),
            "upgrade" => Package::Upgrade(vec![Rollout::Rolling]),
            _ if self.forms.is_empty() => Package::Process(self.name, ProcessForm::usual(self.name)),
            _ => {
                let usual = self.forms.iter().filter(|form| form.is_usual);
                Package::Other(self.name, usual.copied().collect())
            }
        }
    }

    /// Name and summary of every form that can follow the kind's colon.
    pub fn forms(&self) -> Vec<(String, &'static str)> {
        match self.usual() {
            Package::Partition(_) => {
                let row = |shape: Shape| (shape.name().to_owned(), shape.summary());
                Shape::ALL.map(row).to_vec()
            }
            Package::Process(kind, _) => {
                let row = |form: &ProcessForm| (form.name().to_owned(), form.summary());
                ProcessForm::all(kind).iter().map(row).collect()
            }
            Package::Upgrade(_) => {
                let row = |rollout: Rollout| (rollout.name().to_owned(), rollout.summary());
                Rollout::ALL.map(row).to_vec()
            }
            Package::Other(..) => {
                let row = |form: &Form| (form.name.to_owned(), form.summary);
                self.forms.iter().map(row).collect()
            }
        }
    }

    /// Parses the names after the kind's colon, such as `halves+bridge`. Errors call such a name a `noun`.
    fn parse_forms<T>(
        &self,
        names: &str,
        noun: &str,
        find: impl Fn(&str) -> Option<T>,
    ) -> Result<Vec<T>, PackageError> {
        let unknown = |name: &str| PackageError::Unknown {
            what: format!("{} {noun}", self.name),
            name: name.to_owned(),
            known: self.forms().into_iter().map(|(name, _)| name).collect(),
        };
        let names = names.split('+').map(str::trim);
        names
            .map(|name| find(name).ok_or_else(|| unknown(name)))
            .collect()
    }
}

impl Package {
    /// The name of the kind, as in [`KINDS`].
    pub fn kind(&self) -> &'static str {
        match self {
            Package::Partition(_) => "partition",
            Package::Upgrade(_) => "upgrade",
            Package::Process(kind, _) | Package::Other(kind, _) => kind,
        }
    }

    /// Whether any form of the package targets the primary.
    pub fn names_primary(&self) -> bool {
        match self {
            Package::Partition(shapes) => shapes.contains(&Shape::Primary),
            Package::Process(_, forms) => forms.iter().any(|form| form.target == Target::Primary),
            Package::Upgrade(rollouts) => rollouts.iter().any(|rollout| rollout.names_primary()),
            Package::Other(_, forms) => forms.iter().any(|form| form.name == packet::LATE),
        }
    }

    /// Whether the package has the form `kill:crash-point`.
    pub fn names_crash_points(&self) -> bool {
        let is_crash_point = |form: &ProcessForm| form.mode == Some(Mode::CrashPoint);
        matches!(self, Package::Process(_, forms) if forms.iter().any(is_crash_point))
    }

    /// Whether the package's faults are sequential, uninterrupted and last the whole interval:
    /// `partition:steady`, `kill:steady+majority`.
    pub fn is_steady(&self) -> bool {
        match self {
            Package::Partition(shapes) => shapes.contains(&Shape::Steady),
            Package::Process(_, forms) => forms.iter().any(|form| form.mode == Some(Mode::Steady)),
            Package::Upgrade(_) | Package::Other(..) => false,
        }
    }
}

impl fmt::Display for Package {
    /// Formats the package in command-line syntax: `partition:halves+bridge`, or `kill` for the default
    /// forms.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.kind())?;
        if Kind::find(self.kind()).is_some_and(|kind| kind.usual() == *self) {
            return Ok(());
        }
        let names: Vec<&str> = match self {
            Package::Partition(shapes) => match shapes.strip_prefix(&Shape::USUAL) {
                Some(others) => iter::once(USUAL)
                    .chain(others.iter().map(|shape| shape.name()))
                    .collect(),
                None => shapes.iter().map(|shape| shape.name()).collect(),
            },
            Package::Process(_, forms) => forms.iter().map(ProcessForm::name).collect(),
            Package::Upgrade(rollouts) => rollouts.iter().map(|rollout| rollout.name()).collect(),
            Package::Other(_, forms) => forms.iter().map(|form| form.name).collect(),
        };
        write!(f, ":{}", names.join("+"))
    }
}

/// An invalid `--nemesis` list.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
pub enum PackageError {
    /// An unknown name.
    #[error("unknown {what} `{name}`; known: {}", .known.join(", "))]
    Unknown {
        /// The expected category of the name: `nemesis`, `kill target`, `packet fault`, …
        what: String,
        /// The unknown name.
        name: String,
        /// All valid names.
        known: Vec<String>,
    },
    /// `none` together with a kind.
    #[error("`none` cannot be combined with other faults")]
    NoneAndMore,
    /// The same kind twice.
    #[error("`{0}` is listed twice; join its forms with `+`, as in partition:halves+bridge")]
    Twice(&'static str),
}

/// Parses a list such as `partition:halves+bridge,kill`. `none` and the empty list mean no faults,
/// `all` means every kind.
///
/// # Errors
/// See [`PackageError`].
pub fn parse(list: &str) -> Result<Vec<Package>, PackageError> {
    let items: Vec<&str> = list
        .split(',')
        .map(str::trim)
        .filter(|item| !item.is_empty())
        .collect();
    match items.as_slice() {
        [] | ["none"] => return Ok(Vec::new()),
        ["all"] => return Ok(KINDS.iter().map(Kind::usual).collect()),
        _ if items.contains(&"none") => return Err(PackageError::NoneAndMore),
        _ => {}
    }
    let mut packages: Vec<Package> = Vec::new();
    for item in items {
        let package = parse_package(item)?;
        if packages.iter().any(|other| other.kind() == package.kind()) {
            return Err(PackageError::Twice(package.kind()));
        }
        packages.push(package);
    }
    Ok(packages)
}

fn parse_package(item: &str) -> Result<Package, PackageError> {
    let (name, forms) = match item.split_once(':') {
        Some((name, forms)) => (name, Some(forms)),
        None => (item, None),
    };
    let kind = Kind::find(name).ok_or_else(|| PackageError::Unknown {
        what: "nemesis".to_owned(),
        name: name.to_owned(),
        known: KINDS
            .iter()
            .map(|kind| kind.name)
            .chain(["all", "none"])
            .map(str::to_owned)
            .collect(),
    })?;
    let Some(names) = forms else {
        return Ok(kind.usual());
    };
    Ok(match kind.usual() {
        Package::Partition(_) => {
            let find = |name: &str| match name {
                USUAL => Some(Shape::USUAL.to_vec()),
                _ => Shape::ALL
                    .into_iter()
                    .find(|shape| shape.name() == name)
                    .map(|shape| vec![shape]),
            };
            Package::Partition(kind.parse_forms(names, "shape", find)?.concat())
        }
        Package::Process(name, _) => {
            let find = |form: &str| ProcessForm::from_name(name, form);
            Package::Process(name, kind.parse_forms(names, "target", find)?)
        }
        Package::Upgrade(_) => {
            let find = |name: &str| Rollout::ALL.into_iter().find(|rollout| rollout.name() == name);
            Package::Upgrade(kind.parse_forms(names, "rollout", find)?)
        }
        Package::Other(name, _) => {
            let noun = if name.starts_with("client") {
                "target"
            } else {
                "fault"
            };
            let find = |name: &str| kind.forms.iter().find(|form| form.name == name).copied();
            Package::Other(name, kind.parse_forms(names, noun, find)?)
        }
    })
}

/// Checks that a number in a handwritten schedule is within `min..=max`.
pub(crate) fn check_range<T: PartialOrd + fmt::Display>(
    name: &str,
    value: T,
    min: T,
    max: T,
) -> Result<(), Error> {
    if value >= min && value <= max {
        Ok(())
    } else {
        Err(invalid!("{name} is {value}; it must be from {min} to {max}"))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_list_has_kinds_with_optional_forms() {
        assert_eq!(parse("none").unwrap(), []);
        assert_eq!(
            parse("partition:halves+bridge, kill").unwrap(),
            [
                Package::Partition(vec![Shape::Halves, Shape::Bridge]),
                Package::Process("kill", Target::USUAL.map(ProcessForm::from).to_vec())
            ]
        );
        let hold = *packet::FORMS.iter().find(|form| form.name == "hold").unwrap();
        assert_eq!(
            parse("pause:n2+majority,packet:hold").unwrap(),
            [
                Package::Process(
                    "pause",
                    vec![Target::Node("n2".to_owned()).into(), Target::Majority.into()]
                ),
                Package::Other("packet", vec![hold])
            ]
        );
        let all: Vec<_> = parse("all").unwrap().iter().map(Package::kind).collect();
        let names: Vec<_> = KINDS.iter().map(|kind| kind.name).collect();
        assert_eq!(all, names);
        assert!(names.starts_with(&history::fault::KINDS));
    }

    #[test]
    fn the_primary_is_requested_by_name_only() {
        let all = parse("all").unwrap();
        assert!(all.iter().all(|package| !package.names_primary()));
        for list in [
            "partition:primary",
            "kill:one+primary",
            "pause:primary",
            "terminate:primary",
            "packet:late",
        ] {
            let packages = parse(list).unwrap();
            assert!(packages[0].names_primary(), "{list}");
            assert_eq!(packages[0].to_string(), list);
        }
        assert!(parse("packet:primary").is_err());
    }

    #[test]
    fn steady_applies_to_all_forms_of_a_kind() {
        for list in [
            "partition:steady",
            "partition:steady+halves",
            "kill:majority+steady",
            "pause:steady",
            "terminate:steady",
        ] {
            let packages = parse(list).unwrap();
            assert!(packages[0].is_steady() && !packages[0].names_primary(), "{list}");
            assert_eq!(packages[0].to_string(), list);
        }
        assert!(parse("all").unwrap().iter().all(|package| !package.is_steady()));
        assert!(parse("member:steady").is_err() && parse("packet:steady").is_err());
    }

    #[test]
    fn a_shape_can_be_added_to_the_usual_ones() {
        let packages = parse("partition:usual+clients").unwrap();
        let mut shapes = Shape::USUAL.to_vec();
        shapes.push(Shape::Clients);
        assert_eq!(packages, [Package::Partition(shapes)]);
        assert_eq!(packages[0].to_string(), "partition:usual+clients");
        assert_eq!(parse("partition:usual").unwrap()[0].to_string(), "partition");
    }

    #[test]
    fn every_listed_form_can_be_requested() {
        for kind in &KINDS {
            let (kind, forms) = (kind.name, kind.forms());
            assert!(forms.len() >= 3, "{kind}");
            for (form, _) in forms {
                assert_eq!(
                    parse(&format!("{kind}:{form}")).unwrap().len(),
                    1,
                    "{kind}:{form}"
                );
            }
        }
    }

    #[test]
    fn an_unknown_name_is_rejected_with_a_list_of_valid_names() {
        let error = |list: &str| parse(list).unwrap_err().to_string();
        assert_eq!(
            error("partiton"),
            "unknown nemesis `partiton`; known: partition, kill, pause, packet, disk, clock, terminate, member, \
             client-pause, client-kill, upgrade, all, none"
        );
        assert_eq!(
            error("kill:two"),
            "unknown kill target `two`; known: one, minority, majority, all, primary, n1, slow-start, crash-point, steady"
        );
        assert_eq!(
            error("pause:slow-start"),
            "unknown pause target `slow-start`; known: one, minority, majority, all, primary, n1, steady"
        );
        assert_eq!(
            error("member:majority"),
            "unknown member target `majority`; known: one, minority, primary, n1"
        );
        assert!(error("partition:").starts_with("unknown partition shape ``"));
        assert_eq!(
            error("clock:slow"),
            "unknown clock fault `slow`; known: jump, strobe, rate, monotonic-rate"
        );
        assert_eq!(
            error("client-kill:n1"),
            "unknown client-kill target `n1`; known: holder, one, half"
        );
        assert_eq!(error("none,kill"), "`none` cannot be combined with other faults");
        assert!(error("kill,kill:one").starts_with("`kill` is listed twice"));
    }
}
