//! Histories in the form that Maelstrom writes, for each of its workloads, as EDN and as JSON.

use crate::place::{Place, err, out};
use std::fs;

/// Operations as `process type function value`, with further fields after ` | `. `call` stands for an `invoke` and
/// an `ok` with the same value, or with the result after ` -> `. Each event gets a line.
fn edn(script: &str) -> String {
    let mut events = Vec::new();
    for line in script.lines().map(str::trim).filter(|line| !line.is_empty()) {
        let (line, more) = line.split_once(" | ").unwrap_or((line, ""));
        let [process, kind, f, value] = line.splitn(4, ' ').collect::<Vec<_>>()[..] else {
            panic!("{line}");
        };
        let (argument, result) = value.split_once(" -> ").unwrap_or((value, value));
        let mut add = |kind, value| {
            let (index, comma) = (events.len(), if more.is_empty() { "" } else { ", " });
            let time = 1_000_000 * (index + 1);
            events.push(format!(
                "{{:index {index}, :time {time}, :type :{kind}, :process {process}, :f :{f}, \
                 :value {value}{comma}{more}}}\n"
            ));
        };
        match kind {
            "call" => [("invoke", argument), ("ok", result)]
                .into_iter()
                .for_each(|(kind, value)| add(kind, value)),
            _ => add(kind, value),
        }
    }
    events.concat()
}

/// Converts EDN whose strings contain no spaces or brackets.
fn json(edn: &str) -> String {
    let spaced = ["[", "]", "{", "}"]
        .into_iter()
        .fold(edn.replace(',', ""), |text, bracket| {
            text.replace(bracket, &format!(" {bracket} "))
        });
    // The opening bracket of each enclosing collection, and the number of its elements so far.
    let (mut json, mut open) = (String::new(), vec![("[", 0)]);
    for token in spaced.split_whitespace() {
        if matches!(token, "]" | "}") {
            open.pop();
        } else if let Some((bracket, count)) = open.last_mut() {
            json += match *count {
                0 => "",
                count if *bracket == "{" && count % 2 == 1 => ":",
                _ => ",",
            };
            *count += 1;
        }
        open.extend(matches!(token, "[" | "{").then_some((token, 0)));
        json += &match token.strip_prefix(':') {
            Some(keyword) => format!("\"{keyword}\""),
            None => token.replace("nil", "null"),
        };
    }
    format!("[{json}]")
}

/// The name of a workload, a valid history, and a replacement that makes it invalid.
const WORKLOADS: [(&str, &str, [&str; 2]); 10] = [
    (
        "echo",
        r#"0 call echo "a" -> {:echo "a", :in_reply_to 1, :msg_id 1, :type "echo_ok"}"#,
        [r#":echo "a""#, r#":echo "b""#],
    ),
    (
        "unique-ids",
        r#"0 call generate nil -> "n0-1"
           1 call generate nil -> ["n1" 1]
           0 call generate nil -> ["n0" 1]"#,
        [r#""n0" 1"#, r#""n1" 1"#],
    ),
    (
        "broadcast",
        r#"0 call broadcast 0
           :nemesis info start-partition :majority
           :nemesis info start-partition [:isolated {"n0" ["n1"], "n1" ["n0"]}]
           1 call broadcast 1
           2 call read nil -> nil
           0 call read nil -> [0 1 0] | :final? true
           1 call read nil -> [1 0] | :final? true"#,
        ["[1 0]", "[1]"],
    ),
    (
        "g-set",
        "0 call add 0
         1 call add 1
         1 call read nil -> [1]
         0 call read nil -> [0 1]
         1 call read nil -> [1 0]",
        ["[1 0]", "[1]"],
    ),
    (
        "g-counter",
        "0 call add 0
         1 call add 3
         2 invoke add 2
         2 info add 2 | :error :net-timeout
         0 call read nil -> 5 | :final? true",
        ["-> 5", "-> 4"],
    ),
    (
        "pn-counter",
        "0 call add -4
         1 call add 3
         2 call read nil -> 3
         0 call read nil -> -1 | :final? true",
        ["-> -1", "-> 3"],
    ),
    (
        "lin-kv",
        r#"0 invoke read [1 nil]
           0 fail read [1 nil] | :error [:key-does-not-exist "missing"]
           0 call write [1 4]
           1 call write [2 3]
           1 call cas [1 [4 0]]
           0 call read [2 nil] -> [2 3]
           0 call read [1 nil] -> [1 0]"#,
        ["-> [1 0]", "-> [1 4]"],
    ),
    (
        "kafka",
        r#"0 call assign ["0" "9"]
           1 call send [[:send "0" 1]] -> [[:send "0" [0 1]]]
           1 call send [[:send "0" 2]] -> [[:send "0" [1 2]]]
           0 call poll [[:poll]] -> [[:poll {"0" [[0 1]], "9" []}]]
           0 invoke crash nil
           0 info crash nil
           2 call assign [0 9] | :seek-to-beginning? true
           2 call poll [[:poll]] -> [[:poll {"0" [[0 1] [1 2]]}]] | :poll-ms 1000"#,
        ["[[0 1] [1 2]]", "[[0 1]]"],
    ),
    (
        "txn-rw-register",
        "0 call txn [[:r 9 nil] [:w 8 1]]
         1 call txn [[:w 9 2] [:r 8 nil]] -> [[:w 9 2] [:r 8 1]]",
        ["[:r 8 1]", "[:r 8 7]"],
    ),
    (
        "txn-list-append",
        "0 call txn [[:append 2 1] [:r 1 nil]]
         1 call txn [[:append 2 2] [:r 2 nil]] -> [[:append 2 2] [:r 2 [1 2]]]",
        ["[1 2]", "[2]"],
    ),
];

fn check(place: &Place, path: &str, model: &str) -> (Option<i32>, String) {
    let output = place.run(&["check", path, "--model", model]);
    (output.status.code(), out(&output) + &err(&output))
}

#[test]
fn every_workload_has_the_verdicts_of_maelstrom_in_edn_and_in_json() {
    let place = Place::new();
    for (workload, valid, [right, wrong]) in WORKLOADS {
        for (script, expected) in [(valid.to_owned(), 0), (valid.replace(right, wrong), 1)] {
            for (name, text) in [
                ("history.edn", edn(&script)),
                ("history.json", json(&edn(&script))),
            ] {
                let (code, output) = check(&place, &place.write(name, &text), workload);
                assert_eq!(code, Some(expected), "{workload}: {text}{output}");
            }
        }
    }
}

#[test]
fn the_results_of_final_polls_come_from_the_text_file() {
    let place = Place::new();
    place.write(
        "history.edn",
        &edn(r#"0 call send [[:send "7" 1]] -> [[:send "7" [0 1]]]
                1 call assign [7] | :seek-to-beginning? true
                1 call poll [[:poll]] | :poll-ms 1000"#),
    );
    let store = place.directory.path().display().to_string();
    let (code, output) = check(&place, &store, "kafka");
    assert_eq!(code, Some(2), "{output}");
    let start = "0\t:invoke\t:send\t[[:send \"7\" 1]]\n0\t:ok\t:send\t[[:send \"7\" [0 1]]]\n\
                 1\t:invoke\t:assign\t[\"7\"]\n1\t:ok\t:assign\t[\"7\"]\n";
    for (process, messages, expected) in [(1, "[[0 1]]", 0), (1, "[]", 1), (5, "[]", 2)] {
        let poll = format!(
            "{process}\t:invoke\t:poll\t[[:poll]]\n{process}\t:ok\t:poll\t[[:poll {{\"7\" {messages}}}]]\n"
        );
        fs::write(format!("{store}/history.txt"), format!("{start}{poll}")).unwrap();
        let (code, output) = check(&place, &store, "kafka");
        assert_eq!(code, Some(expected), "{poll}{output}");
    }
}

#[test]
fn pairs_in_json_that_may_be_keys_are_refused_if_the_verdict_depends_on_them() {
    let place = Place::new();
    let file = place.write(
        "pairs.json",
        &json(&edn("0 call propose [1 5]\n1 call propose [2 6]")),
    );
    let (code, output) = check(&place, &file, "decree");
    assert!(
        code == Some(255) && output.contains("--independent yes"),
        "{output}"
    );
    place.expect(0, &format!("check {file} --model decree --independent yes"));
    place.expect(1, &format!("check {file} --model decree --independent no"));
}

#[test]
fn a_negative_balance_is_invalid_in_edn_and_needs_an_option_in_json() {
    let place = Place::new();
    let text = edn(
        "0 call read nil -> {\"a\" 3, \"b\" 7}\n0 call transfer {:from \"a\", :to \"b\", :amount 5}\n\
                    0 call read nil -> {\"a\" -2, \"b\" 12}",
    );
    assert_eq!(check(&place, &place.write("bank.edn", &text), "bank").0, Some(1));
    let file = place.write("bank.json", &json(&text));
    let (code, output) = check(&place, &file, "bank");
    assert!(code == Some(255) && output.contains("--overdraft"), "{output}");
    place.expect(0, &format!("check {file} --model bank --overdraft yes"));
}
