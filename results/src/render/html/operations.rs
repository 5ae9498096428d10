//! Embeds the run's operations in the page, for the interactive view.
//!
//! The data is one block of bytes: the length of a JSON header (four bytes, little-endian), the header, and
//! the columns that it lists, each a sequence of LEB128 numbers. The block is compressed with raw DEFLATE
//! (RFC 1951), which browsers decode natively, and encoded as base64, which cannot contain markup. Times are
//! whole microseconds on the run's clock.
//!
//! `templates/run/decode.js` reads the block; the drawing that works without JavaScript is
//! [`super::overview`]. Read next: `columns` for the numbers, `scene` for the JSON.

mod columns;
mod lines;
mod scene;
mod selection;
mod strings;

use super::overview::lanes::LaneSpan;
use crate::text::encoded;
use crate::text::visible;
use base64::Engine;
use flate2::Compression;
use flate2::write::DeflateEncoder;
use history::History;
use std::io::Write;

/// The context that the interactive view shows alongside the operations.
pub struct ViewContext<'a> {
    /// The faults on each node, in the order of [`History::nodes`].
    pub lanes: &'a [Vec<LaneSpan>],
    /// Periods without a connected majority of running nodes, in nanoseconds.
    pub no_quorum: &'a [(u64, u64)],
    /// Periods with an intermittent quorum.
    pub on_and_off: &'a [(u64, u64)],
    /// The explained violations, in page order.
    pub violations: &'a [EmbeddedViolation],
}

/// A violation as the interactive view shows it.
pub struct EmbeddedViolation {
    /// The object, as an index of [`History::keys`].
    pub key: u32,
    /// The violation's time range, in nanoseconds.
    pub span: (u64, u64),
    /// The letter and the index of each operation of the counterexample.
    pub core: Vec<(String, u32)>,
}

pub struct EmbeddedOps {
    /// The block, in base64.
    pub base64: String,
    /// A sentence about the omitted operations. Empty if nothing was omitted.
    pub left_out: String,
}

/// Embeds the operations of a history. If there are more than `ops_max` (one million by default), keeps only
/// the operations around the violations.
pub fn embed(history: &History, view_context: &ViewContext<'_>, ops_max: Option<usize>) -> EmbeddedOps {
    let ops_max = ops_max.unwrap_or(selection::OPERATIONS_MAX);
    let selection = selection::select(history, view_context, ops_max);
    let lines = lines::lines(history, &selection.numbers);
    let mut strings = strings::StringTable::default();
    let columns = columns::columns(history, &selection.numbers, &lines.line_of, &mut strings);
    let scene = scene::scene(history, &selection, &lines, view_context, strings, &columns);
    let json = scene.to_string();
    let mut block = Vec::new();
    // The JSON is far smaller than 4 GiB, since every list in it is bounded.
    block.extend((json.len() as u32).to_le_bytes());
    block.extend(json.as_bytes());
    for column in &columns.columns {
        block.extend(&column.bytes);
    }
    EmbeddedOps {
        base64: base64::engine::general_purpose::STANDARD.encode(deflated(&block)),
        left_out: selection.left_out,
    }
}

/// The search query for the operations on an object. Empty if the query syntax cannot express the key.
pub fn search_for_key(history: &History, key: u32) -> String {
    let name = visible(&history.key_name(key), 80);
    let bare = name.trim_matches('"');
    match bare {
        "null" => String::new(),
        _ if bare.contains(['"', '\\', '…']) => String::new(),
        _ if bare.contains([' ', ',', ':']) => format!("key:\"{bare}\""),
        _ => format!("key:{bare}"),
    }
}

/// A link to the operations on an object in the interactive view. Empty if they cannot be searched
/// for.
pub fn link_to_key(history: &History, key: u32) -> String {
    match search_parameters(history, key) {
        parameters if parameters.is_empty() => parameters,
        parameters => format!("#{parameters}"),
    }
}

/// A link to a violation, given its index on the page.
pub fn link_to_violation(history: &History, index: usize, key: u32) -> String {
    link(&format!("violation={}", index + 1), history, key)
}

/// A link to a time range.
pub fn link_to_time(history: &History, (from, to): (u64, u64), key: u32) -> String {
    let time = format!("t={:.6},{:.6}", from as f64 / 1e9, to as f64 / 1e9);
    link(&time, history, key)
}

/// A link that also searches for the operations on an object.
fn link(target: &str, history: &History, key: u32) -> String {
    match search_parameters(history, key) {
        parameters if parameters.is_empty() => format!("#{target}"),
        parameters => format!("#{target}&{parameters}"),
    }
}

fn search_parameters(history: &History, key: u32) -> String {
    let escaped = encoded(&search_for_key(history, key)).replace("%3A", ":");
    match escaped.is_empty() {
        true => escaped,
        false => format!("q={escaped}&colour=value"),
    }
}

fn deflated(block: &[u8]) -> Vec<u8> {
    let mut encoder = DeflateEncoder::new(Vec::new(), Compression::default());
    let written = encoder.write_all(block).and_then(|()| encoder.finish());
    written.expect("writing to memory does not fail")
}
