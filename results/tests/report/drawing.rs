//! The report's drawings of the counterexample and of the whole run.

use crate::script::{Script, render, render_within};
use checker::{Limits, Model};
use serde_json::json;

/// The left edge and the width of every rectangle of a class, in pixels.
fn rects(page: &str, class: &str) -> Vec<(f64, f64)> {
    let rect = |text: &str| {
        let number = |name: &str| {
            let from = text.split_once(&format!("{name}=\""))?.1;
            from.split('"').next()?.parse().ok()
        };
        Some((number(" x")?, number("width")?))
    };
    let begin = format!("<rect class=\"{class}\"");
    let pieces = page.split(&begin).skip(1);
    pieces
        .filter_map(|piece| rect(piece.split('>').next()?))
        .collect()
}

#[test]
fn a_kill_in_a_long_gap_is_drawn_in_the_axis_break() {
    let null = json!(null);
    let mut script = Script::new(&["kill"]);
    script.phase(0, "run");
    script.op(0, "propose", &json!(17), &json!(17), 1_000, 1_004);
    script.kill(1, "n3", 12_000, 15_000);
    script.op(4, "read", &null, &null, 31_000, 31_004);
    let (_, _, page) = render(&script.history());
    let drawing = &page[page.find("<svg class=\"timeline\"").unwrap()..];
    let drawing = &drawing[..drawing.find("</svg>").unwrap()];
    let (breaks, kills) = (rects(drawing, "break"), rects(drawing, "down"));
    let ([(left, width)], [(kill, kill_width)]) = (breaks.as_slice(), kills.as_slice()) else {
        panic!("{breaks:?} {kills:?}");
    };
    assert!(
        left < kill && kill + kill_width < left + width,
        "{breaks:?} {kills:?}"
    );
    assert!(
        *kill_width > 15.0,
        "three of thirty seconds are wide enough to be seen"
    );
    assert!(drawing.contains("n3 killed · down 3.00 s"));
    assert!(
        drawing.find("class=\"break\"") < drawing.find("class=\"down\""),
        "the kill is on top of the break"
    );
}

#[test]
fn an_arrow_across_a_kill_does_not_displace_its_label() {
    let null = json!(null);
    let mut script = Script::new(&["kill"]);
    script.phase(0, "run");
    script.op(0, "propose", &json!(17), &json!(17), 1_000, 1_004);
    // B goes to the node that was killed, so the arrow to B runs along that node's lane.
    script.kill(1, "n5", 5_000, 25_000);
    script.op(4, "read", &null, &null, 31_000, 31_004);
    let (_, _, page) = render(&script.history());
    let label = page.split("class=\"down-text\"").nth(1);
    assert!(label.is_some_and(|text| text.contains("✕ down 20.00 s")));
}

/// The start and end points of every path with this class in a drawing.
fn ends(drawing: &str, class: &str) -> Vec<[(f64, f64); 2]> {
    let begin = format!("<path class=\"{class}\" d=\"");
    let paths = drawing.split(&begin).skip(1);
    let points = paths.map(|piece| {
        let d = piece.split('"').next().unwrap();
        let numbers: Vec<f64> = d
            .split([' ', 'M', 'L', 'C', 'Q'])
            .filter_map(|number| number.parse().ok())
            .collect();
        let point = |at: usize| (numbers[at], numbers[at + 1]);
        [point(0), point(numbers.len() - 2)]
    });
    points.collect()
}

fn drawing_of<'a>(page: &'a str, class: &str) -> &'a str {
    let drawing = &page[page.find(&format!("<svg class=\"{class}\"")).unwrap()..];
    &drawing[..drawing.find("</svg>").unwrap()]
}

#[test]
fn arrows_between_concurrent_operations_are_vertical_and_spread_out() {
    let mut script = Script::new(&[]);
    script.phase(0, "run");
    script.op(0, "propose", &json!(17), &json!(17), 1_000, 1_040);
    script.op(3, "propose", &json!(42), &json!(42), 1_002, 1_030);
    let (_, _, page) = render(&script.history());
    let drawing = drawing_of(&page, "timeline");
    let arrows = ends(drawing, "edge value");
    let [first, second] = arrows.as_slice() else {
        panic!("{arrows:?}")
    };
    assert!(first[0].1 < first[1].1, "from A, which is above, to B: {first:?}");
    assert!(second[0].1 > second[1].1, "from B to A: {second:?}");
    assert!((first[0].0 - second[0].0).abs() > 30.0, "{arrows:?}");
    assert!(
        (first[0].1 - second[1].1).abs() < 3.0,
        "both are at A's lower edge: {arrows:?}"
    );
    // The cycle diagram shows the same directions.
    let circle = ends(drawing_of(&page, "loop"), "edge value");
    assert!(
        circle[0][0].0 < circle[0][1].0 && circle[1][0].0 > circle[1][1].0,
        "{circle:?}"
    );
    assert!(page.contains("B returned its own value, so nothing had been decided"));
    assert!(page.contains("Faults during A and B"));
    assert!(page.contains("No fault was active during these operations."));
}

#[test]
fn partition_sides_are_labelled_and_the_legend_has_no_unused_entries() {
    let mut script = Script::new(&["partition"]);
    script.phase(0, "run");
    script.op(0, "propose", &json!(17), &json!(17), 10, 20);
    script.cut(1, true, 30, 500);
    let (_, _, page) = render(&script.history());
    let drawing = drawing_of(&page, "whole-run");
    let lanes = |class: &str| rects(drawing, class).len();
    // The legend adds one rectangle of each class.
    assert_eq!((lanes("cut-minority"), lanes("cut-majority")), (2 + 1, 3 + 1));
    assert!(drawing.contains("halves: partition between n1 n2 and n3 n4 n5; n1 is cut off from n3 n4 n5"));
    assert!(drawing.contains(">✂ n3 n4 n5</text>"), "there is room for it");
    for word in ["✂ cut off, minority side", "✂ cut off, majority side"] {
        assert!(drawing.contains(word), "{word}");
    }
    for word in ["down<", "paused<", "packets", "no quorum", "on and off"] {
        assert!(!drawing.contains(word), "{word}");
    }
}

#[test]
fn the_primary_is_marked_on_the_lanes_and_its_changes_are_counted() {
    let render_with = |lists: &[(u64, &[&str])]| {
        let mut script = Script::new(&[]);
        script.phase(0, "run");
        script.op(0, "propose", &json!(17), &json!(17), 10, 20);
        for (at_ms, nodes) in lists {
            let claims =
                json!({"process": "cluster", "type": "info", "f": "primary", "value": {"nodes": nodes}});
            script.line(*at_ms, claims);
        }
        script.op(3, "read", &json!(null), &json!(17), 600, 620);
        render(&script.history())
    };
    let (results, block, page) = render_with(&[(5, &["n1"]), (300, &["n1", "n2"]), (400, &["n2"])]);
    let primary = results.primary.unwrap();
    let claims: Vec<_> = primary
        .claims
        .iter()
        .map(|claim| (claim.node.as_str(), claim.start_s, claim.end_s))
        .collect();
    assert_eq!(claims, [("n1", 0.005, 0.4), ("n2", 0.3, 0.62)]);
    assert!(block.contains("The primary changed once."), "{block}");
    let drawing = drawing_of(&page, "whole-run");
    assert_eq!(
        rects(drawing, "primary").len(),
        2 + 1,
        "one of them is the legend's"
    );
    assert!(drawing.contains("n2 claims to be the primary"));

    // Without faults, no primary change is expected. harness/tests/faults tests the sentence for runs with
    // faults.
    let (_, block, _) = render_with(&[(5, &["n1"])]);
    assert!(!block.contains("The primary"), "{block}");
    let (_, block, _) = render_with(&[(5, &[])]);
    assert!(
        block.contains("No node ever claimed to be the primary"),
        "{block}"
    );
    let (results, block, page) = render_with(&[]);
    assert!(results.primary.is_none() && !block.contains("primary"), "{block}");
    assert_eq!(rects(drawing_of(&page, "whole-run"), "primary"), []);
}

#[test]
fn a_restart_storm_of_a_majority_counts_as_an_intermittent_quorum() {
    let mut script = Script::new(&["kill"]);
    script.phase(0, "run");
    script.op(0, "propose", &json!(17), &json!(17), 10, 20);
    let flap = json!({"cut_ms": 20, "whole_ms": 30});
    let fault = json!({"kind": "kill", "nodes": ["n1", "n2", "n3"], "flap": flap});
    for (at_ms, step) in [
        (100, "requested"),
        (100, "installed"),
        (600, "healing"),
        (600, "healed"),
    ] {
        script.line(
            at_ms,
            json!({
                "process": "nemesis", "type": "info", "f": "kill",
                "value": {"id": 1, "step": step, "fault": fault, "felt": true},
            }),
        );
    }
    script.op(3, "read", &json!(null), &json!(17), 300, 320);
    let (results, _, page) = render(&script.history());
    let quorum = &results.coverage.no_quorum;
    assert_eq!((quorum.count, quorum.total_s, quorum.on_and_off_s), (0, 0.0, 0.5));
    let summary = results::markdown(&results, None);
    assert!(
        summary.contains("quorum: repeatedly lost and regained for 500 ms"),
        "{summary}"
    );
    let drawing = drawing_of(&page, "whole-run");
    assert!(drawing.contains("n1 killed repeatedly (SIGKILL)"));
    assert!(drawing.contains("quorum on and off") && !drawing.contains("no quorum<"));
    assert_eq!(rects(drawing, "flaps").len(), 3 + 1);
}

/// A violation during a partition, with or without an observed effect, and a concurrent packet delay.
fn report_with_partition(felt: bool) -> String {
    let mut script = Script::new(&["partition", "packet"]);
    script.phase(0, "run");
    script.op(0, "propose", &json!(17), &json!(17), 1_000, 1_040);
    script.op(3, "propose", &json!(42), &json!(42), 1_100, 1_140);
    script.cut(1, felt, 1_010, 1_120);
    let fault = json!({
        "kind": "packet",
        "effect": {"does": "delay", "mean_ms": 50, "jitter_ms": 20, "distribution": "long-tailed"},
        "links": [["n1", "n5"]],
    });
    for (at_ms, step) in [
        (1_020, "requested"),
        (1_020, "installed"),
        (1_130, "healing"),
        (1_130, "healed"),
    ] {
        script.line(
            at_ms,
            json!({
                "process": "nemesis", "type": "info", "f": "packet",
                "value": {"id": 2, "step": step, "fault": fault, "felt": true},
            }),
        );
    }
    render(&script.history()).2
}

#[test]
fn an_unconfirmed_fault_is_an_outline_with_a_question_mark() {
    for (felt, cuts, outlines, words) in [
        (true, 2, 0, "✂ halves: n1 n2 from n3 n4 n5</text>"),
        (false, 0, 2, "✂ halves: n1 n2 from n3 n4 n5 ?</text>"),
    ] {
        let page = report_with_partition(felt);
        let drawing = drawing_of(&page, "timeline");
        assert_eq!(rects(drawing, "cut side-a").len(), cuts, "{felt}");
        assert_eq!(rects(drawing, "cut side-a unfelt").len(), outlines, "{felt}");
        assert!(drawing.contains(words), "{felt}: {drawing}");
        assert_eq!(drawing.contains("no effect observed"), !felt);
    }
}

#[test]
fn a_packet_fault_stripe_is_labelled_if_there_is_room() {
    let page = report_with_partition(true);
    let drawing = drawing_of(&page, "timeline");
    assert_eq!(rects(drawing, "disturbed").len(), 2);
    // An arrow's label takes up the space on the other lane.
    assert_eq!(
        drawing.matches(">delay 50 ± 20 ms, long-tailed</text>").count(),
        1,
        "{drawing}"
    );
}

#[test]
fn a_lock_hold_is_drawn_until_its_release_and_lighter_after_its_lease() {
    let mut script = Script::new(&[]);
    script
        .header("model", json!("lock"))
        .header("promises", json!({"lease_ns": 300_000_000}))
        .phase(0, "run");
    script.op(0, "acquire", &json!("a"), &json!("a"), 1_000, 1_010);
    script.op(1, "acquire", &json!("b"), &json!("b"), 1_020, 1_040);
    script.op(0, "release", &json!("a"), &json!("a"), 1_500, 1_510);
    script.op(1, "release", &json!("b"), &json!("b"), 1_600, 1_610);
    let (results, _, page) = render_within(&script.history(), Model::OwnedMutex, &Limits::default());
    assert_eq!(
        results.reason.sentence,
        "Clients 0 and 1 held lock 147 at the same time for 460 ms, until client 0 released it."
    );
    let drawing = drawing_of(&page, "timeline");
    let (entitled, over) = (
        rects(drawing, "hold core value-0"),
        rects(drawing, "hold core value-0 over"),
    );
    let ([(left, width)], [(over_left, over_width)]) = (entitled.as_slice(), over.as_slice()) else {
        panic!("{entitled:?} {over:?}")
    };
    assert!((left + width - over_left).abs() < 0.2, "{entitled:?} {over:?}");
    // 290 ms with the lease, 200 ms after it.
    assert!(*over_width > 5.0 && width > over_width, "{entitled:?} {over:?}");
    assert!(drawing.contains("client 0 held the lock for 490 ms, until it began to release it"));
    assert!(
        drawing.contains("release(&quot;a&quot;)"),
        "the release is drawn too"
    );
    assert!(page.contains("thin bar: the client holds the lock"));
}

#[test]
fn with_too_many_orders_the_page_shows_the_longest_legal_prefix() {
    let history = Script::decided_twice().history();
    let mut analysis = checker::check(&history, checker::Model::Decree).unwrap();
    let coverage = evidence::coverage::Coverage::new(&history);
    let page = |analysis: &checker::Analysis| {
        let results = results::Results::new(None, &history, analysis, &coverage);
        results::report_html(&results, &history, Some(analysis), &coverage, None).unwrap()
    };
    let words = ["The longest legal prefix is ", "<th>Impossible because</th>"];
    let all = page(&analysis);
    assert!(all.contains("<th>Every order</th>") && words.iter().all(|it| !all.contains(it)));
    // Simulate a counterexample with too many operations to list every order.
    let violation = &mut analysis.violations[0];
    let next = violation.orders.drain(..).find(|order| order.order == [0, 1]);
    violation.frontier = Some(checker::Frontier {
        order: vec![0],
        states: vec![Some("<17>".to_owned())],
        next: next.into_iter().collect(),
    });
    let furthest = page(&analysis);
    assert!(words.iter().all(|it| furthest.contains(it)) && !furthest.contains("<th>Every order</th>"));
    assert!(
        without_tags(&furthest).contains("B must return 17 here, but returned 42."),
        "why B cannot be next"
    );
    assert!(
        furthest.contains("<td>&#60;17&#62;</td>"),
        "what there is after A, as text"
    );
}

#[test]
fn the_only_object_of_a_history_without_keys_is_not_called_null() {
    let line = |kind: &str, process: u8, f: &str, value: u8| {
        json!({"type": kind, "process": process, "f": f, "value": value}).to_string()
    };
    let lines = [
        line("invoke", 0, "write", 1),
        line("ok", 0, "write", 1),
        line("invoke", 1, "read", 0),
        line("ok", 1, "read", 2),
    ];
    let history = history::read_bytes((lines.join("\n") + "\n").as_bytes()).unwrap();
    let (_, _, page) = render_within(&history, Model::CasRegister, &Limits::default());
    assert!(page.contains("<h3>Operations on the object</h3>"));
    assert!(!page.contains("object null"));
}

#[test]
fn an_unknown_outcome_does_not_stretch_a_drawing_without_times() {
    let line = |kind: &str, process: u8, f: &str, value: u8| {
        json!({"type": kind, "process": process, "f": f, "value": value}).to_string() + "\n"
    };
    let lines = [
        line("invoke", 0, "write", 1),
        line("info", 0, "write", 1),
        line("invoke", 1, "read", 0),
        line("ok", 1, "read", 2),
    ];
    let history = history::read_bytes(lines.concat().as_bytes()).unwrap();
    let (_, _, page) = render_within(&history, Model::CasRegister, &Limits::default());
    let drawing = drawing_of(&page, "timeline");
    assert!(
        drawing.contains("event 2") && drawing.contains("write(1)"),
        "{drawing}"
    );
    assert_eq!(rects(drawing, "break"), []);
}

/// The text of a page, without its tags.
fn without_tags(page: &str) -> String {
    let pieces = page
        .split('<')
        .map(|piece| piece.split_once('>').map_or(piece, |(_, text)| text));
    pieces.collect()
}
