//! Workloads for descriptors without a client program: HTTP requests, commands in RESP (the Redis protocol),
//! or SQL statements. They are a starting point, which the user adapts to the system.

use crate::plan::workload::{self, Kind};
use anyhow::{Result, bail};
use descriptor::compose::Protocol;

/// The requests for the example server.
const EXAMPLE_HTTP: &str = include_str!("../../../templates/lang/http.toml");
/// The Redis commands of all workloads that Redis supports, with one paragraph per function.
const REDIS_COMMANDS: &str = include_str!("../../../templates/lang/resp.toml");
/// The SQL statements of the workloads that need only simple statements, with one paragraph per function.
const SQL_STATEMENTS: &str = include_str!("../../../templates/lang/sql.toml");
/// The statements for MySQL, where `key` is a reserved word.
const MYSQL_STATEMENTS: &str = include_str!("../../../templates/lang/mysql.toml");

/// The tables of the SQL statements, for `[node.database]`.
const SQL_TABLES: &str = r#"setup = [
  "CREATE TABLE registers (key bigint PRIMARY KEY, value int)",
  "CREATE TABLE pairs (key bigint, register text, value int, PRIMARY KEY (key, register))",
  "CREATE TABLE elements (key bigint, element int, PRIMARY KEY (key, element))",
  "CREATE TABLE lists (key bigint PRIMARY KEY, elements jsonb)",
]"#;
const MYSQL_TABLES: &str = r#"setup = [
  "CREATE TABLE registers (id bigint PRIMARY KEY, value int)",
  "CREATE TABLE pairs (id bigint, register varchar(9), value int, PRIMARY KEY (id, register))",
  "CREATE TABLE elements (id bigint, element int, PRIMARY KEY (id, element))",
  "CREATE TABLE lists (id bigint PRIMARY KEY, elements mediumtext)",
]"#;

/// Returns the tables that the statements for this protocol use, if any.
pub fn tables(protocol: Protocol) -> Option<&'static str> {
    match protocol {
        Protocol::Http | Protocol::Resp => None,
        Protocol::Sql => Some(SQL_TABLES),
        Protocol::MySql => Some(MYSQL_TABLES),
    }
}

/// Returns the workloads of the example: the example server for HTTP, or Redis.
pub fn example(protocol: Protocol) -> Result<String> {
    match protocol {
        Protocol::Http => Ok(EXAMPLE_HTTP.to_owned()),
        Protocol::Resp => resp("register", "6379"),
        Protocol::Sql => Ok(SQL_STATEMENTS.to_owned()),
        Protocol::MySql => Ok(MYSQL_STATEMENTS.to_owned()),
    }
}

/// Returns a workload for a system that listens on `port`.
///
/// # Errors
/// If there are no Redis commands or simple SQL statements for the workload.
pub fn workload(protocol: Protocol, name: &str, port: &str) -> Result<String> {
    match protocol {
        Protocol::Http => Ok(http(name, port)),
        Protocol::Resp => resp(name, port),
        Protocol::Sql => select(SQL_STATEMENTS, name, "--lang sql has no statements"),
        Protocol::MySql => select(MYSQL_STATEMENTS, name, "--lang sql has no statements"),
    }
}

const HTTP_HEADER: &str = "\
# Replace these made-up URLs and bodies with those of your system. `value` is a JSON pointer to the result in the
# response. A response that matches no rule has an unknown outcome.
#
# Use \"fail\" only if an update had no effect and never will, for example because the server rejected the request.
# 408, 425, 429, 499 and 5xx do not qualify: gateways also return them for requests that were carried out. 409 and 412
# mean that the condition of a conditional update did not hold. If a status of a cas always means that the key had
# another value, give it the outcome \"mismatch\", which the checker verifies.
";

/// A subscription to the changes of a key. The response has one JSON document per line.
const SUBSCRIPTION: &str = r#"
# The response is a stream. {from} is the first revision that the client subscribes to, or 0 for changes
# from now on. Add `revision = "/revision"` to the answers of updates if they return theirs.
[workload.watch.watch]
method = "GET"
url = "http://{ip}:PORT/watch/{key}?from={from}"
events = [
  { where = { "/type" = "deleted" }, event = "delete", revision = "/revision" },
  { where = { "/type" = "changed" }, event = "write", value = "/value", revision = "/revision" },
]
"#;

/// Statuses of updates that a server rejects before doing anything.
const REJECTED: [u16; 8] = [400, 401, 403, 404, 405, 413, 415, 422];
/// Statuses for a condition that did not hold. For unconditional updates they prove nothing: a
/// gateway may have sent the request twice, and the second attempt conflicted with the first.
const CONDITION_FAILED: [u16; 2] = [409, 412];

/// Generates a request for each function of a workload. The user has to replace the URLs and
/// bodies.
fn http(name: &str, port: &str) -> String {
    let mut text = HTTP_HEADER.to_owned();
    for kind in workload::ALL.iter().filter(|kind| kind.name == name) {
        for function in kind.functions {
            text += &request(kind, function, port);
        }
        if kind.name == "watch" {
            text += &SUBSCRIPTION.replace("PORT", port);
        }
    }
    text
}

fn request(kind: &Kind, function: &str, port: &str) -> String {
    let body = match function {
        _ if history::functions::has_no_argument(function) => "",
        "cas" => "body = '{\"old\": {old}, \"new\": {new}}'\n",
        _ => "body = '{\"value\": {value}}'\n",
    };
    let headers = if body.is_empty() {
        ""
    } else {
        "headers = { content-type = \"application/json\" }\n"
    };
    let value = if kind.returning.contains(&function) {
        ", value = \"/value\""
    } else {
        ""
    };
    // A read has no effect, whatever the error is.
    let failed = match function {
        "read" => "[\"4xx\", \"5xx\"]".to_owned(),
        "cas" | "acquire" | "release" => format!("{:?}", [&REJECTED[..], &CONDITION_FAILED[..]].concat()),
        _ => format!("{REJECTED:?}"),
    };
    let method = if function == "read" { "GET" } else { "POST" };
    let name = kind.name;
    format!(
        "\n[workload.{name}.{function}]\nmethod = \"{method}\"\nurl = \"http://{{ip}}:{port}/{name}/{{key}}/{function}\"\n{headers}{body}\
         answers = [\n  {{ status = 200, outcome = \"ok\"{value} }},\n  {{ status = {failed}, outcome = \"fail\" }},\n]\n"
    )
}

/// A port as a TOML value: a number, or a quoted template.
pub fn port_value(port: &str) -> String {
    port.parse::<u16>().map_or_else(
        |_| serde_json::Value::from(port).to_string(),
        |port| port.to_string(),
    )
}

/// Returns the Redis commands of a workload, with the given port.
fn resp(name: &str, port: &str) -> Result<String> {
    let text = select(REDIS_COMMANDS, name, "--lang resp has no commands")?;
    Ok(text.replace("port = 6379", &format!("port = {}", port_value(port))))
}

/// Returns a template's first paragraph and its paragraphs for a workload. If the workload has none, the
/// error begins with `missing`.
fn select(template: &str, name: &str, missing: &str) -> Result<String> {
    let mut paragraphs = template.split("\n\n");
    let header = paragraphs.next().unwrap_or_default();
    let functions: Vec<(&str, &str)> = paragraphs
        .filter_map(|text| {
            let workload = text.split_once("[workload.")?.1.split(['.', ']']).next()?;
            Some((workload, text.trim_end()))
        })
        .collect();
    let selected: Vec<&str> = functions
        .iter()
        .filter(|(workload, _)| *workload == name)
        .map(|(_, text)| *text)
        .collect();
    if selected.is_empty() {
        let mut known: Vec<&str> = functions.iter().map(|(workload, _)| *workload).collect();
        known.dedup();
        bail!(
            "{missing} for the workload {name}, only for {}; adapt one of these, or use a client program \
             (--lang python)",
            known.join(", ")
        );
    }
    Ok(format!("{header}\n\n{}\n", selected.join("\n\n")))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_workload_without_redis_commands_is_refused_with_alternatives() {
        let error = workload(Protocol::Resp, "fenced-lock", "6379")
            .unwrap_err()
            .to_string();
        assert!(
            error.contains("register, set, append, queue, counter") && error.contains("--lang python"),
            "{error}"
        );
    }
}
