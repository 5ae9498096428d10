//! The program that a service runs, as far as its command says. A server can be a node; a client cannot, nor a
//! shell that starts no server.

use super::service::Service;

#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Program {
    /// That of the image, to which the service at most adds arguments.
    OfImage,
    Server(String),
    Client(String),
}

/// Programs that only use a server, besides those whose names end with `-cli` or `ctl`.
const CLIENTS: [&str; 30] = [
    "clickhouse-client",
    "cqlsh",
    "createdb",
    "createuser",
    "cypher-shell",
    "influx",
    "mariadb",
    "mariadb-admin",
    "mariadb-dump",
    "mongo",
    "mongodump",
    "mongoimport",
    "mongorestore",
    "mongosh",
    "mysql",
    "mysqladmin",
    "mysqldump",
    "mysqlsh",
    "nodetool",
    "openssl",
    "pg_basebackup",
    "pg_dump",
    "pg_dumpall",
    "pg_isready",
    "pg_restore",
    "pgbench",
    "psql",
    "redis-benchmark",
    "sql",
    "valkey-benchmark",
];
/// Ordinary commands, with which a script does no more than prepare or wait.
const TOOLS: [&str; 50] = [
    "[", "[[", "}", ".", ":", "apk", "apt-get", "awk", "break", "cat", "cd", "chmod", "chown", "cp", "curl",
    "date", "done", "echo", "esac", "exit", "export", "false", "fi", "find", "for", "grep", "gzip", "kill",
    "ln", "ls", "mkdir", "mv", "nc", "printf", "read", "rm", "sed", "set", "sleep", "source", "tail", "tar",
    "test", "touch", "trap", "true", "umask", "unzip", "wait", "wget",
];
/// Words before the program of a command.
const BEFORE: [&str; 14] = [
    "!", "do", "elif", "else", "env", "exec", "if", "nohup", "sudo", "then", "time", "until", "while", "{",
];
/// Servers that scripts also start in the background.
const SERVERS: [&str; 5] = ["mariadbd", "mongod", "mongos", "mysqld", "postgres"];

impl Program {
    pub fn of(service: &Service) -> Program {
        if service.name.contains("sentinel") || service.words().any(|word| word.contains("sentinel")) {
            return Program::Server("sentinel".to_owned());
        }
        // The entrypoint of an image ends by starting the program after it.
        let is_before = |word: &&String| BEFORE.contains(&word.as_str()) || word.ends_with("entrypoint.sh");
        let mut words = service.words().skip_while(is_before);
        let Some(first) = words.next() else {
            return Program::OfImage;
        };
        let name = name(first);
        match name {
            "sh" | "bash" | "ash" | "dash" | "zsh" => match words.find(|word| !word.starts_with('-')) {
                Some(script) => of_script(script),
                None => Program::Client(name.to_owned()),
            },
            _ if first.starts_with('-') => Program::OfImage,
            _ if is_client(name) || TOOLS.contains(&name) => Program::Client(name.to_owned()),
            _ => Program::Server(name.to_owned()),
        }
    }

    /// Whether a service that names no program runs this one as well, or the other way round.
    pub fn can_be(&self, other: &Program) -> bool {
        self == other || [self, other].contains(&&Program::OfImage)
    }
}

/// The server that a script starts: its last program, or a known server before that.
fn of_script(script: &str) -> Program {
    let mut quote = None;
    let is_end = |c: char| {
        match quote {
            Some(open) if open == c => quote = None,
            None if c == '\'' || c == '"' => quote = Some(c),
            _ => {}
        }
        quote.is_none() && ";|&\n()".contains(c)
    };
    let programs: Vec<&str> = script.split(is_end).filter_map(program_of_command).collect();
    let is_known = |name: &&&str| {
        let is_server = name.contains("server") || name.ends_with("entrypoint.sh");
        !is_client(name) && (is_server || SERVERS.contains(*name))
    };
    let is_server = |name: &&&str| !is_client(name) && !TOOLS.contains(*name);
    let server = programs.iter().rev().find(is_known);
    match server.or(programs.last().filter(is_server)) {
        Some(name) => Program::Server((*name).to_owned()),
        None => {
            let client = programs.iter().find(|name| is_client(name));
            Program::Client((*client.unwrap_or(&"sh")).to_owned())
        }
    }
}

fn program_of_command(command: &str) -> Option<&str> {
    let is_before = |word: &&str| BEFORE.contains(word) || word.contains('=');
    let mut words = command.split_whitespace().skip_while(is_before);
    let first = words.next()?;
    // These run a program as another user.
    let is_other_user = ["gosu", "su-exec"].contains(&name(first));
    Some(name(if is_other_user { words.nth(1)? } else { first }))
}

fn is_client(name: &str) -> bool {
    let has_usual_end = name.ends_with("-cli") || name.ends_with("ctl") && name != "pg_ctl";
    CLIENTS.contains(&name) || has_usual_end || name.starts_with("kafka-") && !name.contains("server")
}

/// A program without its folder.
fn name(word: &str) -> &str {
    let word = word.trim_matches(['"', '\'']);
    word.rsplit('/').next().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clients_and_scripts_without_a_server_are_no_servers() {
        let program = |command: &str| {
            Program::of(&Service {
                command: shlex::split(command),
                ..Service::default()
            })
        };
        let server = |name: &str| Program::Server(name.to_owned());
        let client = |name: &str| Program::Client(name.to_owned());
        for (command, expected) in [
            ("", Program::OfImage),
            ("--replSet rs0", Program::OfImage),
            ("/usr/bin/redis-server --port 1", server("redis-server")),
            ("redis-sentinel /x.conf", server("sentinel")),
            ("psql -h db", client("psql")),
            ("tail -f /dev/null", client("tail")),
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
            ("sh /start.sh", server("start.sh")),
        ] {
            assert_eq!(program(command), expected, "{command}");
        }
    }
}
