//! Operations as the search sees them: input, output, and the events of their invocation and completion.

/// Event number of a completion that has not happened: the operation may still take effect.
pub const NEVER: u32 = u32::MAX;

/// An operation on one object.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Call<I, O> {
    /// Input of the operation.
    pub input: I,
    /// Output, if it is known.
    pub output: Option<O>,
    /// Event index of the invocation.
    pub invoke: u32,
    /// Event index of the completion; [`NEVER`] if the outcome is unknown, so that the operation
    /// may take effect at any later time or not at all.
    pub complete: u32,
    /// Index of the operation in its source: a history, or [`Calls`].
    pub number: u32,
}

impl<I, O> Call<I, O> {
    /// Whether this call completed before `other` was invoked.
    pub fn precedes(&self, other: &Self) -> bool {
        self.complete < other.invoke
    }

    /// Whether the call certainly took effect. A call that is not required may take effect at any time after
    /// its invocation, or never.
    pub fn is_required(&self) -> bool {
        self.complete != NEVER
    }

    /// The same call, but with an unknown outcome and invoked before all others: it may take effect at any
    /// time or never. Relaxing a call never makes a legal history illegal.
    #[must_use]
    pub fn relaxed(self) -> Self {
        Call {
            output: None,
            invoke: 0,
            complete: NEVER,
            ..self
        }
    }
}

/// Indices of the calls that certainly took effect, in the order of their completions.
pub fn by_completion<I, O>(calls: &[Call<I, O>]) -> Vec<u32> {
    let required = calls.iter().zip(0u32..).filter(|(call, _)| call.is_required());
    let mut ends: Vec<(u32, u32)> = required.map(|(call, index)| (call.complete, index)).collect();
    ends.sort_unstable();
    ends.into_iter().map(|(_, index)| index).collect()
}

/// A history of one object, recorded call by call.
#[derive(Clone, Debug)]
pub struct Calls<I, O> {
    calls: Vec<Call<I, O>>,
    events: u32,
}

/// Handle of an invoked operation, to complete it with [`Calls::ok`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Invoked(u32);

impl<I, O> Default for Calls<I, O> {
    fn default() -> Self {
        Calls {
            calls: Vec::new(),
            // Relaxed operations are invoked at event 0, before all others.
            events: 1,
        }
    }
}

impl<I, O> Calls<I, O> {
    /// Creates an empty history.
    pub fn new() -> Self {
        Self::default()
    }

    /// Records an invocation. Until the operation completes, its outcome is unknown.
    pub fn invoke(&mut self, input: I) -> Invoked {
        let number = self.calls.len() as u32;
        self.calls.push(Call {
            input,
            output: None,
            invoke: self.events,
            complete: NEVER,
            number,
        });
        self.events += 1;
        Invoked(number)
    }

    /// Records a completion.
    ///
    /// # Panics
    /// If the operation has already completed.
    pub fn ok(&mut self, operation: Invoked, output: O) {
        let call = &mut self.calls[operation.0 as usize];
        assert!(call.complete == NEVER, "an operation completes only once");
        call.output = Some(output);
        call.complete = self.events;
        self.events += 1;
    }

    /// The calls in the order of their invocations.
    pub fn as_slice(&self) -> &[Call<I, O>] {
        &self.calls
    }
}
