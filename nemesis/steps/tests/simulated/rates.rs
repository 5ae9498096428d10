//! Measurements for tuning. Run them with `cargo test -p steps -- --ignored --nocapture`.
//!
//! `SEEDS` sets the number of runs, and `ONLY` selects styles and bugs by name, as in `ONLY=roles-udp,OwnValue`.

use steps::{Script, Search, Stepper, replay, shrink};

use crate::cluster::Cluster;
use crate::style::{BUGS, Bug, STYLES, Style};
use crate::{count_violations, deliveries, find};

fn seeds() -> u64 {
    std::env::var("SEEDS").map_or(10, |seeds| seeds.parse().unwrap())
}

fn selected<T: Copy>(all: &[T], name: impl Fn(&T) -> String) -> Vec<T> {
    let only = std::env::var("ONLY").unwrap_or_default();
    let some: Vec<T> = all
        .iter()
        .filter(|item| only.split(',').any(|part| part == name(item)))
        .copied()
        .collect();
    if some.is_empty() { all.to_vec() } else { some }
}

fn selection() -> (Vec<Style>, Vec<Bug>) {
    (
        selected(&STYLES, |style| style.name.to_owned()),
        selected(&BUGS, |bug| format!("{bug:?}")),
    )
}

#[test]
#[ignore = "needs a minute; prints a table"]
fn print_the_percentage_of_rounds_that_hit_each_bug() {
    let (styles, bugs) = selection();
    styles
        .iter()
        .enumerate()
        .for_each(|(column, style)| print!("{column}: {}  ", style.name));
    println!(
        "\n{:20}{}",
        "",
        (0..styles.len())
            .map(|column| format!("{column:4}"))
            .collect::<String>()
    );
    for bug in bugs {
        let cell = |style: &Style| {
            if !style.admits(bug) {
                return "   -".to_owned();
            }
            let hits = |seed| count_violations(*style, Some(bug), 1000 + seed, 50);
            format!("{:4}", 2 * (0..seeds()).map(hits).sum::<usize>() as u64 / seeds())
        };
        println!(
            "{:20}{}",
            format!("{bug:?}"),
            styles.iter().map(cell).collect::<String>()
        );
    }
}

#[test]
#[ignore = "needs a minute; prints a table"]
fn print_the_round_that_first_hits_each_bug() {
    let (styles, bugs) = selection();
    let limit: usize = std::env::var("ROUND").map_or(100, |round| round.parse().unwrap());
    let columns: Vec<String> = (0..styles.len()).map(|column| format!("{column:4}")).collect();
    for (column, style) in styles.iter().enumerate() {
        print!("{column}: {}  ", style.name);
    }
    println!(
        "\nthe mean over the seeds; `?` if no seed hit, `*` if some missed\n{:24}{}",
        "",
        columns.concat()
    );
    let mut all = Vec::new();
    for bug in bugs {
        let cell = |style: &Style| {
            if !style.admits(bug) {
                return "   -".to_owned();
            }
            let rounds =
                (0..seeds()).map(|seed| find(*style, bug, 1000 + seed, limit).map(|(round, _)| round));
            let rounds: Vec<Option<usize>> = rounds.collect();
            all.extend(rounds.iter().copied());
            let hits: Vec<usize> = rounds.iter().flatten().copied().collect();
            let mark = if hits.len() < rounds.len() { "*" } else { "" };
            let mean = hits.iter().sum::<usize>().checked_div(hits.len());
            format!(
                "{:>4}",
                mean.map_or("?".to_owned(), |mean| format!("{mark}{mean}"))
            )
        };
        println!(
            "{:24}{}",
            format!("{bug:?}"),
            styles.iter().map(cell).collect::<String>()
        );
    }
    for round in [10, 20, 40, limit] {
        let hits = all.iter().flatten().filter(|hit| **hit <= round).count();
        println!("by round {round}: {hits} of {}", all.len());
    }
}

#[test]
#[ignore = "needs a minute; prints a table"]
fn print_what_the_search_recognises() {
    for style in selection().0 {
        let mut cluster = Cluster::new(style, None, seeds());
        let (mut search, mut steps) = (Search::new(cluster.search_options(true), seeds()), 0);
        for _ in 0..50 {
            search.run_round(&mut cluster).unwrap();
            assert!(!cluster.trace().is_violation, "{}", style.name);
            steps += cluster.trace().steps.len();
        }
        let report = search.report();
        println!(
            "{:16} {:3} steps; {} {:?}",
            style.name,
            steps / 50,
            report.summary(),
            report.plans_missed
        );
    }
}

#[test]
#[ignore = "needs a minute; prints a table"]
fn print_the_sizes_after_shrinking_and_the_share_of_replays() {
    let (styles, bugs) = selection();
    println!("mean messages: found, after 3, 6 and 12 tries, at the end; mean steps at the end; mean tries");
    println!("median messages at the end; replays that violate, that are exact");
    for style in styles {
        let mut columns = [const { Vec::new() }; 7];
        let (mut replays, mut violating, mut exact) = (0, 0, 0);
        for (bug, seed) in bugs
            .iter()
            .flat_map(|&bug| (0..seeds().div_ceil(10)).map(move |seed| (bug, seed)))
        {
            let Some((_, mut cluster)) = style.admits(bug).then(|| find(style, bug, seed, 30)).flatten()
            else {
                continue;
            };
            let found = cluster.trace().clone();
            let [first, second, third, small] = [3, 6, 12, 10_000].map(|tries| {
                cluster.rounds_left = tries;
                shrink(&found, &mut cluster)
            });
            let sizes = [&found, &first, &second, &third, &small].map(deliveries);
            let row = sizes
                .into_iter()
                .chain([small.steps.len(), 10_000 - cluster.rounds_left]);
            columns
                .iter_mut()
                .zip(row)
                .for_each(|(column, value)| column.push(value));
            for _ in 0..10 {
                let replayed = replay(&Script::from_trace(&small), &mut cluster).unwrap();
                replays += 1;
                violating += usize::from(cluster.trace().is_violation);
                exact += usize::from(replayed.first_difference().is_none());
            }
        }
        columns[4].sort_unstable();
        let median = columns[4].get(columns[4].len() / 2).copied().unwrap_or_default();
        let means = columns.map(|column| column.iter().sum::<usize>() as f64 / column.len() as f64);
        println!(
            "{:14} {means:4.1?} {median:3} {violating:4} {exact:4} of {replays}",
            style.name
        );
    }
}

#[test]
#[ignore = "needs ONLY and ROUND; prints the steps of that round, before and after shrinking"]
fn print_a_round() {
    let (styles, bugs) = selection();
    let mut cluster = Cluster::new(styles[0], Some(bugs[0]), seeds());
    let mut search = Search::new(
        cluster.search_options(styles[0].needs_power_failure(bugs[0])),
        seeds(),
    );
    for _ in 0..std::env::var("ROUND").map_or(1, |round| round.parse().unwrap()) {
        search.run_round(&mut cluster).unwrap();
    }
    let found = cluster.trace().clone();
    println!("{}", Script::from_trace(&found).to_json());
    if found.is_violation {
        println!("{}", Script::from_trace(&shrink(&found, &mut cluster)).to_json());
    }
}
