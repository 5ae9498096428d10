//! Leaves out items as long as the rest is enough (delta debugging: Zeller and Hildebrandt, 2002).

/// Removes items: all at once, then ever smaller parts. `is_enough` holds for all items, and for what is
/// returned. It returns `None` to stop early.
pub fn minimise(mut items: Vec<u32>, mut is_enough: impl FnMut(&[u32]) -> Option<bool>) -> Vec<u32> {
    let mut size = items.len();
    while size > 0 {
        let mut start = 0;
        while start < items.len() {
            let mut rest = items.clone();
            rest.drain(start..items.len().min(start + size));
            match is_enough(&rest) {
                Some(true) => items = rest,
                Some(false) => start += size,
                None => return items,
            }
        }
        size /= 2;
    }
    items
}
