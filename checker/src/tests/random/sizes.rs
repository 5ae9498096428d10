//! Statistics of the sizes of counterexamples.

use std::fmt;

/// Numbers of operations, in ascending order.
pub struct Sizes(Vec<usize>);

impl Sizes {
    pub fn new(mut sizes: Vec<usize>) -> Sizes {
        sizes.sort_unstable();
        Sizes(sizes)
    }

    /// Number of counterexamples.
    pub fn count(&self) -> usize {
        self.0.len()
    }

    pub fn median(&self) -> usize {
        self.0[self.0.len() / 2]
    }

    /// The quantile at this number of thousandths.
    fn quantile(&self, permille: usize) -> usize {
        self.0[(self.0.len() - 1) * permille / 1000]
    }
}

impl fmt::Display for Sizes {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self.0.last() {
            None => write!(f, "0"),
            Some(max) => write!(
                f,
                "{}, with counterexamples of {} operations (median), {} (99 %) and {max} (maximum)",
                self.count(),
                self.median(),
                self.quantile(990)
            ),
        }
    }
}
