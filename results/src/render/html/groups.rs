//! The section about the groups of similar findings. Their rounds are not shrunk, so each trace is a text, and no diagram.

use super::stepped::styled_lines;
use crate::document::groups::{GroupRow, UNCONFIRMED};
use crate::document::{Results, shown_trace};
use crate::highlight::span::StyledSpan;
use crate::run::Run;
use crate::story::Story;
use crate::text::{command, visible};

/// The section's content.
pub struct GroupsView<'a> {
    pub title: String,
    pub groups: Vec<GroupView<'a>>,
    /// Purposes and commands, for the run's directory.
    pub commands: Vec<(&'static str, String)>,
}

pub struct GroupView<'a> {
    pub row: &'a GroupRow,
    /// Empty if the group is confirmed.
    pub doubt: &'static str,
    /// Whether the page's diagram shows the first finding.
    pub has_diagram: bool,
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
            trace: if has_diagram { None } else { trace(run, row) },
        }
    };
    let groups = Vec::from_iter(results.listed_groups().iter().map(view));
    let commands = results.group_commands(".").into_iter();
    let typed =
        |(purpose, words): (_, Vec<String>)| (purpose, format!("harness {}", visible(&command(&words), 300)));
    (!groups.is_empty()).then(|| GroupsView {
        title: results.groups_title(),
        groups,
        commands: commands.map(typed).collect(),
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
