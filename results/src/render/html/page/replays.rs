//! The replay results shown beside a run's command: how often the violation recurred.

use crate::document::replays::Replays;
use crate::document::{Outcome, Results};
use crate::text::{self, count, counted};

/// Maximum number of squares. More replays are summarised by the sentence alone.
const SQUARES_MAX: usize = 40;

/// The command that replays a run. `None` if there is no violation to reproduce, or the run is a replay.
pub fn command(results: &Results) -> Option<String> {
    let run = results.run.as_ref()?;
    let argv = ["replay", run.id.as_str(), "--times", "10"].map(str::to_owned);
    let is_reproducible = results.conclusion.headline().is_some() && run.replay_of.is_none();
    is_reproducible.then(|| format!("harness {}", text::command(&argv)))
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
