//! Decides which files hold a node's state, and turns the calls of a step into places.
//!
//! A file holds state if a node reads it, or syncs, renames or rewrites it. A log that gets a new name at each start is read
//! only after a restart, so what one round shows about a name holds for all names with its pattern, in all later rounds.
//!
//! Many programs rewrite their log and their snapshot at every save, and a crash between the two is harmful only in a
//! compaction. So a call that changes a file after another change has its own place, which other saves do not pass.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::risk::{Risk, risks};
use super::temporary::TemporaryNames;
use crate::file_names::pattern;
use crate::saves::{Save, Saver, Saves, SeenCall};
use crate::search::merge::Merge;
use crate::trace::{FileAction, SavePlace};

/// Further calls of one kind on one file in one step are a loop, and no new places. Only further changes are sampled.
pub(super) const REPETITIONS_MAX: usize = 3;
/// Names that look random can make any number of patterns.
const PATTERNS_MAX: usize = 200;

/// A node has passed a place of saving.
#[derive(Debug)]
pub(crate) struct Sighting {
    pub(crate) place: SavePlace,
    /// Whether the node has created the file since its start.
    pub(super) is_new: bool,
    /// Whether the node had already changed a file in the same step.
    pub(super) follows_change: bool,
    pub(super) risk: Option<Risk>,
    pub(super) saver: Saver,
    /// Whether the node would have passed the place if its calls had stored new bytes.
    pub(crate) is_potential: bool,
    /// Whether the place is a late change in a long save, and no part of the sample.
    pub(super) is_left_out: bool,
}

impl Sighting {
    pub(super) fn may_be_urgent(&self) -> bool {
        self.risk.is_some() || self.saver > Saver::MainThread
    }
}

/// The files that the nodes change, by their patterns.
#[derive(Debug, Default, Clone, Serialize, Deserialize)]
pub(super) struct Files {
    read: BTreeSet<String>,
    unread: BTreeMap<String, Unread>,
    temporary: TemporaryNames,
}

#[derive(Debug, Default, Clone, Copy, Serialize, Deserialize)]
struct Unread {
    is_kept: bool,
    /// Whether a node has changed the file before and after a restart, and so has had a reason to read it.
    spans_restart: bool,
}

impl Files {
    /// Learning twice from one round does no harm.
    pub(super) fn learn(&mut self, saves: &Saves) {
        let calls = || saves.steps.iter().flat_map(|save| &save.calls);
        let mut renamed = BTreeSet::new();
        for seen in calls().filter(|it| it.is_new) {
            if let Some(target) = &seen.call.to {
                self.temporary.add(&seen.call.file, target);
                renamed.insert(&seen.call.file);
            }
        }
        // For each node and pattern: whether the node has restarted since its first change.
        let mut changed: BTreeMap<(usize, String), bool> = BTreeMap::new();
        for save in &saves.steps {
            for (_, has_restarted) in changed.iter_mut().filter(|it| it.0.0 == save.node) {
                *has_restarted |= save.is_restart;
            }
            let changes = save.calls.iter().filter(|it| !it.call.call.is_sync());
            let names = changes.filter_map(|it| {
                let is_staged = renamed.contains(&it.call.file) || self.place(it).is_temporary;
                it.call.to.as_ref().or((!is_staged).then_some(&it.call.file))
            });
            for name in BTreeSet::from_iter(names) {
                let pattern = pattern(name);
                let unread = Unread {
                    is_kept: saves.kept.contains(name),
                    spans_restart: *changed.entry((save.node, pattern.clone())).or_default(),
                };
                if saves.read.contains(name) {
                    self.add_read(pattern);
                } else {
                    self.add_unread(pattern, unread);
                }
            }
        }
    }

    fn add_read(&mut self, pattern: String) {
        self.unread.remove(&pattern);
        if self.read.len() < PATTERNS_MAX {
            self.read.insert(pattern);
        }
    }

    fn add_unread(&mut self, pattern: String, new: Unread) {
        let has_room = self.unread.len() < PATTERNS_MAX || self.unread.contains_key(&pattern);
        if has_room && !self.read.contains(&pattern) {
            let unread = self.unread.entry(pattern).or_default();
            unread.is_kept |= new.is_kept;
            unread.spans_restart |= new.spans_restart;
        }
    }

    /// Whether a restart could still show that a file is read.
    pub(super) fn await_restart(&self) -> bool {
        self.unread.values().any(|it| !it.spans_restart)
    }

    /// The changed files that have no places.
    pub(super) fn ignored(&self) -> Vec<&str> {
        let ignored = self.unread.iter().filter(|(_, it)| !it.is_kept);
        ignored.map(|(pattern, _)| pattern.as_str()).collect()
    }

    /// The place of the first such call in a step.
    fn place(&self, seen: &SeenCall) -> SavePlace {
        self.place_of(seen.call.call, &seen.call.file, seen.is_new)
    }

    fn place_of(&self, call: FileAction, file: &str, is_new: bool) -> SavePlace {
        match self.temporary.glob_of(file) {
            Some(glob) if is_new && call != FileAction::SyncDirectory => SavePlace::temporary(call, glob, 1),
            _ => SavePlace::new(call, file, 1),
        }
    }

    /// Whether a wider glob has replaced the name of a place.
    pub(super) fn is_outdated(&self, place: &SavePlace, is_new: bool) -> bool {
        let current = self.place_of(place.call, &place.file, is_new);
        current.is_temporary && (current.file != place.file || !place.is_temporary)
    }

    /// The places of one step, after [`Files::learn`].
    pub(super) fn sightings(&self, save: &Save, saves: &Saves) -> Vec<Sighting> {
        let is_read = |name: &str| saves.read.contains(name) || self.read.contains(&pattern(name));
        let actual = risks(&save.calls, is_read, |it| !it.keeps_content);
        let potential = risks(&save.calls, is_read, |_| true);
        let is_between_files = |risk: &Option<(Risk, &str)>| matches!(risk, Some((Risk::TwoFiles, _)));
        let second_file = potential.iter().position(is_between_files);
        // The indexes of all calls at each place, and of those that store new bytes.
        let mut passes: BTreeMap<SavePlace, [Vec<usize>; 2]> = BTreeMap::new();
        let mut first_changes = BTreeMap::new();
        let mut follows_change = false;
        let mut sightings = Vec::new();
        for (index, seen) in save.calls.iter().enumerate() {
            let mut place = self.place(seen);
            let [all, changes] = passes.entry(place.clone()).or_default();
            all.push(index);
            changes.extend((!seen.keeps_content).then_some(index));
            for file in seen.changed_files() {
                first_changes.entry(file).or_insert(index);
            }
            if !(place.is_temporary || saves.has_used(&seen.call.file) || self.read.contains(&place.file)) {
                continue;
            }
            let sighting = |place, risk: Option<(Risk, &str)>, is_potential| Sighting {
                place,
                is_new: seen.is_new,
                follows_change: follows_change && !seen.keeps_content,
                risk: risk.map(|it| it.0),
                saver: seen.saver,
                is_potential,
                is_left_out: false,
            };
            if second_file == Some(index) && actual[index].is_none() {
                let risk = potential[index];
                sightings.push(sighting(place.clone().after(risk.map(|it| it.1)), risk, true));
            }
            let earlier = actual[index].filter(|it| it.0 != Risk::Erasure);
            place = place.after(earlier.map(|it| it.1));
            place.nth = match &place.after {
                Some(file) => changes.len() - changes.partition_point(|&it| it <= first_changes[file]),
                None => all.len(),
            };
            if place.nth <= REPETITIONS_MAX || place.after.is_some() {
                sightings.push(sighting(place, actual[index], false));
            }
            follows_change |= !seen.call.call.is_sync() && !seen.keeps_content;
        }
        sample(&mut sightings);
        sightings
    }
}

/// Keeps the last of the late changes of a step, and two others at equal distances.
fn sample(sightings: &mut [Sighting]) {
    let late = Vec::from_iter(
        sightings
            .iter_mut()
            .rev()
            .filter(|it| it.place.nth > REPETITIONS_MAX),
    );
    let distance = late.len().div_ceil(REPETITIONS_MAX);
    for (position, sighting) in late.into_iter().enumerate() {
        sighting.is_left_out = position % distance != 0;
    }
}

impl Merge for Files {
    fn merge(&mut self, before: &Files, after: &Files) {
        for pattern in &after.read {
            self.add_read(pattern.clone());
        }
        for (pattern, unread) in &after.unread {
            self.add_unread(pattern.clone(), *unread);
        }
        self.temporary.merge(&before.temporary, &after.temporary);
    }
}
