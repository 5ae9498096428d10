//! Guesses the method and the body of a function from the names in a schema.

use super::words::Words;
use prost_reflect::{FieldDescriptor, Kind, MessageDescriptor, MethodDescriptor};

/// Words of methods that take any command.
const GENERAL: &str = "client* command* exec* submit* apply propos* request operat* serve*";
/// Words of methods that nodes call, or that concern the cluster.
const INTERNAL: &str = "vote* entries leader* snapshot* heartbeat* replicat* status member* prepare* accept* peer* \
     node* log logs";
/// Words of methods that remove or change data.
const DESTRUCTIVE: &str = "delete del remove clear reset";
/// Words that make a `Get` an update, as in `GetAndTouch` or `GetNextId`.
const UPDATES: &str = "set put write update insert create add append incr* decr* cas swap and or next new lock lease \
     acquire pop take";
/// Words of updates that may succeed without storing their value.
const CONDITIONAL: &str = "if nx xx absent cond* compare cas";
/// Words of updates that combine their argument with the old value.
const CUMULATIVE: &str = "append incr* decr* merge";
/// Words of reads that may be stale on purpose.
const WEAK: &str = "local* stale eventual* cached dirty";
const COMMAND_FIELDS: &str = "command* cmd request query op operation action";
const KEY_FIELDS: &str = "key* k";
const VALUE_FIELDS: &str = "val value* newval* v data";

/// The usual names of a function, the most usual first.
fn verbs(function: &str) -> &str {
    match function {
        "read" => "get getval* getkey read query range lookup fetch retrieve learn",
        "write" => "set setval* setkey put putval* write store update insert",
        "cas" => "cas compare swap txn",
        "acquire" => "acquire lock",
        "release" => "release unlock",
        "enqueue" => "enqueue push",
        "dequeue" => "dequeue pop",
        _ => function,
    }
}

/// Higher for a likelier method. `None` if the method may do something else, in particular if a read may be an update.
pub fn fitness(method: &MethodDescriptor, function: &str) -> Option<i32> {
    let (name, input) = (Words::of(method.name()), method.input());
    let has_field = |list| input.fields().any(|field| Words::of(field.name()).has(list));
    let has_verb = name.has(verbs(function));
    let names_function = Body::draft(&input, function).names_function;
    let is_possible = if function == "read" {
        // The acceptors of a Paxos call `Learn` with a value.
        let is_lesson = name.has("learn") && has_field(VALUE_FIELDS);
        (has_verb && !is_lesson || names_function) && !name.has(UPDATES)
    } else if function == "write" && (name.has(CONDITIONAL) || name.has(CUMULATIVE) && !has_verb) {
        false
    } else {
        has_verb || !name.has(verbs("read"))
    };
    let signs = [
        (has_verb, 4),
        (has_verb && name.count() == 1, 1),
        (has_field(KEY_FIELDS), 3),
        (name.has(GENERAL), 2),
        (names_function, 1),
        (name.has(WEAK), -2),
        (name.has(INTERNAL), -5),
    ];
    let sum = signs
        .into_iter()
        .filter_map(|(holds, weight)| holds.then_some(weight))
        .sum();
    (is_possible && !name.has(DESTRUCTIVE) && sum > 0).then_some(sum)
}

pub struct Body {
    pub json: String,
    /// Whether the body selects the function, with an enum, a `oneof` or a command.
    names_function: bool,
}

impl Body {
    pub fn draft(input: &MessageDescriptor, function: &str) -> Body {
        let mut names_function = false;
        let json = object(input, function, true, &mut names_function);
        Body { json, names_function }
    }
}

fn object(
    input: &MessageDescriptor,
    function: &str,
    is_outermost: bool,
    names_function: &mut bool,
) -> String {
    let has_key = input
        .fields()
        .any(|field| Words::of(field.name()).has(KEY_FIELDS));
    let arguments = match function {
        _ if history::functions::has_no_argument(function) => "",
        "cas" => " {old} {new}",
        _ => " {value}",
    };
    let verb = verbs(function)
        .split(' ')
        .next()
        .unwrap_or(function)
        .to_uppercase();
    let mut value = |field: &FieldDescriptor| {
        let name = Words::of(field.name());
        let text = match field.kind() {
            _ if field.is_list() || field.is_map() => return None,
            Kind::Message(inner)
                if is_outermost
                    && (!has_key || name.has(KEY_FIELDS) || name.has(VALUE_FIELDS))
                    && inner.package_name() != "google.protobuf" =>
            {
                let is_choice = field.containing_oneof().is_some_and(|it| !it.is_synthetic());
                if is_choice && !name.has(verbs(function)) {
                    return None;
                }
                *names_function |= is_choice;
                return Some(object(&inner, function, false, names_function));
            }
            Kind::Message(_) | Kind::Bool => return None,
            Kind::Enum(values) => {
                let named = values
                    .values()
                    .filter(|it| Words::of(it.name()).has(verbs(function)));
                let plainest = named.min_by_key(|it| it.name().len())?;
                *names_function = true;
                plainest.name().to_owned()
            }
            _ if name.has(KEY_FIELDS) => "{key}".to_owned(),
            _ if function == "cas" && name.has("old* expect* prev*") => "{old}".to_owned(),
            _ if function == "cas" && (name.has("new") || name.has(VALUE_FIELDS)) => "{new}".to_owned(),
            _ if name.has(VALUE_FIELDS) && !arguments.is_empty() => "{value}".to_owned(),
            _ if name.spells("clientid") => "{client}".to_owned(),
            _ if name.has("seq* serial") || name.has("req* command") && name.has("id") => {
                "{request}".to_owned()
            }
            Kind::String | Kind::Bytes if name.has(COMMAND_FIELDS) => {
                *names_function = true;
                if has_key {
                    verb.clone()
                } else {
                    format!("{verb} {{key}}{arguments}")
                }
            }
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
