//! The search for the smallest case that still fails: delta debugging (Zeller and Hildebrandt, *Simplifying
//! and Isolating Failure-Inducing Input*, 2002) with a statistical rule.
//!
//! [`shrink`] first measures how often the original fails. It then tries the cases suggested by the failing
//! runs, and afterwards removes faults, nodes and load from coarse to fine, until no single step is accepted.
//! A few unlucky runs may have kept an unnecessary fault, so the search tries once more to remove each
//! remaining fault. Finally, new runs measure the failure rate of the result. The rates seen during the
//! search are biased upwards, because a case needs a few failures to be accepted.
//!
//! A [`Runner`] executes the runs. Read next: [`super::rate`] for the rule.

use super::case::Case;
use super::failure::Hints;
use super::rate::{RateRule, Sample};
use super::reduce::{self, Reduction};
use anyhow::{Result, bail};

/// Number of failures of the original that suffice to estimate its rate.
const ORIGINAL_FAILURES: u32 = 3;
/// The largest number of runs of the original.
const ORIGINAL_RUNS_MAX: u32 = 10;
/// After this fraction of the budget, a single failure of the original suffices.
const ORIGINAL_SHARE: f64 = 0.2;
/// The search ends after this fraction of the budget. The rest is for measuring the failure rate of the
/// result.
const SEARCH_SHARE: f64 = 0.8;
/// The number of runs that measure the rate of the result.
const FINAL_RUNS: u32 = 10;
/// The start or the end of a run is cut off only if at most this fraction of its time remains.
const CUT_SHARE: f64 = 0.75;
/// After this many rejected cuts, the search assumes that the failure needs the time.
const CUTS_REJECTED_MAX: u32 = 3;

/// The result of one run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Trial {
    Failed,
    /// The failure was not reproduced. The run may have found a different one.
    Passed,
    /// The case cannot be run, with the reason.
    Impossible(String),
}

/// The search's decision about a case.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The case fails often enough, and replaces the larger one.
    Accepted,
    /// The case fails too rarely.
    Rejected,
    /// The budget ran out before a decision.
    Undecided,
}

/// Executes runs. It also tracks the time budget, so that the search needs no clock.
pub trait Runner {
    /// Runs a case, several times if it can do so in parallel. Returns the results in the order in
    /// which the runs began; `None` when the budget is spent or the user has stopped the search.
    async fn run(&mut self, case: &Case) -> Result<Option<Vec<Trial>>>;

    /// The fraction of the budget that is spent, from 0 to 1.
    fn spent(&self) -> f64;

    /// Records a decision. All runs since the previous decision belong to it.
    fn decided(&mut self, tried: &Reduction, sample: Sample, verdict: Verdict) -> Result<()>;

    /// The hints from a failing run of the smallest case so far.
    fn hints(&self) -> Hints;
}

/// The smallest case, with its measurements.
#[derive(Clone, Debug, PartialEq)]
pub struct Shrunk {
    pub case: Case,
    /// Index of the case among the accepted cases; 0 is the original.
    pub index: usize,
    /// New runs of the case after the search; empty if there was no time.
    pub sample: Sample,
    pub original: Sample,
    /// Whether no further reduction was accepted.
    pub is_minimal: bool,
    /// Whether the budget or the user ended the search.
    pub has_ended_early: bool,
}

/// Shrinks a case. `originals` are versions of the original run, the quickest first; the search starts from
/// the first version that fails.
///
/// Returns `None` if the failure is not reproduced.
pub async fn shrink<R: Runner>(originals: Vec<Reduction>, runner: &mut R) -> Result<Option<Shrunk>> {
    let Some((case, original)) = measure_original(originals, runner).await? else {
        return Ok(None);
    };
    let mut search = Search {
        runner,
        rule: RateRule::new(original),
        accepted: vec![case],
        rejected: Vec::new(),
        cuts_rejected: 0,
        is_over: false,
    };
    search.cut(Hints::up_to_violation).await?;
    search.follow_hints().await?;
    search.reduce().await?;
    while search.remove_faults_thoroughly().await? {
        search.reduce().await?;
    }
    search.measure_result(original).await.map(Some)
}

/// Runs the versions of the original until one has failed, and returns its rate.
async fn measure_original<R: Runner>(
    originals: Vec<Reduction>,
    runner: &mut R,
) -> Result<Option<(Case, Sample)>> {
    let count = originals.len() as u32;
    for original in originals {
        let mut sample = Sample::default();
        let mut is_over = false;
        while !is_over
            && sample.failed < ORIGINAL_FAILURES
            && sample.runs < ORIGINAL_RUNS_MAX / count
            && (sample.failed == 0 || runner.spent() < ORIGINAL_SHARE)
        {
            let trials = runner.run(&original.case).await?;
            is_over = trials.is_none();
            for trial in trials.into_iter().flatten() {
                if let Trial::Impossible(reason) = trial {
                    bail!("cannot repeat the run: {reason}");
                }
                sample.add(trial == Trial::Failed);
            }
        }
        let verdict = match sample.failed {
            0 if is_over => Verdict::Undecided,
            0 => Verdict::Rejected,
            _ => Verdict::Accepted,
        };
        runner.decided(&original, sample, verdict)?;
        match verdict {
            Verdict::Accepted => return Ok(Some((original.case, sample))),
            Verdict::Rejected => {}
            Verdict::Undecided => break,
        }
    }
    Ok(None)
}

struct Search<'a, R> {
    runner: &'a mut R,
    rule: RateRule,
    /// The accepted cases, each smaller than the one before. Never empty.
    accepted: Vec<Case>,
    /// The rejected cases with their runs; `None` if a case cannot be run.
    rejected: Vec<(Case, Option<Sample>)>,
    /// Number of rejected attempts to cut off the start or the end of a run.
    cuts_rejected: u32,
    is_over: bool,
}

impl<R: Runner> Search<'_, R> {
    fn smallest(&self) -> &Case {
        self.accepted.last().expect("the original was accepted")
    }

    /// Earlier runs of a case, or `None` if more runs would be pointless. As long as the smallest case has
    /// faults, all cases without faults share their runs, because their load hardly matters.
    fn earlier_runs(&self, case: &Case) -> Option<Sample> {
        let needs_faults = !self.smallest().faults.is_empty();
        let is_same = |rejected: &Case| {
            rejected == case || needs_faults && rejected.faults.is_empty() && case.faults.is_empty()
        };
        let mut rejected = self.rejected.iter().rev();
        match rejected.find(|(rejected, _)| is_same(rejected)) {
            Some((_, sample)) => sample.filter(|sample| self.rule.decide(*sample).is_none()),
            None => (case != self.smallest() && case.is_valid()).then(Sample::default),
        }
    }

    /// Tries a case, and returns whether it was accepted. If so, also cuts off the fault-free time before and
    /// after the failure, which would slow down every further run.
    async fn accepts(&mut self, tried: Reduction) -> Result<bool> {
        let is_accepted = self.decide(tried).await?;
        if is_accepted {
            self.cut(|_, case| reduce::without_start(case)).await?;
            self.cut(Hints::without_end).await?;
        }
        Ok(is_accepted)
    }

    /// Makes the runs shorter, as long as that saves much time.
    async fn cut(&mut self, shorter: fn(&Hints, &Case) -> Option<Reduction>) -> Result<()> {
        while self.cuts_rejected < CUTS_REJECTED_MAX
            && let Some(shorter) = shorter(&self.runner.hints(), self.smallest())
            && shorter.case.time_limit_ms as f64 <= CUT_SHARE * self.smallest().time_limit_ms as f64
        {
            if !self.decide(shorter).await? {
                self.cuts_rejected += 1;
                break;
            }
        }
        Ok(())
    }

    /// Runs a case until the rule accepts or rejects it. Returns whether it was accepted.
    async fn decide(&mut self, tried: Reduction) -> Result<bool> {
        let Some(mut sample) = self.earlier_runs(&tried.case).filter(|_| !self.is_over) else {
            return Ok(false);
        };
        let mut is_possible = true;
        let decision = loop {
            self.is_over = self.runner.spent() >= SEARCH_SHARE;
            if self.is_over {
                break None;
            }
            let Some(trials) = self.runner.run(&tried.case).await? else {
                self.is_over = true;
                break None;
            };
            is_possible = !trials.iter().any(|trial| matches!(trial, Trial::Impossible(_)));
            if !is_possible {
                break Some(false);
            }
            if let Some(decision) = self.judge(&mut sample, trials) {
                break Some(decision);
            }
        };
        let verdict = match decision {
            Some(true) => Verdict::Accepted,
            Some(false) => Verdict::Rejected,
            None => Verdict::Undecided,
        };
        self.runner.decided(&tried, sample, verdict)?;
        match verdict {
            Verdict::Accepted => self.accepted.push(tried.case),
            Verdict::Rejected | Verdict::Undecided => {
                self.rejected.push((tried.case, is_possible.then_some(sample)));
            }
        }
        Ok(verdict == Verdict::Accepted)
    }

    /// Adds runs one by one until the rule decides. The remaining runs are ignored, because the rule's
    /// guarantee assumes a decision at the first opportunity.
    fn judge(&self, sample: &mut Sample, trials: Vec<Trial>) -> Option<bool> {
        for trial in trials {
            sample.add(trial == Trial::Failed);
            if let Some(decision) = self.rule.decide(*sample) {
                return Some(decision);
            }
        }
        None
    }

    /// Tries much smaller cases that a failing run suggests, until one is accepted.
    async fn follow_hints(&mut self) -> Result<()> {
        for reduction in self.runner.hints().suggestions(self.smallest()) {
            if self.accepts(reduction).await? {
                break;
            }
        }
        Ok(())
    }

    /// Reduces everything until no single step is accepted any more.
    async fn reduce(&mut self) -> Result<()> {
        let mut before = 0;
        while before < self.accepted.len() && !self.is_over {
            before = self.accepted.len();
            self.exhaust(reduce::without_repeated_fault).await?;
            self.remove_faults().await?;
            for kind in reduce::KINDS {
                self.exhaust(kind).await?;
            }
        }
        Ok(())
    }

    /// Tries again to remove faults, with more runs of each case. Returns whether one was removed.
    async fn remove_faults_thoroughly(&mut self) -> Result<bool> {
        let (quick, before) = (self.rule, self.accepted.len());
        self.rule = quick.thorough();
        let result = self.remove_faults().await;
        self.rule = quick;
        result.map(|()| self.accepted.len() > before)
    }

    /// Removes faults: halves first, then ever smaller groups, and finally each one alone.
    async fn remove_faults(&mut self) -> Result<()> {
        let mut size = self.smallest().faults.len();
        while size > 0 {
            let mut start = 0;
            while start < self.smallest().faults.len() && !self.is_over {
                let end = (start + size).min(self.smallest().faults.len());
                let reduction = reduce::without_faults(self.smallest(), start..end);
                if !self.accepts(reduction).await? {
                    start = end;
                }
            }
            size /= 2;
        }
        Ok(())
    }

    /// Applies one kind of reduction until none is accepted. After a success the search continues at
    /// the same position, because the same part can often shrink further.
    async fn exhaust(&mut self, kind: fn(&Case) -> Vec<Reduction>) -> Result<()> {
        let mut position = 0;
        while !self.is_over
            && let Some(reduction) = kind(self.smallest()).into_iter().nth(position)
        {
            if !self.accepts(reduction).await? {
                position += 1;
            }
        }
        Ok(())
    }

    /// Measures the failure rate of the smallest case with new runs. If the case was accepted by luck, falls
    /// back to the previous case.
    async fn measure_result(self, original: Sample) -> Result<Shrunk> {
        let last = self.accepted.len() - 1;
        let mut index = last;
        loop {
            let case = self.accepted[index].clone();
            let mut sample = Sample::default();
            let mut is_refuted = false;
            while sample.runs < FINAL_RUNS && !is_refuted {
                let Some(trials) = self.runner.run(&case).await? else {
                    break;
                };
                for trial in trials {
                    sample.add(trial == Trial::Failed);
                }
                is_refuted = index > 0 && self.rule.is_refuted(sample);
            }
            if !is_refuted {
                return Ok(Shrunk {
                    case,
                    index,
                    sample,
                    original,
                    is_minimal: !self.is_over && index == last,
                    has_ended_early: self.is_over,
                });
            }
            let change = "the smallest case again".to_owned();
            let tried = Reduction { case, change };
            self.runner.decided(&tried, sample, Verdict::Rejected)?;
            index -= 1;
        }
    }
}

#[cfg(test)]
mod tests;
