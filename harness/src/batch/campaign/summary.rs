//! The summary of a campaign, for a terminal and in Markdown: the tested combinations, each distinct
//! violation or crash, and a few undecided runs.
//!
//! `campaign.json` may come from another machine, so this module sanitizes all of its text.

use super::document::{Campaign, Combination, Finding, Rate, RunRow, SmallestRun};
use super::known;
use crate::batch::series::{Tally, finds_per_hour};
use crate::ui::table::{WIDTH_MAX, for_terminal, in_markdown};
use results::Outcome;
use results::document::verdicts;
use results::markdown::{cell, code, fenced, prose};
use results::text::{count, counted, line, listed, rate, visible};

/// Maximum number of violations in Markdown, which has a size limit on CI servers.
const FINDINGS_MAX: usize = 20;
pub const UNDECIDED_MAX: usize = 5;

const HEADER: [&str; 8] = [
    "system", "workload", "faults", "runs", "valid", "invalid", "unknown", "error",
];
/// Number of the columns in [`HEADER`] that contain text.
const TEXT_COLUMNS: usize = 3;

pub fn human(campaign: &Campaign) -> String {
    let mut text = format!(" CAMPAIGN  {}\n", headline(campaign));
    for fact in facts(campaign) {
        text += &format!("   {fact}\n");
    }
    text += "\n";
    text += &for_terminal(&HEADER, rows(campaign), TEXT_COLUMNS..HEADER.len(), WIDTH_MAX);
    for (number, finding) in (1..).zip(&campaign.findings) {
        text += &format!("\n {number}  {}", describe(finding));
    }
    let undecided = undecided(campaign);
    if !undecided.is_empty() {
        text += "\n Without a verdict\n";
    }
    for line in undecided {
        text += &format!("   {line}\n");
    }
    text
}

pub fn markdown(campaign: &Campaign) -> String {
    let escaped = rows(campaign).into_iter().map(|mut row| {
        for text in &mut row[..TEXT_COLUMNS] {
            *text = cell(text);
        }
        row
    });
    let mut sections = vec![
        format!("### {}", headline(campaign)),
        facts(campaign)
            .iter()
            .map(|fact| prose(fact))
            .collect::<Vec<_>>()
            .join("\n"),
        in_markdown(&HEADER, escaped).trim_end().to_owned(),
    ];
    for (number, finding) in (1..=FINDINGS_MAX).zip(&campaign.findings) {
        sections.push(format!("#### {number}. {}", prose(&title(finding))));
        sections.push(prose(&line(&finding.sentence)));
        let mut items = vec![
            format!("- faults: {}", prose(&rates(finding))),
            format!("- smallest run: {}", size(&finding.smallest)),
        ];
        let signature = finding.signature.as_ref();
        items.extend(signature.map(|signature| format!("- cause: {}", prose(&line(signature)))));
        items.extend(features(finding).map(|features| format!("- rounds: {features}")));
        items.extend(steps(&finding.smallest).map(|file| format!("- steps: {}", code(&file))));
        items.extend(report(&finding.smallest).map(|file| format!("- report: {}", code(&file))));
        sections.push(items.join("\n"));
        sections.push(fenced(&repeat(&finding.smallest)));
    }
    if campaign.findings.len() > FINDINGS_MAX {
        let more = count(campaign.findings.len() - FINDINGS_MAX);
        sections.push(format!("{more} more violations are in campaign.json."));
    }
    let undecided: Vec<String> = undecided(campaign)
        .iter()
        .map(|run| format!("- {}", prose(run)))
        .collect();
    if !undecided.is_empty() {
        sections.push(format!("Without a verdict:\n\n{}", undecided.join("\n")));
    }
    sections.join("\n\n") + "\n"
}

/// Describes a finding in several lines: a title, followed by indented details.
pub fn describe(finding: &Finding) -> String {
    let smallest = &finding.smallest;
    let mut text = format!("{}\n    {}\n\n", title(finding), line(&finding.sentence));
    if let Some(signature) = &finding.signature {
        text += &format!("    cause     {}\n", line(signature));
    }
    if let Some(features) = features(finding) {
        text += &format!("    rounds    {features}\n");
    }
    text += &format!("    faults    {}\n", rates(finding));
    text += &format!("    smallest  {}\n", size(smallest));
    if let Some(file) = steps(smallest) {
        text += &format!("    steps     {file}\n");
    }
    if let Some(file) = report(smallest) {
        text += &format!("    report    {file}\n");
    }
    text + &format!("    again     {}\n", repeat(smallest))
}

/// `2 groups of similar violations and 1 group of similar crashes in 240 runs: 12 invalid, 3 unknown, 225 valid`
pub fn headline(campaign: &Campaign) -> String {
    let is_crash = |finding: &&Finding| finding.signature.is_some();
    let crashes = campaign.findings.iter().filter(is_crash).count();
    let [stalls, suspicions] = [super::document::STALL, super::document::SUSPECTED].map(|code| {
        campaign
            .findings
            .iter()
            .filter(|finding| finding.code == code)
            .count()
    });
    let violations = campaign.findings.len() - crashes - stalls - suspicions;
    let kinds = [
        (violations, "violations"),
        (crashes, "crashes"),
        (stalls, "stalls"),
    ];
    let present = kinds.into_iter().filter(|(groups, _)| *groups > 0);
    let mut parts = Vec::from_iter(
        present.map(|(groups, noun)| format!("{} of similar {noun}", counted(groups, "group"))),
    );
    parts.extend((suspicions > 0).then(|| counted(suspicions, "suspected failure")));
    let violations = if !parts.is_empty() {
        listed(&parts, "and")
    } else if campaign.runs.iter().all(|run| run.verdict == Outcome::Error) {
        "No verdict".to_owned()
    } else {
        "No violation".to_owned()
    };
    let runs = counted(campaign.runs.len(), "run");
    let verdicts = verdicts(campaign.runs.iter().map(|run| run.verdict));
    if verdicts.is_empty() {
        format!("{violations} in {runs}")
    } else {
        format!("{violations} in {runs}: {verdicts}")
    }
}

/// Seed, shard and duration, then time utilisation, crash points and known findings, then the remarks.
pub fn facts(campaign: &Campaign) -> Vec<String> {
    let part = campaign.shard.map_or_default(|shard| format!(", part {shard}"));
    let took_s = campaign.took_s as u64;
    let took = match took_s / 60 {
        0 => format!("{took_s} s"),
        minutes => format!("{} min {} s", count(minutes), took_s % 60),
    };
    let mut facts = vec![format!("seed {}{part}, {took}", campaign.seed)];
    facts.extend(time_utilisation(campaign));
    facts.extend(campaign.disk_steps.sentences());
    if !campaign.known.is_empty() {
        let known = campaign.findings.iter().filter(|it| it.is_known).count();
        let new = counted(campaign.findings.len() - known, "new group");
        facts.push(format!("{new}, and {}", counted(known, "known group")));
        facts.extend(known::absent(campaign));
    }
    facts.extend(campaign.remarks.iter().map(|remark| line(remark)));
    facts
}

/// `96 finds per hour; 4.2 runs at once, 18 % of their time in starts, recoveries and checks`
fn time_utilisation(campaign: &Campaign) -> Option<String> {
    let runs = || campaign.runs.iter();
    let finds = runs().filter(|run| run.problems().next().is_some()).count();
    let runs_s: f64 = runs().map(|run| run.took_s).sum();
    let main_phases_s = runs().filter_map(|run| run.main_phase_s).reduce(|a, b| a + b)?;
    Some(format!(
        "{}; {:.1} runs at once, {:.0} % of their time in starts, recoveries and checks",
        finds_per_hour(finds, campaign.took_s),
        runs_s / campaign.took_s,
        100.0 * (1.0 - main_phases_s / runs_s)
    ))
}

/// A row for each combination.
fn rows(campaign: &Campaign) -> Vec<Vec<String>> {
    let row = |combination: &Combination| {
        let (system, workload, nemesis) = combination.names();
        let names = [system, workload, nemesis].map(|name| visible(name, 60));
        let numbers = tally_of(campaign, combination).map(count);
        names.into_iter().chain(numbers).collect::<Vec<String>>()
    };
    campaign.combinations.iter().map(row).collect()
}

/// Number of runs of a combination, as in the last columns of [`HEADER`].
pub fn tally_of(campaign: &Campaign, combination: &Combination) -> [u32; 5] {
    let mut tally = Tally::default();
    let runs = campaign.runs.iter().filter(|run| combination.has(run));
    runs.for_each(|run| tally.add(run.verdict.exit_code()));
    [
        tally.total(),
        tally.valid,
        tally.invalid,
        tally.unknown,
        tally.error,
    ]
}

/// `register.stale-read · etcd · register · 12 of 120 runs (10 %)`
fn title(finding: &Finding) -> String {
    let Finding {
        system,
        workload,
        code,
        ..
    } = finding;
    let rate = rate(finding.invalid, finding.runs);
    line(&format!(
        "{}{code} · {system} · {workload} · {rate}",
        known_prefix(finding)
    ))
}

pub fn known_prefix(finding: &Finding) -> &'static str {
    if finding.is_known { "known: " } else { "" }
}

/// `partition,kill 10 of 60; none 2 of 60`
pub fn rates(finding: &Finding) -> String {
    let rate = |rate: &Rate| {
        let (invalid, runs) = (count(rate.invalid), count(rate.runs));
        format!("{} {invalid} of {runs}", visible(&rate.nemesis, 60))
    };
    let rates: Vec<String> = finding.rates.iter().map(rate).collect();
    rates.join("; ")
}

/// `3 operations, 4 faults, seed 8412907`
pub fn size(run: &SmallestRun) -> String {
    let operations = run.operations.map_or(String::new(), |operations| {
        counted(operations, "operation") + ", "
    });
    // The steps have the faults of a stepped round.
    let faults = match run.steps {
        Some(_) => "a stepped round".to_owned(),
        None => counted(run.faults, "fault"),
    };
    format!("{operations}{faults}, seed {}", run.seed)
}

fn report(run: &SmallestRun) -> Option<String> {
    let directory = run.directory.as_deref()?;
    Some(format!("{}/report.html", visible(directory, 300)))
}

fn steps(run: &SmallestRun) -> Option<String> {
    let (directory, file) = (run.directory.as_deref()?, run.steps.as_deref()?);
    Some(visible(&format!("{directory}/{file}"), 400))
}

fn features(finding: &Finding) -> Option<String> {
    results::document::groups::features(finding.similarity.as_ref()?)
}

pub fn repeat(run: &SmallestRun) -> String {
    results::commands::typed(&run.command)
}

/// The runs without a verdict, except runs with a crash or a stall, which are listed among the findings.
pub fn undecided_runs(campaign: &Campaign) -> impl Iterator<Item = &RunRow> {
    campaign.runs.iter().filter(|run| match run.verdict {
        Outcome::Unknown => run.problems().next().is_none(),
        verdict => verdict == Outcome::Error,
    })
}

/// `etcd · register · kill · seed 7`
pub fn name_of_run(system: &str, workload: &str, nemesis: &str, seed: u64) -> String {
    line(&format!("{system} · {workload} · {nemesis} · seed {seed}"))
}

/// A line for each of the first runs without a verdict.
fn undecided(campaign: &Campaign) -> Vec<String> {
    let runs: Vec<&RunRow> = undecided_runs(campaign).collect();
    let mut lines: Vec<String> = runs
        .iter()
        .take(UNDECIDED_MAX)
        .map(|run| {
            let sentence = visible(&run.sentence, 160);
            let directory = run.directory.as_deref().unwrap_or_default();
            let text = format!(
                "{} {}: {sentence} {directory}",
                run.verdict.label(run.failure()),
                name_of_run(&run.system, &run.workload, &run.nemesis, run.seed)
            );
            line(text.trim_end())
        })
        .collect();
    if runs.len() > UNDECIDED_MAX {
        lines.push(format!(
            "and {} more in campaign.json",
            count(runs.len() - UNDECIDED_MAX)
        ));
    }
    lines
}

#[cfg(test)]
mod tests {
    use super::super::document::tests::{campaign, crash, run};
    use super::*;

    /// A campaign with an invalid, a valid and seven unknown runs.
    fn finished() -> Campaign {
        let mut campaign = campaign();
        let mut runs = vec![
            run(&campaign, 0, Outcome::Invalid, &[("register.stale-read", 2)]),
            run(&campaign, 1, Outcome::Valid, &[]),
        ];
        runs[0].directory = Some("store/mydb/1".to_owned());
        runs.extend((2..9).map(|index| run(&campaign, index, Outcome::Unknown, &[])));
        campaign.runs = runs;
        campaign.remarks.push("Interrupted.".to_owned());
        campaign.took_s = 83.4;
        campaign.update_findings();
        campaign
    }

    #[test]
    fn the_summary_has_each_combination_and_each_violation_with_its_command() {
        let campaign = finished();
        let text = human(&campaign);
        let seed = campaign.runs[0].seed;
        for words in [
            " CAMPAIGN  1 group of similar violations in 9 runs: 1 invalid, 7 unknown, 1 valid\n   seed 5, 1 min 23 s\n",
            "   43 finds per hour; 0.2 runs at once, 25 % of their time in starts, recoveries and checks\n   Interrupted.\n",
            "\n 1  register.stale-read · mydb · register · 1 of 9 runs (11 %)\n    register.stale-read in run 0.\n",
            "    faults    kill 1 of 5; none 0 of 4\n",
            &format!("    smallest  2 operations, 3 faults, seed {seed}\n"),
            "    report    store/mydb/1/report.html\n",
            &format!("    again     harness test mydb --nemesis kill --seed {seed}\n"),
            "and 2 more in campaign.json",
        ] {
            assert!(text.contains(words), "{words}: {text}");
        }
        let row: Vec<&str> = text
            .lines()
            .filter(|line| line.contains(" none "))
            .flat_map(str::split_whitespace)
            .take(8)
            .collect();
        assert_eq!(row, ["mydb", "register", "none", "4", "1", "0", "3", "0"]);
    }

    #[test]
    fn crashes_are_findings_and_not_undecided() {
        let mut campaign = finished();
        campaign.runs.truncate(4);
        for run in &mut campaign.runs[2..] {
            run.crashes.push(crash("exit status 1 · no space"));
        }
        campaign.update_findings();
        let text = human(&campaign);
        for words in [
            "1 group of similar violations and 1 group of similar crashes in 4 runs: ",
            "crash · mydb · register · 2 of 4 runs (50 %)\n    n1 crashed 1.0 s after the start: ",
            "    cause     exit status 1 · no space\n",
        ] {
            assert!(text.contains(words), "{words}: {text}");
        }
        assert!(!text.contains("Without a verdict"), "{text}");
        campaign.runs.drain(..2);
        campaign.update_findings();
        assert!(human(&campaign).contains(" CAMPAIGN  1 group of similar crashes in 2 runs: "));
    }

    #[test]
    fn text_from_a_system_is_escaped() {
        let mut campaign = finished();
        campaign.runs[0].violations[0].sentence = "Read <b>|\u{1b}[31m @all".to_owned();
        campaign.combinations[1].nemesis = "a|b".to_owned();
        campaign.update_findings();
        let text = markdown(&campaign);
        assert!(
            text.starts_with("### 1 group of similar violations in 9 runs: 1 invalid, "),
            "{text}"
        );
        assert!(text.contains("\n`Read <b>|\\u{1b}[31m @all`\n"), "{text}");
        assert!(text.contains(r"| `a\|b` |"), "{text}");
        assert!(
            text.contains("```sh\nharness test mydb --nemesis kill --seed "),
            "{text}"
        );
    }
}
