//! `harness list`: stored runs, and the names that the command line accepts.

use super::{json, print_text, refuse};
use crate::cli::{ListFormat, ListOptions, Listing};
use crate::plan::{systems, workload};
use checker::Model;
use comfy_table::{ColumnConstraint, ContentArrangement, Table, Width, presets};
use results::text::{columns, visible, wrap};
use results::{RunFilter, RunRow, Store};
use serde_json::{Map, Value};
use std::io::IsTerminal;
use std::process::ExitCode;

type Rows = Vec<Vec<String>>;

/// The columns between two cells.
const PADDING: usize = 2;
/// The columns that a table needs beyond its longest words, for several words on a line.
const SPARE_COLUMNS_MIN: usize = 12;

/// A list that prints as a table or as JSON.
struct List {
    /// The heading of each column in the table, and its key in JSON. Programs rely on the keys.
    columns: &'static [(&'static str, &'static str)],
    rows: Rows,
}

pub fn list(options: &ListOptions) -> ExitCode {
    let list = match options.what {
        Listing::Runs => return list_runs(options),
        _ if options.filter() != RunFilter::default() => {
            return refuse("--system, --verdict, --seed and --nemesis apply only to harness list runs");
        }
        Listing::Systems => built_in_systems(),
        Listing::Workloads => workloads(),
        Listing::Nemeses => nemeses(),
        Listing::Checks => checks(),
        Listing::Models => models(),
        Listing::Scenarios => scenarios(),
        Listing::Bugs => bugs(),
    };
    print_text(&match options.format {
        ListFormat::Human => {
            let headings = list.columns.iter().map(|(heading, _)| *heading).collect();
            table(headings, list.rows, screen_width())
        }
        ListFormat::Json => json(&list.objects()),
    })
}

impl List {
    /// Returns an object for each row.
    fn objects(self) -> Vec<Map<String, Value>> {
        let keys = self.columns.iter().map(|(_, key)| (*key).to_owned());
        self.rows
            .into_iter()
            .map(|row| keys.clone().zip(row.into_iter().map(Value::from)).collect())
            .collect()
    }
}

/// `None` for a pipe, whose reader expects each row whole and on one line.
fn screen_width() -> Option<usize> {
    let has_width = std::io::stdout().is_terminal() || std::env::var_os("COLUMNS").is_some();
    has_width.then(|| crate::ui::text_width(std::io::stdout()))
}

/// A cell that does not fit into `width` continues within its column.
fn table(headings: Vec<&str>, rows: Rows, width: Option<usize>) -> String {
    let longest_word = |column: usize| {
        let words = rows.iter().flat_map(|row| row[column].split(' '));
        words.map(columns).max().unwrap_or(0) + PADDING
    };
    let least_widths = Vec::from_iter((0..headings.len()).map(longest_word));
    let least_width: usize = least_widths.iter().sum();
    if let Some(width) = width.filter(|width| *width < least_width + SPARE_COLUMNS_MIN) {
        return paragraphs(&headings, &rows, width);
    }
    let mut table = Table::new();
    table
        .load_style(presets::NOTHING)
        .set_header(headings)
        .add_rows(rows);
    if let Some(width) = width {
        let narrow = |width: usize| u16::try_from(width).unwrap_or(u16::MAX);
        let at_least = |width: &usize| ColumnConstraint::LowerBoundary(Width::Fixed(narrow(*width)));
        table
            .set_content_arrangement(ContentArrangement::Dynamic)
            .set_constraints(least_widths.iter().map(at_least))
            .set_width(narrow(width));
    }
    format!("{}\n", table.trim_fmt())
}

/// The form of a table whose columns would have to break names: the first cell of each row, and the others below it.
fn paragraphs(headings: &[&str], rows: &Rows, width: usize) -> String {
    let mut lines = Vec::new();
    for row in rows {
        lines.push(row[0].clone());
        let cells = headings.iter().zip(row).skip(1);
        for (heading, cell) in cells.filter(|(_, cell)| !cell.is_empty()) {
            lines.extend(wrap(&format!("  {heading}: {cell}"), 4, width));
        }
    }
    lines.join("\n") + "\n"
}

/// A table with one line for each run. A narrow screen loses the workload and the faults, and the end of the reason.
fn runs_table(mut rows: Rows, width: Option<usize>) -> String {
    const REASON_COLUMNS_MIN: usize = 30;
    let mut headings = vec!["run", "system", "workload", "timed faults", "verdict", "reason"];
    let Some(width) = width else {
        return table(headings, rows, None);
    };
    let room = |headings: &[&str], rows: &Rows| {
        let widest = |column: usize| {
            let cells = rows.iter().map(|row| columns(&row[column]));
            cells.fold(headings[column].len(), usize::max) + PADDING
        };
        width.saturating_sub((0..headings.len() - 1).map(widest).sum::<usize>() + PADDING)
    };
    for dropped in ["workload", "timed faults"] {
        let column = headings.iter().position(|heading| *heading == dropped);
        if let Some(column) = column.filter(|_| room(&headings, &rows) < REASON_COLUMNS_MIN) {
            headings.remove(column);
            for row in &mut rows {
                row.remove(column);
            }
        }
    }
    let reason_columns = room(&headings, &rows);
    for reason in rows.iter_mut().filter_map(|row| row.last_mut()) {
        if columns(reason) > reason_columns {
            while columns(reason) >= reason_columns && reason.pop().is_some() {}
            reason.push('…');
        }
    }
    table(headings, rows, None)
}

fn list_runs(options: &ListOptions) -> ExitCode {
    let all = Store::at(&options.store).list();
    let total = all.len();
    let filter = options.filter();
    let matching: Vec<RunRow> = all.into_iter().filter(|row| filter.matches(row)).collect();
    if options.format == ListFormat::Json {
        return print_text(&json(&matching));
    }
    if matching.is_empty() {
        let store = options.store.display();
        match total {
            0 => eprintln!("No runs in {store}. To start one: harness test --nemesis partition"),
            _ => eprintln!("No matching runs ({total} in {store})."),
        }
        return ExitCode::SUCCESS;
    }
    print_text(&runs_table(
        matching.into_iter().map(run_cells).collect(),
        screen_width(),
    ))
}

fn run_cells(row: RunRow) -> Vec<String> {
    let verdict = row.label();
    let system = if row.name == row.system {
        row.system
    } else {
        format!("{} ({})", row.system, visible(&row.name, 60))
    };
    let faults = match row.nemesis.as_slice() {
        [] => "none".to_owned(),
        kinds => kinds.join(","),
    };
    vec![
        visible(&row.id, 60),
        system,
        row.workload,
        visible(&faults, 60),
        verdict.to_owned(),
        visible(&row.sentence, 90),
    ]
}

fn built_in_systems() -> List {
    let row = |name: &str| {
        let description = systems::find(name).map(|system| system.description);
        vec![name.to_owned(), description.unwrap_or_default()]
    };
    List {
        columns: &[("system", "name"), ("description", "description")],
        rows: systems::BUILT_IN.iter().map(|system| row(system.name)).collect(),
    }
}

fn workloads() -> List {
    let row = |kind: &workload::Kind| {
        let mut functions = cells(kind.functions);
        functions.extend(kind.optional.iter().map(|f| format!("[{f}]")));
        cells(&[kind.name, &functions.join(" "), kind.about])
    };
    List {
        columns: &[
            ("workload", "name"),
            ("functions", "functions"),
            ("description", "description"),
        ],
        rows: workload::Kind::every().map(row).collect(),
    }
}

fn nemeses() -> List {
    let kinds = nemesis::package::KINDS.iter();
    let forms = kinds.clone().flat_map(|kind| {
        let forms = kind.forms().into_iter();
        forms.map(move |(form, summary)| vec![format!("{}:{form}", kind.name), summary.to_owned()])
    });
    List {
        columns: &[("nemesis", "name"), ("effect", "description")],
        rows: kinds
            .map(|kind| vec![kind.name.to_owned(), kind.summary.to_owned()])
            .chain(forms)
            .collect(),
    }
}

fn checks() -> List {
    let properties = PROPERTIES
        .iter()
        .map(|(name, requirement)| cells(&[name, requirement]));
    let rules = evidence::table::RULES
        .iter()
        .map(|rule| cells(&[&rule.name.replace('-', " "), rule.requirement]));
    List {
        columns: &[("check", "name"), ("requirement", "description")],
        rows: properties.chain(rules).collect(),
    }
}

fn models() -> List {
    let row = |model: Model| vec![model.names().join(", "), model.about().to_owned()];
    List {
        columns: &[("model", "name"), ("operations", "description")],
        rows: Model::ALL.into_iter().map(row).collect(),
    }
}

fn scenarios() -> List {
    let row = |it: &systems::scenarios::Scenario| {
        let control = it.control.unwrap_or_default();
        cells(&[it.name, it.system, &it.about(), &it.bugs.join(" "), control])
    };
    List {
        columns: &[
            ("scenario", "name"),
            ("system", "system"),
            ("description", "description"),
            ("shows bugs", "bugs"),
            ("control", "control"),
        ],
        rows: systems::scenarios::ALL.iter().map(row).collect(),
    }
}

fn bugs() -> List {
    let row = |bug: paxos::Bug| cells(&[bug.name(), bug.question(), bug.rule(), bug.sentence()]);
    List {
        columns: &[
            ("bug", "name"),
            ("question", "question"),
            ("rule", "rule"),
            ("the node ...", "description"),
        ],
        rows: paxos::Bug::ALL.into_iter().map(row).collect(),
    }
}

fn cells(texts: &[&str]) -> Vec<String> {
    texts.iter().map(|text| (*text).to_owned()).collect()
}

/// The checks besides the evidence rules.
const PROPERTIES: [(&str, &str); 2] = [
    (
        "linearizable",
        "one order of the operations respects real time and explains all responses",
    ),
    (
        "seen in the end",
        "eventually consistent objects: each final read shows every acknowledged update, and nothing that was never added",
    ),
];

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn lists_fit_the_screen_and_a_run_keeps_to_one_line() {
        let fits = |text: &str| text.lines().all(|line| columns(line) <= 80);
        for list in [
            built_in_systems(),
            workloads(),
            nemeses(),
            checks(),
            models(),
            scenarios(),
            bugs(),
        ] {
            let headings = list.columns.iter().map(|(heading, _)| *heading).collect();
            let text = table(headings, list.rows.clone(), Some(80));
            assert!(fits(&text), "{text}");
            for word in list.rows.iter().flatten().flat_map(|cell| cell.split(' ')) {
                assert!(text.contains(word), "{word} is broken: {text}");
            }
        }
        let reason = "Decree 147 was decided twice: first as 17, then as 42.";
        let run = cells(&[
            "20261219T230058Z-7171044",
            "paxos",
            "decree",
            "partition,kill",
            "INVALID",
            reason,
        ]);
        let narrow = runs_table(vec![run.clone()], Some(80));
        assert!(fits(&narrow) && narrow.lines().count() == 2, "{narrow}");
        assert!(
            narrow.contains("INVALID  Decree 147 was decided twice"),
            "{narrow}"
        );
        assert_eq!(
            runs_table(vec![run.clone()], Some(200)),
            runs_table(vec![run], None)
        );
    }

    #[test]
    fn json_has_stable_keys() {
        let lists = [
            built_in_systems(),
            workloads(),
            nemeses(),
            checks(),
            scenarios(),
            bugs(),
        ];
        let is_key = |key: &str| key.bytes().all(|byte| byte.is_ascii_lowercase() || byte == b'_');
        for list in lists {
            assert_eq!(list.columns[0].1, "name");
            assert!(
                list.columns.iter().all(|(_, key)| is_key(key)),
                "{:?}",
                list.columns
            );
            let width = list.columns.len();
            assert!(list.rows.iter().all(|row| row.len() == width));
            assert!(list.objects().iter().all(|object| object.len() == width));
        }
    }
}
