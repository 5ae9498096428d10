//! Letters that name the operations of a counterexample.

use std::fmt;

/// Letter of an operation in a counterexample, by its index: A, B, ... Z, AA, AB, ...
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Label(usize);

impl Label {
    /// Letter of the operation at `index` in the core.
    pub fn new(index: usize) -> Label {
        Label(index)
    }
}

impl fmt::Display for Label {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // Bijective base 26, like spreadsheet columns: every digit except the last counts from one.
        if let Some(rest) = (self.0 / 26).checked_sub(1) {
            Label(rest).fmt(f)?;
        }
        fmt::Write::write_char(f, char::from(b'A' + (self.0 % 26) as u8))
    }
}

impl fmt::Debug for Label {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn two_letters_follow_after_z() {
        let labels = [0, 1, 25, 26, 27, 51, 52, 701, 702].map(|index| Label::new(index).to_string());
        assert_eq!(labels, ["A", "B", "Z", "AA", "AB", "AZ", "BA", "ZZ", "AAA"]);
    }
}
