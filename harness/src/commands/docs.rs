//! `harness docs`: the documentation, embedded in the program.

use super::{print_text, refuse};
use descriptor::suggest;
use std::process::ExitCode;

macro_rules! pages {
    ($($name:literal)*) => {
        /// Every page with its text, by path without `.md`.
        const PAGES: &[(&str, &str)] = &[$(($name, include_str!(concat!("../../../docs/", $name, ".md")))),*];
    };
}

pages! {
    "first-run" "installing" "images" "command-line" "reading-a-report" "glossary" "faults" "upgrades" "hosts" "schedules"
    "your-paxos" "plugging-in-a-system" "roles" "rounds" "compose" "client-programs" "maelstrom" "ci"
    "history-format" "checking" "isolation" "queues-and-locks" "watches" "cargo-test" "scorecard" "scenarios" "hunting" "paxos" "paxos-speed" "checker-speed"
    "systems/etcd" "systems/etcd-losses" "systems/mariadb" "systems/mosquitto" "systems/nats" "systems/nats-losses" "systems/nats-2.9"
    "systems/omnipaxos" "systems/openraft"
    "systems/patroni" "systems/postgres" "systems/rabbitmq" "systems/redis" "systems/seaweedfs" "systems/tarantool" "systems/valkey" "systems/zookeeper"
    "architecture" "acceptance" "contributing"
}

/// Built-in systems that another page describes.
const ELSEWHERE: [(&str, &str); 3] = [
    ("minidb", "isolation"),
    ("nats-synced", "systems/nats-losses"),
    ("valkey-cluster", "systems/valkey"),
];

/// Finds a page by its path, or by the name of a system: `systems/etcd.md`, `etcd`.
fn find(name: &str) -> Option<&'static str> {
    let name = name.trim_start_matches("docs/").trim_end_matches(".md");
    let elsewhere = ELSEWHERE.iter().find(|(system, _)| *system == name);
    let path = elsewhere.map_or(name, |(_, page)| *page);
    let is_page = |known: &str| known == path || known.strip_prefix("systems/") == Some(path);
    PAGES
        .iter()
        .find(|(known, _)| is_page(known))
        .map(|(_, text)| *text)
}

/// Prints a page as Markdown, or the list of pages.
pub fn docs(page: Option<&str>) -> ExitCode {
    let Some(page) = page else {
        return print_text(&index());
    };
    match find(page) {
        Some(text) => print_text(text),
        None => {
            let known = PAGES.iter().map(|(name, _)| name.trim_start_matches("systems/"));
            let name = page.trim_start_matches("docs/").trim_start_matches("systems/");
            refuse(suggest::unknown("page", name.trim_end_matches(".md"), known))
        }
    }
}

fn index() -> String {
    let line = |(name, text): &(&str, &str)| {
        let title = text.lines().next().unwrap_or_default();
        format!("{name:<22} {}\n", title.trim_start_matches("# "))
    };
    PAGES.iter().map(line).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::systems::BUILT_IN;
    use std::path::Path;

    #[test]
    fn every_built_in_system_has_a_page_that_names_it() {
        for system in BUILT_IN.iter().map(|system| system.name) {
            let page = find(system).unwrap_or_else(|| panic!("{system} has no page"));
            assert!(page.contains(system), "{system}");
        }
        assert_eq!(find("docs/systems/etcd.md"), find("etcd"));
        assert_eq!(find("etc"), None);
    }

    #[test]
    fn every_page_is_embedded() {
        let docs = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs");
        let mut files = Vec::new();
        for (folder, prefix) in [("", ""), ("systems", "systems/")] {
            for entry in std::fs::read_dir(docs.join(folder)).unwrap() {
                let name = entry.unwrap().file_name().into_string().unwrap();
                files.extend(name.strip_suffix(".md").map(|name| format!("{prefix}{name}")));
            }
        }
        files.sort_unstable();
        let mut pages: Vec<&str> = PAGES.iter().map(|(name, _)| *name).collect();
        pages.sort_unstable();
        assert_eq!(pages, files);
        assert!(
            index().contains("client-programs        Client programs\n"),
            "{}",
            index()
        );
    }
}
