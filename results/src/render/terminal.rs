//! The terminal summary at the end of a run: verdict, reason, evidence, files, and suggested commands.
//!
//! The summary has the same structure for every verdict, and fits in 80 columns where the content allows.
//! `markdown` reuses some of its text.

use crate::document::STEPS_FILE;
use crate::document::{
    CoreRow, FaultRow, NoQuorum, Outcome, Results, STREAM_TITLES, StreamRow, ViolationRow, as_sentence,
    shown_changes,
};
use crate::text::{beside, command, count, counted, fault, line, listed, times, took, transaction, visible};
use checker::AnyModel;
use evidence::Rule;

/// How to print the summary.
#[derive(Clone, Copy, Debug)]
pub struct BlockOptions {
    /// Whether to colour the verdict and the steps.
    pub color: bool,
}

const WIDTH: usize = 80;

/// The conclusion printed for a violation in subscription events.
pub const REVISIONS_CLAIM: &str = "The revisions order all changes, so nothing else can explain it.";

/// Formats the summary of a run, with a trailing newline. `directory` is the run's directory.
pub fn final_block(results: &Results, directory: Option<&str>, options: BlockOptions) -> String {
    let verdict = verdict(results.verdict, options.color);
    let mut lines = vec![
        format!("{verdict} {}", line(&results.reason.sentence)),
        String::new(),
    ];
    if results.verdict != Outcome::Error {
        crashes(results, &mut lines);
    }
    match results.verdict {
        // The history is legal, but a node crashed or a required rule failed.
        Outcome::Invalid if results.violations.is_empty() => {
            lines.extend(indented(&results.reason.detail));
            lines.extend(numbers_block(results));
        }
        Outcome::Invalid => violation(results, options, &mut lines),
        Outcome::Valid => coverage(results, &mut lines),
        Outcome::Unknown => {
            match &results.unknown {
                Some(_) => undecided(results, &mut lines),
                None => missing_evidence(results, &mut lines),
            }
            // An early end may be why evidence is missing.
            lines.extend(numbers_block(results));
        }
        // The details continue the headline, so nothing may come between them.
        Outcome::Error => {
            lines.extend(indented(&results.reason.detail));
            lines.push(String::new());
            crashes(results, &mut lines);
            lines.pop();
        }
    }
    errors(results, &mut lines);
    if !results.remarks.is_empty() {
        lines.push(String::new());
    }
    lines.extend(indented(&results.remarks));
    if let Some(directory) = directory {
        lines.push(String::new());
        files_and_commands(results, directory, &mut lines);
    }
    let border = "─".repeat(WIDTH);
    format!("{border}\n{}\n{border}\n", lines.join("\n"))
}

/// The crashed nodes, each with the last lines of its log.
fn crashes(results: &Results, lines: &mut Vec<String>) {
    const CRASHES_MAX: usize = 3;
    let crashes = crash_details(results);
    for (sentence, log) in crashes.iter().take(CRASHES_MAX) {
        lines.extend(sentence.iter().map(|sentence| format!("   {sentence}")));
        lines.extend(log.iter().map(|text| format!("   | {text}")));
        lines.push(String::new());
    }
    if crashes.len() > CRASHES_MAX {
        let more = crashes.len() - CRASHES_MAX;
        lines.extend([format!("   {} more in the report.", count(more)), String::new()]);
    }
}

/// The crash details that the headline omits. Each crash has a sentence, unless the headline covers it, and
/// its last log lines, unless an earlier crash had the same signature. A crash that an error quotes is omitted.
pub fn crash_details(results: &Results) -> Vec<(Option<String>, Vec<String>)> {
    let first = results.crashes.first();
    // If the headline describes the first crash, it also names the other nodes with the same signature.
    let is_headline = first.is_some_and(|first| first.is_described_by(&results.reason));
    let mut signatures: Vec<&str> = Vec::new();
    let mut details = Vec::new();
    for (index, crash) in results.crashes.iter().enumerate() {
        if results.verdict == Outcome::Error && crash.is_quoted_by(&results.reason) {
            continue;
        }
        let is_known = signatures.contains(&crash.signature.as_str());
        signatures.push(&crash.signature);
        let is_in_headline = is_headline && (index == 0 || is_known);
        let sentence = (!is_in_headline).then(|| line(&crash.sentence));
        let log = crash.log.iter().filter(|_| !is_known);
        let log: Vec<String> = log.map(|text| line(text)).collect();
        if sentence.is_some() || !log.is_empty() {
            details.push((sentence, log));
        }
    }
    details
}

/// Sanitises sentences for the terminal and indents them below the headline.
fn indented(sentences: impl IntoIterator<Item = impl AsRef<str>>) -> impl Iterator<Item = String> {
    let sentences = sentences.into_iter();
    sentences.map(|sentence| format!("   {}", line(sentence.as_ref())))
}

/// The most frequent operation errors, one per line.
fn errors(results: &Results, lines: &mut Vec<String>) {
    const LINES_MAX: usize = 3;
    // An error ends with the node's response, which is worth wrapping onto a second terminal line.
    const CHARS_MAX: usize = 140;
    for (index, row) in results.errors.iter().take(LINES_MAX).enumerate() {
        let label = if index == 0 { "errors" } else { "" };
        let error = visible(&row.error, CHARS_MAX);
        let has_twin = results
            .errors
            .iter()
            .any(|other| other.error == row.error && other.kind != row.kind);
        let outcome = if has_twin && row.kind == "info" {
            " (outcome unknown)"
        } else {
            ""
        };
        lines.push(format!(" {label:8} {} × {error}{outcome}", count(row.count)));
    }
}

fn verdict(verdict: Outcome, color: bool) -> String {
    let word = verdict.word();
    if !color {
        return format!(" {word} ");
    }
    let sgr = match verdict {
        Outcome::Valid => "30;42",
        Outcome::Invalid => "97;41",
        Outcome::Unknown => "30;43",
        Outcome::Error => "97;45",
    };
    format!("\x1b[1;{sgr}m {word} \x1b[0m")
}

fn files_and_commands(results: &Results, directory: &str, lines: &mut Vec<String>) {
    let directory = line(directory);
    if let Some(run) = &results.run {
        lines.push(format!(
            " workload {} on {}",
            visible(&run.workload, 60),
            visible(&run.system, 60)
        ));
    }
    lines.push(match results.verdict {
        Outcome::Error => format!(" files    {directory}"),
        _ => format!(" report   {directory}/report.html"),
    });
    if let Some(replays) = &results.replays {
        lines.push(format!(" replays  {}", replays.sentence()));
    }
    if let Some(run) = &results.run {
        if results.has_violating_steps() && results.files.contains_key("steps") {
            lines.push(format!(" steps    {directory}/{STEPS_FILE}, for --schedule"));
            let replay = ["replay", &directory].map(str::to_owned);
            lines.push(format!(" replay   harness {}", command(&replay)));
        } else if results.verdict == Outcome::Invalid && results.replays.is_none() && run.replay_of.is_none()
        {
            let replay = ["replay", &directory, "--times", "10"].map(str::to_owned);
            lines.push(format!(" replay   harness {}", command(&replay)));
        }
        lines.push(format!(" again    harness {}", line(&command(&run.argv))));
    }
}

/// The first violation: operations, reasons, weaker models, faults, steps, and the other checks.
fn violation(results: &Results, options: BlockOptions, lines: &mut Vec<String>) {
    let Some(violation) = results.violations.first() else {
        return;
    };
    // With several violations, the headline only counts them.
    if violation.sentence != results.reason.sentence {
        lines.extend([format!("   {}", line(&violation.sentence)), String::new()]);
    }
    lines.extend(violation.hidden().map(|hidden| format!("   {hidden}")));
    for member in violation.shown_with_failed_sources() {
        let node = member.node.as_ref();
        let time = match violation.has_times() {
            true => format!("   {}", when(member, violation)),
            false => String::new(),
        };
        lines.push(format!(
            "   {:1}  client {}{}{time}   {}",
            member.label,
            member.client,
            node.map_or(String::new(), |node| format!(" → {}", visible(node, 20))),
            call(member, violation)
        ));
    }
    lines.push(String::new());
    if let Some(stream) = &violation.stream {
        lines.extend(stream_table(stream));
        lines.push(String::new());
    }
    for (number, edge) in (1..).zip(&violation.edges) {
        lines.push(format!("   {number}  {}", line(&edge.sentence)));
    }
    lines.push(format!("   {}", claim(results, violation)));
    lines.extend(violation.caveat().map(|caveat| format!("   {caveat}")));
    lines.extend(indented(violation.expectation()));
    if !violation.still.is_empty() {
        lines.push("   Judging by the results for this object:".to_owned());
        let models = violation.still.iter();
        lines.extend(models.map(|sentence| format!("     {}", line(sentence))));
    }
    let faults = fault_lines(results, violation);
    if !faults.is_empty() {
        lines.push(String::new());
        lines.extend(faults);
    }
    if let Some(story) = results.story().filter(|story| story.trace.is_violation) {
        let title = format!("{} ({}):", results.story_title(&story), story.size());
        lines.extend([String::new(), format!("   {title}"), String::new()]);
        lines.extend(story.text(options.color).iter().map(|text| format!("   {text}")));
        let notes = story.notes();
        lines.extend(notes.first().map(|_| String::new()));
        lines.extend(indented(notes));
    }
    lines.extend(numbers_block(results));
    for check in results.checks.iter().filter(|check| check.verdict == "invalid") {
        lines.push(format!(
            " checks   ✕ {}: {}{}   {}",
            check.name,
            check.result,
            passed_checks(results),
            took(check.took_s)
        ));
        lines.extend(check_names(results, "unknown", "? "));
        lines.extend(check_names(results, "not-asked", "– not applicable: "));
    }
}

/// The changes that a subscription covers, and when their events arrived.
fn stream_table(stream: &StreamRow) -> Vec<String> {
    let titles = STREAM_TITLES.map(str::to_owned);
    let rows = stream.changes.iter().map(|row| (row.is_problem, row.cells()));
    let rows: Vec<(bool, [String; 4])> = std::iter::once((false, titles)).chain(rows).collect();
    let width = |column: usize| rows.iter().map(|(_, row)| row[column].chars().count()).max();
    let widths = [0, 1, 2].map(|column| width(column).unwrap_or(0));
    let line = |(is_problem, [revision, change, client, received]): &(bool, [String; 4])| {
        let sign = if *is_problem { "✕" } else { " " };
        format!(
            "   {sign} {revision:>0$}  {change:1$}  {client:2$}  {received}",
            widths[0], widths[1], widths[2]
        )
    };
    rows.iter().map(line).collect()
}

fn passed_checks(results: &Results) -> String {
    let passed = results.checks.iter().filter(|check| check.verdict == "valid");
    match passed.count() {
        0 => String::new(),
        1 => "   ✓ 1 other".to_owned(),
        passed => format!("   ✓ {passed} others"),
    }
}

/// A line with the names of all checks with this verdict. `None` if no check has it.
fn check_names(results: &Results, verdict: &str, label: &str) -> Option<String> {
    let names: Vec<String> = results
        .checks
        .iter()
        .filter(|check| check.verdict == verdict)
        .map(|check| visible(&check.name, 60))
        .collect();
    (!names.is_empty()).then(|| format!("          {label}{}", names.join(", ")))
}

/// The evidence rules that failed in a run without violations.
fn missing_evidence(results: &Results, lines: &mut Vec<String>) {
    // The last sentence of the detail says that no violation was found.
    let found = line(results.reason.detail.last().map_or("", String::as_str));
    // Failed rules that `--evidence` ignores are not part of the reason. One failed rule may already be the
    // headline.
    let counts = |rule: &&Rule| !rule.ok && results.reason.detail.contains(&as_sentence(rule));
    let failed = results.coverage.evidence.iter().filter(counts);
    let failed = failed.filter(|rule| !is_headline(results, rule));
    let failed: Vec<String> = failed.map(|rule| format!("   ✕ {}", line(&rule.value))).collect();
    lines.push(match failed.is_empty() {
        true => format!("   {found}"),
        false => format!("   {found} Missing evidence:"),
    });
    lines.extend(failed);
    lines.extend(results.remedy().map(|remedy| format!("   {remedy}")));
}

/// Whether the headline is the result of this rule.
pub fn is_headline(results: &Results, rule: &Rule) -> bool {
    line(&as_sentence(rule)) == results.reason.sentence
}

/// The objects that the checker could not decide, and suggestions.
fn undecided(results: &Results, lines: &mut Vec<String>) {
    let Some(unknown) = &results.unknown else { return };
    let noun = AnyModel::from_name(&results.model).map_or("object", AnyModel::noun);
    lines.push(format!("   {}", unknown.sentence()));
    for object in &unknown.objects {
        lines.push(format!("   {}: {}", object.name(noun), object.sentence()));
    }
    if unknown.undecided > unknown.objects.len() {
        let more = unknown.undecided - unknown.objects.len();
        lines.push(format!("   and {} more", count(more)));
    }
    let is_in_headline = |rule: &Rule| rule.rule == "checker-finished" || is_headline(results, rule);
    let failed = results.coverage.evidence.iter().filter(|rule| !rule.ok);
    let others = failed.filter(|rule| !is_in_headline(rule));
    lines.extend(others.map(|rule| format!("   ✕ {}", line(&rule.value))));
    lines.extend(indented(results.reason.detail.last()));
    lines.push(String::new());
    for (index, suggestion) in unknown.ways.iter().enumerate() {
        let label = if index == 0 { "try" } else { "or" };
        lines.push(format!("   {label:4} {}", line(suggestion)));
    }
}

/// States what a violation proves:
/// `No order of A and B is legal, whatever the other operations did.`
pub fn claim(results: &Results, violation: &ViolationRow) -> String {
    if let Some(possible) = &violation.possible_states {
        return line(&possible.sentence);
    }
    match violation.labels().as_slice() {
        _ if violation.is_about_events() => REVISIONS_CLAIM.to_owned(),
        _ if violation.is_about_lasting_state() => {
            "All updates had ended before the last reads, so nothing else can explain them.".to_owned()
        }
        [label] => format!("No other operation can explain {label}."),
        labels if violation.is_about_isolation() => format!(
            "No order of {} satisfies {}, whatever the others did.",
            listed(labels, "and"),
            results.isolation_level()
        ),
        labels if labels.len() > violation.shown().len() => format!(
            "No order of these {} operations is legal, whatever the others did.",
            count(labels.len())
        ),
        labels => format!(
            "No order of {} is legal, whatever the other operations did.",
            listed(labels, "and")
        ),
    }
}

/// Formats the start and end of an operation: `31.362 – 31.406 s`. Empty if the history has no times.
pub fn when(member: &CoreRow, violation: &ViolationRow) -> String {
    if !violation.has_times() {
        return String::new();
    }
    let digits = violation.digits();
    let seconds = |time_ns: u64| format!("{:.digits$}", time_ns as f64 / 1e9);
    let end = member.end_ns.map_or("…".to_owned(), seconds);
    format!("{} – {end} s", seconds(member.start_ns))
}

/// Formats an operation of a violation: `propose(42) → 42`. Long values are shortened so that they still
/// differ from the other operations' values.
pub fn call(member: &CoreRow, violation: &ViolationRow) -> String {
    if let Some(call) = transaction_call(member) {
        return call;
    }
    let value = |json: &serde_json::Value| {
        // Allow more room for objects: a reader needs all account balances to see the total.
        let chars_max = if json.is_object() { 80 } else { 40 };
        let text = json.to_string();
        if text.len() <= chars_max {
            return visible(&text, chars_max);
        }
        let members = violation.shown().iter();
        let others = members.flat_map(|member| [member.input.to_string(), member.output.to_string()]);
        let others: Vec<String> = others.collect();
        beside(&text, others.iter().map(String::as_str), chars_max)
    };
    let function = visible(&member.f, 20);
    let invocation = match member.input.is_null() {
        true => function,
        false => format!("{function}({})", value(&member.input)),
    };
    let result = match member.kind.as_str() {
        _ if !member.answer_counts => "(any result)".to_owned(),
        "ok" if member.output.is_null() => visible(&violation.nothing, 20),
        "ok" => value(&member.output),
        "fail" => match &member.error {
            Some(error) => format!("failed: {}", visible(error, 140)),
            None => "failed".to_owned(),
        },
        _ => "?".to_owned(),
    };
    match &member.key {
        Some(key) => format!("{invocation} on {} → {result}", value(key)),
        None => format!("{invocation} → {result}"),
    }
}

/// Formats a transaction: `append x 5, r y [1,2]`. `None` for other operations.
fn transaction_call(member: &CoreRow) -> Option<String> {
    let (steps, end) = match member.kind.as_str() {
        "ok" => (&member.output, ""),
        "fail" => (&member.input, " → failed"),
        _ => (&member.input, " → ?"),
    };
    let steps = transaction(steps, 80).filter(|_| member.f == "txn")?;
    Some(format!("{}{end}", visible(&steps, 80)))
}

/// The faults during a violation, one start or end per line.
fn fault_lines(results: &Results, violation: &ViolationRow) -> Vec<String> {
    let (changes, others) = shown_changes(results, violation);
    let first = violation.core.first().map_or("", |first| first.label.as_str());
    let mut lines = Vec::new();
    let mut last_label = String::new();
    for change in changes {
        let label = match change.is_earlier() {
            true => format!("Active at {first}:"),
            false => format!("After {first} began:"),
        };
        let shown = if label == last_label { "" } else { &label };
        let what = visible(&change.what, 200);
        lines.push(format!("   {shown:14} {:>9} {what}", change.after()));
        last_label = label;
    }
    if others > 0 {
        lines.push(format!("   {:24} {} more in the report", "", count(others)));
    }
    lines
}

/// Number of operations and faults, and special circumstances, one per line.
pub fn numbers(results: &Results) -> Vec<String> {
    let ops = &results.ops;
    // Histories from other tools may have no times.
    let duration = match results.duration_s > 0.0 {
        true => format!(" in {:.1} s", results.tested_s()),
        false => String::new(),
    };
    let total = counted(ops.total, "op");
    let mut lines = vec![format!("{total}{duration}   {}", ops.outcomes())];
    let kinds = fault_counts(results);
    let (confirmed, installed) = confirmed_faults(results);
    if !kinds.is_empty() && installed == 0 {
        lines.push("no fault was active".to_owned());
    } else if !kinds.is_empty() {
        let no_quorum = &results.coverage.no_quorum;
        let without_quorum = match no_quorum.unknown {
            true => "quorum unknown".to_owned(),
            false => format!(
                "{:.1} s without quorum{}",
                no_quorum.total_s,
                on_and_off(no_quorum, " · ")
            ),
        };
        lines.push(format!(
            "{confirmed} of {} confirmed    {} · {without_quorum}",
            counted(installed, "fault"),
            kinds.join(" · "),
        ));
    }
    lines.extend(results.circumstances());
    lines
}

/// The [`numbers`] after an empty line.
fn numbers_block(results: &Results) -> impl Iterator<Item = String> {
    let numbers = numbers(results).into_iter();
    std::iter::once(String::new()).chain(numbers.map(|numbers| format!(" {numbers}")))
}

/// The number of faults with an observed effect, and the number of installed faults.
fn confirmed_faults(results: &Results) -> (usize, usize) {
    let installed = results.faults.iter().filter(|fault| fault.started_s.is_some());
    let confirmed = installed.clone().filter(|fault| fault.confirmed);
    (confirmed.count(), installed.count())
}

/// The coverage of a valid run.
fn coverage(results: &Results, lines: &mut Vec<String>) {
    let coverage = &results.coverage;
    if results.is_step_replay() {
        lines.extend(indented(&results.reason.detail));
        lines.extend(numbers_block(results));
        return;
    }
    let stepped = coverage
        .evidence
        .iter()
        .filter(|rule| rule.rule == "stepped-rounds-decided" && rule.asked);
    lines.extend(stepped.map(|rule| format!("   steps       {}", line(&rule.value))));
    let faults = fault_counts(results);
    if !faults.is_empty() {
        let (confirmed, installed) = confirmed_faults(results);
        let faults = faults.join(", ");
        lines.push(format!(
            "   faults      {faults}; {confirmed} of {installed} confirmed"
        ));
    }
    for (index, kind) in coverage.faults.iter().enumerate() {
        let label = if index == 0 { "overlap" } else { "" };
        lines.push(format!(
            "   {label:10}  {} operations began {}, {} of them ok",
            count(kind.ops_begun),
            fault::meanwhile(&kind.kind),
            count(kind.ok)
        ));
    }
    if !faults.is_empty() {
        let no_quorum = &coverage.no_quorum;
        let lost = match no_quorum.count {
            _ if no_quorum.unknown => "unknown, because the history does not name the nodes".to_owned(),
            0 => "never lost".to_owned(),
            count => format!("lost {}, {:.1} s", times(count), no_quorum.total_s),
        };
        let recovery = coverage.recovery_s.as_ref().map_or(String::new(), |recovery| {
            let (median, max) = (recovery.median, recovery.max);
            format!("; every kind ok {median:.2} s after healing, {max:.2} s at worst")
        });
        let on_and_off = on_and_off(no_quorum, ", ");
        lines.push(format!("   quorum      {lost}{on_and_off}{recovery}"));
    }
    lines.push(format!(
        "   contention  {:.0} % of operations overlapped another on the same object",
        coverage.overlap_share * 100.0
    ));
    lines.push(format!(
        "   unknown     {:.1} % of operations",
        coverage.unknown_share * 100.0
    ));
    // If there were no faults, the headline already says so.
    if !faults.is_empty() {
        lines.push(format!("   Not exercised: {}", coverage.not_exercised.join(", ")));
    }
    lines.extend(evidence::not_applicable(&coverage.evidence).map(|rules| format!("   {rules}")));
    lines.extend(numbers_block(results));
}

/// The time with an intermittent quorum, after `separator`. Empty if there was none.
fn on_and_off(no_quorum: &NoQuorum, separator: &str) -> String {
    match no_quorum.on_and_off_s > 0.0 {
        true => format!("{separator}{:.1} s intermittent", no_quorum.on_and_off_s),
        false => String::new(),
    }
}

/// The number of installed faults by kind: `3 partitions`, `1 kill`.
fn fault_counts(results: &Results) -> Vec<String> {
    if results.is_only_stepped() {
        return Vec::new();
    }
    let is_power_failure = |fault: &&FaultRow| fault.power && fault.started_s.is_some();
    let power_failures = results.faults.iter().filter(is_power_failure).count();
    let kinds = results.coverage.faults.iter();
    kinds
        .map(|kind| fault::counted(&kind.kind, kind.count, power_failures))
        .collect()
}
