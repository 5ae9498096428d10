//! A minimal mock HTTP server. Each test supplies the responses.

use std::collections::HashMap;
use std::io::{BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};
use std::sync::{Arc, Mutex};
use std::thread;

use test_images::{TestImage, descriptor};

/// A request: path with query, and headers in lower case.
#[derive(Debug, Clone)]
pub struct Request {
    pub path: String,
    pub headers: HashMap<String, String>,
}

/// A response. If `length` exceeds the body's size, the connection closes early.
#[derive(Clone)]
pub struct Response {
    pub status: u16,
    pub headers: Vec<(&'static str, String)>,
    pub body: Vec<u8>,
    pub length: usize,
}

impl Response {
    pub fn new(status: u16, body: &[u8]) -> Response {
        Response {
            status,
            headers: Vec::new(),
            body: body.to_vec(),
            length: body.len(),
        }
    }

    pub fn header(mut self, name: &'static str, value: impl ToString) -> Response {
        self.headers.push((name, value.to_string()));
        self
    }

    /// Sends only the first `bytes` bytes of the body, and then closes the connection.
    pub fn cut(mut self, bytes: usize) -> Response {
        self.body.truncate(bytes);
        self
    }
}

pub struct Server {
    pub address: String,
    requests: Arc<Mutex<Vec<Request>>>,
}

impl Server {
    /// Serves requests on a free local port until the tests end.
    pub fn start(response: impl Fn(&Request) -> Response + Send + Sync + 'static) -> Server {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let address = listener.local_addr().unwrap().to_string();
        let requests = Arc::new(Mutex::new(Vec::new()));
        let (seen, response) = (requests.clone(), Arc::new(response));
        thread::spawn(move || {
            for connection in listener.incoming().flatten() {
                let (seen, response) = (seen.clone(), response.clone());
                thread::spawn(move || {
                    // The client may have disconnected.
                    let request = read(&connection)?;
                    seen.lock().unwrap().push(request.clone());
                    write(&connection, &response(&request)).ok()
                });
            }
        });
        Server { address, requests }
    }

    /// The requests received so far whose path contains this text.
    pub fn requests(&self, path: &str) -> Vec<Request> {
        let requests = self.requests.lock().unwrap();
        requests
            .iter()
            .filter(|request| request.path.contains(path))
            .cloned()
            .collect()
    }
}

fn read(connection: &TcpStream) -> Option<Request> {
    let mut lines = BufReader::new(connection).lines().map_while(Result::ok);
    let path = lines.next()?.split(' ').nth(1)?.to_owned();
    let headers = lines.take_while(|line| !line.is_empty());
    let headers = headers.filter_map(|line| {
        Some((
            line.split_once(": ")?.0.to_lowercase(),
            line.split_once(": ")?.1.to_owned(),
        ))
    });
    Some(Request {
        path,
        headers: headers.collect(),
    })
}

fn write(mut connection: &TcpStream, response: &Response) -> std::io::Result<()> {
    let mut head = format!(
        "HTTP/1.1 {} X\r\nconnection: close\r\ncontent-length: {}\r\n",
        response.status, response.length
    );
    for (name, value) in &response.headers {
        head += &format!("{name}: {value}\r\n");
    }
    connection.write_all(format!("{head}\r\n").as_bytes())?;
    connection.write_all(&response.body)
}

/// The parts of an image, by URL path suffix.
pub fn parts(image: &TestImage, layers: &[Vec<u8>]) -> HashMap<String, Vec<u8>> {
    let digest = |content: &[u8]| descriptor(content)["digest"].as_str().unwrap().to_owned();
    let manifest = image.manifest(layers);
    let mut parts = HashMap::from([
        ("manifests/latest".to_owned(), manifest.clone()),
        (format!("manifests/{}", digest(&manifest)), manifest),
    ]);
    for blob in layers.iter().chain([&image.config_file()]) {
        parts.insert(format!("blobs/{}", digest(blob)), blob.clone());
    }
    parts
}

/// Responds with the requested part, honouring a `Range` header.
pub fn part(parts: &HashMap<String, Vec<u8>>, request: &Request) -> Response {
    let Some(content) = parts.get(request.path.trim_start_matches("/v2/test/")) else {
        return Response::new(404, br#"{"errors":[{"code":"MANIFEST_UNKNOWN"}]}"#);
    };
    let range = request
        .headers
        .get("range")
        .and_then(|range| range.strip_prefix("bytes=")?.strip_suffix('-')?.parse().ok());
    match range {
        None => Response::new(200, content),
        Some(start) => {
            let (start, end): (usize, usize) = (start, content.len());
            Response::new(206, &content[start..])
                .header("content-range", format!("bytes {start}-{}/{end}", end - 1))
        }
    }
}
