//! `--leave-db-running`: nodes that keep running after their run, are reachable from this machine, and stop
//! on a signal.

use crate::place::{CERTAIN_BUG, LIGHT, Place, err, processes_of};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use std::fs::{self, File};
use std::io::{BufRead, BufReader, Read, Write};
use std::net::TcpStream;
use std::path::PathBuf;
use std::process::{Child, ChildStderr, Stdio};
use std::time::Duration;

/// A run that left its nodes running, and its output about them.
struct DetachedRun {
    child: Child,
    /// A file instead of a pipe, which long results would fill while the test still waits for stderr.
    stdout: PathBuf,
    stderr: BufReader<ChildStderr>,
    text: String,
}

impl DetachedRun {
    fn start(place: &Place, more: &[&str]) -> DetachedRun {
        let what = "test --time-limit 2 --node-count 3 --nemesis kill --evidence off --progress none --leave-db-running";
        let mut command = place.command(&what.split(' ').chain(more.iter().copied()).collect::<Vec<_>>());
        let stdout = place.directory.path().join("stdout");
        let mut child = command
            .stdout(File::create(&stdout).unwrap())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap();
        let mut stderr = BufReader::new(child.stderr.take().unwrap());
        let mut text = String::new();
        while !text.contains("stop     Ctrl-C") {
            assert_ne!(stderr.read_line(&mut text).unwrap(), 0, "it ended: {text}");
        }
        DetachedRun {
            child,
            stdout,
            stderr,
            text,
        }
    }

    /// The address of a node's first port.
    fn address(&self, node: &str) -> String {
        let line = self
            .text
            .lines()
            .find(|line| line.trim_start().starts_with(node))
            .unwrap();
        line.split_whitespace().nth(1).unwrap().to_owned()
    }

    /// Stops the nodes with a signal. Returns the exit code and the output.
    fn stop(mut self, signal: Signal) -> (Option<i32>, String) {
        kill(Pid::from_raw(self.child.id() as i32), signal).unwrap();
        let mut rest = String::new();
        self.stderr.read_to_string(&mut rest).unwrap();
        let status = self.child.wait().unwrap();
        (status.code(), fs::read_to_string(self.stdout).unwrap())
    }
}

/// Sends a request to a node.
fn get(url: &str) -> std::io::Result<String> {
    let (address, path) = url.strip_prefix("http://").unwrap().split_once('/').unwrap();
    let mut stream = TcpStream::connect(address)?;
    stream.set_read_timeout(Some(Duration::from_secs(30)))?;
    write!(
        stream,
        "GET /{path} HTTP/1.1\r\nHost: {address}\r\nConnection: close\r\n\r\n"
    )?;
    let mut text = String::new();
    stream.read_to_string(&mut text)?;
    if text.starts_with("HTTP/1.1 200") {
        Ok(text)
    } else {
        Err(std::io::Error::other(text))
    }
}

#[test]
fn detached_nodes_can_be_reached_until_they_are_stopped() {
    for (signal, more) in [
        (Signal::SIGINT, &["--rate", LIGHT][..]),
        (Signal::SIGTERM, &["--rate", LIGHT, "--network", "proxy"]),
    ] {
        let place = Place::new();
        let left = DetachedRun::start(&place, more);
        // The run is already complete.
        assert!(place.read("report.html").contains("<html"));
        assert_eq!(place.results()["verdict"], "valid", "{}", left.text);
        for node in ["n1", "n2", "n3"] {
            let address = left.address(node);
            assert!(address.starts_with("127."), "{}", left.text);
            get(&format!("http://{address}/health"))
                .unwrap_or_else(|errors| panic!("{errors}: {}", left.text));
        }
        let example = left
            .text
            .lines()
            .find_map(|line| line.split_once("curl "))
            .unwrap()
            .1;
        get(example.trim()).unwrap();
        assert!(
            place
                .latest()
                .join("nodes/n1/data")
                .read_dir()
                .unwrap()
                .next()
                .is_some()
        );
        let (address, (code, text)) = (left.address("n1"), left.stop(signal));
        assert_eq!(code, Some(0), "{text}");
        assert!(text.contains(" VALID "), "{text}");
        assert!(get(&format!("http://{address}/health")).is_err());
        assert_eq!(processes_of(&place), Vec::<String>::new());
        // As after any valid run.
        assert!(!place.latest().join("nodes/n1/data").exists());
    }
}

#[test]
fn a_violation_is_reported_first_and_determines_the_exit_code() {
    let place = Place::new();
    let more = [
        "--bug",
        CERTAIN_BUG,
        "--rate",
        LIGHT,
        "--nemesis",
        "none",
        "--format",
        "json",
        "--fail-fast",
        "--time-limit",
        "60",
    ];
    let left = DetachedRun::start(&place, &more);
    get(&format!("http://{}/health", left.address("n2"))).unwrap();
    let (code, text) = left.stop(Signal::SIGINT);
    let results: serde_json::Value = serde_json::from_str(&text).unwrap();
    assert_eq!((code, &results["verdict"]), (Some(1), &"invalid".into()));
    assert!(place.latest().join("nodes/n1/data").exists());
}

#[test]
fn a_series_and_nodes_without_an_address_are_refused() {
    let place = Place::new();
    for more in [&["--test-count", "2"][..], &["--until-invalid"]] {
        let refused = place.run(&[&["test", "--leave-db-running"], more].concat());
        assert_eq!(refused.status.code(), Some(254), "{}", err(&refused));
        assert!(
            err(&refused).contains("works only with a single run"),
            "{}",
            err(&refused)
        );
    }
    let arguments = [
        "test",
        "--maelstrom",
        "/bin/true",
        "--workload",
        "lin-kv",
        "--leave-db-running",
    ];
    let refused = place.run(&arguments);
    assert_eq!(refused.status.code(), Some(254), "{}", err(&refused));
    assert!(err(&refused).contains("have no address"), "{}", err(&refused));
    assert!(!place.store().exists(), "nothing was started");
}
