//! The whole table of styles and bugs: the first round that finds each bug in each style.
//!
//! After a change to the search, rewrite the table with `INSTA_UPDATE=always`, and review the difference. `-` means
//! that the style cannot have the bug. `?` means that the bug was not found; many of these bugs are harmless in
//! their style. `rates` measures with more seeds.

use steps::{Search, Stepper};

use crate::cluster::Cluster;
use crate::find;
use crate::style::{BUGS, STYLES, Style};

const ROUNDS: usize = 60;

#[test]
#[ignore = "needs half a minute"]
fn each_bug_is_found_in_the_recorded_round() {
    let names = STYLES.iter().enumerate();
    let mut lines: Vec<String> = names
        .map(|(column, style)| format!("{column:2}: {}", style.name))
        .collect();
    let columns = (0..STYLES.len()).map(|column| format!("{column:3}"));
    lines.push(format!("{:24}{}", "", columns.collect::<String>()));
    let (mut admitted, mut found) = (0, 0);
    for bug in BUGS {
        let cell = |style: &Style| {
            if !style.admits(bug) {
                return "  -".to_owned();
            }
            let round = find(*style, bug, 1, ROUNDS).map(|(round, _)| round);
            (admitted, found) = (admitted + 1, found + usize::from(round.is_some()));
            round.map_or("  ?".to_owned(), |round| format!("{round:3}"))
        };
        let cells: String = STYLES.iter().map(cell).collect();
        lines.push(format!("{:24}{cells}", format!("{bug:?}")));
    }
    lines.push(format!("{found} of {admitted} found within {ROUNDS} rounds"));
    insta::assert_snapshot!(lines.join("\n"));
}

#[test]
fn each_style_is_recognised_as_recorded() {
    let mut table = String::new();
    for style in STYLES {
        let mut cluster = Cluster::new(style, None, 10);
        let mut search = Search::new(cluster.search_options(true), 10);
        for _ in 0..50 {
            search.run_round(&mut cluster).unwrap();
            assert!(!cluster.trace().is_violation, "{}", style.name);
        }
        let report = search.report();
        table += &format!(
            "{:16} {} {:?}\n",
            style.name,
            report.summary(),
            report.plans_missed
        );
    }
    insta::assert_snapshot!(table);
}
