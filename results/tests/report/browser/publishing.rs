//! The published report: on a server that blocks scripts and inline styles, as Jenkins does, and in print.

use super::chrome::{Chrome, chrome};
use super::pictures::{failing, passing};
use crate::script::render;
use base64::Engine;
use serde_json::{Value, json};
use std::io::{BufRead, BufReader, Write};
use std::net::{TcpListener, TcpStream};
use std::path::Path;
use std::process::Command;
use test_support::{PDFTOTEXT, require};

/// The default content security policy that Jenkins sends with published pages.
const JENKINS: &str = "sandbox allow-same-origin; default-src 'none'; img-src 'self'; style-src 'self';";

/// Serves a directory with that policy until the test process exits. Returns the base URL.
fn published(directory: &Path) -> String {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = format!("http://{}", listener.local_addr().unwrap());
    let directory = directory.to_owned();
    std::thread::spawn(move || {
        listener
            .incoming()
            .flatten()
            .for_each(|stream| answer(&directory, stream))
    });
    address
}

fn answer(directory: &Path, mut stream: TcpStream) {
    let mut lines = BufReader::new(&stream).lines().map_while(Result::ok);
    let first = lines.next().unwrap_or_default();
    lines.take_while(|line| !line.is_empty()).for_each(drop);
    let name = first.split([' ', '/']).nth(2).unwrap_or_default();
    let (status, body) = match std::fs::read(directory.join(name)) {
        Ok(body) if !name.is_empty() => ("200 OK", body),
        _ => ("404 Not Found", Vec::new()),
    };
    let kind = if name.ends_with(".css") {
        "text/css"
    } else {
        "text/html"
    };
    let length = body.len();
    let head = format!(
        "HTTP/1.1 {status}\r\nContent-Type: {kind}; charset=utf-8\r\nContent-Length: {length}\r\n\
         Content-Security-Policy: {JENKINS}\r\nConnection: close\r\n\r\n"
    );
    // Ignore errors: the browser may have closed the connection.
    let _ = stream
        .write_all(head.as_bytes())
        .and_then(|()| stream.write_all(&body));
}

/// A computed style property of the first element that matches a selector. Uses the DevTools CSS domain,
/// because scripts are blocked.
fn computed(chrome: &mut Chrome, selector: &str, property: &str) -> String {
    let document = chrome.call("DOM.getDocument", json!({}));
    let query = json!({"nodeId": document["root"]["nodeId"], "selector": selector});
    let node = chrome.call("DOM.querySelector", query)["nodeId"].take();
    assert_ne!(node, 0, "{selector}");
    chrome.call("CSS.enable", json!({}));
    let style = chrome.call("CSS.getComputedStyleForNode", json!({"nodeId": node}));
    let all = style["computedStyle"].as_array().unwrap();
    let found = all.iter().find(|it| it["name"] == property).unwrap();
    found["value"].as_str().unwrap().to_owned()
}

#[test]
#[ignore = "needs Chromium"]
fn drawings_keep_their_colours_under_the_jenkins_policy() {
    let mut chrome = chrome();
    let directory = tempfile::tempdir().unwrap();
    let (_, _, page) = render(&failing());
    std::fs::write(directory.path().join("report.html"), &page).unwrap();
    let address = format!("{}/report.html", published(directory.path()));
    for has_sheet in [false, true] {
        if has_sheet {
            std::fs::write(
                directory.path().join("report.css"),
                results::REPORT_STYLE.as_bytes(),
            )
            .unwrap();
        }
        chrome.load(&address);
        let mut is = |selector: &str, property: &str, expected: &str| {
            let found = computed(&mut chrome, selector, property);
            assert_eq!(found, expected, "{selector} {property}, {has_sheet}");
        };
        is(".timeline .lane.even", "fill", "rgb(241, 239, 235)");
        is(".timeline .op.core.value-0", "fill", "rgb(28, 102, 163)");
        is(".timeline .edge", "fill", "none");
        is(".whole-run .bar-ok", "fill", "rgb(93, 131, 168)");
        // Elements that need inline styles or scripts stay hidden.
        is("svg.names", "display", "none");
        is(".needs-script", "display", "none");
        is(".all-drawn, #tools", "display", "none");
        let cards = if has_sheet {
            "rgb(255, 255, 255)"
        } else {
            "rgba(0, 0, 0, 0)"
        };
        is(".card", "background-color", cards);
    }
}

/// A word of a PDF with its box: left, top, right, bottom.
type Word = ([f64; 4], String);

/// The words of a PDF by page.
fn words(pdf: &Path) -> Vec<Vec<Word>> {
    let output = Command::new("pdftotext")
        .arg("-bbox")
        .arg(pdf)
        .arg("-")
        .output()
        .unwrap();
    let text = String::from_utf8(output.stdout).unwrap();
    let word = |line: &str| {
        let number = |name: &str| {
            line.split_once(&format!("{name}=\""))?
                .1
                .split('"')
                .next()?
                .parse()
                .ok()
        };
        let edges = [number("xMin")?, number("yMin")?, number("xMax")?, number("yMax")?];
        Some((edges, line.split(['>', '<']).nth(2)?.to_owned()))
    };
    let pages = text.split("<page ").skip(1);
    pages
        .map(|page| page.lines().filter_map(word).collect())
        .collect()
}

/// Words that overlap by more than the edges of their boxes.
fn overlaps(page: &[Word]) -> Vec<String> {
    let mut found = Vec::new();
    for (place, (a, one)) in page.iter().enumerate() {
        for (b, other) in &page[place + 1..] {
            let (width, height) = (a[2].min(b[2]) - a[0].max(b[0]), a[3].min(b[3]) - a[1].max(b[1]));
            let least = (a[3] - a[1]).min(b[3] - b[1]);
            // An outline is a second copy of the text at the same position.
            let is_outline = one == other && (a[0] - b[0]).abs() < 0.5;
            if !is_outline && width > 1.0 && height > least * 0.3 {
                found.push(format!("{one} over {other}"));
            }
        }
    }
    found
}

fn printed(chrome: &mut Chrome, page: &str, landscape: bool) -> Vec<Vec<Word>> {
    let directory = tempfile::tempdir().unwrap();
    chrome.open(page, "");
    let options = json!({"printBackground": true, "landscape": landscape, "preferCSSPageSize": true});
    let pdf: Value = chrome.call("Page.printToPDF", options);
    let pdf = base64::engine::general_purpose::STANDARD.decode(pdf["data"].as_str().unwrap());
    let path = directory.path().join("page.pdf");
    std::fs::write(&path, pdf.unwrap()).unwrap();
    words(&path)
}

#[test]
#[ignore = "needs Chromium, pdftotext"]
fn soak_printed_text_does_not_overlap() {
    require(&[PDFTOTEXT]);
    let mut chrome = chrome();
    for history in [failing(), passing()] {
        let (_, _, page) = render(&history);
        for landscape in [false, true] {
            let pages = printed(&mut chrome, &page, landscape);
            assert!(pages.iter().map(Vec::len).sum::<usize>() > 300);
            let found: Vec<String> = pages.iter().flat_map(|page| overlaps(page)).collect();
            assert_eq!(found, Vec::<String>::new(), "landscape: {landscape}");
        }
    }
    // Negative control: the check detects a planted overlap.
    let (_, _, page) = render(&passing());
    let page = page.replace(
        "</body>",
        "<div style='position:relative;height:3em'><span style='position:absolute;left:0;top:0'>first</span>\
         <span style='position:absolute;left:0;top:4px'>other</span></div></body>",
    );
    let pages = printed(&mut chrome, &page, false);
    assert!(pages.iter().any(|page| !overlaps(page).is_empty()));
}
