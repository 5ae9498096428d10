//! The search for a finding: chooses the steps of one round after another.
//!
//! `decree` aims at the phases of single-decree Paxos, and `log` at the changes of leader in a replicated log. Both
//! check the progress of `majorities`. The `report` says what the rounds have achieved.
//! `docs/internals/stepping.md` has the reasons and the assumptions.

mod decree;
mod log;
mod majorities;
mod report;

pub use report::{LogReport, ProgressReport, Protocol, SearchReport, Shortfall};

use rand::SeedableRng;
use rand_chacha::ChaCha8Rng;

use crate::stepper::{Options, Stepper, Stopped};
use crate::trace::Trace;
use decree::DecreeSearch;
use log::LogSearch;
use majorities::Majorities;

/// Plays stepped rounds, and learns from each round how to aim the next.
#[derive(Debug)]
pub struct Search {
    options: Options,
    rng: ChaCha8Rng,
    strategy: Strategy,
    majorities: Majorities,
    report: SearchReport,
}

#[derive(Debug)]
enum Strategy {
    Decree(Box<DecreeSearch>),
    Log(Box<LogSearch>),
}

/// Why a round ends before its moves do.
pub(crate) enum End {
    /// The trace has a finding, or has too many steps.
    Over,
    Stopped,
}

impl From<Stopped> for End {
    fn from(_: Stopped) -> End {
        End::Stopped
    }
}

type Played<T = ()> = Result<T, End>;

/// Ends a round without faults, until clients have seen its outcome: the value of a decree twice, or each key of a store.
pub fn conclude(stepper: &mut impl Stepper, options: &Options) -> Result<(), Stopped> {
    match &options.store {
        None => decree::conclude(stepper, options),
        Some(store) => log::conclude(stepper, options, store),
    }
}

impl Search {
    /// Creates a search. The same seed gives the same steps, as long as the nodes behave the same.
    pub fn new(options: Options, seed: u64) -> Search {
        Search {
            strategy: match options.store {
                None => Strategy::Decree(Box::default()),
                Some(_) => Strategy::Log(Box::default()),
            },
            options,
            rng: ChaCha8Rng::seed_from_u64(seed),
            majorities: Majorities::default(),
            report: SearchReport::default(),
        }
    }

    /// Begins a round and plays it, until its trace has a finding or the round can reveal nothing more.
    pub fn run_round(&mut self, stepper: &mut impl Stepper) -> Result<(), Stopped> {
        stepper.begin_round()?;
        let (options, rng) = (&self.options, &mut self.rng);
        let mut played = Ok(());
        match &mut self.strategy {
            _ if options.proposers.is_empty() => {}
            Strategy::Decree(search) => search.play_round(stepper, options, &mut self.majorities, rng)?,
            // Its calls are in the history, so an unfinished round counts too.
            Strategy::Log(search) => played = search.play_round(stepper, options, &mut self.majorities, rng),
        }
        self.report.count(stepper.trace());
        self.majorities.learn_from(stepper.trace(), options);
        played
    }

    /// Makes the last round with a finding smaller, by playing it with fewer moves. A move adapts to the nodes, so
    /// this can remove parts of a round that [`crate::shrink()`] cannot, such as a whole reign.
    pub fn simplify(&self, trace: Trace, stepper: &mut impl Stepper, report: impl Fn(&Trace)) -> Trace {
        match &self.strategy {
            Strategy::Decree(_) => trace,
            Strategy::Log(search) => search.simplify(trace, stepper, report),
        }
    }

    /// Leaves out crashes and resets from now on, for nodes that cannot be stepped after a connection has ended.
    pub fn avoid_broken_connections(&mut self) {
        self.options.may_reset = false;
        self.options.crashable.clear();
    }

    /// Checks no more majorities, because a stall would add nothing to the finding that the run has.
    pub fn end_progress_checks(&mut self) {
        self.options.quorums = None;
    }

    /// Whether the search has found out how the system works, or has failed to at least once.
    pub fn has_examined_protocol(&self) -> bool {
        match &self.strategy {
            Strategy::Decree(search) => search.has_examined_protocol(),
            Strategy::Log(_) => self.report.rounds > 0,
        }
    }

    /// What the rounds so far have recognised and reached.
    pub fn report(&self) -> SearchReport {
        let mut report = self.report.clone();
        report.progress = self.options.quorums.as_ref().map(|_| self.majorities.report);
        match &self.strategy {
            Strategy::Decree(search) => search.fill(&mut report, &self.options),
            Strategy::Log(search) => search.fill(&mut report, &self.options),
        }
        report
    }
}
