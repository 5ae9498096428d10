//! Every output names the planted cause of a violation, or no cause.

mod alternatives;
mod calls;
mod planted;
mod store;
mod workloads;

use crate::script::diagnosed;
use checker::{Model, Settings};
use history::History;
use results::export::{Repetition, Run, issue};
use results::{BlockOptions, Results};
use store::Cause::{self, *};
use store::{Ending, Store};

/// The phrases that name a cause, with the causes that they fit.
const CLAIMS: [(&[&str], &[Cause]); 7] = [
    (
        &[
            " lost (",
            "are lost",
            "is lost:",
            "value was lost",
            "lost acknowledged",
            "lost update",
            ".lost",
        ],
        &[Lost],
    ),
    (
        &[
            "stale read",
            "stale-read",
            "was stale",
            "stale for a while",
            "reads are stale",
            "empty-though-not",
        ],
        &[Stale, OneNodeLags],
    ),
    (
        &["final reads disagree", "only some final reads", ".diverged"],
        &[Diverged],
    ),
    (
        &["duplicated (", ".duplicated", "came-out-twice"],
        &[AppliedTwice],
    ),
    (
        &["had not been written", "exceeds the sum"],
        &[AppliedTwice, ReadTooEarly, NeverWritten, FailedButApplied],
    ),
    (
        &[
            "failed update takes effect",
            "although it failed",
            "unless the failed",
        ],
        &[FailedButApplied],
    ),
    (&["dirty read", "did not last", "no order with"], &[]),
];

/// The results, and all outputs in lower case, with their names.
fn outputs(history: &History, model: Model) -> (Results, Vec<(&'static str, String)>) {
    let settings = Settings {
        is_brief: true,
        ..Settings::default()
    };
    let (results, analysis, coverage) = diagnosed(history, model, &settings);
    let Some(picture) = results::counterexample_svg(&results, history, &analysis, &coverage) else {
        return (results, Vec::new());
    };
    let run = Run {
        history,
        coverage: &coverage,
        analysis: Some(&analysis),
        directory: None,
        redaction: results.redaction(),
    };
    let page = results::report_html(&results, history, Some(&analysis), &coverage, None).unwrap();
    let page = crate::terms::unlinked(&page);
    // The glossary and the scripts of a report are the same for all causes.
    let paragraphs = page
        .lines()
        .filter(|it| ["<h1", "<h2", "<p", "<li"].iter().any(|tag| it.contains(tag)));
    let outputs = [
        (
            "summary",
            results::final_block(&results, None, BlockOptions::PLAIN),
        ),
        ("JSON", serde_json::to_string(&results).unwrap()),
        ("JUnit", results::junit_xml(&results, None).unwrap()),
        ("issue", issue(&run, &results, &Repetition::default()).unwrap()),
        ("picture", picture.split_once("</style>").unwrap().1.to_owned()),
        ("report", paragraphs.collect()),
    ];
    let plain = |(name, text): (_, String)| {
        (
            name,
            Vec::from_iter(text.split_whitespace()).join(" ").to_lowercase(),
        )
    };
    (results, outputs.map(plain).to_vec())
}

/// Whether an output names the cause. Adds the claims that do not fit the cause to `problems`.
fn names_cause(store: Store, problems: &mut Vec<String>) -> bool {
    let (results, outputs) = outputs(&store.history(), store.model);
    let mut is_named = false;
    for (phrases, causes) in CLAIMS {
        let claim =
            |phrase: &&'static str| Some((outputs.iter().find(|it| it.1.contains(phrase))?.0, *phrase));
        let Some((output, phrase)) = phrases.iter().find_map(claim) else {
            continue;
        };
        is_named |= causes.contains(&store.cause);
        // If the history ends at once, a node that lags looks like a node that never catches up.
        let is_ambiguous = store.ending == Ending::Abrupt
            && matches!(store.cause, OneNodeLags | Diverged)
            && causes.iter().any(|it| matches!(it, OneNodeLags | Diverged));
        if !causes.contains(&store.cause) && !is_ambiguous {
            problems.push(format!(
                "{store:?}: `{phrase}` in {output}; {}",
                results.reason.sentence
            ));
        }
    }
    is_named
}

/// Plants each cause in each form of history. Some history has to show each of the `recognised` causes.
fn plant(models: &[Model], recognised: &[Cause], victims: &[u64]) -> Vec<String> {
    let mut problems = Vec::new();
    for (&model, cause) in models.iter().flat_map(|model| ALL.map(|cause| (model, cause))) {
        // The other nodes of a queue deliver the elements that one node lacks.
        let is_queue = model.removal_nouns().is_some();
        let endings = [
            Ending::FinalReads,
            Ending::UnmarkedReadsAfterPause,
            Ending::Abrupt,
        ];
        // This model expects a history to end with a drain.
        let endings = &endings[..if model == Model::TotalQueue { 2 } else { 3 }];
        if is_queue && cause == Diverged {
            continue;
        }
        // An early read of a repeated value is also a stale read.
        let may_repeat =
            matches!(model, Model::CasRegister | Model::Counter | Model::Append) && cause != ReadTooEarly;
        let mut is_named = false;
        for (&victim, &ending) in victims
            .iter()
            .flat_map(|it| endings.iter().map(move |ending| (it, ending)))
        {
            for (has_nodes, repeats_values) in [(true, false), (false, may_repeat)] {
                is_named |= names_cause(
                    Store {
                        model,
                        cause,
                        victim,
                        ending,
                        has_nodes,
                        repeats_values,
                    },
                    &mut problems,
                );
            }
        }
        if !is_named && recognised.contains(&cause) {
            problems.push(format!("{model:?} never names {cause:?}"));
        }
    }
    problems
}

const ALL: [Cause; 8] = [
    Lost,
    Stale,
    OneNodeLags,
    Diverged,
    AppliedTwice,
    ReadTooEarly,
    NeverWritten,
    FailedButApplied,
];

#[test]
#[ignore = "needs a long run"]
fn soak_every_output_names_the_planted_cause_or_none() {
    use Model::*;
    let except = |causes: &[Cause]| Vec::from_iter(ALL.into_iter().filter(|it| !causes.contains(it)));
    let of_registers = except(&[AppliedTwice]);
    let problems = [
        plant(&[CasRegister], &of_registers, &[3, 7, 8]),
        plant(&[VersionedRegister, MaxRegister], &of_registers, &[8]),
        plant(&[Set, Counter], &ALL, &[3, 8]),
        plant(&[Append], &ALL, &[7]),
        plant(
            &[AppendString, Queue, PriorityQueue],
            &except(&[OneNodeLags]),
            &[7],
        ),
        plant(&[Stack], &except(&[Stale, OneNodeLags]), &[7]),
        plant(
            &[MultiRegister, ListAppend, RwRegister, EventualSet, TotalQueue],
            &[Lost, Diverged],
            &[8],
        ),
        plant(&[EventualCounter], &[Diverged], &[4]),
    ]
    .concat();
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}

#[test]
#[ignore = "needs a long run"]
fn every_output_names_the_planted_cause_of_a_set_or_a_register() {
    let problems = plant(
        &[Model::Set, Model::CasRegister],
        &[Lost, Stale, Diverged, FailedButApplied],
        &[8],
    );
    assert!(problems.is_empty(), "{}", problems.join("\n"));
}

#[test]
fn final_reads_that_disagree_are_neither_stale_nor_lost_whichever_comes_last() {
    for (model, victim) in [(Model::EventualSet, 5), (Model::EventualSet, 6), (Model::Set, 7)] {
        let store = Store {
            model,
            cause: Diverged,
            victim,
            ending: Ending::FinalReads,
            has_nodes: false,
            repeats_values: false,
        };
        let mut problems = Vec::new();
        assert!(
            names_cause(store, &mut problems) && problems.is_empty(),
            "{problems:?}"
        );
        let lacks = format!("client 2 lacks {} elements, client 0 lacks none", 9 - victim);
        for (name, text) in outputs(&store.history(), model)
            .1
            .iter()
            .filter(|it| it.0 != "picture")
        {
            assert!(
                text.contains("the final reads disagree") && text.contains(&lacks),
                "{name}: {text}"
            );
        }
        assert!(
            names_cause(Store { cause: Lost, ..store }, &mut problems) && problems.is_empty(),
            "{problems:?}"
        );
    }
}

#[test]
fn a_failed_write_of_a_repeated_value_is_not_called_a_loss() {
    let store = Store {
        model: Model::CasRegister,
        cause: FailedButApplied,
        victim: 8,
        ending: Ending::FinalReads,
        has_nodes: true,
        repeats_values: true,
    };
    let mut problems = Vec::new();
    assert!(
        names_cause(store, &mut problems) && problems.is_empty(),
        "{problems:?}"
    );
}
