//! Reports what the patterns of `[[node.agreement]]` have compared during the other checks.

use super::report::{Evidence, Report};
use evidence::agreement::{Comparison, REMEDY, describe};
use results::text::{counted, visible};

const HINT: &str = "unless this is a bug, change the pattern: match only committed entries, and keep times and the \
                    node's own name out of `value`. Without a group `value`, only one node may print a position";

pub fn check(comparison: &Comparison, report: &mut Report) {
    report.heading("agreement");
    for count in &comparison.patterns {
        let pattern = visible(&count.pattern, 100);
        if let Some(found) = comparison
            .disagreements
            .iter()
            .find(|it| it.pattern == count.pattern)
        {
            let lines = found
                .lines
                .each_ref()
                .map(|it| format!("{}: {}", it.node, visible(&it.text, 300)));
            let evidence = Evidence::default()
                .text("printed", &lines.join("\n"))
                .hints(vec![HINT.to_owned()]);
            report.fail(&format!("'{pattern}': {}", describe(found)), &evidence);
        } else if let Some(gap) = count.gap() {
            let evidence = Evidence::default().hints(vec![REMEDY.to_owned()]);
            if comparison.is_only_check {
                report.fail(&gap, &evidence);
            } else {
                report.warn(&gap, &evidence);
            }
        } else {
            report.pass(&format!(
                "'{pattern}' compared {}",
                counted(count.compared, "line")
            ));
        }
    }
    for entry in &comparison.set_aside {
        let remedy = evidence::table::excuse(&entry.excuse).map(|it| it.remedy.to_owned());
        let hints = Vec::from_iter(remedy.filter(|it| !it.is_empty()));
        report.warn(&entry.clause(), &Evidence::default().hints(hints));
    }
}
