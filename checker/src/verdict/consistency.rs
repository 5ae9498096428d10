//! The consistency models that can set the verdict of a check.

/// The guarantee that a history of objects has to satisfy. `consistency` has the definitions.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Consistency {
    /// One order explains all responses and respects real time.
    #[default]
    Linearizable,
    /// One order of the operations on all objects explains all responses, and keeps the order of each process.
    Sequential,
    /// Sequential consistency, in an order in which the updates of all objects respect real time.
    OrderedSequential,
    /// The updates are linearizable, also together with any single read.
    Regular,
}

impl Consistency {
    /// All consistency models.
    pub const ALL: &[Consistency] = &[
        Consistency::Linearizable,
        Consistency::Sequential,
        Consistency::OrderedSequential,
        Consistency::Regular,
    ];

    /// Name on the command line and in files.
    pub fn name(self) -> &'static str {
        match self {
            Consistency::Linearizable => "linearizable",
            Consistency::Sequential => "sequential",
            Consistency::OrderedSequential => "ordered-sequential",
            Consistency::Regular => "regular",
        }
    }

    /// Property of a valid history, such as "sequentially consistent".
    pub fn property(self) -> &'static str {
        match self {
            Consistency::Sequential => "sequentially consistent",
            Consistency::OrderedSequential => "ordered sequentially consistent",
            Consistency::Linearizable | Consistency::Regular => self.name(),
        }
    }

    /// Whether a history is valid if each of its objects is. Otherwise, only the whole history has a verdict.
    pub fn is_compositional(self) -> bool {
        matches!(self, Consistency::Linearizable | Consistency::Regular)
    }
}

impl std::fmt::Display for Consistency {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name())
    }
}
