//! The layout of the steps: client, call, timeline and state.

use super::Step;
use std::fmt;

pub(super) struct Table<'a>(pub &'a [Step]);

impl fmt::Display for Table<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let widest = |text: fn(&Step) -> String| self.0.iter().map(|step| text(step).chars().count()).max();
        let clients = widest(|step| step.client.to_string()).unwrap_or(0);
        let calls = widest(|step| step.call.clone()).unwrap_or(0);
        // Two columns for each event.
        let columns = self.0.len() * 4;
        for step in self.0 {
            let Step { client, call, .. } = step;
            let time = time_line(step, columns);
            let state = step.state_text();
            writeln!(
                f,
                "  client {client:<clients$}  {call:<calls$}  {time:<columns$}  {state}"
            )?;
        }
        Ok(())
    }
}

/// Draws the interval of a call: `  |---|`. A call with an unknown outcome has no end.
fn time_line(step: &Step, columns: usize) -> String {
    let (start, end) = (step.invoked * 2, step.completed.map(|rank| rank * 2));
    let length = end.unwrap_or(columns).saturating_sub(start + 1);
    let line = "-".repeat(length);
    let end = if end.is_some() { "|" } else { "" };
    format!("{:start$}|{line}{end}", "")
}
