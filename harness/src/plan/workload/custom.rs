//! Workloads that a descriptor defines with `calls` and `model`.

use super::keys::Keys;
use super::{Argument, FinalOps, Kind, PlannedOperation, Workload, WorkloadOptions, operation_rng};
use crate::model_program;
use anyhow::{Result, ensure};
use checker::Model;
use descriptor::{Call, Draw, System};
use rand::RngExt;
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};
use std::ops::RangeInclusive;
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// Operations from this number on are probes and final operations. Clients repeat them, so their unique values
/// are filled in for each request.
pub const FIRST_UNNUMBERED: u64 = 1_000_000_000;
const FIRST_FINAL: u64 = 2 * FIRST_UNNUMBERED;

/// The next unique value of such an operation.
static NEXT_UNIQUE: AtomicU64 = AtomicU64::new(FIRST_UNNUMBERED + 1);

/// Stands for a unique value. No argument contains this table otherwise, because a descriptor draws it.
fn unique() -> Value {
    json!({ "unique": true })
}

/// An [`Argument::Unnumbered`] with a number that no other request has.
pub fn numbered(argument: &Value) -> Value {
    let (mut argument, unique) = (argument.clone(), unique());
    let number = NEXT_UNIQUE.fetch_add(1, Ordering::Relaxed);
    let mut parts = vec![&mut argument];
    while let Some(part) = parts.pop() {
        if *part == unique {
            *part = number.into();
            continue;
        }
        match part {
            Value::Array(items) => parts.extend(items),
            Value::Object(fields) => parts.extend(fields.values_mut()),
            _ => {}
        }
    }
    argument
}

/// The kind of a workload, if the descriptor gives it a model. The kind is never freed.
pub fn kind(workload: &str, system: &System) -> Result<Option<&'static Kind>> {
    let recipe = system.workloads.get(workload);
    let Some(custom) = recipe.and_then(|recipe| recipe.custom.as_ref()) else {
        return Ok(None);
    };
    let name = workload.split_once('/').map_or(workload, |(name, _)| name);
    ensure!(
        Kind::find(name).is_none(),
        "`{name}` is a built-in workload, which cannot have `model` and `calls`; choose another name"
    );
    ensure!(
        descriptor::is_plain_name(name),
        "the name of a workload consists of letters, digits, - and _"
    );
    let calls: &'static [Call] = custom.calls.clone().leak();
    let mut functions: Vec<&'static str> = Vec::new();
    for call in calls {
        if !functions.contains(&call.f.as_str()) {
            functions.push(&call.f);
        }
    }
    let operations = system.operations(workload)?;
    let returns_value = |f: &&str| *f == "read" || operations.as_ref().is_some_and(|it| it.returns_value(f));
    let returning: Vec<&'static str> = functions.iter().copied().filter(returns_value).collect();
    let model = model_program::of_workload(name, custom.model_command(&system.dir));
    let make = move |rng: ChaCha8Rng, keys: Keys, _: &WorkloadOptions<'_>| -> Arc<dyn Workload> {
        Arc::new(Custom {
            rng,
            keys,
            calls,
            model,
        })
    };
    Ok(Some(Box::leak(Box::new(Kind {
        name: name.to_owned().leak(),
        about: "defined by the descriptor",
        functions: functions.leak(),
        optional: &[],
        returning: returning.leak(),
        model,
        make: Box::leak(Box::new(make)),
    }))))
}

struct Custom {
    rng: ChaCha8Rng,
    keys: Keys,
    calls: &'static [Call],
    model: Model,
}

impl Custom {
    /// The calls that the model declares read-only. If it declares none, the usual names of reads count.
    fn reads(&self) -> Vec<&'static Call> {
        let declared = model_program::read_only(self.model);
        let is_read = |call: &&Call| {
            declared.contains(&call.f) || declared.is_empty() && history::functions::is_read_only(&call.f)
        };
        self.calls.iter().filter(is_read).collect()
    }

    /// Draws one of the calls that `accepts`, by their weights.
    fn draw(&self, number: u64, accepts: impl Fn(&Call) -> bool) -> Option<PlannedOperation> {
        let mut rng = operation_rng(&self.rng, number);
        let key = self.keys.pick(number, &mut rng);
        let calls = || self.calls.iter().filter(|call| accepts(call));
        let total: u64 = calls().map(Call::weight).sum();
        let (drawn, mut sum) = (rng.random_range(0..total.max(1)), 0);
        let call = calls().find(|call| {
            sum += call.weight();
            drawn < sum
        })?;
        Some(self.planned(call, key, number, &mut rng).movable(&mut rng))
    }

    /// The operation that shows the state of an object: a read, or else the first call. A read without an argument
    /// is the most likely to show the whole state.
    fn observe(&self, key: u64, number: u64) -> PlannedOperation {
        let reads = self.reads().into_iter();
        let read = reads.min_by_key(|call| (call.f != "read", call.argument.is_some()));
        let mut rng = operation_rng(&self.rng, number);
        self.planned(read.unwrap_or(&self.calls[0]), key, number, &mut rng)
    }

    fn planned(&self, call: &'static Call, key: u64, number: u64, rng: &mut ChaCha8Rng) -> PlannedOperation {
        let argument = call.argument.as_ref().map(|draw| value(draw, number, rng));
        let argument = argument.unwrap_or_default();
        let argument = if number < FIRST_UNNUMBERED {
            Argument::Fixed(argument)
        } else {
            Argument::Unnumbered(argument)
        };
        PlannedOperation {
            is_declared_read: Some(self.reads().iter().any(|read| read.f == call.f)),
            ..PlannedOperation::new(key, &call.f, argument)
        }
    }
}

/// The TOML parser limits the depth of the recursion.
fn value(draw: &Draw, number: u64, rng: &mut ChaCha8Rng) -> Value {
    match draw {
        Draw::Constant(constant) => constant.clone(),
        Draw::Unique if number >= FIRST_UNNUMBERED => unique(),
        Draw::Unique => Value::from(number + 1),
        Draw::Range(low, high) => Value::from(rng.random_range(*low..=*high)),
        Draw::OneOf(choices) => {
            let index = rng.random_range(0..choices.len());
            value(&choices[index], number, rng)
        }
        Draw::List(items) => Value::Array(items.iter().map(|item| value(item, number, rng)).collect()),
        Draw::Table(fields) => {
            let fields = fields
                .iter()
                .map(|(name, it)| (name.clone(), value(it, number, rng)));
            Value::Object(fields.collect())
        }
    }
}

impl Workload for Custom {
    fn operation(&self, number: u64) -> PlannedOperation {
        self.draw(number, |_| true).expect("a workload has calls")
    }

    fn update(&self, number: u64) -> Option<PlannedOperation> {
        let reads = self.reads();
        self.draw(number, |call| reads.iter().all(|read| read.f != call.f))
    }

    fn burst_ending_at(&self, number: u64) -> Option<u64> {
        self.keys.burst_ending_at(number)
    }

    fn keys(&self, operations: u64) -> RangeInclusive<u64> {
        self.keys.used_by_first(operations)
    }

    fn probe(&self, operations: u64, client: u64) -> PlannedOperation {
        self.observe(*self.keys(operations).end(), FIRST_UNNUMBERED + client)
    }

    fn final_ops(&self, key: u64) -> FinalOps {
        FinalOps::once(self.observe(key, FIRST_FINAL + key))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_final_operation_has_a_new_unique_value_in_each_request() {
        let text = "name = 'a'\ndescription = 'a'\nnode = { command = ['a'], ready.port = 1 }\n[workload.chat]\n\
                    model = ['m']\nclient = ['c']\ncalls = [{ f = 'say', argument = { ids = [7, { unique = true }] } }]";
        let kind = kind("chat", &System::parse(text, "a").unwrap()).unwrap().unwrap();
        let Argument::Unnumbered(argument) = kind.make(1, 12, 8, &|_| false).final_ops(1).operation.argument
        else {
            panic!("the argument is fixed");
        };
        let [first, second] = [numbered(&argument), numbered(&argument)];
        assert_eq!(first["ids"][0], 7);
        assert!(first["ids"][1].as_u64().unwrap() < second["ids"][1].as_u64().unwrap());
    }
}
