//! The replay results shown beside a run's command: how often the violation recurred.

use crate::document::replays::Replays;
use crate::document::{Outcome, Results};
use crate::text::{self, count, counted};

/// Maximum number of squares. More replays are summarised by the sentence alone.
const SQUARES_MAX: usize = 40;

pub struct ReplaysView {
    /// The class of each square: `hit`, `miss`, or `none` for a replay without a verdict.
    pub squares: Vec<&'static str>,
    pub sentence: String,
    /// The command that replays the run. Empty if the run has already been replayed.
    pub command: String,
}

/// `None` if there are no replays and no violation to reproduce.
pub fn replays(results: &Results) -> Option<ReplaysView> {
    let run = results.run.as_ref()?;
    if let Some(replays) = &results.replays {
        return Some(ReplaysView {
            squares: squares(replays),
            sentence: sentence(results, replays),
            command: String::new(),
        });
    }
    let is_reproducible = results.verdict == Outcome::Invalid && run.replay_of.is_none();
    is_reproducible.then(|| {
        let argv = ["replay", run.id.as_str(), "--times", "10"].map(str::to_owned);
        ReplaysView {
            squares: Vec::new(),
            sentence: "Not replayed yet.".to_owned(),
            command: format!("harness {}", text::command(&argv)),
        }
    })
}

fn sentence(results: &Results, replays: &Replays) -> String {
    match results.verdict {
        Outcome::Invalid => replays.sentence(),
        // The original run had no violation to reproduce.
        _ => format!(
            "{} of {} had a violation.",
            count(replays.invalid),
            counted(replays.attempted, "replay")
        ),
    }
}

fn squares(replays: &Replays) -> Vec<&'static str> {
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
