//! Permanent lines of the display: one for each node that exits unexpectedly and, with `-v`, for each fault
//! that begins or ends and for each new primary.

use history::{FaultNote, FaultStep, Note};

/// Formats a note for stderr. Returns `None` for notes that the display does not show.
pub fn format_note(time_ns: u64, note: &Note, is_verbose: bool) -> Option<String> {
    let (label, subject, detail) = match note {
        Note::Exit { node, status } => ("exit", node.clone(), format!("unexpected: {status}")),
        _ if !is_verbose => return None,
        // During a failover, there may be no primary for a while.
        Note::Primary { nodes, .. } if nodes.is_empty() => return None,
        Note::Primary { nodes, .. } => ("primary", nodes.join(" and "), String::new()),
        Note::PrimaryLog { node, line } => ("log", node.clone(), line.clone()),
        Note::Fault(FaultNote {
            step,
            fault,
            evidence,
            ..
        }) => {
            let (label, subject) = match step {
                FaultStep::Requested | FaultStep::Healing => return None,
                FaultStep::Installed => ("fault", results::text::fault::beginning(fault)),
                FaultStep::Healed => ("healed", results::text::fault::ending(fault)),
                FaultStep::Skipped => ("skipped", results::text::fault(fault)),
                FaultStep::Failed => ("failed", results::text::fault(fault)),
            };
            (label, subject, evidence.clone().unwrap_or_default())
        }
        // The other notes matter only to the check, or their writers print their own messages.
        _ => return None,
    };
    let prefix = format!("   {:>7.3}  {label:8} ", time_ns as f64 / 1e9);
    let separator = if detail.is_empty() { "" } else { ": " };
    let line = format!("{prefix}{subject}{separator}{detail}");
    let line = crate::process::redaction::apply(&line);
    Some(crate::ui::wrapped(
        &line.replace(char::is_control, ""),
        prefix.len(),
    ))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_line_has_no_control_characters() {
        let note = Note::Exit {
            node: "n1".into(),
            status: "said \u{1b}[31mhello".into(),
        };
        let line = format_note(1_500_000_000, &note, false).unwrap();
        assert!(line.contains("1.500") && line.contains("[31mhello") && !line.contains('\u{1b}'));
    }

    #[test]
    fn a_new_primary_has_a_line_and_an_election_has_none() {
        let line = |nodes: &[&str]| {
            let nodes = nodes.iter().map(ToString::to_string).collect();
            let note = Note::Primary { nodes, primary: None };
            assert_eq!(format_note(2_000_000_000, &note, false), None, "only with -v");
            format_note(2_000_000_000, &note, true)
        };
        assert!(line(&["n2"]).unwrap().trim_end().ends_with("primary  n2"));
        assert!(line(&["n1", "n2"]).unwrap().contains("n1 and n2"));
        assert_eq!(line(&[]), None);
    }
}
