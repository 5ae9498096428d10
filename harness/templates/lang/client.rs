//! A client program for the harness. `harness docs client-programs` describes the protocol.
use std::io::{Error, Read, Write, stdin};
use std::{env::args, net::IpAddr, net::TcpStream, time::Duration};

/// Sends a request to your system. Returns the status and the body, or the outcome of an error:
/// `fail` if nothing was sent, otherwise `info`, because the operation may take effect.
fn request(ip: IpAddr, wait: Duration, msg: &str) -> Result<(u16, String), (&'static str, Error)> {
    let node = (ip, args().nth(1).map_or(8000, |it| it.parse().unwrap())).into();
    let mut connection = TcpStream::connect_timeout(&node, wait).map_err(|err| ("fail", err))?;
    let info = |err| ("info", err);
    connection.set_read_timeout(Some(wait)).map_err(info)?;
    connection.write_all(msg.as_bytes()).map_err(info)?;
    let mut response = String::new();
    connection.read_to_string(&mut response).map_err(info)?;
    let (head, body) = response.split_once("\r\n\r\n").unwrap_or_default();
    let length = format!("Content-Length: {}", body.len());
    let is_complete = head.lines().any(|line| line.eq_ignore_ascii_case(&length));
    let status = head.get(9..12).filter(|_| is_complete).unwrap_or_default();
    let status = status.parse().map_err(|err| info(Error::other(err)))?;
    Ok((status, body.to_owned()))
}

/// Executes an operation. Returns its outcome and further JSON fields.
fn invoke(ip: IpAddr, wait: Duration, f: &str, key: &str, value: &str) -> (&'static str, String) {
    let (method, body) = match (f, value.trim_matches(['[', ']']).split_once(',')) {
        ("\"read\"", _) => ("GET", String::new()),
        ("\"write\"", _) => ("PUT", value.to_owned()),
        ("\"cas\"", Some((old, new))) => ("POST", format!(r#"{{"old":{old},"new":{new}}}"#)),
        _ => return ("fail", String::new()), // Unknown operation.
    };
    let head = format!("{method} /keys/{key} HTTP/1.0\r\nContent-Type: application/json");
    let message = format!("{head}\r\nContent-Length: {}\r\n\r\n{body}", body.len());
    match request(ip, wait, &message) {
        Ok((200, value)) if method == "GET" => ("ok", format!(r#","value":{value}"#)),
        Ok((200, _)) => ("ok", String::new()),
        Ok((409, _)) if method == "POST" => ("mismatch", String::new()),
        Ok((status, _)) => ("info", format!(r#","error":"status {status}""#)),
        Err((outcome, err)) => (outcome, format!(r#","error":"{}""#, err.kind())),
    }
}

/// Returns a field of a JSON line: a number, a list or a plain string with its quotes.
fn field<'a>(name: &str, line: &'a str) -> &'a str {
    let (_, rest) = line.split_once(&format!("\"{name}\":")).unwrap_or_default();
    let field = rest.split(",\"").next().unwrap_or_default();
    field.trim_end_matches('}')
}

fn main() {
    let mut lines = stdin().lines().map_while(Result::ok);
    let start = lines.next().expect("the harness describes the node first");
    let ip = field("ip", &start).trim_matches('"').parse().unwrap();
    let wait = Duration::from_millis(field("deadline_ms", &start).parse().unwrap()) / 2;
    println!(r#"{{"ready":true}}"#);
    for line in lines {
        let [id, f, key, value] = ["id", "f", "key", "value"].map(|name| field(name, &line));
        let (outcome, fields) = invoke(ip, wait, f, key, value);
        println!(r#"{{"id":{id},"type":"{outcome}"{fields}}}"#);
    }
}
