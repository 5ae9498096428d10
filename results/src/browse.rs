//! Web pages for a store: the list of runs, a run with its files, a comparison of two runs, a run in
//! progress, and campaigns.
//!
//! Each page is a function from data to HTML. The server and its access control are in
//! `harness serve`. Like the report, the pages work without JavaScript, load nothing from other
//! servers, and escape all text of the system under test.
//!
//! Read next: [`runs`] for the list, [`live`] for runs in progress, [`campaign`] for campaigns.

pub mod campaign;
pub mod compare;
pub mod live;
pub mod run;
pub mod runs;

/// Style sheet of all pages, which extends that of the report.
pub const STYLE: &str = concat!(
    include_str!("../templates/colors.css"),
    include_str!("../templates/report.css"),
    include_str!("../templates/browse.css")
);
/// Script of all pages. They also work without it.
pub const SCRIPT: &str = concat!(
    include_str!("../templates/theme.js"),
    include_str!("../templates/browse.js")
);

use crate::document::Outcome;
use askama::Template;

/// A coloured label with the verdict of a run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Badge {
    /// Verdict in capitals, or the state of a run without one.
    pub word: &'static str,
    /// CSS class of its colour.
    pub class: &'static str,
}

impl Badge {
    /// Returns the badge of a run. One without a verdict is in progress, or was killed.
    pub fn new(verdict: Option<Outcome>, is_in_progress: bool) -> Badge {
        let (word, class) = match verdict {
            _ if is_in_progress => ("RUNNING", "running"),
            Some(verdict) => (verdict.word(), verdict.name()),
            None => ("NO VERDICT", "none"),
        };
        Badge { word, class }
    }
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
