//! Decides which faults are available in a run, and gives a reason for each unavailable fault.
//!
//! Machines and network backends declare their [`Capabilities`]. This module defines the capabilities that
//! each fault needs.

use crate::package::Form;
use crate::{Package, PlannedFault, Schedule};
use cluster::{Capabilities, Need};
use history::Fault;
use history::fault::PacketEffect;
use history::text::listed;
use rand::SeedableRng;
use rand_chacha::ChaCha8Rng;
use std::fmt;

/// A `--nemesis` list, split by whether its faults are available.
#[derive(Debug)]
pub struct Selection {
    /// The available part of the list.
    pub available: Vec<Package>,
    /// Each unavailable kind or form, such as `packet:loss`, with the reason.
    pub unavailable: Vec<(String, String)>,
}

/// A fault or an option that the machines or the network do not support.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{subject} is not supported {scope}: {reason}; {remedy}{}", .alternative.map_or(String::new(), |it| format!(", or {it}")))]
pub struct Unsupported {
    subject: String,
    scope: &'static str,
    reason: String,
    remedy: String,
    alternative: Option<&'static str>,
}

impl Unsupported {
    /// `remedy` tells the user how to avoid `subject`. The error also suggests the alternative that
    /// `capabilities` offers, if any.
    pub fn new(
        subject: impl fmt::Display,
        capabilities: &dyn Capabilities,
        reason: &str,
        remedy: &str,
    ) -> Unsupported {
        Unsupported {
            subject: subject.to_string(),
            scope: capabilities.scope(),
            reason: reason.to_owned(),
            remedy: remedy.to_owned(),
            alternative: capabilities.alternative(),
        }
    }

    /// Puts a remedy before the others, if the error is about one of these faults.
    pub fn with_remedy_for(mut self, faults: &[&str], remedy: &str) -> Unsupported {
        if faults.contains(&self.subject.as_str()) {
            self.remedy = format!("{remedy}, or {}", self.remedy);
        }
        self
    }

    /// Drops the suggestion of another network, for a machine that has none.
    pub fn omit_alternative(&mut self) {
        self.alternative = None;
    }
}

/// Splits a `--nemesis` list into available and unavailable faults.
pub fn select(packages: &[Package], capabilities: &dyn Capabilities) -> Selection {
    let obstacle = |needs: Vec<Need>| needs.into_iter().find_map(|need| capabilities.obstacle(need));
    let (mut available, mut unavailable) = (Vec::new(), Vec::new());
    for package in packages {
        let Package::Other("packet", forms) = package else {
            let of_disk = obstacle(Vec::from_iter(package.names_crash_points().then_some(Need::Disk)));
            match (obstacle(vec![need_of_kind(package.kind())]), of_disk) {
                (Some(reason), _) => unavailable.push((package.kind().to_owned(), reason)),
                (None, Some(reason)) => unavailable.push(("kill:crash-point".to_owned(), reason)),
                (None, None) => available.push(package.clone()),
            }
            continue;
        };
        let mut kept = Vec::new();
        for form in forms {
            match obstacle(needs_of_fault(&sample(form))) {
                Some(reason) => unavailable.push((format!("packet:{}", form.name), reason)),
                None => kept.push(*form),
            }
        }
        available.extend((!kept.is_empty()).then_some(Package::Other("packet", kept)));
    }
    Selection {
        available,
        unavailable,
    }
}

impl Selection {
    /// Checks that `may_omit` returns true for every unavailable fault.
    ///
    /// # Errors
    /// Names the first fault that may not be omitted, and lists the available faults.
    pub fn check(
        &self,
        capabilities: &dyn Capabilities,
        may_omit: impl Fn(&str) -> bool,
    ) -> Result<(), Unsupported> {
        let Some((fault, reason)) = self.unavailable.iter().find(|(fault, _)| !may_omit(fault)) else {
            return Ok(());
        };
        let available: Vec<String> = self.available.iter().map(Package::to_string).collect();
        let remedy = match available.as_slice() {
            [] => "choose other faults".to_owned(),
            names => format!("use --nemesis {}", names.join(",")),
        };
        Err(Unsupported::new(fault, capabilities, reason, &remedy))
    }

    /// Whether any form of a kind is available.
    pub fn has(&self, kind: &str) -> bool {
        self.available.iter().any(|package| package.kind() == kind)
    }

    /// The unavailable faults, grouped by reason: `kill and terminate (there is no command to restart the service)`.
    pub fn describe_unavailable(&self) -> String {
        let mut groups: Vec<(&str, Vec<&str>)> = Vec::new();
        for (fault, reason) in &self.unavailable {
            match groups.iter_mut().find(|(known, _)| known == reason) {
                Some((_, faults)) => faults.push(fault),
                None => groups.push((reason, vec![fault])),
            }
        }
        let describe = |(reason, faults): &(&str, Vec<&str>)| format!("{} ({reason})", listed(faults, "and"));
        listed(&groups.iter().map(describe).collect::<Vec<_>>(), "and")
    }
}

/// Checks that every fault of a schedule is available.
///
/// # Errors
/// Names the first unavailable fault.
pub fn check_schedule(schedule: &Schedule, capabilities: &dyn Capabilities) -> Result<(), Unsupported> {
    for planned in &schedule.faults {
        if let Some(reason) = needs(planned)
            .into_iter()
            .find_map(|need| capabilities.obstacle(need))
        {
            let fault = format!("fault {} of the schedule ({})", planned.id, planned.fault.kind());
            return Err(Unsupported::new(fault, capabilities, &reason, "remove it"));
        }
    }
    Ok(())
}

fn needs(planned: &PlannedFault) -> Vec<Need> {
    let mut needs = needs_of_fault(&planned.fault);
    needs.extend(planned.waits_for_packets().then_some(Need::PacketInspection));
    needs.extend(planned.needs_disks().then_some(Need::Disk));
    needs
}

fn needs_of_fault(fault: &Fault) -> Vec<Need> {
    let Fault::Packet { effect, matching, .. } = fault else {
        return vec![need_of_kind(fault.kind())];
    };
    let mut needs = vec![Need::PacketEffect(*effect)];
    needs.extend(matching.is_some().then_some(Need::PacketMatch));
    needs
}

/// The capability that a fault kind needs. `packet` is handled separately, because its needs depend on the
/// effect.
fn need_of_kind(kind: &str) -> Need {
    match kind {
        "partition" => Need::PacketEffect(PacketEffect::Drop),
        "kill" | "terminate" => Need::Kill,
        "pause" => Need::Pause,
        "disk" => Need::Disk,
        "clock" => Need::Clock,
        "member" => Need::Membership,
        "upgrade" => Need::Upgrade,
        "client-pause" | "client-kill" => Need::ClientControl,
        other => unreachable!("the needs of {other} are not declared"),
    }
}

/// Draws a sample fault of a form. The kind of effect does not depend on the seed.
fn sample(form: &Form) -> Fault {
    (form.draw)(&["n1".to_owned()], &mut ChaCha8Rng::seed_from_u64(0))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::parse;
    use cluster::{Backend, HostList, Placement};

    /// The error for a `--nemesis` list; empty if the backend supports all of it.
    fn error(list: &str, backend: Backend) -> String {
        let checked = select(&parse(list).unwrap(), backend.info()).check(backend.info(), |_| false);
        checked.map_or_else(|error| error.to_string(), |()| String::new())
    }

    #[test]
    fn the_switch_supports_every_fault() {
        for list in ["all", "none", "packet:corrupt-past-checksum"] {
            assert_eq!(error(list, Backend::Switch), "");
        }
    }

    #[test]
    fn a_proxy_refuses_some_faults_and_suggests_the_others() {
        for list in [
            "none",
            "partition,kill,pause",
            "packet:delay+rate+stutter+hold+reset+corrupt-past-checksum",
        ] {
            assert_eq!(error(list, Backend::Proxy), "");
        }
        let packets = error("packet", Backend::Proxy);
        assert!(
            packets.starts_with("packet:loss is not supported with --network proxy: ")
                && packets.ends_with(
                    "; use --nemesis packet:delay+rate+stutter+hold+reset, or use --network switch"
                ),
            "{packets}"
        );
        let all = error("all", Backend::Proxy);
        assert!(
            all.ends_with(
                "use --nemesis \
                 partition,kill,pause,packet:delay+rate+stutter+hold+reset,terminate,member,client-pause,client-kill,upgrade, \
                 or use --network switch"
            ),
            "{all}"
        );
        let disk = error("disk", Backend::Proxy);
        assert!(
            disk.starts_with("disk is not supported")
                && disk.ends_with("choose other faults, or use --network switch"),
            "{disk}"
        );
        let points = error("kill:crash-point", Backend::Proxy);
        assert!(
            points.starts_with("kill:crash-point is not supported"),
            "{points}"
        );
        let some = error("partition:halves+bridge,kill:n2,clock:jump", Backend::Proxy);
        assert!(
            some.contains("--nemesis partition:halves+bridge,kill:n2,"),
            "{some}"
        );
    }

    #[test]
    fn the_message_backend_rejects_some_faults_and_suggests_the_others() {
        for list in [
            "partition,kill,pause",
            "packet:delay+loss+reorder+rate+stutter+hold",
        ] {
            assert_eq!(error(list, Backend::Messages), "");
        }
        let packets = error("packet", Backend::Messages);
        assert!(
            packets.starts_with("packet:duplicate is not supported with --maelstrom: ")
                && packets.ends_with("; use --nemesis packet:delay+loss+reorder+rate+stutter+hold"),
            "{packets}"
        );
        for kind in ["disk", "clock", "packet:corrupt", "packet:reset"] {
            let refused = error(kind, Backend::Messages);
            assert!(refused.ends_with("; choose other faults"), "{refused}");
        }
    }

    #[test]
    fn an_unsupported_fault_of_a_schedule_is_refused_by_its_number() {
        let schedule = |fault: &str| {
            let text = format!(
                r#"{{"schema": "harness.schedule/v1", "seed": 1, "faults": [{{"end_ms": 9, "fault": {fault}}}]}}"#
            );
            Schedule::from_json(
                &text,
                &["n1".to_owned(), "n2".to_owned()],
                std::time::Duration::from_secs(1),
            )
            .unwrap()
        };
        let loss = r#"{"kind": "packet", "links": [["n1", "n2"]], "effect": {"does": "loss", "percent": 5, "burst": 1}}"#;
        let refused = check_schedule(&schedule(loss), Backend::Proxy.info())
            .unwrap_err()
            .to_string();
        assert!(
            refused.starts_with("fault 1 of the schedule (packet) is not supported"),
            "{refused}"
        );
        assert_eq!(check_schedule(&schedule(loss), Backend::Switch.info()), Ok(()));
        let hold = r#"{"kind": "packet", "links": [["n1", "n2"]], "effect": {"does": "hold"}}"#;
        assert_eq!(check_schedule(&schedule(hold), Backend::Proxy.info()), Ok(()));
        let power = r#"{"kind": "kill", "nodes": ["n1"], "power": true}"#;
        assert!(check_schedule(&schedule(power), Backend::Proxy.info()).is_err());
        let mut waits = schedule(hold);
        let node = "n1".to_owned();
        waits.faults[0].when = Some(crate::Trigger::DirectoryChange {
            node,
            then_requests: 0,
            held: false,
        });
        assert!(
            check_schedule(&waits, Backend::Proxy.info()).is_err(),
            "the trigger needs a disk that can be watched"
        );
        assert_eq!(check_schedule(&waits, Backend::Switch.info()), Ok(()));
    }

    #[test]
    fn an_attached_service_has_only_reversible_faults() {
        let list = HostList::parse("attach = { port = 7000 }\n[[host]]\nname = \"db1\"").unwrap();
        let attached = Placement::Hosts(list).known_limits().unwrap();
        let mut refused = history::fault::KINDS.to_vec();
        refused.retain(|kind| !select(&parse(kind).unwrap(), attached).unavailable.is_empty());
        assert_eq!(refused, ["disk", "clock", "member", "upgrade"]);

        let selection = select(&parse("kill:one,member,upgrade").unwrap(), attached);
        let error = selection.check(attached, |_| false).unwrap_err().to_string();
        assert!(
            error.starts_with("member is not supported with `attach`"),
            "{error}"
        );
        assert!(
            error.contains("use --nemesis kill:one, or omit `attach`"),
            "{error}"
        );
        assert!(
            selection
                .describe_unavailable()
                .starts_with("member and upgrade (the harness can undo")
        );

        let check = |power: bool| {
            let fault = format!(r#"{{"kind": "kill", "nodes": ["n1"], "power": {power}}}"#);
            let text = format!(
                r#"{{"schema": "harness.schedule/v1", "faults": [{{"end_ms": 9, "fault": {fault}}}]}}"#
            );
            let schedule = Schedule::from_json(&text, &["n1".to_owned()], std::time::Duration::from_secs(1));
            check_schedule(&schedule.unwrap(), attached)
        };
        assert_eq!(check(false), Ok(()));
        assert!(check(true).is_err(), "a power failure also drops data");
    }
}
