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

use super::overview::Window;
use super::overview::lanes::LaneSpan;
use crate::document::CoreRow;
use crate::text::{count, encoded, visible};
use base64::Engine;
use evidence::coverage::Coverage;
use flate2::Compression;
use flate2::write::DeflateEncoder;
use history::History;
use std::io::Write;

/// The context that the interactive view shows alongside the operations.
pub struct ViewContext<'a> {
    pub window: Window,
    pub coverage: &'a Coverage,
    pub faults: &'a [LaneSpan],
    /// The explained violations, in page order.
    pub violations: &'a [EmbeddedViolation<'a>],
    /// The unit of the axis, if the times are [positions](super::untimed).
    pub axis_unit: Option<&'static str>,
    /// Further names of keys, each with the key's own name.
    pub short_keys: Vec<[String; 2]>,
}

/// A violation as the interactive view shows it.
pub struct EmbeddedViolation<'a> {
    /// The object, as an index of [`History::keys`].
    pub key: u32,
    /// The violation's time range, in nanoseconds.
    pub span: (u64, u64),
    pub members: &'a [CoreRow],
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
    let selection = selection::select(
        history,
        view_context.window.skipped,
        view_context.violations,
        ops_max,
    );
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
        left_out: if view_context.axis_unit.is_none() || selection.left_out.is_empty() {
            selection.left_out
        } else {
            format!(
                "Only {} of {} operations are shown.",
                count(selection.numbers.len()),
                count(history.operations.len())
            )
        },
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

/// A link to the operations on an object in the interactive view. `target` is a further parameter, such as
/// `violation=2`, or empty. The link is empty if it has no target, and the object cannot be searched for.
pub fn link(history: &History, key: u32, target: &str) -> String {
    let query = encoded(&search_for_key(history, key)).replace("%3A", ":");
    match (target, query.as_str()) {
        ("", "") => String::new(),
        (_, "") => format!("#{target}"),
        ("", _) => format!("#q={query}&colour=value"),
        _ => format!("#{target}&q={query}&colour=value"),
    }
}

fn deflated(block: &[u8]) -> Vec<u8> {
    let mut encoder = DeflateEncoder::new(Vec::new(), Compression::default());
    let written = encoder.write_all(block).and_then(|()| encoder.finish());
    written.expect("writing to memory does not fail")
}
