//! The geometry of the space-time diagram.

use super::documents;
use super::round::{Round, Wire};
use crate::browser::chrome;
use roxmltree::{Document, Node};
use serde_json::json;

pub fn slices(page: &str) -> impl Iterator<Item = &str> {
    let starts = page.match_indices("<svg class=\"step-slice\"");
    starts.map(|(start, _)| &page[start..start + page[start..].find("</svg>").unwrap() + "</svg>".len()])
}

fn has_class(node: &Node, class: &str) -> bool {
    node.attribute("class")
        .is_some_and(|classes| classes.split(' ').any(|known| known == class))
}

/// The text of each label, and its left, top, right and bottom edge.
pub fn labels(page: &str) -> Vec<(String, [f64; 4])> {
    let mut labels = Vec::new();
    for slice in slices(page) {
        let document = Document::parse(slice).unwrap();
        for group in document
            .descendants()
            .filter(|node| has_class(node, "step-label"))
        {
            let child = |name| group.children().find(|node| node.has_tag_name(name)).unwrap();
            let number = |name| child("rect").attribute(name).unwrap().parse::<f64>().unwrap();
            let [x, y, width, height] = ["x", "y", "width", "height"].map(number);
            let parts = group
                .children()
                .filter(|it| it.has_tag_name("text"))
                .flat_map(|it| it.descendants())
                .filter(Node::is_text);
            labels.push((
                parts.filter_map(|part| part.text()).collect(),
                [x, y, x + width, y + height],
            ));
        }
    }
    labels
}

#[test]
fn each_step_has_its_label_and_only_the_overtaken_messages_are_late() {
    let texts = |trace| -> Vec<String> {
        labels(&documents(&trace).page)
            .into_iter()
            .map(|it| it.0)
            .collect()
    };
    let decided = texts(Round::decided_twice(Wire::Text));
    let late: Vec<&String> = decided.iter().filter(|text| text.ends_with("late")).collect();
    assert_eq!(late, ["ACCEPT 1 17 late"]);
    for text in [
        "propose(17) returns 17",
        "propose(42) returns 42",
        "n1 accepted 17 in ballot 1",
        "to n3",
    ] {
        assert!(decided.iter().any(|label| label == text), "{text}: {decided:?}");
    }
    insta::assert_snapshot!(texts(Round::with_faults(Wire::Text)).join("\n"));
    let page = documents(&Round::decided_twice(Wire::Binary)).page;
    assert!(page.contains("n2 → n1, 7 bytes, sent in step 5, delivered in step 13\n06000100000011</title>"));
}

#[test]
fn labels_neither_overlap_nor_leave_the_diagram() {
    for (seed, nodes) in (0..).zip([1, 3, 3, 4, 5, 6, 7, 8, 8]) {
        let wire = [Wire::Json, Wire::Text, Wire::Binary][seed % 3];
        let labels = labels(&documents(&Round::random(nodes, 150, wire, seed as u64)).page);
        assert!(labels.len() > 50);
        for (index, (text, [left, top, right, bottom])) in labels.iter().enumerate() {
            assert!(*left >= 36.0 && *right <= 1208.0, "seed {seed}: {text}");
            for (other, area) in &labels[..index] {
                let is_apart = area[2] <= *left || *right <= area[0] || area[3] <= *top || *bottom <= area[1];
                assert!(is_apart, "seed {seed}: `{text}` overlaps `{other}`");
            }
        }
    }
}

#[test]
#[ignore = "needs Chromium"]
fn a_short_round_fits_on_the_first_screen_and_texts_fit_their_labels() {
    let mut chrome = chrome();
    chrome.resize(1400, 1000);
    chrome.open(&documents(&Round::decided_twice(Wire::Json)).page, "");
    let bottom = chrome.evaluate("document.querySelector('.stepped table').getBoundingClientRect().bottom");
    assert!((500.0..1000.0).contains(&bottom.as_f64().unwrap()), "{bottom}");
    let too_wide = "[...document.querySelectorAll('.step-label')].filter((it) => \
        it.querySelector('text').getBBox().width > it.querySelector('rect').getBBox().width).map((it) => it.textContent)";
    assert_eq!(chrome.evaluate(too_wide), json!([]));
    assert_eq!(chrome.console(), Vec::<String>::new());
}

#[test]
fn the_label_of_a_message_crosses_no_lane() {
    for nodes in [3, 5, 7] {
        let page = documents(&Round::random(nodes, 50, Wire::Json, 1)).page;
        let mut checked = 0;
        for document in slices(&page).map(|slice| Document::parse(slice).unwrap()) {
            let number = |node: Node, name| node.attribute(name).unwrap().parse::<f64>().unwrap();
            let lanes = Vec::from_iter(
                document
                    .descendants()
                    .filter(|it| has_class(it, "step-lane"))
                    .map(|it| number(it, "x1")),
            );
            for text in document
                .descendants()
                .filter(|it| has_class(it, "step-message") || has_class(it, "step-lost"))
            {
                let frame = text.prev_siblings().find(|it| it.has_tag_name("rect")).unwrap();
                let span = number(frame, "x")..number(frame, "x") + number(frame, "width");
                assert!(
                    !lanes.iter().any(|x| span.contains(x)),
                    "{nodes} nodes: {span:?} {lanes:?}"
                );
                checked += 1;
            }
        }
        assert!(checked > 20);
    }
}
