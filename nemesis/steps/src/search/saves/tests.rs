use rand::SeedableRng;
use rand::seq::IteratorRandom;
use serde_json::json;

use super::*;
use crate::saves::{Saver, SeenCall};
use crate::search::Depth;
use crate::trace::FileCall;

fn options(may_kill: bool) -> Options {
    Options {
        may_kill,
        crashable: vec![0],
        ..Options::default()
    }
}

/// Parses `create new, write new, rename new state`, or `restart`. A file is new from its creation to the end of the step.
/// A call that ends with `=` keeps the content.
fn save(text: &str) -> Save {
    let mut save = Save {
        is_restart: text == "restart",
        ..Save::default()
    };
    for call in text.split(", ").filter(|it| *it != "restart") {
        let words = Vec::from_iter(call.trim_end_matches('=').split(' '));
        save.calls.push(SeenCall {
            call: FileCall {
                call: serde_json::from_value(json!(words[0])).unwrap(),
                file: words[1].to_owned(),
                to: words.get(2).map(|it| it.to_string()),
            },
            is_new: text.contains(&format!("create {}", words[1])),
            keeps_content: call.ends_with('='),
            saver: Saver::MainThread,
        });
    }
    save
}

/// A round in which the nodes read the files in `read`.
fn round(steps: &[&str], read: &str) -> Saves {
    let steps = Vec::from_iter(steps.iter().map(|it| save(it)));
    let calls = steps.iter().flat_map(|it| &it.calls).map(|it| &it.call);
    let kept = calls.filter(|it| it.call.is_sync() || it.to.is_some());
    Saves {
        kept: kept.map(|it| it.file.clone()).collect(),
        read: read.split(' ').map(str::to_owned).collect(),
        steps,
        ..Saves::default()
    }
}

fn places_after(saves: &Saves) -> Places {
    let mut places = Places {
        has_files: true,
        ..Places::default()
    };
    places.survey(saves, |_| Some(0));
    places
}

/// Each save is a file, its calls, and how often it was seen. No file is known to be read, so no place has a risk.
fn places(saves: &[(&str, &[&str], usize)]) -> Places {
    let mut steps = Vec::new();
    for (file, calls, count) in saves {
        let text = Vec::from_iter(calls.iter().map(|call| format!("{call} {file}"))).join(", ");
        steps.extend(vec![text; *count]);
    }
    let mut round = round(&Vec::from_iter(steps.iter().map(String::as_str)), "");
    round.kept.extend(saves.iter().map(|it| it.0.to_owned()));
    places_after(&round)
}

fn phrases(places: &Places) -> Vec<String> {
    places.known.iter().map(|it| it.place.phrase()).collect()
}

/// The rounds of saves among the first rounds. Each has one trial, and is as long as `length` other rounds.
fn rounds_of_saves(places: &mut Places, rounds: usize, length: f64) -> Vec<usize> {
    let (options, mut own) = (options(true), Vec::new());
    for round in 1..=rounds {
        let is_due = places.are_due(&options);
        for index in 0..=usize::from(is_due) {
            places.rounds[index] += 1;
            places.work[index] += if is_due { (100.0 * length) as usize } else { 100 };
        }
        if is_due {
            trials(places, &options, 1);
            own.push(round);
        }
    }
    own
}

/// Chooses trials, each of which reaches its place.
fn trials(places: &mut Places, options: &Options, count: usize) -> Vec<Trial> {
    let rng = &mut ChaCha8Rng::seed_from_u64(1);
    Vec::from_iter((0..count).map(|_| {
        let trial = places.choose(options, true, true, rng).unwrap();
        let place = places.entry(&trial.place, false).unwrap();
        place.holds += 1;
        place.crashes += usize::from(trial.crash.is_some());
        trial
    }))
}

fn count(trials: &[Trial], file: &str) -> usize {
    trials.iter().filter(|it| it.place.file == file).count()
}

const IN_PLACE: &[&str] = &["truncate", "write", "sync"];

#[test]
fn kills_between_two_changes_come_first_and_then_each_place_gets_a_trial() {
    let mut places = places(&[
        ("state", IN_PLACE, 50),
        ("snapshot", &["write", "sync", "rename"], 3),
    ]);
    let trials = trials(&mut places, &options(true), 10);
    let first = [0, 1].map(|it| (trials[it].place.phrase(), trials[it].crash));
    let expected = ["renaming snapshot", "writing state"].map(|it| (it.to_owned(), Some(Crash::Kill)));
    assert_eq!(first, expected);
    assert!(
        places
            .known
            .iter()
            .all(|it| it.holds > 0 && it.untried(true).count() == 0)
    );
}

#[test]
fn rare_places_and_places_in_the_background_get_more_trials() {
    let mut rare = places(&[("state", IN_PLACE, 500), ("snapshot", IN_PLACE, 5)]);
    let chosen = trials(&mut rare, &options(true), 200);
    assert!(2 * count(&chosen, "snapshot") > 3 * count(&chosen, "state"));
    let mut background = places(&[("state", IN_PLACE, 50), ("archive", &["sync"], 50)]);
    background.known[3].is_background = true;
    assert!(count(&trials(&mut background, &options(true), 200), "archive") > 100);
}

#[test]
fn no_node_crashes_without_the_fault_and_hardly_any_where_it_did_not_start_again() {
    let mut places = places(&[("state", IN_PLACE, 50), ("log", &["write", "rename"], 50)]);
    assert!(
        trials(&mut places.clone(), &options(false), 50)
            .iter()
            .all(|it| it.crash.is_none())
    );
    places.known[1].failed_restarts = 1;
    let chosen = trials(&mut places, &options(true), 50);
    let kills = |phrase| {
        chosen
            .iter()
            .filter(|it| it.crash.is_some() && it.place.phrase() == phrase)
            .count()
    };
    assert!(kills("writing state") <= 2 && kills("renaming log") >= 10);
}

#[test]
fn the_first_rounds_lose_at_most_a_tenth_of_their_work() {
    let (mut places, options) = (places(&[("state", IN_PLACE, 50)]), options(true));
    let first = rounds_of_saves(&mut places, EARLY_ROUNDS, 2.5);
    assert!(
        first[0] < 30 && 10 * places.work[1] <= places.work[0],
        "{first:?}"
    );
    // A place that lets its node go on stays promising.
    places.known[0].is_background = true;
    let later = rounds_of_saves(&mut places, 140, 2.5);
    assert!(first.len() + later.len() > 15, "{later:?}");
    (places.has_files, places.work[1]) = (false, 0);
    assert!(!places.are_due(&options) && places.coverage(&options).is_empty());
}

#[test]
fn coverage_names_an_untried_place_and_a_missing_fault() {
    let mut places = places(&[("state", IN_PLACE, 50)]);
    let reason =
        |places: &Places, may_kill| places.coverage(&options(may_kill))[0].gap.clone().unwrap().reason;
    assert_eq!(
        reason(&places, true),
        "not tried at 2 places, such as writing state"
    );
    assert_eq!(reason(&places, false), "the run has no kills");
    places.rounds = [100, FUTILE_ROUNDS];
    assert_eq!(places.coverage(&options(true))[1].depth(), Depth::Untested);
    trials(&mut places, &options(true), 5);
    assert_eq!(places.coverage(&options(true))[1].depth(), Depth::Untested);
    places.coverage.holds_with_input = 3;
    assert_eq!(places.coverage(&options(true))[1].depth(), Depth::NotApplicable);
}

#[test]
fn the_places_of_two_clusters_add_up() {
    let before = places(&[("state", &["write"], 1)]);
    let mut own = places(&[("state", &["write"], 3)]);
    own.merge(
        &before,
        &places(&[("log", &["write"], 4), ("state", &["write"], 2)]),
    );
    assert_eq!(Vec::from_iter(own.known.iter().map(Place::sightings)), [4, 4]);
}

#[test]
fn the_form_of_one_save_shows_its_risk() {
    use Risk::*;
    for (step, expected) in [
        ("truncate a, write a, sync a", Some(("writing a", Erasure))),
        (
            "create new, write new, remove a, rename new a",
            Some(("renaming new", Erasure)),
        ),
        (
            "create new, write new, rename a old, rename new a",
            Some(("renaming new", Erasure)),
        ),
        (
            "write a, write b",
            Some(("writing b after a change of a", TwoFiles)),
        ),
        (
            "create x, rename x a, create y, rename y b",
            Some(("renaming y after a change of a", TwoFiles)),
        ),
        (
            "write a, write a",
            Some(("writing a after a change of a", TwoWrites)),
        ),
        ("write a=, write a, write a=", None),
        ("create new, write new, write new, rename new a", None),
        ("create new, rename new a, create new, rename new a", None),
        ("create a, write a, sync a", None),
        ("write debug.log, write debug.log, write a", None),
        ("truncate status, write status, sync status, write a", None),
    ] {
        let places = places_after(&round(&[step], "a b new"));
        let risky = Vec::from_iter(
            places
                .known
                .iter()
                .filter_map(|it| Some((it.place.phrase(), it.risk?))),
        );
        let expected = Vec::from_iter(expected.map(|(phrase, risk)| (phrase.to_owned(), risk)));
        assert_eq!(risky, expected, "{step}");
    }
}

/// The indexes of the calls of a step that a hold at a place would select.
fn selected(step: &str, place: &SavePlace) -> Vec<usize> {
    let calls = save(step).calls;
    Vec::from_iter((0..calls.len()).filter(|&it| calls[it].is_at(place, calls[..it].iter().cloned())))
}

#[test]
fn a_compaction_has_its_own_place_although_every_save_has_the_same_calls() {
    let compaction = "create x, rename x a, create y, rename y b";
    let is_missed = |places: &Places| {
        let gap = places.coverage(&options(true)).remove(0).gap;
        gap.is_some_and(|it| it.reason.contains("renaming y after a change of a"))
    };
    for usual in [
        compaction.replace("y b", "y b="),
        compaction.replace("x a", "x a="),
    ] {
        let mut places = places_after(&round(&[&usual], "a b"));
        let chosen = trials(&mut places, &options(true), 50);
        assert!(chosen.iter().all(|it| it.risk.is_none()));
        assert!(places.await_compaction() && is_missed(&places));
        places.survey(&round(&[compaction], "a b"), |_| Some(1));
        let trial = trials(&mut places, &options(true), 1).remove(0);
        assert_eq!((trial.occasion, trial.crash), (1, Some(Crash::Kill)));
        assert_eq!(selected(&format!("{usual}, sync a"), &trial.place), [0; 0]);
        assert_eq!(selected(compaction, &trial.place), [3]);
        assert!(!places.await_compaction() && !is_missed(&places));
    }
}

#[test]
fn a_long_save_has_places_at_its_first_changes_and_at_a_sample_of_the_others() {
    let held = |step: &str| {
        let places = places_after(&round(&[step], "a"));
        let risky = places.known.iter().filter(|it| it.risk.is_some());
        let mut rows = places.coverage(&options(true)).into_iter();
        (
            Vec::from_iter(risky.flat_map(|it| selected(step, &it.place))),
            rows.any(|it| it.plan.as_deref() == Some("unsampled-write")),
        )
    };
    let three_numbers = ["write a=, write a=, write a=, write a"; 3].join(", ");
    assert_eq!(held(&three_numbers), (vec![7, 11], false));
    assert_eq!(
        held(&["write a"; 25].join(", ")),
        (vec![1, 2, 3, 10, 17, 24], true)
    );
    let growing = Vec::from_iter((1..60).map(|count| vec!["write a"; count].join(", ")));
    let places = places_after(&round(&Vec::from_iter(growing.iter().map(String::as_str)), "a"));
    assert_eq!(places.known.len(), 1 + REPETITIONS_MAX + LATE_PLACES_MAX);
}

#[test]
fn a_risk_brings_a_limited_number_of_early_rounds() {
    let early = |step| rounds_of_saves(&mut places_after(&round(&[step], "a b c")), 24, 2.0);
    assert_eq!(early("truncate a, write a"), [7, 10, 13, 16, 19]);
    assert_eq!(early("write a, write a"), [7, 10]);
    assert_eq!(
        early("write a, write b, write c, write a, write b, write c").len(),
        5
    );
    assert_eq!(early("create new, write new, sync new, rename new a"), [0; 0]);
}

#[test]
fn a_sync_for_another_thread_gets_input_early() {
    let mut saves = round(&["write a", "sync a"], "a");
    saves.steps[1].calls[0].saver = Saver::SyncThread;
    let mut places = places_after(&saves);
    assert_eq!(rounds_of_saves(&mut places.clone(), 20, 2.0), [7]);
    let first = trials(&mut places, &options(true), 1).remove(0);
    assert!(first.has_input && first.place.phrase() == "syncing a");
}

#[test]
fn a_log_with_a_new_name_has_places_once_a_restart_has_read_an_older_log() {
    let step = |number| format!("write debug.log, write {number}.log");
    let ignored = |places: &Places| places.coverage(&options(true)).pop().unwrap().rule;
    let mut places = places_after(&round(&[&step(1)], ""));
    assert!(places.known.is_empty() && places.files.await_restart());
    assert_eq!(ignored(&places), "a crash between writes to *.log, debug.log");
    places.survey(&round(&[&step(1), "restart", &step(2)], "1.log"), |_| Some(0));
    places.survey(&round(&[&step(3)], ""), |_| Some(0));
    assert_eq!(phrases(&places), ["writing *.log"]);
    assert_eq!(
        (places.known[0].sightings(), places.known[0].follows_change),
        (3, false)
    );
    assert!(!places.files.await_restart());
    assert_eq!(ignored(&places), "a crash between writes to debug.log");
}

#[test]
fn random_names_do_not_add_places_on_any_cluster() {
    let rng = &mut ChaCha8Rng::seed_from_u64(1);
    let mut name = |prefix: &str| {
        let characters = (0..8).filter_map(|_| "abcdefghijklmnopqrstuvwxyz0123456789_".chars().choose(rng));
        format!("{prefix}.{}.tmp", String::from_iter(characters))
    };
    let (mut renamed, mut removed) = (Places::default(), Places::default());
    for _ in 0..100 {
        for (places, end) in [(&mut renamed, "rename NAME value"), (&mut removed, "remove NAME")] {
            let step = format!("create NAME, sync NAME, {end}");
            let steps = [(); 5].map(|()| step.replace("NAME", &name("value")));
            let (before, mut after) = (places.clone(), places.clone());
            after.survey(&round(&steps.each_ref().map(String::as_str), "value"), |_| {
                Some(0)
            });
            places.merge(&before, &after);
        }
    }
    let expected = ["creating", "syncing", "renaming"].map(|verb| format!("{verb} value.*.tmp"));
    assert_eq!(phrases(&renamed), expected);
    assert!(
        renamed
            .known
            .iter()
            .all(|it| it.place.is_temporary && it.sightings() == 500)
    );
    assert!(removed.known.len() < 20, "{:?}", phrases(&removed));
}
