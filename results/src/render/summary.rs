//! The content of a run's summary, for the terminal and for Markdown: the reasons for the verdict, key figures
//! and warnings.
//!
//! The summary of a valid run has what was tested and what limits the verdict, and leaves the statistics to the report.

use super::block::Block;
use super::counterexample::Counterexample;
use crate::document::{
    FaultRow, FindingKind, Ground, GroupRow, Outcome, REMARK_CHARS_MAX, Results, Subject, UnknownRow,
};
use crate::text::{count, counted, fault, line, stretch, visible};
use checker::Model;
use evidence::{Rule, table};
use std::path::Path;

const CRASHES_MAX: usize = 3;
const ERRORS_MAX: usize = 3;
/// An error ends with the node's response, which is worth a second line.
const ERROR_CHARS_MAX: usize = 140;

/// Keeps a reader from taking the steps of one finding for the explanation of another.
const OTHER_FINDING: &str = "A stepped round had another finding:";

/// Labels of [`figures`].
pub const SYSTEM: &str = "system";
pub const OPERATIONS: &str = "ops";

/// The explanation of the verdict, which follows the headline. If it `is_brief`, it has no definitions and no stock advice.
pub fn explanation(results: &Results, is_brief: bool) -> Vec<Block<'_>> {
    let detail = Block::text(&results.reason.detail);
    let mut blocks = crashes(results);
    let crash_blocks = blocks.len();
    match results.ground() {
        // The details continue the headline, so nothing may come between them.
        Ground::Error => blocks.insert(0, detail),
        Ground::Finding(finding) => match finding.kind {
            // Steps begin with the main events, which say more than the rule of the model.
            FindingKind::Violation if finding.is_stepped => {
                blocks.extend(steps(results).into_iter().chain(violation(results)));
            }
            FindingKind::Violation => {
                let steps = steps(results);
                let title = steps.first().map(|_| Block::text([OTHER_FINDING]));
                blocks.extend(violation(results).into_iter().chain(title).chain(steps));
            }
            FindingKind::Stall if is_brief && finding.is_stepped => {
                blocks.extend(steps(results));
                blocks.push(Block::text(results.brief_details_of_stall()));
            }
            FindingKind::Disagreement => {
                blocks.insert(0, detail);
                blocks.extend(steps(results));
            }
            FindingKind::Crash | FindingKind::Stall | FindingKind::UnmetRequirement => {
                blocks.extend(steps(results).into_iter().chain([detail]));
            }
        },
        Ground::MissingEvidence => match (Counterexample::first(results), &results.unknown) {
            // A limit of the machine has made the violation a suspicion.
            (Some(counterexample), _) => {
                blocks.extend(counterexample.blocks());
                blocks.push(Block::text(results.reason.detail.last()));
            }
            (None, Some(unknown)) => blocks.extend(checker_limit(results, unknown)),
            (None, None) => blocks.extend(missing_evidence(results).into_iter().chain(steps(results))),
        },
        Ground::Evidence if results.is_step_replay() => {
            blocks.extend(steps(results).into_iter().chain([detail]))
        }
        Ground::Evidence => blocks.push(Block::Text(results.coverage_sentences())),
    }
    // The details of an error or a disagreement continue the headline.
    let place = match results.ground() {
        Ground::Error => None,
        Ground::Finding(finding) if finding.kind == FindingKind::Disagreement => Some(1),
        // So does the log of a crashed node.
        _ => Some(crash_blocks),
    };
    let introduction = results.introduction();
    if let Some(place) = place.filter(|_| !is_brief && !introduction.is_empty()) {
        blocks.insert(place, Block::Text(vec![introduction.join(" ")]));
    }
    if let Some(cause) = results.likely_cause() {
        blocks.insert(crash_blocks, Block::text([cause]));
    }
    // A finding is more urgent than the evidence that did not count.
    let place = if results.verdict == Outcome::Valid {
        0
    } else {
        blocks.len()
    };
    blocks.insert(place, set_aside(results));
    if !is_brief && results.verdict == Outcome::Unknown && results.no_stepped_rounds.is_some() {
        blocks.push(Block::Text(results.coverage_sentences()));
    }
    blocks.extend(
        results
            .next_step()
            .map(|next| Block::Command(next.purpose, next.arguments)),
    );
    blocks
}

/// The counterexample of the first violation. The story of a stepped round has its operations already.
fn violation(results: &Results) -> Vec<Block<'_>> {
    match Counterexample::first(results) {
        Some(counterexample) if results.stepped_violation().is_some() && results.story().is_some() => vec![
            Block::text(
                counterexample
                    .sentence
                    .map(|it| format!("In the whole history: {it}")),
            ),
            Block::text(&counterexample.rule),
        ],
        counterexample => counterexample.map(|it| it.blocks()).unwrap_or_default(),
    }
}

/// The observations that count neither for nor against the system.
pub fn set_aside(results: &Results) -> Block<'_> {
    let title = format!("Set aside: {}", results.set_aside_legend());
    Block::List(title, results.set_aside_items())
}

/// The story of a stepped round that ends in a finding.
pub fn steps(results: &Results) -> Vec<Block<'_>> {
    let Some(story) = results.story().filter(|story| story.trace.has_finding()) else {
        return Vec::new();
    };
    let title = format!("{} ({}):", results.story_title(&story), story.size());
    let notes = Block::text(story.notes());
    vec![Block::Story(title, Box::new(story)), notes]
}

/// The story of a step file that has had no finding.
pub fn passed_steps(results: &Results) -> Vec<Block<'_>> {
    let Some(story) = results.story().filter(|story| !story.trace.has_finding()) else {
        return Vec::new();
    };
    let title = format!("The replay, step by step ({}):", story.size());
    vec![Block::Story(title, Box::new(story))]
}

/// The groups of similar findings, and the commands for their files. `directory` is the run's directory.
pub fn groups<'a>(results: &Results, directory: Option<&str>) -> Vec<Block<'a>> {
    let title = format!(
        "{} (one bug can fill several groups, and one group can hold two bugs):",
        results.groups_title()
    );
    let item = |(number, row): (usize, &GroupRow)| (format!("{number}."), row.description());
    let list = Block::List(title, (1..).zip(results.listed_groups()).map(item).collect());
    // The run's own steps are shrunk already, so the second group is the better example.
    let example = directory.and_then(|it| results.group_commands(Path::new(it)).take(2).last());
    let purposes = ["To shrink any of these files:", "Then, to write its bug report:"];
    let commands = purposes.into_iter().zip(example.into_iter().flatten());
    let commands = commands.map(|(purpose, words)| Block::Command(purpose.to_owned(), words));
    std::iter::once(list).chain(commands).collect()
}

/// The crash details that the headline omits. Each crash has a sentence, unless the headline covers it, and
/// its last log lines, unless an earlier crash had the same signature. A crash that an error quotes is omitted.
pub fn crashes(results: &Results) -> Vec<Block<'_>> {
    // If the headline describes the first crash, it also names the other nodes with the same signature.
    let is_headline = results.reason.subject == Some(Subject::Crash);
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
            details.push(Block::Log(sentence, log));
        }
    }
    let more = details.len().saturating_sub(CRASHES_MAX);
    let more = (more > 0).then(|| format!("{} more in the report.", count(more)));
    details.truncate(CRASHES_MAX);
    details.extend(more.map(|more| Block::text([more])));
    details
}

/// The evidence rules that failed, except for a rule whose result is the headline.
fn failed_rules(results: &Results) -> impl Iterator<Item = &Rule> {
    let rules = results.coverage.evidence.iter();
    let headline = results.reason.subject.map(|_| &results.reason.code);
    rules.filter(move |rule| !rule.ok && Some(&rule.rule) != headline)
}

/// The evidence that a run without violations lacks, and how to get it.
fn missing_evidence(results: &Results) -> Vec<Block<'_>> {
    // Failed rules that `--evidence` ignores are not part of the reason.
    let failed = failed_rules(results).filter(|rule| results.conclusion.has_failed(&rule.rule));
    let mut blocks = vec![
        // The last sentence of the detail says that no violation was found.
        Block::text(results.reason.detail.last()),
        Block::list("Missing evidence:", "✕", failed.map(|rule| &rule.value)),
    ];
    for advice in &results.advice {
        blocks.push(Block::text(results.further_sentences(advice)));
        for edit in &advice.edits {
            let lines = [&edit.text, &edit.condition].into_iter();
            let title = line(&format!("{}:", edit.place));
            blocks.push(Block::list(&title, " ", lines.filter(|text| !text.is_empty())));
        }
    }
    blocks
}

/// The objects that the checker could not decide, and suggestions.
fn checker_limit<'a>(results: &Results, unknown: &UnknownRow) -> [Block<'a>; 4] {
    let noun = Model::from_name(&results.model).map_or("object", Model::noun);
    let mut sentences = vec![unknown.sentence()];
    let objects = unknown.objects.iter();
    sentences.extend(objects.map(|object| format!("{}: {}", object.name(noun), object.sentence())));
    let more = unknown.undecided.saturating_sub(unknown.objects.len());
    sentences.extend((more > 0).then(|| format!("and {} more", count(more))));
    let failed = failed_rules(results).filter(|rule| rule.rule != table::CHECKER_FINISHED);
    let labels = std::iter::once("try").chain(std::iter::repeat("or"));
    let ways = labels.zip(&unknown.ways);
    let ways = ways.map(|(label, way)| (label.to_owned(), line(way)));
    [
        Block::text(sentences),
        Block::list("Missing evidence:", "✕", failed.map(|rule| &rule.value)),
        Block::text(results.reason.detail.last()),
        Block::List(String::new(), ways.collect()),
    ]
}

/// The key figures, each with a label of one word. An empty label continues the previous figure.
pub fn figures(results: &Results, is_verbose: bool) -> Vec<(&'static str, String)> {
    let mut figures = Vec::from_iter(system(results).map(|system| (SYSTEM, system)));
    if results.verdict != Outcome::Error {
        figures.push((OPERATIONS, operations(results)));
        let labels = std::iter::once("search").chain(std::iter::repeat(""));
        figures.extend(labels.zip(search(results, is_verbose)));
        figures.extend(faults(results).map(|faults| ("faults", faults)));
        let actions = results.uninterpreted_actions().len();
        figures.extend((actions > 0).then(|| {
            (
                "nemesis",
                format!("{} not interpreted", counted(actions, "action")),
            )
        }));
    }
    if results.verdict != Outcome::Valid {
        figures.extend(quorum(results).map(|quorum| ("quorum", quorum)));
    }
    // The search itself makes calls fail, so their errors say nothing about its violation.
    if results.verdict != Outcome::Valid && !(results.is_only_stepped() && results.has_violating_steps()) {
        let labels = std::iter::once("errors").chain(std::iter::repeat(""));
        figures.extend(labels.zip(errors(results)));
    }
    figures
}

/// What the stepped rounds have tested. The search's own counts are only for `-v`.
fn search(results: &Results, is_verbose: bool) -> Vec<String> {
    let mut lines = Vec::from_iter(results.search_summary());
    if is_verbose && !lines.is_empty() {
        lines.extend(results.search.as_ref().map(|search| line(&search.summary())));
        let mut rules = results.coverage.evidence.iter();
        let decided = rules.find(|rule| rule.rule == table::STEPPED_ROUNDS_DECIDED && rule.asked);
        lines.extend(decided.map(|rule| line(&rule.value)));
    }
    lines
}

/// `etcd (3.4.23), workload register`
pub fn system(results: &Results) -> Option<String> {
    let run = results.run.as_ref()?;
    let version = results.system.as_ref().and_then(|system| system.version.as_ref());
    let version = version.map_or(String::new(), |version| format!(" ({})", visible(version, 60)));
    let (system, workload) = (visible(&run.system, 60), visible(&run.workload, 60));
    let is_own_paxos = run.command.get(1).is_some_and(|word| word == "paxos-node");
    let origin = if is_own_paxos {
        ", the harness's built-in Paxos"
    } else {
        ""
    };
    Some(format!("{system}{version}{origin}, workload {workload}"))
}

/// `4,211 in 5.0 s: 4,000 ok, 200 failed, 11 unknown`
fn operations(results: &Results) -> String {
    let duration = match results.tested_s() {
        // Histories from other tools may have no times.
        _ if results.duration_s <= 0.0 => String::new(),
        short_s @ ..0.1 => format!(" in {}", stretch((short_s * 1e9).round() as u64)),
        duration_s => format!(" in {duration_s:.1} s"),
    };
    format!(
        "{}{duration}: {}",
        count(results.ops.total),
        results.ops.outcomes()
    )
}

/// `3 partitions, 1 kill; 1 of them had no observed effect`
fn faults(results: &Results) -> Option<String> {
    if results.is_only_stepped() || results.coverage.faults.is_empty() {
        return None;
    }
    let installed = || results.faults.iter().filter(|fault| fault.started_s.is_some());
    let number = |matches: fn(&&FaultRow) -> bool| installed().filter(matches).count();
    let power_failures = number(|fault| fault.power);
    let kinds = results.coverage.faults.iter();
    let kinds = kinds.map(|kind| fault::counted(&kind.kind, kind.count, power_failures));
    let kinds = kinds.collect::<Vec<_>>().join(", ");
    Some(match number(|fault| !fault.confirmed && !fault.unmeasured) {
        _ if installed().next().is_none() => "no fault was active".to_owned(),
        0 => kinds,
        unconfirmed => format!("{kinds}; {} of them had no observed effect", count(unconfirmed)),
    })
}

/// The time without a connected majority. `None` if the run always had one.
fn quorum(results: &Results) -> Option<String> {
    let no_quorum = &results.coverage.no_quorum;
    let times = [
        (no_quorum.total_s, "lost"),
        (no_quorum.on_and_off_s, "repeatedly lost and regained"),
    ];
    let times = times
        .iter()
        .filter(|(time_s, _)| *time_s > 0.0 && !no_quorum.unknown);
    let times = times.map(|(time_s, how)| format!("{how} for {}", stretch((time_s * 1e9).round() as u64)));
    let is_timed = !results.is_only_stepped();
    Some(times.collect::<Vec<_>>().join(", and ")).filter(|text| !text.is_empty() && is_timed)
}

/// The most frequent errors of operations.
fn errors(results: &Results) -> impl Iterator<Item = String> {
    results.errors.iter().take(ERRORS_MAX).map(|row| {
        let mut others = results.errors.iter();
        let has_twin = others.any(|other| other.error == row.error && other.kind != row.kind);
        let outcome = if has_twin && row.kind == "info" {
            " (outcome unknown)"
        } else {
            ""
        };
        let error = visible(&row.error, ERROR_CHARS_MAX);
        format!("{} × {error}{outcome}", count(row.count))
    })
}

/// Special circumstances of the run, and warnings that limit its verdict.
pub fn notes(results: &Results) -> Block<'_> {
    let mut notes = match results.verdict {
        Outcome::Error => Vec::new(),
        Outcome::Valid => results.conditions(),
        Outcome::Invalid | Outcome::Unknown => results
            .losses_sentence()
            .into_iter()
            .chain(results.circumstances())
            .collect(),
    };
    notes.extend(inapplicable_rules(results));
    let remarks = results
        .remarks
        .iter()
        .map(|remark| visible(remark, REMARK_CHARS_MAX));
    let notes = notes.iter().map(|note| visible(note, usize::MAX));
    let others = results.group_limit_sentences().into_iter();
    Block::Text(others.chain(notes).chain(remarks).collect())
}

fn inapplicable_rules(results: &Results) -> Option<String> {
    // Only the file of another program lacks the exits of nodes. The rules of evidence are about runs.
    let is_foreign =
        (results.coverage.evidence.iter()).any(|it| it.rule == table::NO_UNEXPECTED_EXIT && !it.asked);
    if results.verdict == Outcome::Valid && !results.is_step_replay() && !is_foreign {
        evidence::not_applicable(&results.coverage.evidence)
    } else {
        None
    }
}

/// The sentences of a valid run besides its figures, for a summary that has no room for all.
pub struct Notes {
    /// The printable sentences that may limit the verdict, the gravest first.
    pub important: Vec<String>,
    /// The number of sentences that many correct runs have.
    pub minor: usize,
}

impl Notes {
    pub fn of_valid_run(results: &Results) -> Notes {
        let run = results.run.as_ref();
        let written = run.and_then(|run| Some(run.observations.written_files.as_ref()?.sentence()));
        let minor = [
            results.other_workloads_remark(),
            written,
            results.no_stepped_rounds.clone(),
            inapplicable_rules(results),
        ];
        let minor = Vec::from_iter(minor.into_iter().flatten());
        let doubts = results.conclusion.set_aside.iter().filter(|it| it.is_doubt);
        let mut important = Vec::from_iter(doubts.map(|it| format!("This may be a bug: {}.", it.clause())));
        important.extend(results.remarks.iter().cloned());
        important.extend(results.conditions());
        important.extend(results.open_questions());
        // The headline of a replay says that there was one.
        let replayed = results.stepped_sentence().filter(|_| results.is_step_replay());
        important.retain(|it| !minor.contains(it) && Some(it) != replayed.as_ref());
        Notes {
            important: Vec::from_iter(important.iter().map(|it| visible(it, REMARK_CHARS_MAX))),
            minor: minor.len(),
        }
    }
}
