//! The results that a transaction must see, given its own earlier reads and writes.
//!
//! A read returns the state that the transaction last read or wrote, plus the elements that it has appended
//! since. If the transaction has only appended to a list, only the end of the list is known.

use crate::transactions::{NONE, Seen, Write};

pub(crate) struct OwnView {
    keys: Vec<KeyView>,
    /// Generation counter, so that the views of earlier transactions need not be cleared.
    generation: u32,
    /// Number of the transaction's last write so far, or [`NONE`].
    last_write: u32,
}

#[derive(Clone, Copy, Default)]
struct KeyView {
    generation: u32,
    /// The result of the last read, or the last write to a register.
    seen: Option<Seen>,
    /// Length of the longest list that the transaction has read.
    longest: u32,
    /// Elements that the transaction has appended since its last read.
    appended: Option<Appended>,
}

/// Elements that were appended one after the other, by their indices in the key's longest list.
#[derive(Clone, Copy)]
struct Appended {
    first: u32,
    last: u32,
    /// Whether the elements are contiguous in the list.
    is_contiguous: bool,
}

impl OwnView {
    pub fn new(keys: usize) -> OwnView {
        OwnView {
            keys: vec![KeyView::default(); keys],
            generation: 0,
            last_write: NONE,
        }
    }

    pub fn begin(&mut self) {
        self.generation += 1;
        self.last_write = NONE;
    }

    fn key(&mut self, key: u32) -> &mut KeyView {
        let view = &mut self.keys[key as usize];
        if view.generation != self.generation {
            *view = KeyView::default();
            view.generation = self.generation;
        }
        view
    }

    /// Whether the transaction has already made its write with this number.
    pub fn has_written(&self, write: u32) -> bool {
        self.last_write != NONE && write <= self.last_write
    }

    /// Appends to a list. Returns whether the transaction had read the element before.
    pub fn append(&mut self, number: u32, write: &Write) -> bool {
        self.last_write = number;
        let view = self.key(write.key);
        view.appended = Some(match view.appended {
            None => Appended {
                first: write.place,
                last: write.place,
                is_contiguous: true,
            },
            Some(before) => Appended {
                first: before.first,
                last: write.place,
                is_contiguous: before.is_contiguous && before.last.checked_add(1) == Some(write.place),
            },
        });
        write.place < view.longest
    }

    pub fn write(&mut self, number: u32, write: &Write) {
        self.last_write = number;
        self.key(write.key).seen = Some(Seen::Written(number));
    }

    /// Reads a key. Returns true if the result contradicts the transaction's own earlier steps.
    pub fn read(&mut self, key: u32, seen: Seen) -> bool {
        let view = self.key(key);
        let is_expected = match (view.appended, view.seen, seen) {
            (None, None, _) | (_, _, Seen::Other) | (_, Some(Seen::Other), _) => true,
            (None, Some(before), _) => before == seen,
            (Some(appended), before, Seen::First(length)) => {
                // An element that was never read has no index, and so is missing from this read.
                let is_end = appended.is_contiguous && appended.last.checked_add(1) == Some(length);
                is_end && before.is_none_or(|before| before == Seen::First(appended.first))
            }
            (Some(_), _, Seen::Written(_) | Seen::Unwritten) => false,
        };
        if let Seen::First(length) = seen {
            view.longest = view.longest.max(length);
        }
        (view.seen, view.appended) = (Some(seen), None);
        !is_expected
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn element(place: u32) -> Write {
        Write {
            transaction: 0,
            key: 0,
            place,
            is_last: true,
        }
    }

    #[test]
    fn a_list_read_must_end_with_the_transactions_appends() {
        let mut view = OwnView::new(1);
        view.begin();
        assert!(!view.append(0, &element(4)), "it was not read before");
        assert!(!view.append(1, &element(5)));
        assert!(!view.read(0, Seen::First(6)), "the beginning is unknown");
        assert!(view.read(0, Seen::First(7)), "another element appeared");
        view.append(2, &element(7));
        assert!(!view.read(0, Seen::First(8)));
        view.append(3, &element(9));
        assert!(
            view.read(0, Seen::First(10)),
            "element 8 is of another transaction"
        );
        view.append(4, &element(NONE));
        assert!(view.read(0, Seen::First(10)), "the own element is missing");
        view.begin();
        assert!(
            !view.read(0, Seen::First(3)),
            "another transaction expects nothing"
        );
        assert!(view.append(5, &element(2)), "it was read before it was appended");
    }

    #[test]
    fn a_register_read_must_match_the_previous_step() {
        let mut view = OwnView::new(1);
        view.begin();
        assert!(!view.read(0, Seen::First(0)));
        assert!(view.read(0, Seen::Written(7)), "it was empty");
        assert!(!view.has_written(8));
        view.write(8, &element(NONE));
        assert!(view.has_written(8) && !view.has_written(9));
        assert!(!view.read(0, Seen::Written(8)));
        assert!(view.read(0, Seen::First(0)));
    }
}
