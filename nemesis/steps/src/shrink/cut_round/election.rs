//! Lets the recorded winners win again, although the terms and timers of their voters have changed.

use super::twins::{is_alike, similarity};
use super::{CutRound, LONG_WAIT_MS, Played};
use crate::reigns::Campaign;

/// A candidate may have to catch up with the voters' term, and to outlast their loyalty.
const CAMPAIGN_RETRIES: usize = 2;

impl CutRound<'_> {
    /// Repeats a campaign if the current step has not had the recorded effect.
    pub(super) fn win_campaign(&mut self) -> Played {
        let (original, step) = (self.original, self.position);
        let campaign = self.campaigns.iter().find(|it| it.broadcasts.contains(&step));
        let Some(campaign) = campaign
            .filter(|it| !self.is_removed(step) && !self.is_removed(it.steps[0]) && !it.voters.is_empty())
        else {
            return Ok(());
        };
        let campaign = campaign.clone();
        for retry in 1..=CAMPAIGN_RETRIES {
            let has_broadcast = original
                .indexes_sent_in(step)
                .any(|it| self.twins.has_any(original, it, self.now()));
            // Without a request, the node is no candidate, or has no connection.
            let has_asked = original
                .indexes_sent_in(campaign.steps[0])
                .any(|it| self.twins.of(it).is_some());
            if has_broadcast || !has_asked || self.leads_already(&campaign) {
                break;
            }
            // With pre-votes, a voter stays loyal to its leader until its own timeout.
            if retry == CAMPAIGN_RETRIES || campaign.broadcasts.len() > 1 && campaign.broadcasts[0] == step {
                for &voter in &campaign.voters {
                    self.wait(&[voter], LONG_WAIT_MS)?;
                }
            }
            let first = self.now().steps.len();
            self.wait(&[campaign.node], LONG_WAIT_MS)?;
            self.twins.forget(original, campaign.steps[0]);
            self.pair(campaign.steps[0], first);
            for &again in campaign.steps[1..].iter().filter(|&&it| it <= step) {
                self.twins.forget(original, again);
                self.play_step(again)?;
            }
        }
        Ok(())
    }

    /// Whether the timer of a campaign has sent a heartbeat instead, because the node has never lost the lead.
    fn leads_already(&self, campaign: &Campaign) -> bool {
        let original = self.original;
        let heartbeat = original.sent_in(campaign.victory()).last();
        original.indexes_sent_in(campaign.steps[0]).any(|request| {
            let twin = self.twins.of(request).map(|it| &self.now().messages[it]);
            twin.zip(heartbeat).is_some_and(|(twin, heartbeat)| {
                let request = &original.messages[request];
                !is_alike(twin, request) || similarity(twin, heartbeat) > similarity(twin, request)
            })
        })
    }
}
