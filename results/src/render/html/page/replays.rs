//! The replay results shown beside a run's command: how often the violation recurred.

use crate::commands::{replay, typed};
use crate::document::replays::Replays;
use crate::document::{Outcome, Results};
use crate::run::Run;
use crate::text::{count, counted};

/// Maximum number of squares. More replays are summarised by the sentence alone.
const SQUARES_MAX: usize = 40;

/// The command that replays a run. `None` if there is no violation to reproduce, or the run is a replay.
pub fn command(data: &Run<'_>, results: &Results) -> Option<String> {
    let is_reproducible =
        results.conclusion.headline().is_some() && results.run.as_ref()?.replay_of.is_none();
    let directory = data.directory.filter(|_| is_reproducible)?;
    Some(typed(&replay(directory, results.stepped_finding().is_some())))
}

pub fn sentence(results: &Results, replays: &Replays) -> String {
    match results.verdict {
        Outcome::Invalid => replays.sentence(),
        _ if replays.failure.is_some() => replays.sentence(),
        // The original run had no violation to reproduce.
        _ => format!(
            "{} of {} had a violation.",
            count(replays.invalid),
            counted(replays.attempted, "replay")
        ),
    }
}

/// The class of each square: `hit`, `miss`, or `none` for a replay without a verdict.
pub fn squares(replays: &Replays) -> Vec<&'static str> {
    if replays.attempted > SQUARES_MAX {
        return Vec::new();
    }
    let valid = replays.attempted - replays.invalid - replays.error;
    let classes = [("hit", replays.invalid), ("miss", valid), ("none", replays.error)];
    classes
        .into_iter()
        .flat_map(|(class, times)| std::iter::repeat_n(class, times))
        .collect()
}
