//! The commands in the README and on the first pages of the documentation work.

use crate::place::{LIGHT, Place, ROOT, err, out};
use std::fs;
use std::path::Path;
use test_support::{NAMESPACES, require};

#[test]
#[ignore = "needs namespaces, luck"]
fn every_command_of_the_first_pages_works() {
    require(&[NAMESPACES]);
    let [readme, first_run, command_line] = ["README.md", "docs/tutorials/first-run.md", "docs/reference/command-line.md"]
        .map(|page| fs::read_to_string(Path::new(ROOT).join(page)).unwrap());
    let lines = readme.lines().chain(first_run.lines()).map(str::trim);
    // `cargo install` builds the same program as `cargo run`.
    let commands = lines.filter(|line| line.starts_with("cargo ") && !line.starts_with("cargo install "));
    let mut commands: Vec<String> = commands.map(ToOwned::to_owned).collect();
    // The examples at the top of the page.
    let examples = command_line.lines().skip_while(|line| !line.starts_with("    "));
    let examples = examples.map_while(|line| line.strip_prefix("    harness "));
    commands.extend(examples.map(|arguments| format!("cargo run -- {arguments}")));
    assert!(commands.len() > 12);

    let place = Place::new();
    let ci = fs::read_to_string(Path::new(ROOT).join(".ci/run")).unwrap();
    for command in commands {
        // This test has its own store.
        let command = &command.replace(" store/", &format!(" {}/", place.store().display()));
        let Some(arguments) = command.strip_prefix("cargo run -- ") else {
            assert!(
                ci.lines().any(|line| line.contains(command.as_str())),
                "CI runs `{command}`"
            );
            continue;
        };
        let mut arguments: Vec<&str> = arguments.split(' ').collect();
        let has_bug = arguments.contains(&"--bug");
        // The same commands, but shorter.
        arguments.extend(match arguments[0] {
            "test" if has_bug => &["--fail-fast"][..],
            "test" => &["--time-limit", "3", "--rate", LIGHT, "--evidence=off"],
            "replay" => &["--times", "1"],
            _ => &[],
        });
        let output = place.run(&arguments);
        let expected = match arguments[0] {
            "test" => i32::from(has_bug),
            // These commands exit with the verdict of the run that they check or start.
            "check" | "replay" => place.results()["exit_code"].as_i64().unwrap() as i32,
            _ => 0,
        };
        let code = output.status.code().unwrap_or(-1);
        assert_eq!(
            code,
            expected,
            "{command}: {code}\n{}{}",
            out(&output),
            err(&output)
        );
    }
}
