//! The tables in Markdown, for a README.

use super::{
    DETAILS_HEADER, bug_notes, details_rows, headline, inconclusive_runs, run_summary, score_rows, warning,
};
use crate::scorecard::document::Scorecard;
use crate::table::in_markdown;

pub fn markdown(scorecard: &Scorecard) -> String {
    let mut text = String::new();
    for line in warning(scorecard).iter().filter(|line| !line.is_empty()) {
        text += &format!("**{}**\n\n", escape(line.trim()));
    }
    text += &format!("{} {}.\n\n", headline(scorecard), run_summary(scorecard));
    text += "Each cell has the number of runs that found the bug, with the median and the worst time.\n\n";
    let names = scorecard.schedules.iter().map(|schedule| schedule.name.clone());
    let header: Vec<String> = ["question".to_owned(), "bug".to_owned()]
        .into_iter()
        .chain(names)
        .collect();
    // The first row is the correct system.
    let bugs = std::iter::once(None).chain(scorecard.bugs.iter().map(Some));
    let rows = score_rows(scorecard).into_iter().zip(bugs).map(|(row, bug)| {
        let name = match bug {
            Some(bug) => format!("`{}`{}", bug.name, escape(&bug_notes(scorecard, bug, "<br>"))),
            None => row[1].clone(),
        };
        let scores = row[2..].chunks(3).map(|cells| {
            let filled = cells.iter().filter(|cell| !cell.is_empty());
            filled.cloned().collect::<Vec<_>>().join(" · ")
        });
        [row[0].clone(), name].into_iter().chain(scores).collect()
    });
    text += &in_markdown(&header, rows);
    let details = details_rows(scorecard);
    if !details.is_empty() {
        let header = DETAILS_HEADER.map(|name| name.trim().replace('\n', ", "));
        text += "\n";
        text += &in_markdown(&header, details);
    }
    for line in inconclusive_runs(scorecard) {
        text += &format!("\n- {}", escape(&line));
    }
    text.trim_end().to_owned() + "\n"
}

/// Escapes text that may come from a node, so that it cannot end a table cell.
fn escape(text: &str) -> String {
    text.replace('|', "\\|")
}
