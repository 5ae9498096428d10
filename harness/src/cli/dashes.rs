//! Accepts typographic dashes in flags, as in `–-nemesis`. Web pages and word processors replace two hyphens
//! with a dash, and users copy commands from them.

use super::Cli;
use clap::CommandFactory;
use std::ffi::OsString;

/// Restores the hyphens of the flags in a command line that starts with the program name.
pub fn with_hyphens(mut args: Vec<OsString>) -> Vec<OsString> {
    let last = args.len().saturating_sub(1);
    for (index, arg) in args.iter_mut().enumerate().skip(1) {
        let text = arg.to_str().unwrap_or_default();
        let name = text.trim_start_matches(|c: char| c == '-' || is_dash(c));
        let has_dash = text[..text.len() - name.len()].contains(is_dash);
        let hyphens = match name {
            "" if index == last => None,
            "" => Some("--"),
            // The run before the newest one is called -2.
            _ if name.len() == 1 || name.bytes().all(|byte| byte.is_ascii_digit()) => Some("-"),
            _ => (has_dash && is_flag(name)).then_some("--"),
        };
        if let Some(hyphens) = hyphens.filter(|_| has_dash) {
            *arg = format!("{hyphens}{name}").into();
        }
        // Arguments after `--` belong to the node.
        if *arg == "--" {
            break;
        }
    }
    args
}

/// Whether a long flag of any command has this name. A value may begin with a dash, too.
fn is_flag(text: &str) -> bool {
    let name = text.split('=').next().unwrap_or_default();
    // clap adds these two only when it parses.
    ["help", "version"].contains(&name) || has_flag(&Cli::command(), name)
}

fn has_flag(command: &clap::Command, name: &str) -> bool {
    let mut flags = command.get_arguments();
    flags.any(|flag| {
        let aliases = flag.get_all_aliases().unwrap_or_default();
        flag.get_long() == Some(name) || aliases.contains(&name)
    }) || command.get_subcommands().any(|command| has_flag(command, name))
}

/// Whether a character is a dash, or another one that looks like a hyphen.
fn is_dash(c: char) -> bool {
    matches!(c, '\u{2010}'..='\u{2015}' | '\u{2212}')
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_flag_with_a_dash_is_the_flag_with_hyphens() {
        for (typed, expected) in [
            ("test –-nemesis partition", "test --nemesis partition"),
            ("—version", "--version"),
            ("test —rate=5 –w echo", "test --rate=5 -w echo"),
            ("test --bin python3 — a.py —b", "test --bin python3 -- a.py —b"),
            ("test --bin a -- –-b", "test --bin a -- –-b"),
            ("test --name –… -w echo", "test --name –… -w echo"),
            ("test --redact –secret —help", "test --redact –secret --help"),
            ("show –2", "show -2"),
            ("show –", "show –"),
        ] {
            let words = |text: &str| -> Vec<OsString> {
                ["harness"]
                    .into_iter()
                    .chain(text.split(' '))
                    .map(OsString::from)
                    .collect()
            };
            assert_eq!(with_hyphens(words(typed)), words(expected));
        }
    }
}
