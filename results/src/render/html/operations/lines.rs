//! Assigns operations to the lines of the drawing: one line per active client, or shared lines if there are too many
//! clients.

use history::History;
use rustc_hash::FxHashMap;

pub const LINES_MAX: usize = 120;

pub struct Lines {
    /// The name of each line, and its node if all of the line's operations went to one node.
    pub names: Vec<(String, Option<u16>)>,
    pub line_of: Vec<u16>,
}

/// Assigns operations to lines. The operations must be sorted by start time.
pub fn lines(history: &History, numbers: &[u32]) -> Lines {
    let clients = history.header.as_ref().map_or(0, |header| header.clients) as usize;
    if clients == 0 || clients > LINES_MAX {
        return shared_lines(history, numbers);
    }
    let operations = numbers.iter().map(|number| &history.operations[*number as usize]);
    // Per client: `None` before its first operation, `Some(None)` if its node is unknown or varies.
    let mut nodes: Vec<Option<Option<u16>>> = vec![None; clients];
    for operation in operations.clone() {
        let seen = &mut nodes[history.client(operation) as usize];
        let node = (operation.node != u16::MAX).then_some(operation.node);
        *seen = Some(seen.map_or(node, |before| before.filter(|_| before == node)));
    }
    let node = |client: usize| nodes[client].flatten();
    let mut order = Vec::from_iter((0..clients).filter(|client| nodes[*client].is_some()));
    order.sort_by_key(|client| (node(*client).unwrap_or(u16::MAX), *client));
    let mut line_of = vec![0u16; clients];
    for (line, client) in order.iter().enumerate() {
        line_of[*client] = line as u16;
    }
    Lines {
        names: order
            .iter()
            .map(|client| (format!("client {client}"), node(*client)))
            .collect(),
        line_of: operations
            .map(|operation| line_of[history.client(operation) as usize])
            .collect(),
    }
}

/// Puts each operation on its process's line if that line is free, otherwise on the first free line. If all
/// lines are occupied, uses the line that becomes free first.
fn shared_lines(history: &History, numbers: &[u32]) -> Lines {
    let mut free_ns: Vec<u64> = Vec::new();
    let mut last_line: FxHashMap<u32, usize> = FxHashMap::default();
    let mut line_of = Vec::with_capacity(numbers.len());
    for number in numbers {
        let operation = &history.operations[*number as usize];
        let is_free = |line: &usize| free_ns[*line] <= operation.start_ns;
        let own = last_line.get(&operation.process).copied().filter(is_free);
        let line = match own.or_else(|| (0..free_ns.len()).find(is_free)) {
            Some(line) => line,
            None if free_ns.len() < LINES_MAX => {
                free_ns.push(0);
                free_ns.len() - 1
            }
            None => (0..LINES_MAX).min_by_key(|line| free_ns[*line]).unwrap_or(0),
        };
        free_ns[line] = free_ns[line].max(operation.known_end_ns());
        last_line.insert(operation.process, line);
        line_of.push(line as u16);
    }
    Lines {
        names: vec![(String::new(), None); free_ns.len()],
        line_of,
    }
}
