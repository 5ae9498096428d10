//! The end of the descriptor: the operations of the clients, in the language or protocol that the user names, or
//! as a commented example.

use super::super::{lang, protocol};
use crate::cli::{InitOptions, Language};
use anyhow::Result;
use descriptor::compose::{ClientSections, Conversion, Guess, Protocol};

/// The name and text of a client program.
pub type ClientFile = Option<(&'static str, &'static str)>;

/// Returns `[node.database]` for clients that speak SQL.
fn database(guess: Guess, nodes: &Conversion) -> String {
    let tables = guess.database().and_then(protocol::tables).unwrap_or_default();
    let url = nodes.database_url(guess);
    format!("# How clients connect, and the tables that they use.\n[node.database]\nurl = {url}\n{tables}\n")
}

/// Returns the operations in the requested language, or else a commented example in the protocol that fits.
pub fn operations(options: &InitOptions, nodes: &Conversion) -> Result<(ClientSections, ClientFile)> {
    let guess = nodes.guess_protocol();
    let workload = options.clients_do.as_deref();
    let first_port = nodes.first_port();
    let Some(language) = options.lang else {
        return Ok((
            example(guess, first_port, workload.unwrap_or("register"), nodes)?,
            None,
        ));
    };
    let wanted = |guess: &Guess| match language {
        Language::Sql => guess.database().is_some(),
        Language::Resp => guess.protocol == Protocol::Resp,
        _ => false,
    };
    let guess = guess.filter(wanted);
    let usual = match language {
        Language::Sql => Some(5432),
        Language::Resp => Some(6379),
        _ => None,
    };
    let port = guess.map(|guess| guess.port).or(first_port).or(usual);
    let database = match (language, port) {
        (Language::Sql, Some(port)) => {
            let protocol = Protocol::Sql;
            format!("\n{}", database(guess.unwrap_or(Guess { protocol, port }), nodes))
        }
        _ => String::new(),
    };
    let protocol = guess.and_then(Guess::database);
    let (workloads, client) = lang::own_workloads(language, protocol, workload, port)?;
    let workloads = format!("# The operations of the clients.\n{workloads}");
    Ok((ClientSections { database, workloads }, client))
}

fn example(
    guess: Option<Guess>,
    port: Option<u16>,
    workload: &str,
    nodes: &Conversion,
) -> Result<ClientSections> {
    let (protocol, port) = match guess {
        Some(guess) => (guess.protocol, guess.port),
        None => (Protocol::Http, port.unwrap_or(80)),
    };
    let hint = match protocol {
        Protocol::Http => {
            "This example is for nodes that speak HTTP. `harness init --compose` with --lang python, go, shell, rust\n\
             or java writes a client program instead."
        }
        Protocol::Resp => {
            "These fit the protocol of Redis. `harness init --compose` with --lang resp writes them without #."
        }
        Protocol::Sql => {
            "These fit PostgreSQL. `harness init --compose` with --lang sql writes them without #."
        }
        Protocol::MySql => "These fit MySQL. `harness init --compose` with --lang sql writes them without #.",
    };
    let text = protocol::workload(protocol, workload, port)?;
    // The first paragraph is a comment.
    let (_, functions) = text.split_once("\n\n").unwrap_or(("", &text));
    let database = guess
        .filter(|guess| guess.database().is_some())
        .map(|guess| database(guess, nodes));
    let database = database.map_or(String::new(), |database| format!("{database}\n"));
    let text =
        format!("What is left to write: the operations of the clients.\n{hint}\n\n{database}{functions}");
    let comment = |line: &str| format!("# {line}").trim_end().to_owned() + "\n";
    Ok(ClientSections {
        database: String::new(),
        workloads: text.lines().map(comment).collect(),
    })
}
