//! A store with the interface of a production system, for the tests in `hooks.rs`. Arguments: address, directory.
//!
//! It has to be initialized once, which returns an unseal key and a token. It has to be unsealed after every
//! start. Its members join slowly, and it serves only after a mount, which needs all members. Compare-and-set
//! works by ETag.

use std::io::{BufRead, BufReader, Read, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::Mutex;
use std::{env, fs, thread};

struct State {
    is_sealed: bool,
    members: usize,
}

static STATE: Mutex<State> = Mutex::new(State {
    is_sealed: true,
    members: 0,
});

/// Replaces a file atomically, because the process may be killed at any time.
fn store(name: &str, text: &str) {
    fs::write("new", text).unwrap();
    fs::rename("new", name).unwrap();
}

/// Returns the status, the ETag and the body.
fn respond(request: &str, header: &dyn Fn(&str) -> String, body: &str) -> (u16, String, String) {
    let mut state = STATE.lock().unwrap();
    let plain = |status, text: &str| (status, String::new(), text.to_owned());
    let secret = fs::read_to_string("secret").ok();
    let is = |text: &str, kind: &str| {
        secret
            .as_ref()
            .is_some_and(|secret| text == kind.replace('*', secret))
    };
    let (method, path) = request.split_once(" /").unwrap();
    match (method, path) {
        ("POST", "init") if secret.is_none() => {
            let secret = format!("sesame+{}", std::process::id());
            store("secret", &secret);
            println!("the token is {secret}/token");
            plain(
                200,
                &format!(r#"{{"keys": ["{secret}\"key"], "token": "{secret}/token"}}"#),
            )
        }
        ("POST", "init") => plain(400, "already initialized"),
        ("POST", "unseal") if is(body, r#"{"key": "*\"key"}"#) => {
            state.is_sealed = false;
            plain(200, "")
        }
        _ if state.is_sealed => plain(503, "sealed"),
        ("GET", "health") => plain(200, ""),
        _ if !is(&header("x-token"), "*/token") => plain(403, "wrong token"),
        ("GET", "members") => {
            state.members = 3.min(state.members + 1);
            plain(200, &format!("{:?}", vec![0; state.members]))
        }
        ("POST", "mount") if state.members < 3 => std::process::abort(),
        ("POST", "mount") => {
            store("mounted", "");
            plain(200, "")
        }
        _ if fs::metadata("mounted").is_err() => plain(500, "not mounted"),
        _ => {
            let file = format!("key-{path}");
            let stored = fs::read_to_string(&file).unwrap_or("0 null".to_owned());
            let (version, value) = stored.split_once(' ').unwrap();
            let etag = format!("\"v{version}\"");
            if method != "PUT" {
                return (200, etag, value.to_owned());
            }
            if ![String::new(), etag].contains(&header("if-match")) {
                return plain(412, "");
            }
            store(&file, &format!("{} {body}", version.parse::<u64>().unwrap() + 1));
            plain(200, "")
        }
    }
}

fn serve(stream: &TcpStream) -> Option<()> {
    let mut reader = BufReader::new(stream);
    loop {
        let lines = reader.by_ref().lines().map_while(Result::ok);
        let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
        let (request, _) = head.first()?.rsplit_once(' ')?;
        let header = |name: &str| {
            let value = head
                .iter()
                .find_map(|line| line.strip_prefix(&format!("{name}: ")));
            value.unwrap_or_default().to_owned()
        };
        let mut body = vec![0; header("content-length").parse().unwrap_or(0)];
        reader.read_exact(&mut body).ok()?;
        let (status, etag, body) = respond(request, &header, &String::from_utf8_lossy(&body));
        let response = format!(
            "HTTP/1.1 {status} X\r\netag: {etag}\r\ncontent-length: {}\r\n\r\n{body}",
            body.len()
        );
        reader.get_mut().write_all(response.as_bytes()).ok()?;
    }
}

fn main() {
    let arguments: Vec<String> = env::args().collect();
    env::set_current_dir(&arguments[2]).unwrap();
    for stream in TcpListener::bind(&arguments[1]).unwrap().incoming().flatten() {
        thread::spawn(move || serve(&stream));
    }
}
