//! The controls of the findings in PySyncObj. `step_files` shows that each file fails on the unchanged library.

use crate::place::{Place, assert_valid_history};
use crate::stepped::logs::changed;
use crate::stepped::step_files::schedules;
use std::fs;
use test_support::{NAMESPACES, PYSYNCOBJ, PYTHON, python_packages, require};

/// A step file, a place in `syncobj.py`, and the text that its fix inserts before that place.
const FIXES: [(&str, &str, &str); 5] = [
    (
        "commit-without-check",
        "leaderCommitIndex > self.__raftCommitIndex:",
        "'prevLogIdx' in message and ",
    ),
    (
        "forgotten-member",
        "self.__needLoadDumpFile = False",
        "for entry in self.__getEntries(self.__raftLastApplied + 1):\n                \
         if change := self.__parseChangeClusterRequest(entry[0]): self.__doChangeCluster(change)\n            ",
    ),
    (
        "restart-after-dump",
        "if clearJournal or",
        "if self.__getEntries(data[2][1], 2) == [data[2], data[1]]: self.__deleteEntriesTo(data[2][1])\n            ",
    ),
    (
        "two-rejections",
        "reset:\n",
        "nextNodeIdx < self.__raftNextIndex[node] and ",
    ),
    (
        "two-removals",
        "self.__raftLog.add(command, idx, term)",
        "if changeClusterRequest is not None: self.__changeClusterIDx = idx\n                    ",
    ),
];

/// Copies the library with the selected fixes. Returns the command that tests the copy.
fn with_fixes(place: &Place, is_selected: impl Fn(&str) -> bool) -> String {
    let lib = place.store().with_file_name("lib");
    fs::create_dir_all(lib.join("pysyncobj")).unwrap();
    for file in fs::read_dir(python_packages().join("pysyncobj"))
        .unwrap()
        .map(Result::unwrap)
    {
        let Ok(mut source) = fs::read_to_string(file.path()) else {
            continue;
        };
        for (name, anchor, fix) in FIXES {
            if file.file_name() == "syncobj.py" && is_selected(name) {
                assert_eq!(source.matches(anchor).count(), 1, "{anchor}");
                source = changed(source, &[(anchor, &format!("{fix}{anchor}"))]);
            }
        }
        fs::write(lib.join("pysyncobj").join(file.file_name()), source).unwrap();
    }
    format!("test pysyncobj --set lib={}", lib.display())
}

#[test]
#[ignore = "needs namespaces, Python, PySyncObj"]
fn soak_each_step_file_passes_with_its_fix_and_fails_with_all_other_fixes() {
    require(&[NAMESPACES, PYTHON, PYSYNCOBJ]);
    for (name, ..) in FIXES {
        let schedule = schedules("pysyncobj").find(|it| it.contains(&format!("/{name}.json")));
        let options = format!("--no-shrink --schedule {}", schedule.unwrap());
        let (fixed, other) = (Place::new(), Place::new());
        fixed.expect(0, &format!("{} {options}", with_fixes(&fixed, |it| it == name)));
        let code = if ["two-rejections", "forgotten-member"].contains(&name) {
            2
        } else {
            1
        };
        other.expect(
            code,
            &format!("{} {options}", with_fixes(&other, |it| it != name)),
        );
    }
}

#[test]
#[ignore = "needs namespaces, Python, PySyncObj"]
fn the_service_is_valid_without_faults_and_its_messages_are_readable() {
    require(&[NAMESPACES, PYTHON, PYSYNCOBJ]);
    let place = Place::new();
    let test = format!("test pysyncobj --set lib={}", python_packages().display());
    let calm = format!("{test} --nemesis none --op-limit 200 --rate 100 --concurrency 6n");
    let (_, results) = place.run_test(&Vec::from_iter(calm.split(' ')));
    assert_valid_history(&results, &["read", "write"]);
    let schedule = schedules("pysyncobj").find(|it| it.contains("/restart-after-dump.json"));
    let text = place.expect_words(1, &format!("{test} --no-shrink --schedule {}", schedule.unwrap()));
    assert!(
        text.contains("append_entries term=1") && text.contains("[k2,22]"),
        "{text}"
    );
    let issue = place.expect(0, "export issue latest");
    assert!(
        issue.starts_with("# pysyncobj 0.3.17: ") && issue.contains("class Store(SyncObj)"),
        "{issue}"
    );
}
