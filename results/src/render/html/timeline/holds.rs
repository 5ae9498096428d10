//! Draws lock holds as thin bars, from the response to an acquire until the start of the release. This shows
//! who held the lock while other clients waited.

use super::bars::Bar;
use super::{BAR, Drawing};
use crate::text::stretch;
use history::holds::{Hold, HoldEnd};

/// Height of a hold's bar, which is aligned with the bottom edge of the operation bars.
const HEIGHT: f64 = 5.0;

impl Drawing<'_> {
    /// Draws the holds that begin with a drawn operation. Returns whether there are any.
    pub(super) fn holds(&mut self, holds: &[Hold], bars: &[Bar<'_>]) -> bool {
        let mut has_holds = false;
        for hold in holds {
            let acquire = self.history.operations[hold.acquire as usize].invoke;
            if let Some(bar) = bars.iter().find(|bar| bar.operation.invoke == acquire) {
                self.hold(hold, bar);
                has_holds = true;
            }
        }
        has_holds
    }

    fn hold(&mut self, hold: &Hold, acquire: &Bar<'_>) {
        let top = acquire.area.y + BAR - HEIGHT;
        let class = format!("hold {} {}", acquire.role, acquire.colour);
        let end = match hold.end {
            HoldEnd::Release(_) => "until it began to release it",
            HoldEnd::ClientEnd => "until the client ended",
            HoldEnd::Never => "until the end",
        };
        let duration = if self.has_times {
            format!(" for {}", stretch(hold.end_ns - hold.start_ns))
        } else {
            String::new()
        };
        let client = self.history.client_name(acquire.operation);
        let title = format!("client {client} held the lock{duration}, {end}");
        let lease_ns = self.history.promises.lease_ns.filter(|lease_ns| *lease_ns > 0);
        let expiry_ns = acquire
            .operation
            .start_ns
            .saturating_add(lease_ns.unwrap_or(u64::MAX));
        let [left, right] = [hold.start_ns, hold.end_ns].map(|at_ns| self.axis.x(at_ns));
        let expiry = self.axis.x(expiry_ns).max(left).min(right);
        self.svg.rect(&class, [left, top, expiry - left, HEIGHT], &title);
        if expiry < right {
            let (class, title) = (format!("{class} over"), format!("{title}; its lease had ended"));
            self.svg
                .rect(&class, [expiry, top, right - expiry, HEIGHT], &title);
        }
    }
}
