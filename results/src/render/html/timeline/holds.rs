//! Draws lock holds as thin bars, from the response to an acquire until the start of the release. This shows
//! who held the lock while other clients waited.

use super::label_space::Area;
use super::{BAR, Drawing};
use crate::text::stretch;
use history::holds::{Hold, HoldEnd, holds};

/// Height of a hold's bar, which is aligned with the bottom edge of the operation bars.
const HEIGHT: f64 = 5.0;

impl Drawing<'_> {
    /// Draws the holds that begin with a core operation or another shown operation. Returns whether there are
    /// any.
    pub(super) fn holds(&mut self, key: u32, core: &[u32], others: &[u32]) -> bool {
        let mut has_holds = false;
        for hold in holds(self.history, Some(key)) {
            let group = match hold.acquire {
                number if core.contains(&number) => "core",
                number if others.contains(&number) => "context",
                _ => continue,
            };
            self.hold(&hold, group);
            has_holds = true;
        }
        has_holds
    }

    fn hold(&mut self, hold: &Hold, group: &str) {
        let history = self.history;
        let acquire = &history.operations[hold.acquire as usize];
        let Some(Area { y, .. }) = self.bar_area(acquire) else {
            return;
        };
        let top = y + BAR - HEIGHT;
        let [left, right] = [hold.start_ns, hold.end_ns].map(|at_ns| self.axis.x(at_ns));
        let class = format!("hold {group} {}", self.value_class(acquire));
        let end = match hold.end {
            HoldEnd::Release(_) => "until it began to release it",
            HoldEnd::ClientEnd => "until the client ended",
            HoldEnd::Never => "until the end",
        };
        let duration = match self.has_times {
            true => format!(" for {}", stretch(hold.end_ns - hold.start_ns)),
            false => String::new(),
        };
        let title = format!(
            "client {} held the lock{duration}, {end}",
            history.client(acquire)
        );
        let lease_end = self.lease_end(hold).map_or(right, |at_ns| self.axis.x(at_ns));
        self.svg
            .rect(&class, [left, top, lease_end - left, HEIGHT], &title);
        if lease_end < right {
            let title = format!("{title}; its lease had ended");
            let class = format!("{class} over");
            self.svg
                .rect(&class, [lease_end, top, right - lease_end, HEIGHT], &title);
        }
    }

    /// When a hold's lease expired, if that was before the hold ended.
    fn lease_end(&self, hold: &Hold) -> Option<u64> {
        let lease_ns = self.history.promises.lease_ns.filter(|lease_ns| *lease_ns > 0)?;
        let acquire = &self.history.operations[hold.acquire as usize];
        let end_ns = acquire.start_ns.saturating_add(lease_ns).max(hold.start_ns);
        (end_ns < hold.end_ns).then_some(end_ns)
    }
}
