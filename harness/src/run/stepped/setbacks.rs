//! Decides whether the search goes on after a round in which a node got stuck.
//!
//! Some programs cannot restart while their messages are held. They can still be stepped without crashes and resets.

use super::stepper::ClusterStepper;
use crate::ui::log;
use results::text::visible;
use steps::{Search, Stopped};

/// The search stops after this many stuck rounds in a row.
const STUCK_ROUNDS_MAX: u32 = 3;

#[derive(Default)]
pub struct Setbacks {
    has_completed_round: bool,
    stuck_rounds: u32,
    avoids_broken_connections: bool,
    has_noted: bool,
}

impl Setbacks {
    /// Takes the result of a round, and prepares the next round if there can be one.
    pub fn may_continue(
        &mut self,
        search: &mut Search,
        stepper: &mut ClusterStepper<'_>,
        played: Result<(), Stopped>,
    ) -> bool {
        if played.is_ok() {
            (self.has_completed_round, self.stuck_rounds) = (true, 0);
            return true;
        }
        if stepper.recover_from_early_exit() {
            return true;
        }
        let Some((stuck, follows_broken_connection)) = stepper.stuck_node() else {
            return false;
        };
        self.stuck_rounds += 1;
        let reason = visible(&stuck.to_string(), 300);
        if follows_broken_connection && !self.avoids_broken_connections {
            self.avoids_broken_connections = true;
            log::println(&format!(
                "note: a round ended early, after a crash or the reset of a connection: {reason}. The search goes on \
                 without crashes and resets. Check that the program handles the end of a connection, and a restart."
            ));
            search.avoid_broken_connections();
            stepper.avoid_resets();
        } else if self.has_completed_round && self.stuck_rounds < STUCK_ROUNDS_MAX {
            if !std::mem::replace(&mut self.has_noted, true) {
                log::println(&format!(
                    "note: a round ended early: {reason}. The search goes on."
                ));
            }
        } else {
            return false;
        }
        stepper.recover();
        true
    }
}
