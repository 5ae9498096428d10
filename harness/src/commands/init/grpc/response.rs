//! Drafts the response rules of a function from the names in a schema.
//!
//! A wrong `ok` accuses a correct system, as a wrong `fail` does. So no rule is `fail`, and a response is `ok` only if each field that
//! may mean a refusal is unset. Without a field that confirms success, that is every field that is not known to be harmless.

use super::words::Words;
use prost_reflect::{Cardinality, EnumDescriptor, FieldDescriptor, Kind, MessageDescriptor};

/// Words of fields and enum values that report a refusal.
const REFUSAL: &str = "err* fail* redirect* reject* refus* denied wrong* not invalid retry exception moved busy \
     conflict* timeout timed unavailable abort*";
/// Words of flags and enum values that report success.
const SUCCESS: &str = "succe* ok okay accepted stored written committed applied done ack* granted completed";
/// Words of fields whose value is the outcome.
const OUTCOME: &str = "status code result ret rc response reply outcome";
/// Words of fields that a response has whatever its outcome.
const HARMLESS: &str = "header* meta* term revision* rev version* epoch index idx seq* time* ts ttl lease key* val value* \
     prev* old count size more found exist* created";
/// Words of fields that hold the result of a function, the likeliest first.
const RESULTS: [&str; 5] = [
    "val value* v",
    "data",
    "kv* pair entry item record",
    "result succe* ok",
    "response reply",
];
const FOUND: &str = "found exist* present has";
const ABSENT: &str = r#"{ is = "absent" }"#;
const PRESENT: &str = r#"{ is = "not-null" }"#;
/// Nested messages are examined to this depth.
const DEPTH_MAX: usize = 3;

/// The rules of a function.
#[derive(Default)]
pub struct Rules {
    /// The conditions for success: a pointer, and a value in TOML.
    conditions: Vec<(String, String)>,
    /// The conditions that apply only if no field confirms success.
    precautions: Vec<(String, String)>,
    is_confirmed: bool,
    /// The pointers of numbers that name a node. Their 0 may be unset, or a redirect to node 0.
    node_numbers: Vec<String>,
    /// Whether the function returns a result, and no field fits.
    pub lacks_result: bool,
    /// The pointers of fields for which the value that means success is unknown.
    undecided: Vec<String>,
    /// The condition for a missing key, if an enum has a value for it.
    not_found: Option<(String, String)>,
    /// The keys of each rule after its conditions, with a further condition.
    endings: Vec<(Option<(String, String)>, String)>,
}

impl Rules {
    pub fn draft(output: &MessageDescriptor, function: &str, has_result: bool) -> Rules {
        let result = has_result.then(|| find_result(output, "", 1)).flatten();
        let mut rules = Rules {
            lacks_result: has_result && result.is_none(),
            ..Rules::default()
        };
        rules.examine(output, "", result.as_ref().map(|it| it.0.as_str()), false);
        let precautions = std::mem::take(&mut rules.precautions);
        if rules.is_confirmed {
            rules.undecided.clear();
        } else {
            rules.conditions.extend(precautions);
            if rules
                .conditions
                .iter()
                .all(|it| rules.node_numbers.contains(&it.0))
            {
                rules.undecided.extend(rules.conditions.drain(..).map(|it| it.0));
            }
        }
        if has_result && matches!(function, "read" | "dequeue") {
            let empty = rules
                .not_found
                .take()
                .into_iter()
                .chain(emptiness(output, result.as_ref()));
            rules
                .endings
                .extend(empty.map(|it| (Some(it), ", empty = true".to_owned())));
        }
        // Without a location, a test refuses to start and asks for `value`.
        let value = result.map(|(at, field)| match field.kind() {
            Kind::String => format!(", value = {{ at = \"{at}\", encoding = \"text\" }}"),
            Kind::Bytes => format!(", value = {{ at = \"{at}\", encoding = \"base64\" }}"),
            _ => format!(", value = \"{at}\""),
        });
        rules.endings.push((None, value.unwrap_or_default()));
        rules
    }

    /// The fields that can make the outcome unknown.
    pub fn guarded_fields(&self) -> Vec<&str> {
        self.conditions.iter().map(|(at, _)| &at[1..]).collect()
    }

    pub fn undecided_fields(&self) -> Vec<&str> {
        self.undecided.iter().map(|at| &at[1..]).collect()
    }

    /// The key `answers`. An undecided field has a question mark.
    pub fn to_toml(&self) -> String {
        let mut text = "answers = [\n".to_owned();
        for (further, keys) in &self.endings {
            let is_replaced = |at: &String| further.as_ref().is_some_and(|it| it.0 == *at);
            let conditions = self
                .conditions
                .iter()
                .filter(|it| !is_replaced(&it.0))
                .chain(further);
            let conditions = conditions.map(|(at, value)| format!("\"{at}\" = {value}"));
            let gaps = self.undecided.iter().map(|at| format!("\"{at}\" = ?"));
            let conditions = match Vec::from_iter(conditions.chain(gaps)).join(", ") {
                all if all.is_empty() => all,
                all => format!("where = {{ {all} }}, "),
            };
            text += &format!("  {{ status = \"OK\", {conditions}outcome = \"ok\"{keys} }},\n");
        }
        text + "]\n"
    }

    /// In a harmless message, such as a header, only the fields for errors count.
    fn examine(&mut self, message: &MessageDescriptor, path: &str, result: Option<&str>, in_header: bool) {
        for field in message.fields().filter(|it| !it.is_map()) {
            let (at, name) = (format!("{path}/{}", field.name()), Words::of(field.name()));
            let is_refusal = name.has(REFUSAL) && !name.has(FOUND);
            let is_outcome = (name.has(OUTCOME) || name.has(SUCCESS)) && !name.ends_with(HARMLESS);
            let is_header = in_header || name.has("header* meta*");
            let is_harmless = !is_outcome && (in_header || is_harmless_name(&name));
            if !is_harmless
                && name.has("leader* redirect* primary master")
                && unset(&field, String::new()).1 == "0"
            {
                self.node_numbers.push(at.clone());
            }
            let has_result = result.is_some_and(|it| format!("{it}/").starts_with(&format!("{at}/")));
            let inner =
                plain_message(&field).filter(|_| !field.is_list() && at.matches('/').count() < DEPTH_MAX);
            match (field.kind(), inner) {
                (_, Some(inner)) if !is_refusal && (has_result || is_outcome || is_header) => {
                    if name.has(SUCCESS) {
                        self.confirm(at.clone(), PRESENT);
                    }
                    self.examine(&inner, &at, result, is_harmless);
                }
                _ if has_result => {}
                // The message is too deep to be examined, and may contain an error.
                (_, None)
                    if is_header && !is_refusal && !field.is_list() && plain_message(&field).is_some() =>
                {
                    self.precautions.push(unset(&field, at));
                }
                (Kind::Enum(values), _) if !field.is_list() && (!is_harmless || is_refusal) => {
                    self.examine_enum(&field, &values, at, is_refusal);
                }
                _ if is_refusal => self.conditions.push(unset(&field, at)),
                _ if is_harmless || name.has(FOUND) => {}
                _ if field.is_list() => self.precautions.push(unset(&field, at)),
                (Kind::Bool, _) if is_outcome || name.spells("isleader") => self.confirm(at, "true"),
                (Kind::Message(it), _) if is_outcome && it.name() == "BoolValue" => self.confirm(at, "true"),
                (Kind::Message(_), _) if name.has(SUCCESS) => self.confirm(at, PRESENT),
                (Kind::Bool, _) => self.undecided.push(at),
                (Kind::String | Kind::Bytes | Kind::Message(_), _) => {
                    self.precautions.push(unset(&field, at))
                }
                // A code of 0 means success, but a status of 0 may be either.
                _ if name.has("code") => self.conditions.push(unset(&field, at)),
                _ if is_outcome => self.undecided.push(at),
                _ => self.precautions.push(unset(&field, at)),
            }
        }
    }

    fn examine_enum(
        &mut self,
        field: &FieldDescriptor,
        values: &EnumDescriptor,
        at: String,
        is_refusal: bool,
    ) {
        let find = |test: fn(&Words) -> bool| values.values().find(|it| test(&Words::of(it.name())));
        // `ACCEPTED` may come before the commit, so any other word for success is safer.
        let success =
            find(|it| is_success(it) && !it.ends_with("accepted ack*")).or_else(|| find(is_success));
        let quoted = |name: &str| format!("\"{name}\"");
        if let Some(value) = find(|it| it.spells("nokey") || it.spells("nosuchkey") || is_not_found(it)) {
            self.not_found = Some((at.clone(), quoted(value.name())));
        }
        match success {
            // A refusal in another field may leave the enum at its default.
            Some(value) if value.number() == 0 && find(|it| it.has("leader redirect*")).is_none() => {
                self.conditions.push((at, quoted(value.name())));
            }
            Some(value) => self.confirm(at, &quoted(value.name())),
            None if is_refusal && Words::of(values.default_value().name()).ends_with("none unspecified") => {
                self.conditions.push(unset(field, at));
            }
            None => self.undecided.push(at),
        }
    }

    fn confirm(&mut self, at: String, value: &str) {
        self.conditions.push((at, value.to_owned()));
        self.is_confirmed = true;
    }
}

fn is_success(name: &Words) -> bool {
    name.ends_with(SUCCESS) && !name.has("not no") || name.spells("noerror")
}

fn is_harmless_name(name: &Words) -> bool {
    let is_hint = name.has("leader") && !name.has("term epoch");
    name.has(HARMLESS) && !is_hint || name.has("req* client") && name.ends_with("id")
}

/// Whether an enum value reports a missing key, and not a missing leader or log.
fn is_not_found(name: &Words) -> bool {
    let subject = name.before("not");
    (name.spells("notfound") || name.spells("notexist"))
        && (subject.count() == 0 || subject.ends_with("key value does err* status state code result"))
}

/// The message of a field, unless it is a well-known type, whose JSON need not have its fields.
fn plain_message(field: &FieldDescriptor) -> Option<MessageDescriptor> {
    let kind = field.kind();
    kind.as_message()
        .filter(|it| it.package_name() != "google.protobuf" && !it.is_map_entry())
        .cloned()
}

/// The condition that a field is not set.
fn unset(field: &FieldDescriptor, at: String) -> (String, String) {
    let value = match field.kind() {
        _ if field.is_list() => return (at + "/0", ABSENT.to_owned()),
        Kind::Message(_) => ABSENT,
        _ if field.supports_presence() && field.cardinality() != Cardinality::Required => ABSENT,
        Kind::Enum(values) => return (at, format!("\"{}\"", values.default_value().name())),
        Kind::Bool => "false",
        Kind::String | Kind::Bytes => "\"\"",
        Kind::Float | Kind::Double => "0.0",
        _ => "0",
    };
    (at, value.to_owned())
}

/// The pointer and the field of a function's result.
fn find_result(message: &MessageDescriptor, path: &str, depth: usize) -> Option<(String, FieldDescriptor)> {
    let mut candidates = RESULTS.iter().flat_map(|list| {
        message
            .fields()
            .filter(|it| Words::of(it.name()).has(list) && !Words::of(it.name()).has(REFUSAL))
    });
    candidates.find_map(|field| {
        let at = format!("{path}/{}", field.name());
        match (plain_message(&field), field.kind()) {
            (Some(_), _) if depth == DEPTH_MAX => None,
            (Some(inner), _) if field.is_list() => find_result(&inner, &format!("{at}/0"), depth + 1),
            (Some(inner), _) => find_result(&inner, &at, depth + 1),
            (None, Kind::Bool | Kind::Enum(_)) => None,
            _ if Words::of(field.name()).has("code status index") => None,
            _ => Some((at, field)),
        }
    })
}

/// The conditions under each of which a successful read has found nothing.
fn emptiness(
    output: &MessageDescriptor,
    result: Option<&(String, FieldDescriptor)>,
) -> Vec<(String, String)> {
    let is_flag =
        |it: &FieldDescriptor| it.kind() == Kind::Bool && !it.is_list() && Words::of(it.name()).has(FOUND);
    if let Some(flag) = output.fields().find(is_flag) {
        let is_negated = Words::of(flag.name()).has("not no");
        return vec![(format!("/{}", flag.name()), is_negated.to_string())];
    }
    let Some((at, field)) = result else {
        return Vec::new();
    };
    let is_nested = at.matches('/').count() > 1;
    let is_text = matches!(field.kind(), Kind::String | Kind::Bytes) && !field.is_list();
    let values = [
        (is_nested || field.supports_presence(), ABSENT),
        (is_text, "\"\""),
    ];
    values
        .into_iter()
        .filter(|(is_possible, _)| *is_possible)
        .map(|(_, value)| (at.clone(), value.to_owned()))
        .collect()
}
