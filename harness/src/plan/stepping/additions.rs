//! Which further faults and nodes a run may propose. A proposed command has to work with this descriptor on this machine.

use super::{Stepping, Task, has_fault};
use crate::plan::Plan;
use crate::plan::config::RunConfig;
use cluster::Capabilities;
use history::search::{Addition, Coverage, Gap, RuleRounds};
use nemesis::availability;

/// The faults that some rule needs, except for kinds whose forms the user has chosen.
pub(super) fn further_faults(config: &RunConfig, task: &Task, has_keys: bool) -> Vec<&'static str> {
    let mut faults = match task {
        Task::Replay(_) => Vec::new(),
        Task::Search(_) if has_keys => vec!["kill", "disk", "member", "packet"],
        Task::Search(_) => vec!["kill", "disk", "packet"],
    };
    faults.retain(|fault| !config.nemesis.is_all() && !has_fault(config, fault));
    faults
}

impl Stepping {
    pub(in crate::plan) fn restrict_further_faults(&mut self, capabilities: &dyn Capabilities) {
        self.further_faults.retain(|fault| {
            let packages = nemesis::parse(fault).expect("it is a fault");
            availability::select(&packages, capabilities).has(fault)
        });
    }
}

/// The gap of a store's search without power failures, in which a missing sync cannot show. A decree has its own rules for them.
pub fn power_failure_gap(plan: &Plan, stepping: &Stepping) -> Option<Coverage> {
    let gap = Gap::new("the run has no power failures", "add `disk` to --nemesis");
    (stepping.has_keys && !stepping.cuts_power(&plan.config)).then(|| Coverage {
        rule: "a write that has to survive a power failure".to_owned(),
        plan: Some("power-failure".to_owned()),
        rounds: Some(RuleRounds::default()),
        gap: Some(Gap {
            additions: Some(vec![Addition::Fault("disk")]),
            ..gap.about("power failures")
        }),
    })
}

/// Withdraws the additions that would not work, and names what they need in their place.
pub fn restrict_additions(plan: &Plan, stepping: &Stepping, stores_state: bool, rules: &mut [Coverage]) {
    for gap in rules.iter_mut().filter_map(|rule| rule.gap.as_mut()) {
        let mut additions = gap.additions.iter().flatten();
        if let Some(remedy) = additions.find_map(|&it| prerequisite(plan, stepping, stores_state, it)) {
            gap.remedy = Some(remedy);
            gap.additions = None;
        }
    }
}

/// What the user has to do before an addition works.
fn prerequisite(plan: &Plan, stepping: &Stepping, stores_state: bool, addition: Addition) -> Option<String> {
    Some(match addition {
        Addition::Nodes(count) if can_grow(plan, count) => return None,
        Addition::Nodes(count) => format!("set up the descriptor and the program for {count} nodes"),
        Addition::Fault("member") if plan.system.node.member.is_none() => {
            "`harness docs stepped-rounds` says what to add to the descriptor".to_owned()
        }
        Addition::Fault("member") if plan.nodes.len() < nemesis::MEMBERS_MIN => {
            format!("use at least {} nodes", nemesis::MEMBERS_MIN)
        }
        // Such a program would fail by design.
        Addition::Fault("kill" | "disk") if !stores_state => {
            "first let the nodes keep their state in files".to_owned()
        }
        Addition::Fault(fault) if stepping.further_faults.contains(&fault) => return None,
        Addition::Fault("packet") => "use `packet` without forms in --nemesis".to_owned(),
        Addition::Fault(fault) if has_fault(&plan.config, fault) => {
            format!("allow `{fault}` for all nodes, together with `kill`")
        }
        Addition::Fault(fault) => {
            format!("`{fault}` is not available on this machine or network; see `harness docs installing`")
        }
    })
}

fn can_grow(plan: &Plan, count: usize) -> bool {
    let names = Vec::from_iter((1..=count).map(|number| format!("n{number}")));
    plan.config.maelstrom.is_some() && plan.nodes[0] == "n0"
        || names.starts_with(&plan.nodes)
            && !plan.system.has_fixed_nodes()
            && plan.system.layout(&names).is_ok()
            && plan.system.mentions(&["{count}", "{peers", "{others"])
}
