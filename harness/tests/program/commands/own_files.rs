//! The name of a program leads to its descriptor, and a repeated `--nemesis` is not dropped silently.

use crate::place::{Place, err, out};

/// The exit code and the output, in one line, of a command in the place's directory.
fn run(place: &Place, arguments: &str) -> (Option<i32>, String) {
    let mut command = place.command(&Vec::from_iter(arguments.split(' ')));
    let output = command.current_dir(&place.directory).output().unwrap();
    let text = out(&output) + &err(&output);
    (
        output.status.code(),
        Vec::from_iter(text.split_whitespace()).join(" "),
    )
}

#[test]
fn the_name_of_a_program_leads_to_its_descriptor_or_to_init() {
    let place = Place::new();
    for program in ["paxos.py", "raft.js", "server"] {
        place.write(program, "print(1)");
    }
    place.write("Cargo.toml", "[package]\nname = 'server'");
    place.write("mine.toml", "[node]\ncommand = ['python3', '{dir}/paxos.py']");
    for (system, remedy) in [
        ("paxos.py", "its descriptor, mine.toml?"),
        ("./paxos.py", "mine.toml?"),
        ("./", "mine.toml?"),
        ("raft.js", "harness init --start 'node raft.js'"),
        ("server", "harness init --start './server'"),
        ("paxos.c", "no such file"),
    ] {
        for command in ["test", "doctor"] {
            let (code, text) = run(&place, &format!("{command} {system}"));
            assert!(
                code == Some(254) && text.contains(remedy),
                "{command} {system}: {text}"
            );
        }
    }
    let (_, text) = run(
        &place,
        "test --node-count 3 --nemesis none --op-limit 1 --evidence off",
    );
    assert!(
        text.contains("the built-in system `paxos`; for your own descriptor, name its file: mine.toml"),
        "{text}"
    );
}

#[test]
fn the_last_nemesis_wins_with_a_warning() {
    let (code, text) = run(
        &Place::new(),
        "test --nemesis kill --nemesis partition --print-config",
    );
    assert_eq!(code, Some(0));
    assert!(text.contains("write --nemesis kill,partition"), "{text}");
    assert!(text.contains("nemesis = \"partition\""), "{text}");
}
