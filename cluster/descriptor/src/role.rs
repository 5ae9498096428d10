//! Heterogeneous nodes: `[role.NAME]` for a group of nodes, and `[override.NODE]` for a single node.
//!
//! Both take the keys of `[node]`. A role inherits from `[node]`, and an override inherits from the node's
//! role. The tables are merged before deserialization, so an error in an inherited key points at the original
//! definition.

use crate::error::{Invalid, invalid};
use crate::node_names::NodeNames;
use crate::{NodeRecipe, ROLE_NAMES, check_node_name};
use schemars::{JsonSchema, Schema, SchemaGenerator};
use serde::Deserialize;
use serde_json::json;
use std::borrow::Cow;
use toml::Spanned;
use toml::de::{DeTable, DeValue};

/// The keys of a role that `[node]` does not have.
const ROLE_KEYS: [&str; 3] = ["nodes", "serves_clients", "votes"];

/// The keys of `[node]` that describe the whole cluster.
const CLUSTER_KEYS: [&str; 10] = [
    "agreement",
    "aliases",
    "database",
    "directory_sync",
    "localhost",
    "login",
    "member",
    "primary",
    "tls",
    "version",
];

/// List keys that append to the inherited list. All other lists replace it.
const EXTENDING_KEYS: [&str; 2] = ["args", "file"];

/// A group of nodes that run the same program, such as the acceptors of Paxos.
#[derive(Debug, Clone, Deserialize)]
#[serde(expecting = "a table")]
pub struct Role {
    pub(crate) nodes: NodeNames,
    #[serde(default)]
    serves_clients: Served,
    /// Whether the system needs a majority of these nodes. Otherwise one of them is enough.
    #[serde(default = "yes")]
    pub votes: bool,
    pub(crate) node: NodeRecipe,
    /// Offset in the descriptor, which determines the order of the roles.
    #[serde(skip)]
    pub(crate) position: usize,
}

/// The requests that clients send to the nodes of a role.
#[derive(Debug, Clone, Deserialize)]
#[serde(
    untagged,
    expecting = "expected true, false, or a list of functions such as [\"read\"]"
)]
enum Served {
    All(bool),
    Functions(Vec<String>),
}

impl Default for Served {
    fn default() -> Served {
        Served::All(true)
    }
}

impl Role {
    /// Whether clients send any requests to these nodes.
    pub fn serves_clients(&self) -> bool {
        match &self.serves_clients {
            Served::All(serves) => *serves,
            Served::Functions(functions) => !functions.is_empty(),
        }
    }

    /// The only functions that these nodes serve, if the role lists them.
    pub fn functions(&self) -> Option<&[String]> {
        match &self.serves_clients {
            Served::All(_) => None,
            Served::Functions(functions) => Some(functions),
        }
    }
}

fn yes() -> bool {
    true
}

impl JsonSchema for Role {
    fn schema_name() -> Cow<'static, str> {
        "Role".into()
    }

    fn json_schema(generator: &mut SchemaGenerator) -> Schema {
        let mut schema = NodeRecipe::json_schema(generator);
        let flag =
            |description: &str| json!({"description": description, "type": "boolean", "default": true});
        let nodes = generator.subschema_for::<NodeNames>().to_value();
        if let Some(keys) = schema.get_mut("properties").and_then(|keys| keys.as_object_mut()) {
            keys.retain(|key, _| !CLUSTER_KEYS.contains(&key.as_str()));
            keys.insert("nodes".into(), nodes);
            keys.insert(
                "serves_clients".into(),
                json!({
                    "description": "Whether clients send requests to these nodes, or the only functions that \
                                    they call there.",
                    "anyOf": [{"type": "boolean"}, {"type": "array", "items": {"type": "string"}}],
                    "default": true,
                }),
            );
            keys.insert(
                "votes".into(),
                flag("Whether the system needs a majority of these nodes."),
            );
        }
        schema.insert(
            "description".into(),
            "A group of nodes that run the same program.".into(),
        );
        schema.insert("required".into(), json!(["nodes"]));
        schema
    }
}

/// An error with its byte offset.
type Located = (usize, String);

/// Adds the inherited keys to all roles and overrides, and moves each role's node keys to a `node` subtable.
/// If there are roles, removes `[node]`, because it may be incomplete. Returns the byte offset of each role.
///
/// Values of the wrong type are left for the deserializer to report.
pub(crate) fn complete(descriptor: &mut DeTable<'_>) -> Result<Vec<(String, usize)>, Located> {
    let base = descriptor.get("node").and_then(|node| node.get_ref().as_table());
    let base = base.cloned().unwrap_or_default();
    let mut roles = Vec::new();
    for (name, position, role) in tables(descriptor, "role") {
        check_role_name(&name).map_err(|reason| (position, reason.0))?;
        let own: Vec<_> = ROLE_KEYS
            .iter()
            .filter_map(|key| role.remove_entry(*key))
            .collect();
        let node = merge(&base, role)?;
        *role = own.into_iter().collect();
        let span = position..position;
        let key = Spanned::new(span.clone(), "node".into());
        role.insert(key, Spanned::new(span, DeValue::Table(node.clone())));
        roles.push((name, position, role.get("nodes").cloned(), node));
    }
    for (name, position, table) in tables(descriptor, "override") {
        let role = roles
            .iter()
            .find(|(role, _, nodes, _)| has_node(role, nodes.as_ref(), &name));
        if role.is_none() && !roles.is_empty() {
            return Err((
                position,
                format!("override.{name}: no role has a node of this name"),
            ));
        }
        *table = merge(role.map_or(&base, |(.., node)| node), table)?;
    }
    if !roles.is_empty() {
        descriptor.remove("node");
    }
    Ok(roles
        .into_iter()
        .map(|(name, position, ..)| (name, position))
        .collect())
}

/// The subtables of a table, with their names and offsets.
fn tables<'a, 'i>(descriptor: &'a mut DeTable<'i>, key: &str) -> Vec<(String, usize, &'a mut DeTable<'i>)> {
    let Some(DeValue::Table(table)) = descriptor.get_mut(key).map(Spanned::get_mut) else {
        return Vec::new();
    };
    let subtables = table
        .iter_mut()
        .filter_map(|(name, value)| match value.get_mut() {
            DeValue::Table(table) => Some((name.get_ref().to_string(), name.span().start, table)),
            _ => None,
        });
    subtables.collect()
}

fn check_role_name(name: &str) -> Result<(), Invalid> {
    check_node_name(name).map_err(|reason| invalid!("role {name:?} names its nodes, and {reason}"))?;
    if ROLE_NAMES.contains(&name) || name == "client" {
        Err(invalid!(
            "{name} has a special meaning in faults; rename the role"
        ))
    } else {
        Ok(())
    }
}

/// Whether `node` is in the role's list of names, or has the form of the role's generated names.
fn has_node(role: &str, nodes: Option<&Spanned<DeValue<'_>>>, node: &str) -> bool {
    match nodes.and_then(|nodes| nodes.get_ref().as_array()) {
        Some(names) => names.iter().any(|name| name.get_ref().as_str() == Some(node)),
        None => node
            .strip_prefix(role)
            .is_some_and(|number| number.parse::<u8>().is_ok()),
    }
}

/// The keys of `base`, replaced or extended by `own`.
fn merge<'i>(base: &DeTable<'i>, own: &DeTable<'i>) -> Result<DeTable<'i>, Located> {
    let mut merged = base.clone();
    for (key, value) in own.iter() {
        let name: &str = key.get_ref();
        if CLUSTER_KEYS.contains(&name) {
            let reason = format!("`{name}` applies to the whole cluster; move it to [node]");
            return Err((key.span().start, reason));
        }
        match (merged.get_mut(name).map(Spanned::get_mut), value.get_ref()) {
            (Some(DeValue::Table(env)), DeValue::Table(more)) if name == "env" => env.extend(more.clone()),
            (Some(DeValue::Array(list)), DeValue::Array(more)) if EXTENDING_KEYS.contains(&name) => {
                more.iter().for_each(|element| list.push(element.clone()));
            }
            _ => drop(merged.insert(key.clone(), value.clone())),
        }
    }
    Ok(merged)
}
