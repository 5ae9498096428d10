//! Decides what follows a round that was interrupted.
//!
//! Some programs cannot start, or restart, while their messages are held. They can still be stepped under other rules.

use super::interruption::Interruption;
use super::round::{PlayedRound, Rules};
use crate::ui::log;
use results::text::visible;

/// The rounds stop after this many stuck rounds in a row, and after this many rounds that the view has made doubtful.
const STUCK_ROUNDS_MAX: u32 = 3;
const DOUBTFUL_ROUNDS_MAX: u32 = 3;
/// The most rounds in a row that only extend the private view.
pub const EXTENSIONS_MAX: u32 = 40;

#[derive(Default)]
pub struct Setbacks {
    /// The rules of the next round.
    pub rules: Rules,
    /// A step file fixes the rules.
    may_adapt: bool,
    /// The first failed start, once other ways to start are being tried.
    failed_start: Option<Interruption>,
    has_begun_round: bool,
    has_completed_round: bool,
    stuck_rounds: u32,
    doubtful_rounds: u32,
    extensions: u32,
    has_noted: bool,
    /// The rules before the first setback.
    first_rules: Rules,
}

impl Setbacks {
    pub fn new(rules: Rules, may_adapt: bool) -> Setbacks {
        Setbacks {
            rules,
            first_rules: rules,
            may_adapt,
            ..Setbacks::default()
        }
    }

    /// Prepares the next round.
    ///
    /// # Errors
    /// The obstacle, if the nodes cannot be stepped any further.
    pub fn after(&mut self, round: &PlayedRound) -> Result<(), Interruption> {
        self.has_begun_round |= round.has_begun;
        let Some(interruption) = &round.interruption else {
            (self.has_completed_round, self.stuck_rounds, self.extensions) = (true, 0, 0);
            return Ok(());
        };
        let may_continue = match interruption {
            Interruption::Stopped => true,
            Interruption::SlowStart(_) => self.has_begun_round,
            Interruption::FailedStart(_) => return self.start_differently(interruption),
            Interruption::EarlyExit => {
                (self.rules.starts_cold, self.rules.excuses_early_exits) = (false, false);
                true
            }
            Interruption::Stuck(reason) => self.may_adapt && self.avoid(reason, round.has_broken_connection),
            Interruption::IncompleteView => {
                self.extensions += 1;
                self.extensions < EXTENSIONS_MAX
            }
            Interruption::DoubtfulView(reason) => {
                log::println(&format!("note: a round has ended early, because {reason}"));
                self.doubtful_rounds += 1;
                self.doubtful_rounds < DOUBTFUL_ROUNDS_MAX
            }
            Interruption::Failed(_) => false,
        };
        if may_continue {
            Ok(())
        } else {
            Err(interruption.clone())
        }
    }

    /// Some nodes cannot start while their messages are held. Others exit in a warm-up, where no step would show why.
    fn start_differently(&mut self, failure: &Interruption) -> Result<(), Interruption> {
        if self.may_adapt && self.first_rules.starts_cold && self.failed_start.is_none() {
            self.failed_start = Some(failure.clone());
            (self.rules.starts_cold, self.rules.excuses_early_exits) = (!self.rules.starts_cold, false);
        } else {
            return Err(self.failed_start.clone().unwrap_or_else(|| failure.clone()));
        }
        Ok(())
    }

    /// Returns whether another round is worth a try after a node got stuck.
    fn avoid(&mut self, reason: &str, follows_broken_connection: bool) -> bool {
        self.stuck_rounds += 1;
        let reason = visible(reason, 300);
        if follows_broken_connection && !self.rules.avoids_resets {
            self.rules.avoids_resets = true;
            log::println(&format!(
                "note: a round ended early, after a crash or the reset of a connection: {reason}. The search goes on \
                 without crashes and resets. Check that the program handles the end of a connection, and a restart."
            ));
            return true;
        }
        let goes_on = self.has_completed_round && self.stuck_rounds < STUCK_ROUNDS_MAX;
        if goes_on && !std::mem::replace(&mut self.has_noted, true) {
            log::println(&format!(
                "note: a round ended early: {reason}. The search goes on."
            ));
        }
        goes_on
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn round(interruption: Interruption) -> PlayedRound {
        PlayedRound {
            interruption: Some(interruption),
            ..PlayedRound::default()
        }
    }

    #[test]
    fn a_failed_cold_start_is_tried_warm_and_keeps_its_first_reason() {
        let cold = Rules {
            starts_cold: true,
            ..Rules::default()
        };
        let [first, second] = ["first", "second"].map(|it| Interruption::FailedStart(it.to_owned()));
        let mut search = Setbacks::new(cold, true);
        assert_eq!(
            (search.after(&round(first.clone())), search.rules.starts_cold),
            (Ok(()), false)
        );
        assert_eq!(search.after(&round(second)), Err(first.clone()));
        assert!(
            Setbacks::new(cold, false).after(&round(first)).is_err(),
            "a step file fixes the start"
        );
    }

    #[test]
    fn doubtful_rounds_end_the_steps_even_with_good_rounds_between_them() {
        let mut setbacks = Setbacks::default();
        let results = [(); 3].map(|()| {
            setbacks.after(&PlayedRound::default()).unwrap();
            setbacks
                .after(&round(Interruption::DoubtfulView(String::new())))
                .is_ok()
        });
        assert_eq!(results, [true, true, false]);
    }
}
