use super::*;

/// The first label, as short as possible. 135 is a coloured value.
fn shortest(labels: &[&str]) -> String {
    let constants = Constants::new(&Vec::from_iter(labels.iter().map(ToString::to_string)));
    constants.shorten(labels[0], 0, &|text| text.contains("135"))
}

#[test]
fn a_field_that_changes_stays_in_every_notation() {
    for (label, expected) in [
        (
            "append term=1 group=europe zone=west commit=N",
            "append term=1 … commit=1",
        ),
        (
            "index=N group=europe args={zone=west commit=N}",
            "index=1 … args={… commit=1}",
        ),
        (
            "Append{term=1, group=europe, commit=N}",
            "Append{term=1, …, commit=1}",
        ),
        (
            "{'term': 1, 'group': 'europe', 'commit': N}",
            "{'term': 1, …, 'commit': 1}",
        ),
        ("VOTE|europe|1000|N000", "VOTE|…|1000|1000"),
        (
            "/append?term=1&group=europe&commit=N",
            "/append?term=1&…&commit=1",
        ),
        (
            "append [1000,n1,3000,N,[],5000]",
            "append [1000,n1,3000,1,[],5000]",
        ),
        (
            "Append reply index=N group=europe success=false",
            "Append reply index=1 … success=false",
        ),
    ] {
        let with = |digit| label.replace('N', digit);
        assert_eq!(shortest(&[&with("1"), &with("2")]), expected);
    }
}

#[test]
fn a_single_message_loses_only_fields_that_no_other_message_changes() {
    assert_eq!(
        shortest(&[
            "append group=europe commit=1 own=7",
            "vote group=europe commit=1",
            "ping commit=2"
        ]),
        "append … commit=1 own=7"
    );
}

#[test]
fn long_values_and_lists_keep_their_ends_and_the_coloured_values() {
    let entries = Vec::from_iter((130..140).map(|value| format!("{{term=1 v={value}}}"))).join(",");
    let label = format!("append id={} entries=[{entries}] leaderCommit=4", "a0".repeat(40));
    assert_eq!(
        shortest(&[&label]),
        "append id=a0a0a0a0a0…a0a0a0a0a0 entries=[{term=1 v=130},…4 more…,{term=1 v=135},…3 more…,{term=1 v=139}] leaderCommit=4"
    );
}

#[test]
fn unbalanced_punctuation_causes_no_panic() {
    let marks = ["[", "}", "\"", "\\", " ", "é:", "a=", ""];
    for number in 0..8_usize.pow(4) {
        let label = String::from_iter((0..4).map(|digit| marks[number >> (3 * digit) & 7]));
        shortest(&[&label, &format!("{label} b")]);
    }
}
