//! `harness docs`: the manual, embedded in the program.

mod terminal;

use super::{print_text, refuse};
use descriptor::suggest;
use std::process::ExitCode;

macro_rules! pages {
    ($($path:literal)*) => {
        /// Every page with its text, by its path in `docs/` without `.md`.
        const PAGES: &[(&str, &str)] = &[$(($path, include_str!(concat!("../../../docs/", $path, ".md")))),*];
    };
}

pages! {
    "tutorials/first-run" "tutorials/your-paxos" "tutorials/your-raft" "tutorials/plugging-in-a-system"

    "how-to/installing" "how-to/client-programs" "how-to/images"
    "how-to/maelstrom" "how-to/hosts" "how-to/tls" "how-to/upgrades" "how-to/unknown"
    "how-to/stepped-rounds" "how-to/decoders" "how-to/reproducing" "how-to/ci" "how-to/own-history"
    "how-to/own-model"

    "reference/command-line" "reference/descriptor" "reference/rounds" "reference/files" "reference/faults"
    "reference/power-failures" "reference/steps" "reference/search" "reference/step-findings"
    "reference/messages" "reference/step-files" "reference/virtual-time" "reference/evidence"
    "reference/client-protocol" "reference/output-formats"
    "reference/schedules" "reference/reading-a-report" "reference/checking" "reference/isolation"
    "reference/watches" "reference/history-format" "reference/glossary"

    "findings"
    "systems/etcd" "systems/mariadb" "systems/nats" "systems/libraries"
    "systems/postgres" "systems/rabbitmq-mosquitto" "systems/redis" "systems/seaweedfs" "systems/tarantool"
    "systems/zookeeper"

    "internals/architecture" "internals/contributing" "internals/paxos" "internals/stepping" "internals/measurements"
}

/// The systems that share a page, each with that page.
const ALIASES: [(&str, &str); 11] = [
    ("minidb", "isolation"),
    ("nats-synced", "nats"),
    ("zookeeper-reconfig", "zookeeper"),
    ("valkey-cluster", "redis"),
    ("valkey", "redis"),
    ("patroni", "postgres"),
    ("openraft", "libraries"),
    ("omnipaxos", "libraries"),
    ("pysyncobj", "libraries"),
    ("rabbitmq", "rabbitmq-mosquitto"),
    ("mosquitto", "rabbitmq-mosquitto"),
];

/// The file name of a page without `.md`, which is unique in the manual.
fn name(path: &str) -> &str {
    path.rsplit('/').next().unwrap_or(path).trim_end_matches(".md")
}

/// Finds a page by its name, its path or an alias: `etcd`, `docs/systems/etcd.md`, `valkey`.
fn find(typed: &str) -> Option<(&'static str, &'static str)> {
    let alias = ALIASES.iter().find(|(alias, _)| *alias == name(typed));
    let wanted = alias.map_or(name(typed), |(_, page)| *page);
    PAGES.iter().find(|(path, _)| name(path) == wanted).copied()
}

/// Prints a page as Markdown, or the list of pages.
pub fn docs(page: Option<&str>) -> ExitCode {
    let Some(page) = page else {
        return print_text(&index());
    };
    match find(page) {
        Some((path, text)) => print_text(&terminal::render(path, text)),
        None => {
            let known = PAGES.iter().map(|(path, _)| name(path));
            refuse(suggest::unknown("page", name(page), known))
        }
    }
}

fn index() -> String {
    let width = PAGES.iter().map(|(path, _)| path.len()).max().unwrap_or(0);
    let line = |(path, text): &(&str, &str)| {
        let title = text.lines().next().unwrap_or_default();
        format!("{path:<width$} {}\n", title.trim_start_matches("# "))
    };
    PAGES.iter().map(line).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::systems::BUILT_IN;
    use std::collections::BTreeSet;
    use std::path::Path;

    #[test]
    fn every_built_in_system_has_a_page_that_names_it() {
        for system in BUILT_IN.iter().map(|system| system.name) {
            let (_, page) = find(system).unwrap_or_else(|| panic!("{system} has no page"));
            assert!(page.contains(system), "{system}");
        }
        assert_eq!(find("etc"), None);
    }

    #[test]
    fn paths_and_names_of_earlier_releases_find_their_page() {
        for (alias, page) in ALIASES {
            assert!(find(alias).is_some() && find(alias) == find(page), "{alias}");
        }
        assert_eq!(find("docs/faults.md"), find("reference/faults"));
    }

    #[test]
    fn every_page_is_embedded_under_a_unique_name() {
        let docs = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs");
        let mut files = BTreeSet::new();
        for prefix in [
            "",
            "tutorials/",
            "how-to/",
            "reference/",
            "systems/",
            "internals/",
        ] {
            for entry in std::fs::read_dir(docs.join(prefix)).unwrap() {
                let name = entry.unwrap().file_name().into_string().unwrap();
                files.extend(name.strip_suffix(".md").map(|name| format!("{prefix}{name}")));
            }
        }
        let paths = || PAGES.iter().map(|(path, _)| *path);
        assert_eq!(paths().map(str::to_owned).collect::<BTreeSet<_>>(), files);
        assert_eq!(paths().map(name).collect::<BTreeSet<_>>().len(), PAGES.len());
        assert_eq!(index().lines().count(), PAGES.len());
    }
}
