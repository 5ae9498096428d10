//! Decides after each step whether the round has a violation or a crash. `steps` decides about stalls.

use super::nodes::Stuck;
use crate::client::ClientSpec;
use crate::plan::{Mode, Plan};
use crate::run::analysis::CheckSettings;
use anyhow::{Result, bail};
use evidence::crashes;
use history::exit::{Ending, NodeExit};
use results::document::crash_signature;
use steps::{Action, Exit, Fate, MemberStep, Outcome, Trace};

/// A node has exited before any message could reach it. It may have given up joining its cluster.
#[derive(Debug)]
pub struct EarlyExit;

impl std::fmt::Display for EarlyExit {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("a node exited before it had got a message")
    }
}

pub struct Oracle<'a> {
    plan: &'a Plan,
    spec: &'a ClientSpec,
    /// Whether an exit ends its round. Once a crash is known, the rounds look for wrong answers despite further exits.
    pub reports_exits: bool,
    /// Whether an exit after the reset of a connection is no finding, because no requested fault breaks connections.
    pub excuses_resets: bool,
    /// Whether an exit before the node's first message is an [`EarlyExit`].
    pub excuses_early_exits: bool,
    /// The offset of the key and the code of the first violation. Repetitions of its round look only for this bug.
    violation: Option<(u64, &'static str)>,
}

impl<'a> Oracle<'a> {
    pub fn new(plan: &'a Plan, spec: &'a ClientSpec) -> Oracle<'a> {
        spec.recorder.hold_exits(true);
        Oracle {
            plan,
            spec,
            reports_exits: true,
            excuses_resets: false,
            excuses_early_exits: false,
            violation: None,
        }
    }

    /// Forgets the operations of the last round.
    ///
    /// # Errors
    /// If a node has exited during the start.
    pub fn begin_round(&self) -> Result<()> {
        self.spec.recorder.restart_excerpt(true);
        match self.spec.recorder.take_exits().first() {
            Some((node, status)) => bail!("{node} exited before the first step: {status}"),
            None => Ok(()),
        }
    }

    /// Adds the finding of the last step to the trace. `errors` has each node's stderr in that step.
    pub fn judge(&mut self, trace: &mut Trace, errors: &[Vec<String>]) -> Result<()> {
        self.check_calls(trace)?;
        for (name, status) in self.spec.recorder.take_exits() {
            let node = trace
                .nodes
                .iter()
                .position(|known| *known == name)
                .expect("only nodes exit");
            let ending = NodeExit::parse(&status).ending;
            if is_departure(trace, node, &ending, &errors[node]) {
                continue;
            }
            if self.excuses_early_exits && is_early(trace, node) {
                bail!(EarlyExit);
            }
            if self.excuses_resets && trace.resets().any(|it| [it.from, it.to].contains(&node)) {
                bail!(Stuck(format!("{name} exited: {status}")));
            }
            let counts = self.plan.config.evidence.counts(crashes::RULE) || crashes::is_bug(&ending);
            if counts && self.reports_exits && !trace.has_finding() {
                let signature = crash_signature(&status, &errors[node]);
                trace.exit = Some(Exit {
                    node,
                    status: status.clone(),
                    signature,
                });
            }
            self.spec.recorder.record_exit(name, status);
        }
        Ok(())
    }

    /// Checks the keys that have had a response in the last step, as the final check will.
    fn check_calls(&mut self, trace: &mut Trace) -> Result<()> {
        if let Some(decrees) = self
            .spec
            .decrees
            .as_ref()
            .filter(|_| self.plan.mode == Mode::Rounds)
        {
            decrees.check_reset()?;
            if decrees.needs_second_round() {
                return Ok(());
            }
        }
        let ended = trace
            .calls
            .iter()
            .filter(|call| call.ended == Some(trace.steps.len() - 1) && call.outcome != Outcome::Info);
        let offsets = ended
            .map(|call| call.key)
            .filter(|offset| self.violation.is_none_or(|(known, _)| known == *offset));
        let keys = Vec::from_iter(offsets.map(|offset| trace.key + offset));
        if keys.is_empty() || trace.is_violation {
            return Ok(());
        }
        let (history, model) = (self.spec.recorder.excerpt(&keys).history()?, self.plan.kind.model);
        let analysis = model.check(
            &history,
            &CheckSettings::of_run(&self.plan.config).for_history(&history, model)?,
        )?;
        let Some(first) = analysis.violations.first() else {
            return Ok(());
        };
        let key = history.keys[first.key as usize]
            .as_integer()
            .expect("the keys are numbers");
        let (offset, code) = *self.violation.get_or_insert((key as u64 - trace.key, first.code));
        if checker::is_same_bug(code, first.code) {
            (trace.is_violation, trace.violated_key) = (true, offset);
        }
        Ok(())
    }
}

impl Drop for Oracle<'_> {
    fn drop(&mut self) {
        self.spec.recorder.hold_exits(false);
        self.spec.recorder.restart_excerpt(false);
    }
}

/// Whether a timeout or a lost message has ended a node that has heard no peer yet.
fn is_early(trace: &Trace, node: usize) -> bool {
    let mut incoming = trace
        .messages
        .iter()
        .filter(|it| it.to == node && it.from != node);
    let is_network = |action| matches!(action, Action::Wait { .. } | Action::Drop { .. });
    trace.steps.last().is_some_and(|step| is_network(step.action))
        && !incoming.any(|it| matches!(it.fate, Fate::Delivered(_)))
}

/// Whether a node has ended in an orderly way after the request for its removal.
fn is_departure(trace: &Trace, node: usize, ending: &Ending, errors: &[String]) -> bool {
    let is_orderly = match ending {
        Ending::Signal { name, .. } => ["SIGTERM", "SIGINT", "SIGKILL"].contains(&name.as_str()),
        _ => !errors
            .iter()
            .any(|line| line.contains("panic") || line.contains("ssertion")),
    };
    is_orderly && trace.may_be_no_member(node) && !trace.has_attempted(MemberStep::Join, node)
}

#[cfg(test)]
mod tests {
    use super::*;
    use steps::{OperatorCall, Request};

    #[test]
    fn a_removal_excuses_an_exit_but_no_abort_and_no_panic() {
        let request = Request {
            name: "remove".to_owned(),
            member: Some(1),
        };
        let removal = OperatorCall {
            node: 0,
            request,
            started: 0,
            ended: None,
            outcome: Outcome::Pending,
        };
        let trace = Trace {
            operator_calls: vec![removal],
            ..Trace::default()
        };
        let is_excused = |node, status, line: &str| {
            is_departure(&trace, node, &NodeExit::parse(status).ending, &[line.to_owned()])
        };
        assert!(is_excused(1, "exit status 1", "removed"));
        assert!(!is_excused(0, "exit status 1", "removed"));
        assert!(!is_excused(1, "signal 6 (SIGABRT)", ""));
        assert!(!is_excused(1, "exit status 2", "panic: no such peer"));
    }
}
