//! The top of a report explains its terms: each links to the glossary of the same page.

use crate::script::{Script, render, worked};
use regex::Regex;

const MANUAL: &str = include_str!("../../../docs/reference/glossary.md");

/// The problems of the links between the verdict and the key figures. Drawings, commands and folded parts have no links.
fn problems(page: &str) -> Vec<String> {
    let (_, main) = page.split_once("<main").unwrap();
    let figures = main.find("aria-label=\"Key figures\"").unwrap();
    let top = &main[..figures + main[figures..].find("</section>").unwrap()];
    let without =
        |pattern: &str, text: &str| Regex::new(pattern).unwrap().replace_all(text, " ").into_owned();
    let text = without(
        r"(?s)<a href.*?</a>|<svg.*?</svg>|<pre.*?</pre>|<code.*?</code>|<details.*?</details>",
        top,
    );
    // The tested system may have written the rest of a paragraph after a colon.
    let text = without(r"(?s): .*?</(p|li|dd|h1|td)>|<[^>]*>", &text);
    let (table, _) = MANUAL.split_once("## Other terms").unwrap();
    let rows = table
        .lines()
        .filter_map(|line| line.strip_prefix("| ")?.split_once(" | "));
    let mut problems = Vec::new();
    for (term, _) in rows.skip(1) {
        let word = Regex::new(&format!(r"(?i)(^|[ (]){}s?\b", term.trim_end_matches('s'))).unwrap();
        let link = format!("href=\"#term-{}\"", term.replace(' ', "-"));
        if word.is_match(&text) && !top.contains(&link) {
            problems.push(format!("no link: {term}"));
        }
    }
    for link in Regex::new("href=\"#(term-[^\"]*)\"").unwrap().captures_iter(page) {
        if page.matches(&format!("<dt id=\"{}\"", &link[1])).count() != 1 {
            problems.push(format!("no target: {}", &link[1]));
        }
    }
    problems
}

/// The page without its links to the glossary, so that a test can look for whole sentences.
pub fn unlinked(page: &str) -> String {
    let link = Regex::new("<a class=\"term\"[^>]*>([^<]*)</a>").unwrap();
    link.replace_all(page, "$1").into_owned()
}

/// Fails if the top of a report has a term without a link, or if a link has no target.
#[track_caller]
pub fn assert_linked(page: &str) {
    assert_eq!(problems(page), [""; 0]);
}

#[test]
fn every_verdict_links_its_terms() {
    let valid = worked(&mut Script::new(&[])).history();
    let unknown = worked(&mut Script::new(&["kill"])).history();
    let invalid = Script::decided_twice().kill(1, "n3", 100, 200).history();
    for (history, verdict) in [(valid, "VALID"), (unknown, "UNKNOWN"), (invalid, "INVALID")] {
        let (results, _, page) = render(&history);
        assert_eq!(results.label(), verdict);
        assert_linked(&page);
    }
}

#[test]
fn a_missing_link_and_a_missing_target_are_noticed() {
    let page = render(&worked(&mut Script::new(&[])).history()).2;
    let without = |attribute: &str| problems(&page.replace(attribute, ""));
    assert_eq!(without("href=\"#term-decree\""), ["no link: decree"]);
    assert_eq!(without("id=\"term-decree\""), ["no target: term-decree"]);
}
