//! The steps that hold and complete a save, and the record of the saves in all other steps.

use super::ClusterStepper;
use crate::run::stepped::interruption::{Interruption, Stepped};
use cluster::saves::{self, Bypass, Change};
use results::text::visible;
use std::collections::BTreeMap;
use std::path::Path;
use steps::{Action, Crash, FileAction, FileCall, HeldCall, Hold, SavePlace, Sighting};

/// Further calls of one kind on one file in one step are a loop, and no new places.
const REPETITIONS_MAX: usize = 3;

impl ClusterStepper<'_> {
    pub(super) fn begin_hold(&mut self, node: usize, place: &SavePlace) -> Stepped {
        if self.trace.open_hold(node).is_some() {
            self.step(Action::Complete { node })?;
        }
        if self.trace.has_finding() {
            return Ok(());
        }
        let (first, nth) = (
            SavePlace {
                nth: 1,
                ..place.clone()
            },
            place.nth,
        );
        self.nodes.watchers[node].hold(move |call, earlier| {
            place_of(call) == first && earlier.iter().filter(|it| place_of(it) == first).count() + 1 == nth
        });
        self.trace.holds.push(Hold {
            node,
            place: place.clone(),
            started: self.trace.steps.len(),
            held: None,
            ended: None,
            prevents_restart: false,
        });
        self.record(Action::Hold { node })
    }

    pub(super) fn complete_save(&mut self, node: usize) {
        if let Some(hold) = self.open_hold(node) {
            self.trace.holds[hold].ended = Some(self.trace.steps.len());
            // A paused thread would stop again as soon as its call has ended.
            self.nodes.resume(node);
            self.nodes.watchers[node].complete();
        }
    }

    pub(super) fn crash_and_restart(&mut self, node: usize, kind: Crash) -> Stepped {
        self.nodes.crash(node, kind)?;
        let restarted = self.restart(node);
        let Some(hold) = self.open_hold(node).map(|it| &mut self.trace.holds[it]) else {
            return restarted;
        };
        let Some(held) = &hold.held else {
            return restarted;
        };
        hold.prevents_restart = restarted.is_err() || !self.nodes.is_up(node);
        restarted.map_err(|interruption| match interruption {
            Interruption::Stuck(reason) => {
                // The search avoids only this place, and keeps its other crashes.
                self.round.has_broken_connection = false;
                let (name, moment) = (&self.plan.nodes[node], visible(&held.moment(), 160));
                Interruption::Stuck(format!("{name} crashed {moment}, and {reason}"))
            }
            other => other,
        })
    }

    /// Adds the saves of a step that is about to be recorded.
    pub(super) fn record_saves(&mut self, action: Action) {
        let step = self.trace.steps.len();
        for (node, watcher) in self.nodes.watchers.iter().enumerate() {
            let has_crashed = match action {
                Action::Crash { node: crashed, .. } => crashed == node,
                Action::DeliverAndCutPower { message } => self.trace.messages[message].to == node,
                _ => false,
            };
            let calls = watcher.end_step(has_crashed);
            self.saves.sightings.extend(sightings(node, &calls));
            self.saves
                .bypasses
                .extend(watcher.bypasses().iter().map(describe));
            if let Some(hold) = self.open_hold(node).map(|it| &mut self.trace.holds[it]) {
                if hold.held.is_none() {
                    hold.held = watcher
                        .held()
                        .map(|(call, earlier)| held_call(step, &call, &earlier));
                }
                if !watcher.is_holding() || !self.nodes.is_up(node) {
                    watcher.forget_process();
                    hold.ended = Some(step);
                }
            }
        }
    }

    /// The index in the trace.
    fn open_hold(&self, node: usize) -> Option<usize> {
        self.trace
            .holds
            .iter()
            .position(|it| it.node == node && it.ended.is_none())
    }
}

fn sightings(node: usize, calls: &[saves::FileCall]) -> Vec<Sighting> {
    let (mut counts, mut follows_change, mut sightings) = (BTreeMap::new(), false, Vec::new());
    for mut place in calls.iter().map(place_of) {
        place.nth = *counts.entry(place.clone()).and_modify(|it| *it += 1).or_insert(1);
        let is_change = !place.call.is_sync();
        if place.nth <= REPETITIONS_MAX {
            sightings.push(Sighting {
                node,
                place,
                follows_change,
            });
        }
        follows_change |= is_change;
    }
    sightings
}

/// The previous change of the same thread is preferred, because it probably belongs to the same save.
fn held_call(step: usize, call: &saves::FileCall, earlier: &[saves::FileCall]) -> HeldCall {
    let changes = earlier.iter().filter(|it| !named(it).call.is_sync());
    HeldCall {
        step,
        call: named(call),
        previous: changes.max_by_key(|it| it.thread == call.thread).map(named),
    }
}

/// The place of the first such call in a step.
fn place_of(call: &saves::FileCall) -> SavePlace {
    let FileCall { call, file, .. } = named(call);
    SavePlace::new(call, &file, 1)
}

/// Leaves out the directories, which differ between runs and between networks.
fn named(call: &saves::FileCall) -> FileCall {
    let (action, to) = match &call.change {
        Change::Create => (FileAction::Create, None),
        Change::Truncate => (FileAction::Truncate, None),
        Change::Write => (FileAction::Write, None),
        Change::Sync => (FileAction::Sync, None),
        Change::SyncDirectory => (FileAction::SyncDirectory, None),
        Change::Rename(to) => (FileAction::Rename, Some(name(to))),
        Change::Remove => (FileAction::Remove, None),
    };
    FileCall {
        call: action,
        file: name(&call.path),
        to,
    }
}

fn name(path: &Path) -> String {
    path.file_name()
        .unwrap_or(path.as_os_str())
        .to_string_lossy()
        .into_owned()
}

fn describe(bypass: &Bypass) -> String {
    match bypass {
        Bypass::Mapping(path) => format!(
            "mmap of {}",
            SavePlace::new(FileAction::Write, &name(path), 1).file
        ),
        Bypass::AsynchronousWrite => "io_submit".to_owned(),
    }
}
