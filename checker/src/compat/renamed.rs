//! Old names of public items. They still work, with a deprecation note; the crate itself does not
//! use them.

use crate::proof::argument::Argument;
use crate::{Calls, Label, Limits, Model, Progress, ReasonKind, SearchResult, SequentialSpec, Watch};

impl Argument {
    #[doc(hidden)]
    #[deprecated(note = "renamed to `Argument::shortest_cycle`")]
    pub fn shortest_loop(&self) -> Vec<(u32, ReasonKind)> {
        self.shortest_cycle()
    }
}

impl Label {
    #[doc(hidden)]
    #[deprecated(note = "renamed to `Label::new`")]
    pub fn of(index: usize) -> Label {
        Label::new(index)
    }
}

impl Model {
    #[doc(hidden)]
    #[deprecated(note = "renamed to `Model::null_meaning`")]
    pub fn nothing(self) -> &'static str {
        self.null_meaning()
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `Model::needs_final_reads`")]
    pub fn counts_in_the_end(self) -> bool {
        self.needs_final_reads()
    }

    #[doc(hidden)]
    #[deprecated(note = "renamed to `Model::property`")]
    pub fn praise(self) -> &'static str {
        self.property()
    }
}

impl Watch {
    #[doc(hidden)]
    #[deprecated(note = "renamed to `Watch::progress`")]
    pub fn standing(&self) -> Progress {
        self.progress()
    }
}

pub use crate::spec::SequentialSpec as Object;
pub use crate::{consistency as weaker, elements as census, profile as course};
#[expect(deprecated, reason = "the old names are re-exported")]
pub use crate::{proof::explain::Telling, search::Judgement, search::Stuck};

/// Old name of [`crate::spec`].
pub mod object {
    pub use crate::spec::{SequentialSpec as Object, *};
}

#[doc(hidden)]
#[deprecated(note = "renamed to `Relaxation`")]
pub type Weakened = crate::Relaxation;

#[doc(hidden)]
#[deprecated(note = "renamed to `check_calls`")]
pub fn judge<S: SequentialSpec>(
    spec: &S,
    calls: &Calls<S::Input, S::Output>,
    limits: &Limits,
) -> SearchResult {
    crate::check_calls(spec, calls, limits)
}

#[doc(hidden)]
#[deprecated(note = "renamed to `Sample`")]
pub type Moment = crate::Sample;

#[doc(hidden)]
#[deprecated(note = "renamed to `SAMPLES_MAX`")]
pub const MOMENTS_MAX: usize = crate::profile::SAMPLES_MAX;

#[doc(hidden)]
#[deprecated(note = "renamed to `Progress`")]
pub type Standing = crate::Progress;
