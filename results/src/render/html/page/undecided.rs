//! The report section for a run that the checker could not decide: the search's progress, the operations that
//! made it hard, and possible remedies.

use crate::document::{LimitsRow, Results, SuspectRow, UndecidedRow};
use crate::render::html::operations::link_to_key;
use crate::render::html::search_profile;
use crate::text::{count, moment, visible};
use checker::AnyAnalysis;
use history::History;

pub struct UndecidedView {
    pub limit: String,
    pub objects: Vec<ObjectView>,
    /// Counts further objects. May be empty.
    pub more: String,
    /// Remedies, each with a command that may be empty.
    pub remedies: Vec<(String, String)>,
}

pub struct ObjectView {
    pub name: String,
    /// Percentage of operations that the search placed.
    pub share: f64,
    pub sentence: String,
    /// The pending operations that widened the search.
    pub suspects: Vec<SuspectView>,
    /// Plots of the search against time.
    pub profile: Vec<String>,
    /// A link to the object's operations in the interactive view. May be empty.
    pub in_run: String,
}

pub struct SuspectView {
    pub call: String,
    pub client: String,
    pub when: String,
    pub outcome: &'static str,
}

/// `None` if every object was decided.
pub fn undecided(results: &Results, history: &History, analysis: &AnyAnalysis) -> Option<UndecidedView> {
    let unknown = results.unknown.as_ref()?;
    let noun = analysis.model.noun();
    let limits = results.checks.first().and_then(|check| check.limits.as_ref());
    let more = unknown.undecided - unknown.objects.len();
    Some(UndecidedView {
        limit: unknown.sentence(),
        objects: unknown
            .objects
            .iter()
            .map(|row| object(row, noun, history, limits))
            .collect(),
        more: match more {
            0 => String::new(),
            1 => format!("1 more {noun} was not decided."),
            more => format!("{} more {noun}s were not decided.", count(more)),
        },
        remedies: unknown.ways.iter().map(|remedy| split_command(remedy)).collect(),
    })
}

/// Splits `more memory: --checker-memory 4GiB` into text and command.
fn split_command(remedy: &str) -> (String, String) {
    let (text, command) = remedy.split_once(": ").unwrap_or((remedy, ""));
    (text.to_owned(), command.to_owned())
}

fn object(row: &UndecidedRow, noun: &str, history: &History, limits: Option<&LimitsRow>) -> ObjectView {
    let name = row.key.to_string();
    let key = (0..history.keys.len() as u32).find(|key| history.key_name(*key) == name);
    let mut sentences = vec![row.sentence()];
    sentences.extend(row.standstill());
    ObjectView {
        name: row.name(noun),
        share: row.placed as f64 / row.of.max(1) as f64 * 100.0,
        sentence: sentences.join(" "),
        profile: search_profile::draw(row, limits),
        suspects: row.suspects.iter().map(suspect).collect(),
        in_run: key.map_or_else(String::new, |key| link_to_key(history, key)),
    }
}

fn suspect(row: &SuspectRow) -> SuspectView {
    let node = row
        .node
        .as_ref()
        .map_or(String::new(), |node| format!(" → {}", visible(node, 20)));
    let f = visible(&row.f, 20);
    SuspectView {
        call: match row.input.is_null() {
            true => f,
            false => format!("{f}({})", visible(&row.input.to_string(), 40)),
        },
        client: format!("client {}{node}", row.client),
        when: match row.end_ns {
            // The history has no times.
            None | Some(0) if row.start_ns == 0 => String::new(),
            Some(end) if row.kind != "info" => format!("{} – {}", moment(row.start_ns), moment(end)),
            _ => format!("from {}", moment(row.start_ns)),
        },
        outcome: match row.kind.as_str() {
            "info" => "unknown outcome",
            _ => "completed",
        },
    }
}
