//! The tables for a terminal.

use super::{
    DETAILS_HEADER, details_rows, format_time, headline, inconclusive_runs, run_summary, score_header,
    score_rows, warning,
};
use crate::scorecard::document::{BugRow, Scorecard};
use crate::table::{WIDTH_MAX, for_terminal};

pub fn human(scorecard: &Scorecard) -> String {
    let mut text = String::new();
    for line in warning(scorecard) {
        text += &format!(" {line}\n");
    }
    text += &format!(
        " SCORECARD  {}\n   {}\n\n",
        headline(scorecard),
        run_summary(scorecard)
    );
    let header = score_header(scorecard);
    text += &for_terminal(&header, score_rows(scorecard), 2..header.len(), WIDTH_MAX);
    let details = details_rows(scorecard);
    if !details.is_empty() {
        text += "\n How they were found\n\n";
        text += &for_terminal(&DETAILS_HEADER, details, 2..4, WIDTH_MAX);
    }
    let kept: Vec<&BugRow> = scorecard
        .bugs
        .iter()
        .filter(|bug| bug.quickest.is_some())
        .collect();
    if !kept.is_empty() {
        text += "\n The quickest run of each bug is kept, with its report.html\n\n";
    }
    for (bug, run) in kept.iter().filter_map(|bug| Some((bug, bug.quickest.as_ref()?))) {
        let time = format_time(run.time_s);
        text += &format!("   {}, {time}: {}\n", bug.name, run.directory);
    }
    for line in inconclusive_runs(scorecard) {
        text += &format!("\n {line}");
    }
    text.trim_end().to_owned() + "\n"
}
