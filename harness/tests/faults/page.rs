//! The report of a run in a real browser, and packet captures.

use crate::place::{Place, Run};
use serde_json::json;
use std::fs;
use std::process::Command;
use test_support::{CHROMIUM, NAMESPACES, require};

/// Asserts that the report opens in a browser, runs its script, and logs nothing to the console.
pub fn assert_report_loads_cleanly(run: &Run) {
    let profile = tempfile::tempdir().unwrap();
    let output = Command::new("chromium")
        .args(["--headless", "--no-sandbox", "--disable-gpu", "--no-first-run"])
        .args([
            "--disable-background-networking",
            "--disable-component-update",
            "--disable-sync",
        ])
        .args(["--enable-logging=stderr", "--v=0", "--dump-dom"])
        .arg(format!("--user-data-dir={}", profile.path().display()))
        .arg(format!(
            "file://{}?theme=dark",
            run.directory.join("report.html").display()
        ))
        .output()
        .unwrap();
    let output_text = String::from_utf8_lossy(&output.stderr).into_owned();
    let console: Vec<&str> = output_text
        .lines()
        .filter(|line| line.contains("CONSOLE"))
        .collect();
    assert!(console.is_empty(), "{console:?}");
    let became = String::from_utf8_lossy(&output.stdout).into_owned();
    assert!(
        became.contains(r#"data-theme="dark""#),
        "the script ran: {output_text}"
    );
}

/// Counts the packets in a pcapng file. Panics on a truncated block.
fn packets(file: &[u8]) -> usize {
    const SECTION: u32 = 0x0a0d_0d0a;
    const PACKET: u32 = 6;
    let number = |at: usize| u32::from_le_bytes(file[at..at + 4].try_into().unwrap());
    assert_eq!((number(0), number(8)), (SECTION, 0x1a2b_3c4d), "the magic");
    let (mut at, mut packets) = (0, 0);
    while at < file.len() {
        let length = number(at + 4) as usize;
        assert_eq!(
            number(at + length - 4) as usize,
            length,
            "the length stands at both ends"
        );
        packets += usize::from(number(at) == PACKET);
        at += length;
    }
    packets
}

#[test]
#[ignore = "needs namespaces"]
fn a_capture_has_the_packets_of_the_run_and_grows_with_its_length() {
    require(&[NAMESPACES]);
    let place = Place::new();
    let held = json!([{
        "start_ms": 100, "end_ms": 1000,
        "fault": {"kind": "packet", "links": [["n1", "n2"]], "effect": {"does": "hold"}},
    }]);
    let capture = |op_limit: &str| {
        let run = place.run_schedule(
            &held,
            &[
                "--capture",
                "--rate",
                "300",
                "--op-limit",
                op_limit,
                "--seed",
                "4",
            ],
        );
        run.assert_no_violation();
        fs::read(run.directory.join("capture.pcapng")).unwrap()
    };
    let (short, long) = (capture("300"), capture("900"));
    assert!(packets(&short) > 500, "{} packets", packets(&short));
    assert!(
        packets(&long) > packets(&short) && long.len() > short.len(),
        "{} and {} packets",
        packets(&long),
        packets(&short)
    );
    let comments = |file: &[u8]| file.windows(4).any(|bytes| bytes == b"held");
    assert!(comments(&short), "what was held is said");
}

#[test]
#[ignore = "needs namespaces, Chromium"]
fn the_report_of_a_run_that_stopped_at_a_violation_says_so_and_lists_the_capture() {
    require(&[NAMESPACES, CHROMIUM]);
    let place = Place::new();
    let cut = json!([{
        "start_ms": 1, "end_ms": 180_000,
        "fault": {"kind": "packet", "links": [["n1", "n3"]], "effect": {"does": "drop"}},
    }]);
    let options = [
        "--capture",
        "--bug",
        "ballot-without-node",
        "--fail-fast",
        "--time-limit",
        "180",
    ];
    let run = place.run_schedule(&cut, &options);
    assert_eq!(run.code, Some(1), "{}", run.text);
    let page = fs::read_to_string(run.directory.join("report.html")).unwrap();
    let results: serde_json::Value =
        serde_json::from_slice(&fs::read(run.directory.join("results.json")).unwrap()).unwrap();
    assert_eq!(results["stopped"], "violation");
    let cut_short = " s of 180 s: stopped at the first violation (--fail-fast).";
    // The page wraps flags in spans to prevent line breaks.
    let words = page.replace("<span class=\"word\">", "").replace("</span>", "");
    assert!(
        words.contains(cut_short) && run.text.contains(cut_short),
        "{}",
        run.text
    );
    assert!(page.contains("capture.pcapng"));
    assert_report_loads_cleanly(&run);
}
