//! Declares the model `echo`.

use crate::model::anomalies::Anomalies;
use crate::model::{Definition, Inference};
use crate::verdict::kind::declare_kinds;
use crate::{Capability, Family};

pub(crate) static ECHO: Definition = Definition {
    names: &["echo"],
    about: "echo returns its input",
    noun: "service",
    property: "echoed",
    capabilities: &[Capability::Anomalies],
    functions: Some(&["echo"]),
    kinds: &[kinds::ALL],
    inference: Inference::ByFunction(&["echo"]),
    ..Definition::new(&Anomalies {
        find: |task| Ok(super::anomalies(task.history).into()),
        response_problem: |_, _| None,
    })
};

declare_kinds! {
    CHANGED: "echo.changed", Family::WRONG_RESULT, titled("an echo differs from its request");
    MISSING: "echo.missing", Family::LOST_ELEMENT, titled("a request has no echo");
}
