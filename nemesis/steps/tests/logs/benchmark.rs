//! The totals of the benchmark on simulated nodes, and its list of sequences.

use std::process::Command;

/// Each set with its least number of finds in 100 rounds. Other seeds change a total by about two.
const TOTALS: [(&str, usize); 5] = [
    ("held-out", 113),
    ("styles", 386),
    ("stalls", 45),
    ("crashes", 47),
    ("deep --agreement", 21),
];
/// No style may fall far behind the others.
const STYLE_PERCENT_MIN: usize = 85;

fn run(command: &str) -> String {
    let output = Command::new("python3")
        .arg("-B")
        .args(command.split(' '))
        .current_dir(concat!(env!("CARGO_MANIFEST_DIR"), "/benchmark"))
        .output()
        .unwrap();
    assert!(
        output.status.success(),
        "{}",
        String::from_utf8_lossy(&output.stderr)
    );
    String::from_utf8(output.stdout).unwrap()
}

#[test]
#[ignore = "needs Python, Go"]
fn soak_the_simulated_search_finds_its_share_of_each_set_and_style() {
    for (set, least) in TOTALS {
        let table = run(&format!("measure.py {set} --simulated --seed 1 --rounds 100"));
        let mut total = 0;
        for row in table.lines().filter(|line| line.ends_with('%')) {
            let cells = Vec::from_iter(row.split_whitespace());
            let [runs, finds] = [1, 4].map(|column| cells[column].parse::<usize>().unwrap());
            assert!(
                set != "styles" || 100 * finds >= STYLE_PERCENT_MIN * runs,
                "{table}"
            );
            total = total.max(finds);
        }
        assert!(total >= least, "{set}: {table}");
    }
}

#[test]
#[ignore = "needs Python"]
fn soak_the_command_in_the_list_of_sequences_generates_that_list() {
    let list = include_str!("../../src/search/log/plans/sequence/list.txt");
    let (_, command) = list.lines().next().unwrap().split_once("Command: ").unwrap();
    assert_eq!(run(command), list);
}
