//! The README and the manual: their commands work, their links resolve, and the key reference is complete.
//!
//! `docs/internals/contributing.md` describes how a page marks its code blocks.

use crate::place::{DENSE, HARNESS, Place, ROOT, err, out, two_at_a_time};
use regex::Regex;
use serde_json::Value;
use std::collections::BTreeSet;
use std::fs;
use std::path::{Path, PathBuf};
use test_support::{NAMESPACES, PYTHON, require};

/// Shell functions that shorten the commands of a page. A run with a planted bug continues until it finds the bug.
const PRELUDE: &str = r#"
harness() {
    case "$*" in *bug*) limit=180 ;; *) limit=2 ;; esac
    HARNESS_TIME_LIMIT=$limit HARNESS_FAIL_FAST=true HARNESS_SHRINK_BUDGET=1s "$PROGRAM" "$@" || [ $? -le 2 ]
}
cargo() {
    if [ "$1" = run ]; then shift 2; harness "$@"; fi
}
"#;

/// Shell functions that run the commands of a page as printed. `$codes` has the exit codes that the block still expects.
const EXACT_PRELUDE: &str = r#"
harness() {
    code=0
    "$PROGRAM" "$@" || code=$?
    [ $code = "${codes%%,*}" ]
    codes=${codes#*,}
}
cargo() {
    if [ "$1" = run ]; then shift 2; harness "$@"; fi
}
"#;

/// Flags that make a command long, and their replacements.
const SHORTER: [(&str, &str); 5] = [
    ("--time-limit", ""),
    ("--time", "--time 2s"),
    ("--budget", "--budget 3s"),
    ("--times", "--times 1"),
    ("--test-count", "--test-count 2"),
];

struct Page {
    path: PathBuf,
    /// The text outside of fenced code blocks.
    prose: String,
    /// The info string and the content of each fenced code block.
    blocks: Vec<(String, String)>,
}

impl Page {
    fn read(path: &Path) -> Page {
        let (mut prose, mut blocks) = (String::new(), Vec::<(String, String)>::new());
        // The indentation and the opening fence of the current block.
        let mut open: Option<(usize, String)> = None;
        for line in fs::read_to_string(path).unwrap().lines() {
            let text = line.trim_start();
            let info = text.trim_start_matches('`');
            match &open {
                Some((_, fence)) if text == fence => open = None,
                Some((indent, _)) => {
                    let content = &mut blocks.last_mut().unwrap().1;
                    *content += &format!("{}\n", line.get(*indent..).unwrap_or_default());
                }
                None if text.starts_with("```") && !info.contains('`') => {
                    open = Some((
                        line.len() - text.len(),
                        text[..text.len() - info.len()].to_owned(),
                    ));
                    blocks.push((info.to_owned(), String::new()));
                }
                None => prose += &format!("{line}\n"),
            }
        }
        let path = path.to_owned();
        Page { path, prose, blocks }
    }

    /// The anchors of the headings, as GitHub derives them.
    fn anchors(&self) -> Vec<String> {
        let headings = self.prose.lines().filter(|line| line.starts_with('#'));
        let anchor = |heading: &str| {
            let text = heading.trim_start_matches('#').trim().to_lowercase();
            let text = text.replace(|c: char| !c.is_alphanumeric() && !" -_".contains(c), "");
            text.replace(' ', "-")
        };
        headings.map(anchor).collect()
    }

    /// Whether the page states exit codes, and runs as printed.
    fn is_exact(&self) -> bool {
        self.blocks.iter().any(|(info, _)| info.starts_with("sh exit="))
    }

    /// A shell script that writes the files of the page and runs its commands. `None` if it has no runnable commands.
    fn script(&self) -> Option<String> {
        self.blocks
            .iter()
            .find(|(info, _)| info == "sh" || self.is_exact())?;
        let mut script = format!(
            "{}set -x\n",
            if self.is_exact() { EXACT_PRELUDE } else { PRELUDE }
        );
        for (info, content) in &self.blocks {
            if let Some((_, file)) = info.split_once(" file=") {
                script += &format!(
                    "mkdir -p \"$(dirname {file})\"\ncat > {file} <<'END-OF-FILE'\n{content}END-OF-FILE\n"
                );
            } else if let Some((_, file)) = info.split_once(" changes=") {
                let (name, _) = content.split_once('=').unwrap();
                script += &format!("sed -i 's/{name}=.*/{}/' {file}\n", content.trim());
            } else if let Some(codes) = info
                .strip_prefix("sh exit=")
                .or((info == "sh" && self.is_exact()).then_some("0"))
            {
                script += &format!("codes={codes}\n{content}");
            } else if info == "sh" {
                script += &SHORTER.iter().fold(content.clone(), |content, (flag, shorter)| {
                    let with_value = Regex::new(&format!(r"{flag}[ =]\w+")).unwrap();
                    with_value.replace_all(&content, *shorter).into_owned()
                });
            }
        }
        Some(script)
    }
}

fn pages() -> Vec<Page> {
    let mut pages = vec![Page::read(&Path::new(ROOT).join("README.md"))];
    let mut directories = vec![Path::new(ROOT).join("docs")];
    while let Some(directory) = directories.pop() {
        for entry in fs::read_dir(directory).unwrap() {
            let path = entry.unwrap().path();
            if path.is_dir() {
                directories.push(path);
            } else if path.extension().is_some_and(|extension| extension == "md") {
                pages.push(Page::read(&path));
            }
        }
    }
    assert!(pages.len() > 40);
    pages
}

fn run_script(page: &Page, script: &str) -> Result<(), String> {
    let place = Place::new();
    let directory = place.directory.path();
    let mut shell = place.shell(script);
    shell
        .current_dir(directory)
        .env("HOME", directory)
        .env("PROGRAM", HARNESS);
    if !script.contains("init --examples") {
        std::os::unix::fs::symlink(Path::new(ROOT).join("docs"), directory.join("docs")).unwrap();
    }
    shell.envs((!page.is_exact()).then_some(("HARNESS_RATE", DENSE)));
    let output = shell.output().unwrap();
    if output.status.success() {
        Ok(())
    } else {
        Err(format!(
            "{}:\n{}{}",
            page.path.display(),
            out(&output),
            err(&output)
        ))
    }
}

#[test]
#[ignore = "needs namespaces, Python, luck"]
fn soak_the_commands_of_every_page_work() {
    require(&[NAMESPACES, PYTHON]);
    let pages = pages();
    let scripts = pages
        .iter()
        .filter(|page| !page.is_exact())
        .filter_map(|page| Some((page, page.script()?)));
    let failures = std::sync::Mutex::new(Vec::new());
    two_at_a_time(scripts, |(page, script)| {
        let failure = run_script(page, &script).err();
        failures.lock().unwrap().extend(failure);
    });
    let failures = failures.into_inner().unwrap();
    assert!(failures.is_empty(), "{}", failures.join("\n\n"));
}

fn run_as_printed(path: &str) {
    require(&[NAMESPACES, PYTHON]);
    let page = Page::read(&Path::new(ROOT).join(path));
    assert!(page.is_exact());
    run_script(&page, &page.script().unwrap()).unwrap_or_else(|error| panic!("{error}"));
}

#[test]
#[ignore = "needs namespaces, Python, luck"]
fn soak_the_readme_works_as_printed() {
    run_as_printed("README.md");
}

#[test]
#[ignore = "needs namespaces, Python, luck"]
fn soak_the_first_tutorial_works_as_printed() {
    run_as_printed("docs/tutorials/first-run.md");
}

#[test]
#[ignore = "needs namespaces, Python, luck"]
fn soak_the_paxos_tutorial_works_as_printed() {
    run_as_printed("docs/tutorials/your-paxos.md");
}

#[test]
#[ignore = "needs namespaces, Python, luck"]
fn soak_the_raft_tutorial_works_as_printed() {
    run_as_printed("docs/tutorials/your-raft.md");
}

#[test]
#[ignore = "needs namespaces, Python, luck"]
fn soak_the_store_tutorial_works_as_printed() {
    run_as_printed("docs/tutorials/plugging-in-a-system.md");
}

#[test]
#[ignore = "needs root, namespaces, Python, luck"]
fn soak_the_readme_and_both_tutorials_work_without_namespaces() {
    use crate::machines::containers::{expect, prepared};
    crate::place::two_at_a_time(["docker", "ubuntu"], |machine| {
        for path in [
            "README.md",
            "docs/tutorials/your-paxos.md",
            "docs/tutorials/your-raft.md",
        ] {
            let (place, page) = (prepared(), Page::read(&Path::new(ROOT).join(path)));
            place.write("page.sh", &page.script().unwrap());
            let script =
                "PROGRAM=$PWD/harness; mkdir empty; cd empty; $PROGRAM init --examples; . ../page.sh";
            expect(&place, machine, 0, &format!("sh -ec '{script}'"));
        }
    });
}

#[test]
fn a_page_with_a_failing_command_fails() {
    let mut page = Page::read(&Path::new(ROOT).join("README.md"));
    for (info, commands, works) in [
        ("sh", "harness list bugs\n", true),
        ("sh exit=255,0", "harness show latest\nharness docs\n", true),
        ("sh exit=0,1", "harness docs\nharness docs\n", false),
        ("sh", "harness show latest\nharness docs\n", false),
    ] {
        page.blocks = vec![(info.to_owned(), commands.to_owned())];
        assert_eq!(
            run_script(&page, &page.script().unwrap()).is_ok(),
            works,
            "{commands}"
        );
    }
}

/// This also covers the commands that need an optional package.
#[test]
fn every_command_is_in_a_shell_block_and_has_valid_flags() {
    let place = Place::new();
    let mut problems = Vec::new();
    for page in pages() {
        let path = page.path.display();
        let indented = page.prose.lines().filter(|line| line.starts_with("    harness "));
        problems.extend(indented.map(|line| format!("{path}: not in a fenced block: {line}")));
        let blocks = page
            .blocks
            .iter()
            .filter(|(info, _)| info.split(' ').next() == Some("sh"));
        let text: String = blocks.map(|(_, content)| content.replace("\\\n", " ")).collect();
        for arguments in text.lines().filter_map(|line| line.strip_prefix("harness ")) {
            let words = shlex::split(arguments).unwrap_or_else(|| panic!("{path}: {arguments}"));
            let words = words
                .iter()
                .take_while(|word| !word.starts_with(['|', '>', '<', '&', ';']));
            let mut command = std::process::Command::new(HARNESS);
            command.arg("--print-config").args(words);
            let output = command.current_dir(place.directory.path()).output().unwrap();
            if !output.status.success() {
                problems.push(format!("{path}: harness {arguments}: {}", err(&output)));
            }
        }
    }
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}

#[test]
fn ci_runs_the_test_command_of_the_readme() {
    for file in ["README.md", ".ci/run"] {
        let text = fs::read_to_string(Path::new(ROOT).join(file)).unwrap();
        assert!(text.contains("cargo test --workspace"), "{file}");
    }
}

#[test]
fn every_link_has_a_target() {
    let link = Regex::new(r"\]\(([^)#\s]*)(?:#([^)\s]*))?\)").unwrap();
    let mut broken = Vec::new();
    for page in pages() {
        for found in link
            .captures_iter(&page.prose)
            .filter(|found| !found[1].contains("://"))
        {
            let target = match &found[1] {
                "" => page.path.clone(),
                relative => page.path.with_file_name(relative),
            };
            let has_anchor = |anchor: &str| Page::read(&target).anchors().iter().any(|it| it == anchor);
            if !target.exists() || found.get(2).is_some_and(|anchor| !has_anchor(anchor.as_str())) {
                broken.push(format!("{}: {}", page.path.display(), &found[0]));
            }
        }
    }
    assert!(broken.is_empty(), "{}", broken.join("\n"));
}

#[test]
fn the_key_reference_has_exactly_the_keys_of_the_descriptor_schema() {
    let schema: Value = serde_json::from_slice(&Place::new().run(&["schema", "descriptor"]).stdout).unwrap();
    let mut in_schema = BTreeSet::new();
    let mut values = vec![&schema];
    while let Some(value) = values.pop() {
        let properties = value["properties"].as_object().into_iter().flatten();
        in_schema.extend(properties.map(|(name, _)| name.as_str()));
        values.extend(value.as_object().into_iter().flat_map(|object| object.values()));
        values.extend(value.as_array().into_iter().flatten());
    }
    let page = Page::read(&Path::new(ROOT).join("docs/reference/descriptor.md"));
    let tables = page
        .prose
        .split("\n\n")
        .map(str::trim_start)
        .filter(|block| block.starts_with("| key |"));
    let mut documented = BTreeSet::new();
    for row in tables.flat_map(|table| table.lines().skip(2)) {
        let cells = Vec::from_iter(row.split('|').map(str::trim));
        assert!(cells.len() == 4 && !cells[2].is_empty(), "{row}");
        for key in cells[1].split('`').skip(1).step_by(2) {
            let example = key.split_once(" = ");
            assert!(
                example.is_none() || toml::from_str::<toml::Table>(key).is_ok(),
                "{row}"
            );
            documented.insert(example.map_or(key, |(name, _)| name));
        }
    }
    let different: Vec<&&str> = documented.symmetric_difference(&in_schema).collect();
    assert!(different.is_empty() && in_schema.len() > 50, "{different:?}");
}
