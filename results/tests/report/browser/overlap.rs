//! No text of a drawing covers another text, leaves its drawing, or is broken within a name.

use super::chrome::{Chrome, chrome};
use super::pictures::{failing, passing};
use crate::script::{Script, render};
use history::History;
use serde_json::{Value, json};

/// The faults of the visible texts in all drawings, and of the names in the table of outputs.
fn problems(chrome: &mut Chrome) -> Value {
    chrome.evaluate(
        "[...document.querySelectorAll('svg')].filter((svg) => svg.checkVisibility()).flatMap((svg) => {
            const frame = svg.getBoundingClientRect();
            const texts = [...svg.querySelectorAll('text')].map((it) => [it.textContent, it.getBoundingClientRect()]);
            const share = (a, b, from, to) => Math.min(a[to], b[to]) - Math.max(a[from], b[from]);
            const covers = (a, b) => share(a, b, 'left', 'right') > 1 && share(a, b, 'top', 'bottom') > a.height / 3;
            return texts.filter(([, box]) => box.width > 0).flatMap(([text, box], index) => [
                ...(box.left < frame.left - 1 || box.right > frame.right + 1 ? [text + ' is cut off'] : []),
                ...texts.slice(0, index).filter(([other, area]) => covers(box, area))
                    .map(([other]) => text + ' covers ' + other),
            ]);
        }).concat([...document.querySelectorAll('.answers th')].filter((it) => {
            const range = document.createRange();
            range.selectNodeContents(it);
            return range.getClientRects().length > 1;
        }).map((it) => it.textContent + ' is broken'))",
    )
}

/// A violation on two proposers, with a crash of one of three acceptors.
fn with_roles() -> History {
    let mut script = Script::decided_twice();
    script.kill(1, "n3", 1_005, 1_025);
    let names = [
        "proposer1",
        "a-proposer-with-a-long-name2",
        "acceptor1",
        "acceptor2",
        "acceptor3",
    ];
    for (number, name) in (1..).zip(names) {
        let rename = |line: &String| line.replace(&format!("\"n{number}\""), &format!("\"{name}\""));
        script.lines = script.lines.iter().map(rename).collect();
    }
    script.history()
}

/// A `history.txt`, which has neither times nor the nodes of its operations, with a violation during a partition.
fn jepsen_text() -> History {
    let mut text = "\n".repeat(10_000);
    text += ":nemesis :info :start [:isolated {\"db1.example.org\" #{\"db2.example.org\"}}]\n";
    for value in [17, 42] {
        text += &format!("{value} :invoke :propose {value}\n{value} :ok :propose {value}\n");
    }
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(&file, text).unwrap();
    history::Import::default().read(file.path()).unwrap().history
}

#[test]
fn a_partition_without_times_is_drawn_with_the_names_of_its_hosts() {
    let page = render(&jepsen_text()).2;
    assert!(page.contains(">✂ isolated") && page.contains(">db2</text>"));
}

#[test]
fn only_nodes_with_an_operation_or_a_fault_have_a_lane() {
    let page = render(&with_roles()).2;
    let drawing = &page[page.find("<svg class=\"timeline\"").unwrap()..];
    let drawing = &drawing[..drawing.find("</svg>").unwrap()];
    for (name, has_lane) in [
        ("proposer1", true),
        ("a-prop…me2", true),
        ("acceptor1", true),
        ("acceptor2", false),
    ] {
        assert_eq!(drawing.contains(&format!(">{name}</text>")), has_lane, "{name}");
    }
}

#[test]
#[ignore = "needs Chromium"]
fn texts_do_not_overlap_on_a_laptop_or_on_a_phone() {
    let mut chrome = chrome();
    for width in [1_366, 390] {
        chrome.resize(width, 768);
        for history in [with_roles(), jepsen_text(), failing(), passing()] {
            chrome.open(&render(&history).2, "");
            assert_eq!(problems(&mut chrome), json!([]), "{width} px");
        }
    }
    let title = "document.querySelector('svg.whole-run text')";
    chrome.evaluate(&format!("{title}.after({title}.cloneNode(true))"));
    assert_eq!(problems(&mut chrome), json!(["Faults covers Faults"]));
}
