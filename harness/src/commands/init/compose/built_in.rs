//! The operations for an image of a built-in system: one workload, copied from the descriptor of that system.

use super::operations::Operations;
use crate::plan::systems::built_in::{BUILT_IN, BuiltIn};
use descriptor::compose::{ClientSections, Conversion};

/// Copies a workload, by default the first. Returns `None` if the image or the workload is unknown, or if a
/// client program would not connect to the nodes' port.
pub fn operations(nodes: &Conversion, workload: Option<&str>) -> Option<Operations> {
    let is_in_image = |system: &&BuiltIn| nodes.image_name().split('-').any(|word| word == system.name);
    // An image named "paxos" is not this project's Paxos.
    let system = BUILT_IN
        .iter()
        .filter(|system| !PROJECT_SYSTEMS.contains(&system.name))
        .find(is_in_image)?;
    let keys: toml::Table = system.descriptor.parse().ok()?;
    let tables = tables(system.descriptor);
    let workload = workload.or_else(|| tables.iter().find_map(|table| workload_of(table)))?;
    let copied = tables.iter().filter(|table| workload_of(table) == Some(workload));
    let mut workloads = copied.map(String::as_str).collect::<Vec<_>>().join("\n");
    for (name, value) in keys
        .get("settings")
        .and_then(toml::Value::as_table)
        .into_iter()
        .flatten()
    {
        workloads = workloads.replace(&format!("{{settings.{name}}}"), value.as_str()?);
    }
    let is_used = |(path, _): &&(&str, &str)| workloads.contains(&format!("{{dir}}/{path}"));
    let programs: Vec<_> = system.programs.iter().filter(is_used).copied().collect();
    let port = nodes.client_port()?;
    let mut database = String::new();
    match tables.iter().find(|table| table.starts_with("[node.database]")) {
        Some(table) => {
            let url = nodes.database_url(&nodes.guess_protocol()?);
            let (_, setup) = table.split_once("\nsetup")?;
            database = format!("\n[node.database]\nurl = {url}\nsetup{setup}");
        }
        None if programs.is_empty() => workloads = with_port(&workloads, &port),
        None if programs.iter().all(|(_, text)| text.contains(&port)) => {}
        None => return None,
    }
    let source = format!(
        "# The operations of the built-in {}. --clients-do copies another workload.\n\
         # They assume the same kind of cluster: {}.\n",
        system.name,
        keys.get("description")?.as_str()?.split(':').next()?
    );
    let sections = ClientSections {
        failover_ms: keys.get("failover_ms").and_then(toml::Value::as_integer),
        database,
        workloads: source + &workloads,
    };
    (!workloads.is_empty()).then_some(Operations {
        sections,
        programs,
        are_written: true,
    })
}

/// The systems that this project implements itself.
const PROJECT_SYSTEMS: [&str; 5] = ["paxos", "minidb", "openraft", "omnipaxos", "pysyncobj"];

/// Splits a descriptor into its tables, each without the trailing comments that belong to the next table.
fn tables(descriptor: &str) -> Vec<String> {
    let table = |text: &str| {
        let mut lines: Vec<&str> = text.lines().collect();
        while lines
            .pop_if(|line| line.is_empty() || line.starts_with('#'))
            .is_some()
        {}
        format!("[{}\n", lines.join("\n"))
    };
    descriptor.split("\n[").skip(1).map(table).collect()
}

/// The workload of a table such as `[workload.register.read]`. Returns `None` for variants.
fn workload_of(table: &str) -> Option<&str> {
    let name = table.strip_prefix("[workload.")?.split(['.', ']']).next()?;
    (!name.starts_with('"')).then_some(name)
}

/// Replaces the port of RESP commands and of URLs.
fn with_port(operations: &str, port: &str) -> String {
    let line = |line: &str| match line.split_once("{ip}:") {
        Some((start, rest)) => {
            format!(
                "{start}{{ip}}:{port}{}\n",
                rest.trim_start_matches(|c: char| c.is_ascii_digit())
            )
        }
        None if line.starts_with("port = ") => format!("port = \"{port}\"\n"),
        None => format!("{line}\n"),
    };
    operations.lines().map(line).collect()
}
