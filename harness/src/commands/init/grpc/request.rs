//! Guesses the method, the body and the response rules of a function from the names in a schema.
//!
//! No rule of an update is `fail`, because a wrong `fail` would make the verdict wrong.

use descriptor::proto::method_name;
use prost_reflect::{FieldDescriptor, Kind, MessageDescriptor, MethodDescriptor};

/// Parts of the names of methods that take any command.
const GENERAL: [&str; 6] = ["client", "command", "execute", "submit", "apply", "propose"];
/// Parts of the names of methods that nodes call, or that concern the cluster.
const INTERNAL: [&str; 9] = [
    "vote",
    "entries",
    "leader",
    "snapshot",
    "heartbeat",
    "replicat",
    "status",
    "member",
    "prepare",
];
const COMMAND_FIELDS: [&str; 5] = ["command", "cmd", "request", "query", "op"];

fn has_any(name: &str, parts: &[&str]) -> bool {
    parts.iter().any(|part| name.to_lowercase().contains(part))
}

/// The usual names of a function, the most usual first.
fn verbs(function: &str) -> Vec<&str> {
    match function {
        "read" => vec!["get", "read", "query", "range", "lookup", "learn"],
        "write" => vec!["set", "put", "write", "store", "update"],
        "cas" => vec!["cas", "compare", "swap", "txn"],
        _ => vec![function],
    }
}

/// Higher for a likelier method.
pub fn fitness(method: &MethodDescriptor, function: &str) -> i32 {
    let name = method.name();
    let signs = [
        (has_any(name, &verbs(function)), 4),
        (verbs(function).contains(&name.to_lowercase().as_str()), 1),
        (
            method
                .input()
                .fields()
                .any(|field| has_any(field.name(), &["key"])),
            3,
        ),
        (has_any(name, &GENERAL), 2),
        (has_any(name, &INTERNAL), -5),
    ];
    signs
        .into_iter()
        .filter_map(|(holds, weight)| holds.then_some(weight))
        .sum()
}

/// The keys of a function's table.
pub fn table(method: &MethodDescriptor, function: &str, has_result: bool) -> String {
    let rules = rules(&method.output(), function, has_result);
    let rules = String::from_iter(
        rules
            .iter()
            .map(|rule| format!("  {{ status = \"OK\", {rule} }},\n")),
    );
    format!(
        "grpc = \"{}\"\nbody = '{}'\nanswers = [\n{rules}]\n",
        method_name(method),
        body(&method.input(), function, true)
    )
}

fn body(input: &MessageDescriptor, function: &str, is_outermost: bool) -> String {
    let has_key = input.fields().any(|field| has_any(field.name(), &["key"]));
    let arguments = match function {
        _ if history::functions::has_no_argument(function) => "",
        "cas" => " {old} {new}",
        _ => " {value}",
    };
    let verb = verbs(function)[0].to_uppercase();
    let value = |field: &FieldDescriptor| {
        let is = |parts: &[&str]| has_any(field.name(), parts);
        let text = match field.kind() {
            _ if field.is_list() || field.is_map() => return None,
            Kind::Message(inner) if is_outermost && !has_key && inner.package_name() != "google.protobuf" => {
                let is_other_choice = field.containing_oneof().is_some() && !is(&verbs(function));
                return (!is_other_choice).then(|| body(&inner, function, false));
            }
            Kind::Message(_) | Kind::Bool => return None,
            Kind::Enum(values) => values
                .values()
                .find(|it| has_any(it.name(), &verbs(function)))?
                .name()
                .to_owned(),
            _ if is(&["key"]) => "{key}".to_owned(),
            _ if function == "cas" && is(&["old", "expect", "prev"]) => "{old}".to_owned(),
            _ if function == "cas" && is(&["new", "val"]) => "{new}".to_owned(),
            _ if is(&["val", "data"]) && !arguments.is_empty() => "{value}".to_owned(),
            _ if is(&["client"]) && is(&["id"]) => "{client}".to_owned(),
            _ if is(&["seq"]) || is(&["req", "command"]) && is(&["id"]) => "{request}".to_owned(),
            Kind::String if is(&COMMAND_FIELDS) && has_key => verb.clone(),
            Kind::String | Kind::Bytes if is(&COMMAND_FIELDS) => format!("{verb} {{key}}{arguments}"),
            _ => return None,
        };
        Some(match field.kind() {
            Kind::Bytes => format!("\"{{base64({text})}}\""),
            Kind::String | Kind::Enum(_) => format!("\"{text}\""),
            _ => text,
        })
    };
    let members = input
        .fields()
        .filter_map(|field| Some(format!("\"{}\": {}", field.name(), value(&field)?)));
    format!("{{{}}}", Vec::from_iter(members).join(", "))
}

fn rules(output: &MessageDescriptor, function: &str, has_result: bool) -> Vec<String> {
    let singles = || output.fields().filter(|field| !field.is_list());
    let flag = |parts: &[&str]| {
        singles()
            .find(|it| it.kind() == Kind::Bool && has_any(it.name(), parts) && !has_any(it.name(), &["not"]))
    };
    let rule = |conditions: &[&Option<String>], outcome: &str| match Vec::from_iter(
        conditions.iter().filter_map(|it| it.as_deref()),
    )
    .join(", ")
    {
        all if all.is_empty() => format!("outcome = {outcome}"),
        all => format!("where = {{ {all} }}, outcome = {outcome}"),
    };
    let condition = |field: FieldDescriptor, value: &str| format!("\"/{}\" = {value}", field.name());
    let error = singles()
        .find(|it| it.kind() == Kind::String && !it.supports_presence() && has_any(it.name(), &["err"]));
    let success = flag(&["succe", "ok", "status", "result", "accepted"]).map(|it| condition(it, "true"));
    let success = success.or_else(|| Some(condition(error?, "\"\"")));
    let mut rules = Vec::new();
    if has_result {
        let named = |part| singles().find(|it| it.kind() != Kind::Bool && has_any(it.name(), &[part]));
        let result = ["val", "data", "result", "response"].into_iter().find_map(named);
        let text = result
            .clone()
            .filter(|it| matches!(it.kind(), Kind::String | Kind::Bytes));
        let empty = flag(&["found", "exist"])
            .map(|it| condition(it, "false"))
            .or_else(|| Some(condition(text?, "\"\"")));
        if empty.is_some() && matches!(function, "read" | "dequeue") {
            rules.push(rule(&[&success, &empty], "\"ok\", empty = true"));
        }
        let location = result.map(|field| match (field.name(), field.kind()) {
            (name, Kind::String) => format!("{{ at = \"/{name}\", encoding = \"text\" }}"),
            (name, Kind::Bytes) => format!("{{ at = \"/{name}\", encoding = \"base64\" }}"),
            (name, _) => format!("\"/{name}\""),
        });
        // Without a location, a test refuses to start and asks for `value`.
        let value = location.map(|it| format!(", value = {it}")).unwrap_or_default();
        rules.push(rule(&[&success], &format!("\"ok\"{value}")));
    } else {
        rules.push(rule(&[&success], "\"ok\""));
    }
    if success.is_some() {
        rules.push(rule(
            &[],
            if function == "read" {
                "\"fail\""
            } else {
                "\"info\""
            },
        ));
    }
    rules
}
