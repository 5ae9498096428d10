//! The last part of the descriptor: the client operations, in the language or protocol that the user names,
//! or as a commented example.

use super::super::{lang, protocol};
use crate::cli::{InitOptions, Language};
use anyhow::Result;
use descriptor::compose::{ClientSections, Conversion, Guess, Protocol};

/// The part of a descriptor that defines the clients.
pub struct Operations {
    pub sections: ClientSections,
    /// The paths and contents of the client programs.
    pub programs: Vec<(&'static str, &'static str)>,
    /// False if the operations are only a commented example.
    pub are_written: bool,
}

/// Returns `[node.database]` for clients that speak SQL.
fn database(guess: &Guess, nodes: &Conversion) -> String {
    let tables = guess.database().and_then(protocol::tables).unwrap_or_default();
    let url = nodes.database_url(guess);
    format!("# How clients connect, and the tables that they use.\n[node.database]\nurl = {url}\n{tables}\n")
}

/// Returns the operations in the requested language. Without a language, returns the operations of a built-in
/// system, or else a commented example in the guessed protocol.
pub fn operations(options: &InitOptions, nodes: &Conversion) -> Result<Operations> {
    let guess = nodes.guess_protocol();
    let workload = options.clients_do.as_deref();
    let Some(language) = options.lang else {
        return match super::built_in::operations(nodes, workload) {
            Some(operations) => Ok(operations),
            None => example(guess.as_ref(), workload.unwrap_or("register"), nodes),
        };
    };
    let wanted = |guess: &Guess| match language {
        Language::Sql => guess.database().is_some(),
        Language::Resp => guess.protocol == Protocol::Resp,
        _ => false,
    };
    let guess = guess.filter(wanted);
    let usual = match language {
        Language::Sql => Some("5432"),
        Language::Resp => Some("6379"),
        _ => None,
    };
    let port = nodes.client_port().or(usual.map(str::to_owned));
    let database = match (language, port.clone()) {
        (Language::Sql, Some(port)) => {
            let protocol = Protocol::Sql;
            format!(
                "\n{}",
                database(guess.as_ref().unwrap_or(&Guess { protocol, port }), nodes)
            )
        }
        _ => String::new(),
    };
    let protocol = guess.as_ref().and_then(Guess::database);
    let (workloads, client) = lang::own_workloads(language, protocol, options, port.as_deref())?;
    let workloads = format!("# The operations of the clients.\n{workloads}");
    Ok(Operations {
        sections: ClientSections {
            failover_ms: None,
            database,
            workloads,
        },
        programs: Vec::from_iter(client),
        are_written: true,
    })
}

fn example(guess: Option<&Guess>, workload: &str, nodes: &Conversion) -> Result<Operations> {
    let protocol = guess.map_or(Protocol::Http, |guess| guess.protocol);
    let port = nodes.client_port().unwrap_or_else(|| "80".to_owned());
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
    let text = protocol::workload(protocol, workload, &port)?;
    // The first paragraph is a comment.
    let (_, functions) = text.split_once("\n\n").unwrap_or(("", &text));
    let database = guess
        .filter(|guess| guess.database().is_some())
        .map(|guess| database(guess, nodes));
    let database = database.map_or(String::new(), |database| format!("{database}\n"));
    let text =
        format!("Still to be written: the operations of the clients.\n{hint}\n\n{database}{functions}");
    let comment = |line: &str| format!("# {line}").trim_end().to_owned() + "\n";
    Ok(Operations {
        sections: ClientSections {
            workloads: text.lines().map(comment).collect(),
            ..ClientSections::default()
        },
        programs: Vec::new(),
        are_written: false,
    })
}
