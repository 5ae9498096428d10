//! Permanent lines of the display: one for each fault that begins or ends, for each new primary, and
//! for each node that exits unexpectedly.

use history::{FaultNote, FaultStep, Note};

/// Formats a note as one line. Returns `None` for notes that the display does not show.
pub fn format_note(time_ns: u64, note: &Note) -> Option<String> {
    let (label, subject, detail) = match note {
        // The code that stops a run prints its own message. Client notes matter only to the check.
        Note::Phase(_) | Note::Stop(_) | Note::ClientEnd { .. } | Note::ExtraAnswer { .. } => return None,
        // This was already printed when it happened.
        Note::InvalidOutput { .. } => return None,
        Note::Exit { node, status } => ("exit", node.clone(), format!("unexpected: {status}")),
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
    };
    let line = format!(
        "   {:>7.3}  {label:8} {subject:36} {detail}",
        time_ns as f64 / 1e9
    );
    let line = crate::process::redaction::apply(&line);
    Some(line.chars().filter(|c| !c.is_control()).collect())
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
        let line = format_note(1_500_000_000, &note).unwrap();
        assert!(line.contains("1.500") && line.contains("[31mhello") && !line.contains('\u{1b}'));
    }

    #[test]
    fn a_new_primary_has_a_line_and_an_election_has_none() {
        let line = |nodes: &[&str]| {
            let nodes = nodes.iter().map(ToString::to_string).collect();
            format_note(2_000_000_000, &Note::Primary { nodes, primary: None })
        };
        assert!(line(&["n2"]).unwrap().trim_end().ends_with("primary  n2"));
        assert!(line(&["n1", "n2"]).unwrap().contains("n1 and n2"));
        assert_eq!(line(&[]), None);
    }
}
