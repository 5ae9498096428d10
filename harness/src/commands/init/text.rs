//! Workloads for systems with a text interface: lines over TCP, a command-line client, or the node's terminal.
//! The requests and responses are made up, and the user replaces them.

use crate::plan::workload::{self, Kind};
use anyhow::{Result, bail};

/// How a line of text reaches a node.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Channel {
    Tcp,
    Command,
    Terminal,
}

const HEADER: &str = "\
# Replace these made-up requests and responses with your real ones. The first rule whose `match` is found in
# the response decides, and its group in parentheses is the result. A response that matches no rule has an unknown
# outcome. Use \"fail\" only if an update had no effect and never will.
";

const DECREE_NOTE: &str = "\
# If your system decides only one value, remove {key}. `harness docs rounds` covers proposals that return nothing,
# and decisions that a node only prints.
";

const APPEND_NOTE: &str = "\
# If your system has only one log, remove {key}. `each` matches one element of the list, in any line of the response.
";

/// The workloads whose arguments are single words, and whose results are words or lists.
const WORKLOADS: [&str; 7] = [
    "decree",
    "register",
    "cas-register",
    "append",
    "queue",
    "counter",
    "unique-ids",
];

/// Returns a request for each function of a workload.
///
/// # Errors
/// If the values of the workload are no single words.
pub fn workload(channel: Channel, name: &str) -> Result<String> {
    let Some(kind) = workload::ALL
        .iter()
        .find(|kind| kind.name == name && WORKLOADS.contains(&name))
    else {
        bail!(
            "there are no text requests for the workload {name}, only for {}; adapt one of these, or use a client \
             program (--lang python)",
            WORKLOADS.join(", ")
        );
    };
    let note = match name {
        "decree" => DECREE_NOTE,
        "append" => APPEND_NOTE,
        _ => "",
    };
    let functions = kind.functions.iter().map(|f| function(channel, kind, f));
    Ok(format!("{HEADER}{note}{}", functions.collect::<String>()))
}

fn function(channel: Channel, kind: &Kind, f: &str) -> String {
    let is_terminal_decree = channel == Channel::Terminal && kind.name == "decree";
    let arguments = match f {
        "generate" => "",
        "read" | "dequeue" => " {key}",
        "cas" => " {key} {old} {new}",
        _ => " {key} {value}",
    };
    let words = format!("{f}{arguments}");
    let request = match channel {
        Channel::Tcp => format!("send = \"{words}\\n\""),
        Channel::Terminal => format!("stdin = \"{words}\\n\""),
        Channel::Command => {
            let words: Vec<_> = ["./client", "{ip}:{port}"]
                .into_iter()
                .chain(words.split(' '))
                .collect();
            format!("command = {words:?}")
        }
    };
    // The lines of several decrees may be mixed in the node's output.
    let key = if is_terminal_decree { " {key}" } else { "" };
    let mut rules = vec![if (kind.name, f) == ("append", "read") {
        r#"match = '^list', each = '\d+', outcome = "ok""#.to_owned()
    } else if kind.returning.contains(&f) {
        format!("match = '^value{key} (\\d+)', outcome = \"ok\"")
    } else {
        "match = '^ok', outcome = \"ok\"".to_owned()
    }];
    match f {
        "read" | "dequeue" => rules.push(format!(
            "match = '^nothing{key}$', outcome = \"ok\", empty = true"
        )),
        "cas" => rules.push("match = '^mismatch', outcome = \"mismatch\"".to_owned()),
        _ => {}
    }
    rules.push("match = '^error', outcome = \"info\"".to_owned());
    let rules: String = rules.iter().map(|rule| format!("  {{ {rule} }},\n")).collect();
    format!(
        "\n[workload.{}.{f}]\n{request}\nanswers = [\n{rules}]\n",
        kind.name
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_template_is_a_usable_workload() {
        for channel in [Channel::Tcp, Channel::Command, Channel::Terminal] {
            for name in WORKLOADS {
                let functions = workload(channel, name).unwrap();
                let text = format!(
                    "name = 'a'\ndescription = 'b'\n[node]\ncommand = ['a']\nports = [1]\n{functions}"
                );
                let system = descriptor::System::parse(&text, "a").unwrap();
                assert_eq!(workload::choose("a", Some(name), &system).unwrap().name, name);
            }
            assert!(workload(channel, "bank").is_err());
        }
    }
}
