//! Test fixtures: nodes as separate processes on a private loopback address, and a blocking client.
//!
//! A node that exits unexpectedly fails the test, which then shows the node's stderr. No process outlives its
//! [`Node`].

use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::{Value, json};
use std::fs;
use std::io::{self, BufRead, BufReader, Read, Write};
use std::net::{IpAddr, Ipv4Addr, SocketAddr, TcpListener, TcpStream};
use std::os::unix::process::ExitStatusExt;
use std::path::{Path, PathBuf};
use std::process::{Child, Command, ExitStatus, Stdio};
use std::sync::atomic::{AtomicU32, Ordering};
use std::time::{Duration, Instant};

const HARNESS: &str = env!("CARGO_BIN_EXE_harness");

/// Time limit for a node to start. It is long because the machine may be busy with other tests.
const START_TIMEOUT: Duration = Duration::from_secs(20);
/// Time limit for a node to stop, which includes a sync.
pub const STOP_TIMEOUT: Duration = Duration::from_secs(60);
/// Time limit for a response. A node normally responds within a second.
const RESPONSE_TIMEOUT: Duration = Duration::from_secs(30);

/// The nodes' addresses and directories. The test starts the nodes itself.
pub struct Cluster {
    directory: tempfile::TempDir,
    /// The client address and the peer address of each node.
    addresses: Vec<(SocketAddr, SocketAddr)>,
    /// Extra arguments for every node.
    pub arguments: Vec<String>,
}

impl Cluster {
    pub fn of(size: usize, arguments: &[&str]) -> Cluster {
        let host = loopback();
        let listeners: Vec<TcpListener> = (0..2 * size)
            .map(|_| TcpListener::bind((host, 0)).unwrap())
            .collect();
        let free: Vec<SocketAddr> = listeners.iter().map(|it| it.local_addr().unwrap()).collect();
        Cluster {
            directory: tempfile::tempdir().unwrap(),
            addresses: free.chunks(2).map(|pair| (pair[0], pair[1])).collect(),
            arguments: arguments.iter().map(|&it| it.to_owned()).collect(),
        }
    }

    pub fn size(&self) -> usize {
        self.addresses.len()
    }

    /// The client address of a node.
    pub fn address(&self, node: usize) -> SocketAddr {
        self.addresses[node].0
    }

    /// The data directory of a node.
    pub fn data(&self, node: usize) -> PathBuf {
        self.directory.path().join(name(node))
    }

    /// The file that receives a node's stderr.
    pub fn stderr(&self, node: usize) -> PathBuf {
        self.directory.path().join(format!("{}.stderr", name(node)))
    }

    /// The command that starts a node.
    pub fn command(&self, node: usize) -> Command {
        self.through(Command::new(HARNESS), node, &self.data(node))
    }

    /// The command that starts a node on the given data directory.
    pub fn command_on(&self, node: usize, data: &Path) -> Command {
        self.through(Command::new(HARNESS), node, data)
    }

    /// The command that starts a node after running the shell command `shell`.
    pub fn command_after(&self, shell: &str, node: usize) -> Command {
        let mut command = Command::new("sh");
        command.args(["-c", &format!("{shell}; exec \"$0\" \"$@\""), HARNESS]);
        self.through(command, node, &self.data(node))
    }

    fn through(&self, mut command: Command, node: usize, data: &Path) -> Command {
        let peers = self.addresses.iter().enumerate();
        let peers: Vec<String> = peers
            .map(|(node, (_, peer))| format!("{}={peer}", name(node)))
            .collect();
        command
            .arg("paxos-node")
            .args(["--id", &name(node), "--listen", &self.address(node).to_string()])
            .args(["--peers", &peers.join(","), "--log", "warn", "--data"])
            .arg(data)
            .args(&self.arguments)
            .stdin(Stdio::null());
        command
    }

    /// Starts a node without waiting for it.
    pub fn spawn(&self, node: usize) -> Node {
        self.spawn_as(node, self.command(node))
    }

    pub fn spawn_as(&self, node: usize, mut command: Command) -> Node {
        let path = self.stderr(node);
        let stderr = fs::File::options().create(true).append(true).open(&path).unwrap();
        Node {
            child: command.stdout(Stdio::null()).stderr(stderr).spawn().unwrap(),
            name: name(node),
            address: self.address(node),
            stderr: path,
        }
    }

    /// Starts a node and waits until it responds.
    pub fn start(&self, node: usize) -> Node {
        let mut node = self.spawn(node);
        node.wait_until_ready();
        node
    }

    pub fn start_all(&self) -> Vec<Node> {
        let mut nodes: Vec<Node> = (0..self.size()).map(|node| self.spawn(node)).collect();
        nodes.iter_mut().for_each(Node::wait_until_ready);
        nodes
    }

    /// A new connection to a node.
    pub fn connect(&self, node: usize) -> io::Result<Connection> {
        Connection::to(self.address(node))
    }

    /// Proposes a number, with retries.
    pub fn propose(&self, node: usize, decree: &str, value: u64) -> Response {
        self.propose_json(node, decree, &value.into())
    }

    /// Proposes a JSON value, with retries.
    pub fn propose_json(&self, node: usize, decree: &str, value: &Value) -> Response {
        with_retries(|| self.propose_once(node, decree, value))
    }

    /// Proposes a JSON value over a new connection.
    pub fn propose_once(&self, node: usize, decree: &str, value: &Value) -> Response {
        let mut connection = self.connect(node).unwrap();
        connection.write(&proposal(decree, value)).unwrap();
        connection.response().unwrap()
    }

    /// Reads a decree, with retries.
    pub fn read(&self, node: usize, decree: &str) -> Response {
        with_retries(|| self.connect(node).unwrap().read(decree).unwrap())
    }

    /// Sends a GET request over a new connection.
    pub fn get(&self, node: usize, path: &str) -> Response {
        self.connect(node).unwrap().get(path).unwrap()
    }

    /// The value of a metric that has no labels.
    pub fn metric(&self, node: usize, metric: &str) -> f64 {
        let text = self.get(node, "/metrics").body;
        let value = text
            .lines()
            .find_map(|line| line.strip_prefix(metric)?.strip_prefix(' '));
        value
            .unwrap_or_else(|| panic!("no {metric} in {text}"))
            .parse()
            .unwrap()
    }
}

/// Repeats a request while its status is 503. A node gives up after 600 ms, and a busy disk can take longer.
fn with_retries(request: impl Fn() -> Response) -> Response {
    let served = (0..30).map(|_| request()).find(|response| response.status != 503);
    served.unwrap_or_else(request)
}

fn name(node: usize) -> String {
    format!("n{}", node + 1)
}

/// A loopback address for this cluster alone. On 127.0.0.1, a client's outgoing connection could take the
/// port of a node that is down.
fn loopback() -> IpAddr {
    static CLUSTERS: AtomicU32 = AtomicU32::new(0);
    let cluster = CLUSTERS.fetch_add(1, Ordering::Relaxed) % 200;
    let [_, a, b, c] = std::process::id().to_be_bytes();
    Ipv4Addr::new(127, 16 + cluster as u8, a ^ b, c.clamp(1, 254)).into()
}

/// A node process, which is killed on drop.
pub struct Node {
    child: Child,
    name: String,
    address: SocketAddr,
    stderr: PathBuf,
}

impl Node {
    pub fn wait_until_ready(&mut self) {
        let deadline = Instant::now() + START_TIMEOUT;
        loop {
            self.assert_up();
            let health = Connection::to(self.address).and_then(|mut it| it.get("/health"));
            if health.is_ok_and(|response| response.status == 200) {
                return;
            }
            assert!(
                Instant::now() < deadline,
                "{} does not respond: {}",
                self.name,
                self.stderr()
            );
            std::thread::sleep(Duration::from_millis(2));
        }
    }

    /// Panics if the node has exited.
    pub fn assert_up(&mut self) {
        if let Some(status) = self.child.try_wait().unwrap() {
            panic!("{} has ended by itself: {status}\n{}", self.name, self.stderr());
        }
    }

    /// The node's stderr, across all restarts.
    pub fn stderr(&self) -> String {
        fs::read_to_string(&self.stderr).unwrap()
    }

    pub fn pid(&self) -> u32 {
        self.child.id()
    }

    pub fn signal(&self, signal: Signal) {
        kill(Pid::from_raw(self.child.id().try_into().unwrap()), signal).unwrap();
    }

    /// Asserts that the node is up, and sends it SIGKILL.
    pub fn kill(&mut self) {
        self.assert_up();
        self.child.kill().unwrap();
    }

    pub fn wait_until_killed(&mut self) {
        let status = self.child.wait().unwrap();
        assert_eq!(
            status.signal(),
            Some(9),
            "{} has ended by itself: {status}\n{}",
            self.name,
            self.stderr()
        );
    }

    /// Waits until the node has exited.
    pub fn wait(&mut self, at_most: Duration) -> ExitStatus {
        let deadline = Instant::now() + at_most;
        loop {
            if let Some(status) = self.child.try_wait().unwrap() {
                return status;
            }
            assert!(
                Instant::now() < deadline,
                "{} still runs after {at_most:?}: {}",
                self.name,
                self.stderr()
            );
            std::thread::sleep(Duration::from_millis(2));
        }
    }

    /// Sends SIGTERM, and asserts that the node exits with code 0 in time.
    pub fn stop(&mut self) {
        self.signal(Signal::SIGTERM);
        let status = self.wait(STOP_TIMEOUT);
        assert_eq!(status.code(), Some(0), "{}: {}", self.name, self.stderr());
    }
}

impl Drop for Node {
    fn drop(&mut self) {
        // The node may have exited already.
        let _ = self.child.kill();
        let _ = self.child.wait();
    }
}

/// A node's HTTP response.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Response {
    pub status: u16,
    pub body: String,
}

impl Response {
    pub fn json(&self) -> Value {
        serde_json::from_str(&self.body).unwrap_or_else(|error| panic!("{error}: {self:?}"))
    }

    /// The value in the response; `None` if the decree is undecided.
    pub fn value(&self) -> Option<u64> {
        assert_eq!(self.status, 200, "{self:?}");
        let value = self.json()["value"].clone();
        (!value.is_null()).then(|| value.as_u64().unwrap_or_else(|| panic!("{self:?}")))
    }

    /// The outcome of a request that returned no value: `failed` or `unknown`.
    pub fn outcome(&self) -> String {
        assert_ne!(self.status, 200, "{self:?}");
        self.json()["outcome"]
            .as_str()
            .unwrap_or_else(|| panic!("{self:?}"))
            .to_owned()
    }
}

/// A keep-alive connection. Requests may be pipelined.
pub struct Connection {
    stream: BufReader<TcpStream>,
}

impl Connection {
    pub fn to(address: SocketAddr) -> io::Result<Connection> {
        let stream = TcpStream::connect_timeout(&address, RESPONSE_TIMEOUT)?;
        stream.set_read_timeout(Some(RESPONSE_TIMEOUT))?;
        stream.set_write_timeout(Some(RESPONSE_TIMEOUT))?;
        stream.set_nodelay(true)?;
        Ok(Connection {
            stream: BufReader::new(stream),
        })
    }

    pub fn propose(&mut self, decree: &str, value: u64) -> io::Result<Response> {
        self.write(&proposal(decree, &value.into()))?;
        self.response()
    }

    pub fn read(&mut self, decree: &str) -> io::Result<Response> {
        self.get(&format!("/decrees/{decree}"))
    }

    pub fn get(&mut self, path: &str) -> io::Result<Response> {
        self.write(&format!("GET {path} HTTP/1.1\r\nhost: node\r\n\r\n"))?;
        self.response()
    }

    pub fn write(&mut self, text: &str) -> io::Result<()> {
        self.stream.get_mut().write_all(text.as_bytes())
    }

    /// Reads the next response.
    pub fn response(&mut self) -> io::Result<Response> {
        let status = self.line()?;
        let status = status.split(' ').nth(1).and_then(|it| it.parse().ok());
        let mut length = 0;
        loop {
            let line = self.line()?.to_ascii_lowercase();
            if line.is_empty() {
                break;
            }
            if let Some(text) = line.strip_prefix("content-length:") {
                length = text.trim().parse().map_err(io::Error::other)?;
            }
        }
        let mut body = vec![0; length];
        self.stream.read_exact(&mut body)?;
        Ok(Response {
            status: status.ok_or_else(|| io::Error::other("no status"))?,
            body: String::from_utf8(body).map_err(io::Error::other)?,
        })
    }

    fn line(&mut self) -> io::Result<String> {
        let mut line = String::new();
        match self.stream.read_line(&mut line)? {
            0 => Err(io::ErrorKind::UnexpectedEof.into()),
            _ => Ok(line.trim_end().to_owned()),
        }
    }
}

/// The HTTP request for a proposal.
pub fn proposal(decree: &str, value: &Value) -> String {
    let body = json!({ "value": value }).to_string();
    let length = body.len();
    format!("POST /decrees/{decree}/propose HTTP/1.1\r\nhost: node\r\ncontent-length: {length}\r\n\r\n{body}")
}

/// The numbers of a node's log files.
pub fn log_files(data: &Path) -> Vec<u64> {
    let names = fs::read_dir(data)
        .unwrap()
        .map(|entry| entry.unwrap().file_name());
    let number = |name: std::ffi::OsString| {
        name.to_str()?
            .strip_prefix("paxos-")?
            .strip_suffix(".log")?
            .parse()
            .ok()
    };
    let mut numbers: Vec<u64> = names.filter_map(number).collect();
    numbers.sort_unstable();
    numbers
}
