//! The choice of rules that a run has to pass: `--evidence`. `table` has the level of each rule.

/// How much evidence a run without violations needs before it counts as valid.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub enum Strictness {
    /// The check finished, and at least one operation succeeded.
    Off,
    /// The run and the check finished, and each kind of operation succeeded.
    Relaxed,
    /// All rules.
    #[default]
    Strict,
}

impl Strictness {
    /// All levels, strictest first.
    pub const ALL: [Strictness; 3] = [Strictness::Strict, Strictness::Relaxed, Strictness::Off];

    /// Name of the level on the command line.
    pub fn name(self) -> &'static str {
        match self {
            Strictness::Strict => "strict",
            Strictness::Relaxed => "relaxed",
            Strictness::Off => "off",
        }
    }
}
