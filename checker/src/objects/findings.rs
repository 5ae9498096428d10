//! Counts the invalid objects of a history by the family of their diagnosis.

use crate::verdict::severity;
use crate::{Diagnoses, Finding};

/// The worst family comes first, then the most frequent. Objects without a diagnosis are omitted.
pub(crate) fn findings(invalid_keys: &[u32], diagnoses: &Diagnoses) -> Vec<Finding> {
    let mut findings: Vec<Finding> = Vec::new();
    for diagnosis in invalid_keys.iter().filter_map(|key| diagnoses.objects.get(key)) {
        severity::add(&mut findings, *diagnosis.family);
    }
    severity::sort(&mut findings);
    findings
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Analysis, Model, Severity};

    #[test]
    fn a_visible_failed_write_is_not_reported_as_a_lost_write() {
        let events = [
            ("invoke", "write", "1"),
            ("ok", "write", "1"),
            ("invoke", "write", "2"),
            ("fail", "write", "2"),
            ("invoke", "read", "null"),
            ("ok", "read", "2"),
        ];
        let line = |(kind, f, value)| {
            format!(r#"{{"process":0,"type":"{kind}","f":"{f}","key":1,"value":{value}}}"#)
        };
        let history = history::read_bytes(events.map(line).join("\n").as_bytes()).unwrap();
        let analysis = crate::check(&history, Model::CasRegister).unwrap();
        assert_eq!(
            analysis.findings[0].description,
            "showed the effect of failed updates"
        );
    }

    #[test]
    fn every_object_is_classified_by_its_last_reads() {
        // Writes 1 and 2, reads 1 with no write pending, and then runs the two reads in `last`.
        let history = |last: [&str; 2], keys: u32| {
            let mut lines = String::new();
            let mut event = |key: u32, process: u32, f: &str, value: &str| {
                for (kind, value) in [
                    ("invoke", if f == "read" { "null" } else { value }),
                    ("ok", value),
                ] {
                    lines += &format!(
                        r#"{{"process":{process},"type":"{kind}","f":"{f}","key":{key},"value":{value},"node":"n{process}","final?":{}}}"#,
                        f == "read"
                    );
                    lines.push('\n');
                }
            };
            for key in 0..keys {
                for (process, f, value) in [
                    (0, "write", "1"),
                    (0, "write", "2"),
                    (0, "read", "1"),
                    (0, "read", last[0]),
                    (1, "read", last[1]),
                ] {
                    event(key, process, f, value);
                }
            }
            history::read_bytes(lines.as_bytes()).unwrap()
        };
        let keys = 3 * Analysis::VIOLATIONS_MAX;
        for (last, description) in [
            (["1", "1"], "lost acknowledged writes"),
            (["1", "2"], "had final reads that disagree"),
        ] {
            let analysis = crate::check(&history(last, keys as u32), Model::CasRegister).unwrap();
            let expected = Finding {
                severity: Severity::DataLost,
                description,
                objects: keys,
            };
            assert_eq!(analysis.findings, [expected]);
        }
        let stale = crate::check(&history(["2", "2"], 2), Model::CasRegister).unwrap();
        assert_eq!(stale.findings[0].description, "had stale reads");
    }

    #[test]
    fn a_read_that_the_same_or_an_unknown_node_corrects_is_only_stale() {
        for node in [None, Some("n1")] {
            let mut lines = String::new();
            for (process, f, value) in [(0, "write", 1), (0, "write", 2), (1, "read", 1), (2, "read", 2)] {
                for kind in ["invoke", "ok"] {
                    let value = (f == "write" || kind == "ok").then_some(value);
                    let event = serde_json::json!({"process": process, "type": kind, "f": f, "value": value, "node": node});
                    lines += &format!("{event}\n");
                }
            }
            let history = history::read_bytes(lines.as_bytes()).unwrap();
            let analysis = crate::check(&history, Model::CasRegister).unwrap();
            assert_eq!(analysis.findings[0].description, "had stale reads", "{node:?}");
        }
    }
}
