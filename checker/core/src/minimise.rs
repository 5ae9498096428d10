//! Delta debugging (Zeller and Hildebrandt, 2002): removes items while a predicate still holds.

/// Removes chunks of items, starting with the whole list and halving the chunk size after each pass.
///
/// `is_enough` must hold for the initial list, and holds for the returned list. It can return `None` to stop
/// early.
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
