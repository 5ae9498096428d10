//! Workload variants: `[workload."register/stale"]` inherits, field by field, everything from
//! `[workload.register]` that it does not define itself.
//!
//! There are two exceptions, because another request has other responses, and may go to other nodes. A
//! function that defines its own request inherits nothing. A variant that defines requests or a client does
//! not inherit `served_by`.
//!
//! In the same way, the function `watch-all` inherits from `watch`.
//!
//! The tables are merged before deserialization. A variant can therefore consist of a single field, and an
//! error in an inherited field points at the original definition.

use crate::workload::{WATCH, WATCH_ALL};
use toml::Spanned;
use toml::de::{DeTable, DeValue};

/// Workload fields that replace all function tables.
const CLIENT_FIELDS: [&str; 2] = ["client", "functions"];

/// The fields that define a function's request, one per protocol.
const REQUEST_FIELDS: [&str; 7] = ["url", "grpc", "command", "sql", "send", "args", "log"];

/// Adds the inherited fields to every variant in a descriptor. Values of the wrong type are left for the
/// deserializer to report.
pub fn complete(descriptor: &mut DeTable<'_>) {
    let Some(workloads) = descriptor.get_mut("workload") else {
        return;
    };
    let DeValue::Table(workloads) = workloads.get_mut() else {
        return;
    };
    for (_, workload) in workloads.iter_mut() {
        if let DeValue::Table(workload) = workload.get_mut() {
            complete_watch_all(workload);
        }
    }
    let originals = workloads.clone();
    for (name, variant) in workloads.iter_mut() {
        let base = name.get_ref().split_once('/').map(|(base, _)| base);
        let base = base.and_then(|base| originals.get(base));
        let base = base.map(Spanned::get_ref);
        if let (Some(DeValue::Table(base)), DeValue::Table(variant)) = (base, variant.get_mut()) {
            complete_workload(variant, base);
        }
    }
}

fn complete_workload<'i>(variant: &mut DeTable<'i>, base: &DeTable<'i>) {
    // A client program replaces all functions, and functions replace the program.
    let has_client = variant.contains_key("client");
    let has_functions = variant
        .iter()
        .any(|(name, value)| is_function(name.get_ref(), value.get_ref()));
    let has_requests = variant.values().any(|value| match value.get_ref() {
        DeValue::Table(function) => has_request(function),
        _ => false,
    });
    for (name, value) in base.iter() {
        let field: &str = name.get_ref();
        if let Some(own) = variant.get_mut(field) {
            if let (DeValue::Table(own), DeValue::Table(inherited)) = (own.get_mut(), value.get_ref()) {
                complete_function(own, inherited);
            }
            continue;
        }
        let is_replaced = match field {
            "served_by" => has_client || has_requests,
            _ if CLIENT_FIELDS.contains(&field) => has_functions,
            _ => has_client && is_function(field, value.get_ref()),
        };
        if !is_replaced {
            variant.insert(name.clone(), value.clone());
        }
    }
}

/// Lets `watch-all` inherit from `watch`, because the two usually differ only in the request.
fn complete_watch_all(workload: &mut DeTable<'_>) {
    let Some(DeValue::Table(one)) = workload.get(WATCH).map(|one| one.get_ref().clone()) else {
        return;
    };
    if let Some(all) = workload.get_mut(WATCH_ALL)
        && let DeValue::Table(all) = all.get_mut()
    {
        complete_function(all, &one);
    }
}

fn complete_function<'i>(variant: &mut DeTable<'i>, base: &DeTable<'i>) {
    if has_request(variant) {
        return;
    }
    // A GET must not inherit the body of a POST.
    let method = |function: &DeTable<'_>| {
        let method = function.get("method")?.get_ref().as_str()?;
        Some(method.to_owned())
    };
    let has_other_method = variant.contains_key("method") && method(variant) != method(base);
    for (name, value) in base.iter() {
        let field: &str = name.get_ref();
        let is_replaced = has_other_method && ["body", "steps"].contains(&field);
        if !variant.contains_key(field) && !is_replaced {
            variant.insert(name.clone(), value.clone());
        }
    }
}

fn has_request(function: &DeTable<'_>) -> bool {
    REQUEST_FIELDS.iter().any(|field| function.contains_key(*field))
}

fn is_function(field: &str, value: &DeValue<'_>) -> bool {
    field != "peers" && matches!(value, DeValue::Table(_))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The fields of a function after inheritance, or the fields of the workload if `function` is `None`.
    fn fields(descriptor: &str, workload: &str, function: Option<&str>) -> Vec<String> {
        let mut document = DeTable::parse(descriptor).unwrap().into_inner();
        complete(&mut document);
        let workloads = document["workload"].get_ref();
        let table = workloads.get(workload).unwrap().get_ref();
        let table = match function {
            Some(function) => table.get(function).unwrap().get_ref(),
            None => table,
        };
        let DeValue::Table(table) = table else {
            panic!("{table:?}")
        };
        let mut fields = Vec::new();
        for (name, value) in table {
            let name: &str = name.get_ref();
            fields.push(match value.get_ref().as_str() {
                Some(text) => format!("{name}={text}"),
                None => name.to_owned(),
            });
        }
        fields.sort();
        fields
    }

    const HTTP: &str = r#"
[workload.register]
served_by = "primary"
[workload.register.read]
method = "POST"
url = "u"
body = "b"
answers = []
[workload.register.write]
method = "PUT"
"#;

    #[test]
    fn a_variant_inherits_fields_that_it_does_not_define() {
        let text = format!("{HTTP}[workload.\"register/stale\".read]\nbody = \"c\"\n");
        assert_eq!(
            fields(&text, "register/stale", Some("read")),
            ["answers", "body=c", "method=POST", "url=u"]
        );
        assert_eq!(
            fields(&text, "register/stale", None),
            ["read", "served_by=primary", "write"]
        );
        let text = format!("{HTTP}[workload.\"register/x\"]\nserved_by = \"every-node\"\n");
        assert_eq!(
            fields(&text, "register/x", None),
            ["read", "served_by=every-node", "write"]
        );
    }

    #[test]
    fn a_function_that_defines_a_request_inherits_nothing() {
        for request in ["sql = \"s\"", "url = \"v\"", "command = \"c\""] {
            let text = format!("{HTTP}[workload.\"register/x\".read]\n{request}\n");
            let own = request.replace(['"', ' '], "");
            assert_eq!(fields(&text, "register/x", Some("read")), [own]);
            assert_eq!(fields(&text, "register/x", None), ["read", "write"]);
        }
    }

    #[test]
    fn changing_the_method_drops_the_inherited_body() {
        let text = format!("{HTTP}[workload.\"register/x\".read]\nmethod = \"GET\"\n");
        assert_eq!(
            fields(&text, "register/x", Some("read")),
            ["answers", "method=GET", "url=u"]
        );
    }

    #[test]
    fn a_client_program_and_functions_replace_each_other() {
        let text = format!("{HTTP}[workload.\"register/x\"]\nclient = \"c\"\n");
        assert_eq!(fields(&text, "register/x", None), ["client=c"]);
        let client = "[workload.set]\nclient = \"c\"\nfunctions = []\n[workload.\"set/a\"]\n[workload.\"set/b\".read]\n";
        assert_eq!(fields(client, "set/a", None), ["client=c", "functions"]);
        assert_eq!(fields(client, "set/b", None), ["read"]);
    }

    #[test]
    fn a_variant_without_a_base_workload_is_unchanged() {
        let text = "[workload.\"register/x\".read]\nurl = \"u\"\n";
        assert_eq!(fields(text, "register/x", Some("read")), ["url=u"]);
    }
}
