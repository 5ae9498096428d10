//! Checks that a descriptor has what a step file needs.

use crate::model_program;
use crate::plan::workload::Chosen;
use checker::Model;
use descriptor::System;
use serde_json::Value;
use steps::{Action, Attempt, MemberStep, Operation, Request};

/// The reason why a step is impossible, with the remedy.
pub fn problem(system: &System, chosen: &Chosen, action: &Action<&String, ()>) -> Option<String> {
    use Action::{
        Call, Complete, Crash, Deliver, DeliverAndCutPower, Drop, Duplicate, Fill, Hold, Operate, Propose,
        Read, Wait,
    };
    match action {
        Call { operation, .. } => {
            call_problem(chosen, operation).or_else(|| retry_problem(system, chosen, operation))
        }
        Fill { .. } | Operate { .. } if chosen.kind.model == Model::Decree => {
            Some("a decree has no \"fill\" and no \"operate\"; remove the step".to_owned())
        }
        Operate { request, .. } => request_problem(system, request),
        Propose { .. }
        | Read { .. }
        | Fill { .. }
        | Wait { .. }
        | Crash { .. }
        | Hold { .. }
        | Complete { .. } => None,
        Deliver { .. } | Duplicate { .. } | Drop { .. } | DeliverAndCutPower { .. } => None,
    }
}

fn retry_problem(system: &System, chosen: &Chosen, operation: &Operation) -> Option<String> {
    let (function, recipe) = (&operation.function, system.workloads.get(&chosen.section));
    let is_allowed = operation.attempt == Attempt::First
        || recipe.is_some_and(|it| it.retried_functions().contains(function));
    (!is_allowed).then(|| {
        format!("\"attempt\" needs `retries = true` in the workload, and {{request}} in {function:?}")
    })
}

fn request_problem(system: &System, request: &Request<&String>) -> Option<String> {
    let name = &request.name;
    let own = system.operator_requests.iter().find(|it| it.name == *name);
    let needs_member = match (MemberStep::named(name), own) {
        (Some(_), _) if system.node.member.is_none() => {
            return Some(format!("{name:?} needs [node.member] in the descriptor"));
        }
        (Some(step), _) => step.names_member(),
        (None, Some(own)) => own.names_member,
        (None, None) => {
            return Some(format!(
                "[operator] has no request {name:?}; add it to the descriptor, or correct the name"
            ));
        }
    };
    let article = if needs_member { "a" } else { "no" };
    (needs_member != request.member.is_some()).then(|| format!("{name:?} takes {article} \"member\""))
}

/// The reason why a workload cannot perform an operation of a step file.
fn call_problem(chosen: &Chosen, operation: &Operation) -> Option<String> {
    let (kind, function) = (chosen.kind, operation.function.as_str());
    let functions = kind.functions.iter().chain(kind.optional).copied();
    let functions: Vec<&str> = functions.filter(|name| chosen.operations.has(name)).collect();
    if kind.model == Model::Decree {
        return Some("a decree has no \"call\"; use \"propose\" or \"read\"".to_owned());
    }
    if !functions.contains(&function) {
        return Some(format!(
            "the workload {} has no function {function:?}, only {}; correct \"f\", or pass another --workload",
            chosen.name,
            functions.join(", ")
        ));
    }
    let is_pair = |values: &Vec<Value>| values.len() == 2 && values.iter().all(Value::is_u64);
    let (is_valid, wanted) = match function {
        _ if model_program::is_custom(kind.model) => return None,
        "write" | "append" => (operation.argument.is_u64(), "an \"argument\" such as 111"),
        "cas" => (
            operation.argument.as_array().is_some_and(is_pair),
            "an \"argument\" such as [111, 222]",
        ),
        _ => (operation.argument.is_null(), "no \"argument\""),
    };
    (!is_valid).then(|| format!("{function:?} takes {wanted}"))
}
