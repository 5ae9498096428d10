//! Writes the descriptor. Every text of the Compose file becomes a quoted string.

use super::ClientSections;
use super::image::Image;
use super::recipe::{File, Recipe};
use history::text::is_hidden;
use std::collections::BTreeMap;
use std::fmt::Write;
use std::time::Duration;
use toml::Value;

/// Length of a line in characters, beyond which a list gets several.
const LINE_MAX: usize = 100;
/// Time limit for a node to become ready. Many create their database at the first start.
const START: Duration = Duration::from_secs(60);

pub fn write(
    name: &str,
    description: &str,
    image: &Image,
    recipe: &Recipe,
    clients: &ClientSections,
) -> String {
    let mut text = "\
# How the harness starts and reaches this system. `harness docs plugging-in-a-system` explains all keys.

"
    .to_owned();
    add(&mut text, "name", &string(name));
    add(&mut text, "description", &string(description));
    add(&mut text, "nodes", &list(&recipe.nodes));
    text.push_str("\n# The nodes find each other by name. {node} is the name of a node, {index} its number from 1.\n[node]\n");
    add(&mut text, "image", &string(&image.reference));
    if let Some(entrypoint) = &recipe.entrypoint {
        add(&mut text, "entrypoint", &list(entrypoint));
    }
    if !recipe.command.all.is_empty() {
        add(&mut text, "command", &list(&recipe.command.all));
    }
    if recipe.first_starts_alone || !recipe.command.first.is_empty() {
        let args = &recipe.command.first;
        text.push_str(match args.is_empty() {
            true => "# The others start when the first node is ready.\n",
            false => "# The first node has these arguments until it is ready. Then the others start.\n",
        });
        let first = if args.is_empty() {
            "{}".to_owned()
        } else {
            format!("{{ args = {} }}", list(args))
        };
        add(&mut text, "first", &first);
    }
    if !recipe.setup.is_empty() {
        text.push_str("# Executed once in the first node, when all have been started.\n");
        add(&mut text, "setup", &list(&recipe.setup));
    }
    for (key, value) in &recipe.settings {
        add(&mut text, key, &string(value));
    }
    if !recipe.volumes.is_empty() {
        add(&mut text, "volumes", &list(&recipe.volumes));
    }
    if !recipe.ports.is_empty() {
        add(&mut text, "ports", &format!("{:?}", recipe.ports));
    }
    if let Some(each) = &recipe.peers {
        let peers = format!("{{ each = {}, separator = \" \" }}", string(each));
        add(&mut text, "peers", &peers);
    }
    table(&mut text, "[node.env]", &recipe.env);
    let aliases = "# Further names by which the nodes find each other.\n[node.aliases]";
    table(&mut text, aliases, &recipe.aliases);
    if !recipe.command.others.is_empty() || !recipe.env_of_others.is_empty() {
        text.push_str("\n# What all nodes but the first have in addition.\n[node.others]\n");
        if !recipe.command.others.is_empty() {
            add(&mut text, "args", &list(&recipe.command.others));
        }
        for (name, value) in &recipe.env_of_others {
            add(&mut text, &format!("env.{}", key(name)), &string(value));
        }
    }
    text.push_str(&clients.database);
    write_ready(&mut text, image, recipe);
    for companion in &recipe.companions {
        text.push_str("\n# Runs beside each node and shares its faults.\n[[node.also]]\n");
        add(&mut text, "name", &string(&companion.name));
        add(&mut text, "command", &list(&companion.command));
        for (name, value) in &companion.env {
            add(&mut text, &format!("env.{}", key(name)), &string(value));
        }
    }
    for file in &recipe.files {
        write_file(&mut text, file);
    }
    text.push('\n');
    text.push_str(&clients.workloads);
    text
}

fn write_ready(text: &mut String, image: &Image, recipe: &Recipe) {
    let (patience, timeout) = match (&recipe.health, recipe.ports.first()) {
        (Some(health), _) => {
            text.push_str("\n# A node is ready when this program succeeds in it.\n[node.ready]\n");
            add(text, "exec", &list(&health.command));
            (health.patience.max(START), health.timeout)
        }
        // An image that the user builds may say less about itself than others.
        (None, Some(port)) if image.is_built => {
            text.push_str("\n# A node is ready when this port accepts connections.\n[node.ready]\n");
            add(text, "port", &port.to_string());
            (START, None)
        }
        // The image says it.
        _ => return,
    };
    let milliseconds = |time: Duration| time.as_millis().clamp(1, 3_600_000).to_string();
    add(text, "timeout_ms", &milliseconds(patience));
    if let Some(timeout) = timeout {
        add(text, "try_timeout_ms", &milliseconds(timeout));
    }
}

fn write_file(text: &mut String, file: &File) {
    text.push_str("\n[[node.file]]\n");
    add(text, "path", &string(&file.path));
    if let Some(nodes) = file.nodes {
        add(text, "nodes", &string(nodes));
    }
    add(text, "text", &string(&file.text));
}

fn table(text: &mut String, header: &str, values: &BTreeMap<String, String>) {
    if !values.is_empty() {
        let _ = write!(text, "\n{header}\n");
        for (name, value) in values {
            add(text, &key(name), &string(value));
        }
    }
}

fn add(text: &mut String, key: &str, value: &str) {
    let _ = writeln!(text, "{key} = {value}");
}

/// A key, quoted if necessary.
fn key(name: &str) -> String {
    let is_plain = |c: char| c.is_ascii_alphanumeric() || c == '_' || c == '-';
    match !name.is_empty() && name.chars().all(is_plain) {
        true => name.to_owned(),
        false => one_line(name),
    }
}

/// A quoted string. One with several lines keeps them.
pub fn string(text: &str) -> String {
    let is_unsafe = |c: char| is_hidden(c) && c != '\n' && c != '\t';
    match text.contains('\n') && !text.contains(is_unsafe) {
        true => Value::from(text).to_string(),
        false => one_line(text),
    }
}

/// A quoted string on one line, in which invisible characters are escaped, also those that TOML allows.
fn one_line(text: &str) -> String {
    if !text.contains(is_hidden) {
        return Value::from(text).to_string();
    }
    let mut quoted = "\"".to_owned();
    for c in text.chars() {
        match c {
            '"' | '\\' => quoted.extend(['\\', c]),
            _ if is_hidden(c) => drop(write!(quoted, "\\U{:08x}", u32::from(c))),
            _ => quoted.push(c),
        }
    }
    quoted + "\""
}

/// A list of strings. A long one has a line for each option with its values.
fn list(words: &[String]) -> String {
    let quoted: Vec<String> = words.iter().map(|word| string(word)).collect();
    let line = format!("[{}]", quoted.join(", "));
    if line.chars().count() <= LINE_MAX && !line.contains('\n') {
        return line;
    }
    let mut list = "[".to_owned();
    for (index, (word, quoted)) in words.iter().zip(&quoted).enumerate() {
        let is_value = index > 0 && words[index - 1].starts_with('-') && !words[index - 1].contains('=');
        list.push_str(if is_value && !word.starts_with('-') {
            " "
        } else {
            "\n  "
        });
        list.push_str(quoted);
        list.push(',');
    }
    list + "\n]"
}
