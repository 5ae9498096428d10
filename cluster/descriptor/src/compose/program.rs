//! Infers which program a service runs from its command and its mounted scripts.

use super::service::Service;

#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub enum Program {
    /// The image's default entrypoint, possibly with extra options.
    #[default]
    ImageDefault,
    /// Any program that is not known as a client or tool.
    Server(String),
    Client(String),
    /// Only ordinary commands, such as `sleep` or `chown`.
    Tool,
}

/// Client programs, in addition to programs whose names end in `-cli` or `ctl`.
#[rustfmt::skip]
const CLIENTS: &[&str] = &[
    "clickhouse-client", "cqlsh", "createdb", "createuser", "curl", "influx", "mariadb", "mariadb-admin", "mc", "mongo",
    "mongoimport", "mongorestore", "mongosh", "mysql", "mysqladmin", "mysqlsh", "nodetool", "openssl", "pg_isready",
    "pg_restore", "psql", "redis-trib.rb", "wget",
];
/// Shell builtins and utilities that scripts use only to prepare or wait.
const TOOLS: &[&str] = &[
    "[", "[[", "}", ".", ":", "apk", "apt-get", "awk", "break", "cat", "cd", "chmod", "chown", "cp", "date",
    "done", "echo", "esac", "exit", "export", "false", "fi", "find", "for", "grep", "gzip", "kill", "ln",
    "ls", "mkdir", "mv", "nc", "printf", "read", "rm", "sed", "set", "sleep", "source", "tail", "tar",
    "test", "touch", "trap", "true", "umask", "unzip", "wait", "yes", "cut", "getent", "head", "seq", "tr",
];
/// Shell keywords and wrappers that can precede the program name in a command.
const COMMAND_PREFIXES: &[&str] = &[
    "!", "do", "elif", "else", "env", "exec", "if", "nohup", "sudo", "then", "time", "until", "while", "{",
];
/// Servers that are recognized anywhere in a script, because scripts also start them in the background.
const SERVERS: &[&str] = &["mariadbd", "mongod", "mongos", "mysqld", "postgres"];

impl Program {
    pub fn of(service: &Service) -> Program {
        if service.words().any(|word| word == "--sentinel") {
            return Program::Server("redis-sentinel".to_owned());
        }
        if let Some(script) = script(service) {
            return from_script(script);
        }
        match command(service).next().map(|word| (word, name(word))) {
            Some((word, _)) if word.starts_with('-') => Program::ImageDefault,
            Some((_, name)) if is_client(name) => Program::Client(name.to_owned()),
            Some((_, name)) if is_shell(name) || TOOLS.contains(&name) => Program::Tool,
            Some((_, name)) => Program::Server(name.to_owned()),
            None => Program::ImageDefault,
        }
    }

    pub fn server(&self) -> Option<&str> {
        match self {
            Program::Server(name) => Some(name),
            _ => None,
        }
    }
}

/// The command, starting at the program name. Skips the image's entrypoint script, which ends by executing
/// its arguments.
fn command(service: &Service) -> impl Iterator<Item = &String> {
    let is_image_entrypoint =
        |word: &str| word.ends_with("entrypoint.sh") && mounted(service, word).is_none();
    service
        .words()
        .skip_while(move |word| COMMAND_PREFIXES.contains(&word.as_str()) || is_image_entrypoint(word))
}

fn mounted<'a>(service: &'a Service, path: &str) -> Option<&'a String> {
    let end = format!("/{}", path.trim_start_matches(['.', '/']));
    service
        .files
        .iter()
        .find(|(path, _)| path.ends_with(&end))
        .map(|(_, text)| text)
}

/// The script that a service runs: the argument of a shell, or a mounted file.
pub fn script(service: &Service) -> Option<&String> {
    let mut words = command(service);
    let first = words.next()?;
    if !is_shell(name(first)) {
        return mounted(service, first)
            .filter(|text| text.lines().next().is_some_and(|line| line.ends_with("sh")));
    }
    let argument = words.find(|word| !word.starts_with('-'))?;
    mounted(service, argument).or(Some(argument))
}

/// Returns a known server in the script, or else the last unknown program, or else the first client.
fn from_script(script: &str) -> Program {
    let mut quote = None;
    let is_end = |c: char| {
        match quote {
            Some(open) if open == c => quote = None,
            None if c == '\'' || c == '"' => quote = Some(c),
            _ => {}
        }
        quote.is_none() && ";|&\n()".contains(c)
    };
    let code = code(script);
    let programs: Vec<&str> = code.split(is_end).filter_map(program_of_command).collect();
    let is_function = |name: &str| code.contains(&format!("{name}()"));
    let servers = programs
        .iter()
        .rev()
        .filter(|name| !is_client(name) && !TOOLS.contains(name) && !is_function(name));
    let is_known = |name: &&&str| {
        name.ends_with("-server") || name.ends_with("entrypoint.sh") || SERVERS.contains(*name)
    };
    if let Some(server) = servers.clone().find(is_known).or(servers.clone().next()) {
        return Program::Server((*server).to_owned());
    }
    let client = programs.iter().find(|name| is_client(name));
    client.map_or(Program::Tool, |name| Program::Client((*name).to_owned()))
}

/// Strips comments and here-documents from a script, joins continued lines, and removes the `&` of
/// redirections.
fn code(script: &str) -> String {
    let (mut code, mut terminator) = (String::new(), None);
    for line in script.lines().map(str::trim) {
        if terminator.is_some() {
            terminator = terminator.filter(|end| *end != line);
        } else if !line.starts_with('#') {
            let word = line
                .split_once("<<")
                .and_then(|(_, after)| after.split_whitespace().next());
            terminator = word
                .filter(|word| !word.starts_with('<'))
                .map(|word| word.trim_matches(['-', '\'', '"']));
            code.extend([line, "\n"]);
        }
    }
    code.replace("\\\n", " ").replace(">&", ">").replace("&>", ">")
}

fn is_shell(name: &str) -> bool {
    ["sh", "bash", "ash", "dash", "zsh"].contains(&name)
}

fn program_of_command(command: &str) -> Option<&str> {
    let is_before = |word: &&str| COMMAND_PREFIXES.contains(word) || word.contains('=');
    let mut words = command.split_whitespace().skip_while(is_before);
    let first = words.next()?;
    // These run a program as another user.
    let is_other_user = ["gosu", "su-exec"].contains(&name(first));
    Some(name(if is_other_user { words.nth(1)? } else { first }))
}

fn is_client(name: &str) -> bool {
    let has_usual_end = name.ends_with("-cli") || name.ends_with("ctl") && name != "pg_ctl";
    CLIENTS.contains(&name)
        || has_usual_end
        || is_backup_or_benchmark(name)
        || name.starts_with("kafka-") && !name.contains("server")
}

/// Whether a client is a backup or benchmark tool, and therefore does not set up the cluster.
pub fn is_backup_or_benchmark(name: &str) -> bool {
    ["dump", "backup", "bench"].iter().any(|part| name.contains(part))
}

/// The base name of a program.
fn name(word: &str) -> &str {
    let word = word.trim_matches(['"', '\'']);
    word.rsplit('/').next().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn commands_are_classified_as_server_client_or_tool() {
        let program = |command: &str| {
            Program::of(&Service {
                command: shlex::split(command),
                files: [(
                    "/init.sh".to_owned(),
                    "# it's\nmongosh <<EOF\nrs.initiate()\nEOF\n".to_owned(),
                )]
                .into(),
                ..Service::default()
            })
        };
        let server = |name: &str| Program::Server(name.to_owned());
        let client = |name: &str| Program::Client(name.to_owned());
        for (command, expected) in [
            ("", Program::ImageDefault),
            ("--replSet rs0", Program::ImageDefault),
            ("/usr/bin/redis-server --port 1", server("redis-server")),
            ("redis-sentinel /x.conf", server("redis-sentinel")),
            ("psql -h db", client("psql")),
            ("tail -f /dev/null", Program::Tool),
            ("sh -c 'pg_dump -h db -U postgres | gzip > /x'", client("pg_dump")),
            (
                "sh -c 'while true; do pg_dump db; sleep 9; done'",
                client("pg_dump"),
            ),
            ("sh -c 'cd /x && A=1 exec mydb --x'", server("mydb")),
            (
                "bash -c 'mongod --fork; sleep 5; mongosh --eval \"a; b\"'",
                server("mongod"),
            ),
            ("sh -c 'rm -f x; gosu redis redis-server'", server("redis-server")),
            ("sh -c './raft & sleep 1; curl x; wait'", server("raft")),
            ("bash /init.sh", client("mongosh")),
            ("sh /start.sh", server("start.sh")),
        ] {
            assert_eq!(program(command), expected, "{command}");
        }
    }
}
