//! The tables of the tracer. The tracer cannot allocate, so they have a fixed capacity.

const ENTRIES_MAX: usize = 16_384;

pub fn table<T>() -> Vec<T> {
    Vec::with_capacity(ENTRIES_MAX)
}

pub fn is_full<T>(table: &[T]) -> bool {
    table.len() >= ENTRIES_MAX
}

/// Adds an entry without allocating. `None` if the table is full.
pub fn insert<T>(table: &mut Vec<T>, entry: T) -> Option<()> {
    (!is_full(table)).then(|| table.push(entry))
}

pub fn take<T>(table: &mut Vec<T>, is_wanted: impl FnMut(&T) -> bool) -> Option<T> {
    let index = table.iter().position(is_wanted)?;
    Some(table.swap_remove(index))
}
