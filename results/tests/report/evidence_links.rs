//! Links from the report of a valid run to its evidence.

use crate::browser::{chrome, passing};
use crate::script::render;
use checker::Model;
use evidence::coverage::Coverage;
use history::History;
use results::{Results, report_html};
use std::path::Path;

fn page(history: &History, directory: Option<&Path>) -> String {
    let analysis = checker::check(history, Model::Decree).unwrap();
    let coverage = Coverage::new(history);
    // Only runs store a witness file.
    let run = directory.map(|_| crate::ci::info());
    let results = Results::new(run.as_ref(), history, &analysis, &coverage);
    report_html(&results, history, Some(&analysis), &coverage, directory).unwrap()
}

#[test]
fn the_witness_file_is_linked_only_if_it_exists() {
    let link = "<a href=\"witness.jsonl\"><code>witness.jsonl</code></a></p>";
    let directory = tempfile::tempdir().unwrap();
    assert!(!page(&passing(), Some(directory.path())).contains(link));
    assert!(!page(&passing(), None).contains(link));
    std::fs::write(directory.path().join("witness.jsonl"), "{}\n").unwrap();
    let page = page(&passing(), Some(directory.path()));
    assert!(page.contains(&format!("verified by the second checker: {link}")));
}

#[test]
fn a_legal_order_is_shown_in_full() {
    let mut script = crate::script::Script::new(&[]);
    script.phase(0, "run");
    for number in 0..20 {
        let at_ms = 10 + number * 10;
        script.op(number % 5, "read", &().into(), &().into(), at_ms, at_ms + 5);
    }
    script.op(1, "propose", &17.into(), &17.into(), 300, 310);
    let (_, _, page) = render(&script.history());
    let order = page.split_once("<b>One legal order</b>").unwrap().1;
    let (beginning, rest) = order.split_once("<summary>The rest</summary>").unwrap();
    assert_eq!(beginning.matches("read → undecided").count(), 14);
    let rest = rest.split_once("</details>").unwrap().0;
    assert_eq!(rest.matches("read → undecided").count(), 6);
    assert!(rest.contains("propose(17) → 17</code>"), "{rest}");
}

#[test]
#[ignore = "needs Chromium"]
fn peak_concurrency_links_to_the_interactive_view() {
    let mut chrome = chrome();
    let page = page(&passing(), None);
    let hardest = page.split_once("<b>Peak concurrency</b> ").unwrap().1;
    let at_s: f64 = hardest.split(' ').next().unwrap().parse().unwrap();
    chrome.open(&page, "");
    chrome.evaluate(
        "[...document.querySelectorAll('#believe a')].find((it) => it.textContent === 'In the run').click()",
    );
    chrome.settle();
    let stretch = chrome.text("#stretch");
    let (from, to) = stretch.split_once(" – ").unwrap();
    let to = to.split(' ').next().unwrap();
    let (from, to): (f64, f64) = (from.parse().unwrap(), to.parse().unwrap());
    assert!(from < at_s && at_s < to && to - from < 0.3, "{stretch}");
    let found = chrome.text("#found");
    assert_eq!(found, "10 of 735", "its object's operations");
}
