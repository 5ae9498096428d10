//! Web pages for a store: the list of runs, a run with its files, a comparison of two runs, a run in
//! progress, and campaigns.
//!
//! Each page is a function from data to HTML. The server and its access control are in `harness serve`. Like
//! the report, the pages work without JavaScript, load nothing from other servers, and escape all text from
//! the system under test.
//!
//! Read next: [`runs`] for the list, [`live`] for runs in progress, [`campaign`] for campaigns.

pub mod campaign;
pub mod compare;
pub mod live;
pub mod run;
pub mod runs;

/// The style sheet for all pages. It extends the report's style sheet.
pub const STYLE: &str = concat!(
    include_str!("../templates/colors.css"),
    crate::style::shared_style!(),
    include_str!("../templates/browse.css")
);
/// The script for all pages. The pages also work without it.
pub const SCRIPT: &str = concat!(
    include_str!("../templates/theme.js"),
    include_str!("../templates/browse.js")
);

use crate::document::{Failure, Outcome};
use askama::Template;

/// A coloured label with the verdict of a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Badge {
    /// The verdict in capitals, or the run's state if it has no verdict.
    pub word: &'static str,
    /// The CSS class that sets the badge's colour.
    pub class: &'static str,
}

impl Badge {
    /// Returns the badge of a run. A run without a verdict is in progress or was killed.
    pub fn new(verdict: Option<Outcome>, failure: Option<Failure>, is_in_progress: bool) -> Badge {
        let (word, class) = match verdict {
            _ if is_in_progress => ("RUNNING", "running"),
            Some(verdict) => (verdict.label(failure), verdict.name()),
            None => ("NO VERDICT", "none"),
        };
        Badge { word, class }
    }
}

/// `2026-12-19 01:17:00` for a time in UTC.
fn date_and_time(rfc_3339: &str) -> String {
    crate::text::visible(rfc_3339.replace('T', " ").trim_end_matches('Z'), 40)
}

#[derive(Template)]
#[template(path = "problem.html")]
struct Problem {
    what: String,
}

/// Renders an error page. The message may have several lines.
pub fn problem(message: &str) -> Result<String, askama::Error> {
    let lines: Vec<String> = message
        .lines()
        .map(|line| crate::text::visible(line, 300))
        .collect();
    let what = lines.join("\n");
    Problem { what }.render()
}

#[cfg(test)]
mod tests {
    use super::STYLE;

    /// Variables that a style sheet uses but does not define. A browser ignores such a rule
    /// silently.
    fn undefined(style: &str) -> Vec<&str> {
        let names = style.split("var(--").skip(1);
        let names = names.filter_map(|rest| rest.split([')', ',']).next());
        names
            .filter(|name| !style.contains(&format!("--{name}:")))
            .collect()
    }

    #[test]
    fn every_css_variable_is_defined() {
        assert_eq!(undefined(STYLE), Vec::<&str>::new());
        assert_eq!(undefined("a { color: var(--ink) }"), ["ink"]);
    }
}
