//! Requests and responses as text, for `harness doctor` and for bug reports.

use descriptor::{Captured, HttpOperation, HttpRequest, RequestVariables};
use protocols::connector::{GRPC, HttpResponse};
use results::text::command;

/// Formats a request in the style of HTTP, with its whole URL and plain line ends. Headers that the
/// HTTP library adds are missing: host, accept, content-length, and the login.
pub(super) fn request(request: &HttpRequest) -> Vec<u8> {
    let mut text = format!("{} {}\n", request.method, request.url);
    for (name, value) in &request.headers {
        text.push_str(&format!("{name}: {value}\n"));
    }
    if let Some(body) = &request.body {
        text.push_str(&format!("\n{body}"));
    }
    text.into_bytes()
}

/// Host and port of a request.
pub(super) fn address(request: &HttpRequest) -> Option<String> {
    let (host, port) = request.address().ok()?;
    Some(format!("{host}:{port}"))
}

/// Formats the status line and the headers of a response, and the empty line after them.
pub(super) fn head<B>(response: &hyper::Response<B>) -> Vec<u8> {
    let mut bytes = format!("{:?} {}\n", response.version(), response.status()).into_bytes();
    for (name, value) in response.headers() {
        bytes.extend(name.as_str().bytes().chain(*b": "));
        bytes.extend(value.as_bytes().iter().chain(b"\n"));
    }
    bytes.push(b'\n');
    bytes
}

/// Formats the status of a gRPC response, an empty line, and its message.
pub(super) fn grpc_response(response: &HttpResponse) -> Vec<u8> {
    let head = format!("{GRPC} {}\n\n", protocols::status::name(response.status));
    [head.as_bytes(), &response.body].concat()
}

/// The requests of an operation as `curl` or `grpcurl` commands, one per line.
pub fn shell_command(operation: &HttpOperation, variables: &RequestVariables<'_>) -> String {
    let captured = Captured::new();
    let before = operation
        .before()
        .iter()
        .map(|before| before.request(variables, &captured));
    let requests = before.chain([operation.request(variables)]);
    Vec::from_iter(requests.map(curl)).join("\n")
}

fn curl(request: HttpRequest) -> String {
    let mut words = vec!["curl".to_owned()];
    let mut target = vec![request.url.as_str()];
    if request.is_grpc() {
        words = ["grpcurl", "-plaintext", "-emit-defaults", "-proto", "FILE"]
            .map(str::to_owned)
            .into();
        target = request.url.splitn(4, '/').skip(2).collect();
    } else if request.method != "GET" {
        words.extend(["-X".to_owned(), request.method]);
    }
    for (name, value) in request.headers {
        words.extend(["-H".to_owned(), format!("{name}: {value}")]);
    }
    words.extend(request.body.into_iter().flat_map(|body| ["-d".to_owned(), body]));
    words.extend(target.into_iter().map(str::to_owned));
    command(&words)
}
