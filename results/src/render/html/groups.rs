//! The section about the groups of similar findings. Their rounds are not shrunk, so each trace is a text, and no diagram.

use super::stepped::styled_lines;
use crate::commands::typed;
use crate::document::groups::{GroupRow, UNCONFIRMED};
use crate::document::{Results, shown_trace};
use crate::highlight::span::StyledSpan;
use crate::run::Run;
use crate::story::Story;

/// The section's content.
pub struct GroupsView<'a> {
    pub title: String,
    pub groups: Vec<GroupView<'a>>,
}

pub struct GroupView<'a> {
    pub row: &'a GroupRow,
    /// Empty if the group is confirmed.
    pub doubt: &'static str,
    /// Whether the page's diagram shows the first finding.
    pub has_diagram: bool,
    /// The commands that shrink the first finding, and then export it. `None` without the run's directory.
    pub commands: Option<[String; 2]>,
    /// `None` if the page has a diagram instead, or the trace's file is unusable.
    pub trace: Option<TraceView>,
}

pub struct TraceView {
    /// `212 steps, 130 messages`
    pub size: String,
    pub outline: Vec<Vec<StyledSpan>>,
    pub lines: Vec<Vec<StyledSpan>>,
}

/// `None` if the run has no groups to list.
pub fn groups<'a>(run: &Run<'_>, results: &'a Results) -> Option<GroupsView<'a>> {
    let view = |row: &'a GroupRow| {
        let has_diagram = row.has_steps_of_run() && results.steps.is_some();
        GroupView {
            row,
            doubt: if row.is_confirmed() { "" } else { UNCONFIRMED },
            has_diagram,
            commands: None,
            trace: if has_diagram { None } else { trace(run, row) },
        }
    };
    let mut groups = Vec::from_iter(results.listed_groups().iter().map(view));
    let commands = run
        .directory
        .into_iter()
        .flat_map(|it| results.group_commands(it));
    for (group, commands) in groups.iter_mut().zip(commands) {
        group.commands = Some(commands.map(|words| typed(&words)));
    }
    (!groups.is_empty()).then(|| GroupsView {
        title: results.groups_title(),
        groups,
    })
}

fn trace(run: &Run<'_>, row: &GroupRow) -> Option<TraceView> {
    let trace = shown_trace(run.directory?, &row.group.trace_file, run.redaction)?;
    let story = Story::new(&trace, &[])?;
    Some(TraceView {
        size: story.size(),
        outline: styled_lines(&story.outline()),
        lines: styled_lines(&story.lines()),
    })
}
