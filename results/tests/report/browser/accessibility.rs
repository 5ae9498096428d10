//! Accessible names, roles, contrast and the rules of axe-core, in both themes and on a narrow page.

use super::chrome::{Chrome, chrome};
use super::pictures::{failing, passing, unknown};
use crate::script::render;
use crate::several::several;
use crate::undecided::narrow;
use serde_json::{Value, json};
use test_support::{AXE_CORE, axe_core_script, require};

/// Finds text whose contrast with its background is below 4.5:1, or 3:1 for large text (WCAG 2.2, 1.4.3).
const CONTRAST: &str = r"(() => {
  const parse = (colour) => { const n = colour.match(/[\d.]+/g).map(Number); return n.length < 4 ? [...n, 1] : n; };
  const over = (top, under) => under.map((part, place) => (place < 3 ? top[place] * top[3] + part * (1 - top[3]) : 1));
  const light = (colour) => colour.slice(0, 3).map((part) => { const c = part / 255; return c <= 0.04045 ? c / 12.92 : ((c + 0.055) / 1.055) ** 2.4; })
    .reduce((sum, part, place) => sum + part * [0.2126, 0.7152, 0.0722][place], 0);
  const ratio = (a, b) => { const [high, low] = [light(a), light(b)].sort((x, y) => y - x); return (high + 0.05) / (low + 0.05); };
  const behind = (element) => {
    const layers = [];
    for (let it = element; it; it = it.parentElement) layers.push(parse(getComputedStyle(it).backgroundColor));
    return layers.reverse().reduce((under, layer) => over(layer, under), [255, 255, 255, 1]);
  };
  const bad = [];
  const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
  for (let node = walker.nextNode(); node; node = walker.nextNode()) {
    const element = node.parentElement, style = getComputedStyle(element);
    if (!node.data.trim() || !element.checkVisibility() || element.closest('script, style, svg')) continue;
    const size = parseFloat(style.fontSize), isLarge = size >= 24 || (size >= 18.66 && style.fontWeight >= 700);
    const got = ratio(parse(style.color), behind(element));
    if (got < (isLarge ? 3 : 4.5)) bad.push(`${got.toFixed(2)} ${node.data.trim().slice(0, 40)}`);
  }
  return bad;
})()";

/// The roles of controls and images that have no accessible name.
fn unnamed_elements(chrome: &mut Chrome) -> Vec<String> {
    const NAMED: [&str; 12] = [
        "button",
        "link",
        "textbox",
        "searchbox",
        "combobox",
        "checkbox",
        "image",
        "img",
        "application",
        "region",
        "dialog",
        "group",
    ];
    chrome.call("Accessibility.enable", json!({}));
    let tree = chrome.call("Accessibility.getFullAXTree", json!({}));
    let is_nameless = |node: &&Value| {
        let role = node["role"]["value"].as_str().unwrap_or_default();
        let name = node["name"]["value"].as_str().unwrap_or_default();
        node["ignored"] == false && NAMED.contains(&role) && name.trim().is_empty()
    };
    let nodes = tree["nodes"].as_array().unwrap();
    assert!(nodes.len() > 100);
    nodes
        .iter()
        .filter(is_nameless)
        .map(|node| node["role"]["value"].to_string())
        .collect()
}

#[test]
#[ignore = "needs Chromium, axe-core"]
fn soak_elements_have_accessible_names_and_enough_contrast() {
    require(&[AXE_CORE]);
    let mut chrome = chrome();
    let narrow = narrow(&json!(0));
    let mut violations = Vec::new();
    for (name, page) in [
        ("failing", render(&failing()).2),
        ("several", render(&several(3)).2),
        ("passing", render(&passing()).2),
        ("unknown", render(&unknown()).2),
        ("undecided", narrow.2),
        ("losses", crate::losses::one_restart().2),
        ("messages", crate::messages::page()),
    ] {
        for theme in ["light", "dark"] {
            chrome.open(&page, &format!("?theme={theme}#op=0"));
            chrome.evaluate("document.querySelector('#as-table').click()");
            // The accessibility tree is slow to fetch, and the same in both themes.
            if theme == "light" {
                assert_eq!(unnamed_elements(&mut chrome), Vec::<String>::new(), "{name}");
            }
            let bad = chrome.evaluate(CONTRAST);
            assert_eq!(bad, json!([]), "{name} {theme}");
            let headings = chrome.evaluate(
                "[...document.querySelectorAll('h1, h2, h3')].filter((it) => it.checkVisibility()).map((it) \
                 => Number(it.tagName[1]))",
            );
            let headings: Vec<u64> = serde_json::from_value(headings).unwrap();
            assert_eq!(headings.iter().filter(|level| **level == 1).count(), 1);
            let twice = chrome.evaluate(
                "[...document.querySelectorAll('[id]')].map((it) => it.id).filter((id, place, all) => \
                 all.indexOf(id) !== place && !document.querySelector(`svg [id=${id}]`))",
            );
            assert_eq!(twice, json!([]), "ids are unique");
            let found = axe_violations(&mut chrome);
            if found != json!({}) {
                violations.push(format!("{name} {theme}: {found}"));
            }
        }
    }
    assert!(violations.is_empty(), "{}", violations.join("\n"));
    // Negative control: each check detects a planted defect.
    chrome.evaluate(
        "document.querySelector('main').insertAdjacentHTML('beforeend', '<button></button><p \
         style=\"color:#999;background:#aaa\">pale</p>')",
    );
    assert_eq!(unnamed_elements(&mut chrome), ["\"button\""]);
    assert!(axe_violations(&mut chrome).get("button-name").is_some());
    assert_eq!(
        chrome.evaluate(CONTRAST)[0]
            .as_str()
            .unwrap()
            .split_once(' ')
            .unwrap()
            .1,
        "pale"
    );
}

/// The rules of axe-core that the page breaks, each with the offending elements.
fn axe_violations(chrome: &mut Chrome) -> Value {
    // With `resultTypes`, axe-core does not describe the elements that pass, which takes much of its time.
    const RUN: &str = "axe.run({ resultTypes: ['violations'] }).then((all) => Object.fromEntries(
      all.violations.map((rule) => [rule.id, rule.nodes.map((node) => node.html.slice(0, 120))])))";
    chrome.evaluate(&std::fs::read_to_string(axe_core_script()).unwrap());
    chrome.evaluate(RUN)
}

#[test]
#[ignore = "needs Chromium"]
fn the_page_fits_a_phone_without_horizontal_scrolling() {
    let mut chrome = chrome();
    let (_, _, page) = render(&failing());
    for (page, width) in [
        (&page, 360),
        (&page, 820),
        (&page, 1300),
        (&render(&several(5)).2, 360),
        (&crate::losses::one_restart().2, 360),
        (&crate::messages::page(), 360),
    ] {
        chrome.resize(width, 800);
        chrome.open(page, "");
        assert_eq!(
            chrome.evaluate("document.documentElement.scrollWidth"),
            width,
            "{width}"
        );
    }
    // In print, the overview is visible, but the toolbar and the canvas are not.
    chrome.call("Emulation.setEmulatedMedia", json!({"media": "print"}));
    let shown = "['#tools', '#window', 'svg.whole-run'].map((name) => document.querySelector(name).checkVisibility())";
    assert_eq!(chrome.evaluate(shown), json!([false, false, true]));
}

#[test]
#[ignore = "needs Chromium"]
fn lane_names_stay_visible_while_the_drawing_scrolls() {
    let mut chrome = chrome();
    // For each name in the visible drawing: whether its sticky copy is vertically aligned with it, whether
    // the copy is inside the card, and whether the original is still in view.
    const NAMES: &str = "(() => {
      const card = document.querySelector('.picture').getBoundingClientRect();
      const scroll = [...document.querySelectorAll('.picture .scroll')].find((it) => it.checkVisibility());
      scroll.scrollLeft = 300;
      const boxes = (selector) => [...scroll.querySelectorAll(selector)].map((it) => it.getBoundingClientRect());
      const own = boxes('.timeline .lane-name, .timeline .client-name'), copies = boxes('.names .lane-name, .names .client-name');
      return own.map((box, place) => [Math.abs(box.top - copies[place].top) < 1, copies[place].left >= card.left && copies[place].right < card.right, box.right > card.left]);
    })()";
    let (_, _, page) = render(&failing());
    for reach in ["nearest", "all"] {
        chrome.resize(360, 800);
        chrome.open(&page, "");
        chrome.evaluate(&format!("document.querySelector('.reach .{reach}')?.click()"));
        let names: Vec<[bool; 3]> = serde_json::from_value(chrome.evaluate(NAMES)).unwrap();
        assert!(names.len() >= 8, "{reach}: {names:?}");
        assert!(
            names.iter().all(|it| *it == [true, true, false]),
            "{reach}: {names:?}"
        );
    }
    // Negative control: the check fails without sticky positioning.
    chrome.evaluate(
        "document.querySelectorAll('svg.names').forEach((it) => { it.style.position = 'static'; })",
    );
    let names: Vec<[bool; 3]> = serde_json::from_value(chrome.evaluate(NAMES)).unwrap();
    assert!(names.iter().all(|it| !it[1]), "{names:?}");
    // The copies are hidden when the whole drawing fits.
    chrome.resize(1_400, 800);
    let shown = "[...document.querySelectorAll('svg.names')].some((it) => it.checkVisibility())";
    assert_eq!(chrome.evaluate(shown), false);
}

#[test]
#[ignore = "needs Chromium"]
fn printing_always_uses_the_light_theme() {
    let mut chrome = chrome();
    let (_, _, page) = render(&failing());
    let dark = json!([{"name": "prefers-color-scheme", "value": "dark"}]);
    let colours = "(() => { const style = getComputedStyle(document.querySelector('.card')); return \
                   [style.backgroundColor, style.color]; })()";
    for (after, features) in [("?theme=dark", json!([])), ("", dark)] {
        chrome.call(
            "Emulation.setEmulatedMedia",
            json!({"media": "screen", "features": features}),
        );
        chrome.open(&page, after);
        let screen = json!(["rgb(23, 27, 33)", "rgb(232, 235, 239)"]);
        assert_eq!(chrome.evaluate(colours), screen, "{after}");
        chrome.call(
            "Emulation.setEmulatedMedia",
            json!({"media": "print", "features": features}),
        );
        let paper = json!(["rgb(255, 255, 255)", "rgb(28, 33, 39)"]);
        assert_eq!(chrome.evaluate(colours), paper, "{after}");
    }
}

#[test]
#[ignore = "needs Chromium"]
fn soak_flags_never_wrap_at_any_page_width() {
    let mut chrome = chrome();
    let history = failing();
    let (mut results, ..) = render(&history);
    let mut run = crate::ci::info();
    run.node_args = vec!["--bug".to_owned(), "accept-below-promise".to_owned()];
    results.run = Some(run);
    let coverage = evidence::coverage::Coverage::new(&history);
    // Only a stored run has a command that replays it.
    let directory = std::path::Path::new("store/paxos/run");
    let page = results::report_html(&results, &history, None, &coverage, Some(directory)).unwrap();
    chrome.open(&page, "");
    let flags = "[...document.querySelectorAll('.detail .word, .replays .word')].filter((it) => it.textContent.startsWith('--'))";
    let words = chrome.evaluate(&format!("{flags}.map((it) => it.textContent)"));
    assert_eq!(words, json!(["--bug", "--times"]));
    let broken = |chrome: &mut Chrome| {
        (360..1_000).step_by(8).any(|width| {
            chrome.resize(width, 800);
            let is_broken =
                format!("{flags}.some((it) => it.getClientRects().length > 1 || it.offsetHeight > 32)");
            chrome.evaluate(&is_broken) == true
        })
    };
    assert!(!broken(&mut chrome));
    // Negative control: inline flags do wrap.
    chrome.evaluate("document.querySelectorAll('.word').forEach((it) => { it.style.display = 'inline'; })");
    assert!(broken(&mut chrome));
}
