//! Tables for a terminal and in Markdown.

use comfy_table::{CellAlignment, ContentArrangement, Table, presets};
use std::ops::Range;

/// Maximum width, in columns: enough for three schedules.
pub const WIDTH_MAX: u16 = 120;

/// Formats a table that is at most `width` columns wide, for a terminal. The columns `numbers` are
/// right-aligned.
pub fn for_terminal(
    header: &[impl ToString],
    rows: impl IntoIterator<Item = Vec<String>>,
    numbers: Range<usize>,
    width: u16,
) -> String {
    let mut table = Table::new();
    table
        .load_style(presets::NOTHING)
        .set_content_arrangement(ContentArrangement::Dynamic)
        .set_width(width)
        .set_header(header.iter().map(ToString::to_string))
        .add_rows(rows);
    for column in numbers {
        if let Some(column) = table.column_mut(column) {
            column.set_cell_alignment(CellAlignment::Right);
        }
    }
    let lines = table.lines().map(|line| format!("  {}\n", line.trim_end()));
    lines.collect()
}

/// Formats a table in Markdown. The cells must be escaped already.
pub fn in_markdown(header: &[impl ToString], rows: impl IntoIterator<Item = Vec<String>>) -> String {
    let line = |cells: Vec<String>| format!("| {} |\n", cells.join(" | "));
    let rule = vec!["---".to_owned(); header.len()];
    let header = header.iter().map(ToString::to_string).collect();
    let rows = rows.into_iter().map(line);
    line(header) + &line(rule) + &rows.collect::<String>()
}
