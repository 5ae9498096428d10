use rand::SeedableRng;

use super::*;
use crate::search::Depth;
use crate::trace::FileAction::{self, Rename, Sync, Truncate, Write};

fn options(may_kill: bool) -> Options {
    Options {
        may_kill,
        crashable: vec![0],
        ..Options::default()
    }
}

/// Each save is a file, its calls, and how often it was seen.
fn places(saves: &[(&str, &[FileAction], usize)]) -> Places {
    let mut places = Places {
        has_files: true,
        ..Places::default()
    };
    for &(file, calls, count) in saves {
        let sightings = Vec::from_iter(calls.iter().enumerate().map(|(index, &call)| Sighting {
            node: 0,
            place: SavePlace::new(call, file, 1),
            follows_change: index > 0,
        }));
        (0..count).for_each(|_| places.observe(&sightings, |_| Some(0)));
    }
    places
}

/// Chooses trials, each of which reaches its place.
fn trials(places: &mut Places, options: &Options, count: usize) -> Vec<Trial> {
    let rng = &mut ChaCha8Rng::seed_from_u64(1);
    Vec::from_iter((0..count).map(|_| {
        let trial = places.choose(options, true, rng).unwrap();
        places.entry(&trial.place).unwrap().holds += 1;
        trial
    }))
}

fn count(trials: &[Trial], file: &str) -> usize {
    trials.iter().filter(|it| it.place.file == file).count()
}

const IN_PLACE: &[FileAction] = &[Truncate, Write, Sync];

#[test]
fn kills_between_two_changes_come_first_and_then_each_place_gets_a_trial() {
    let mut places = places(&[("state", IN_PLACE, 50), ("snapshot", &[Write, Sync, Rename], 3)]);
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
    let mut background = places(&[("state", IN_PLACE, 50), ("archive", &[Sync], 50)]);
    background.known[3].is_background = true;
    assert!(count(&trials(&mut background, &options(true), 200), "archive") > 100);
}

#[test]
fn no_node_crashes_without_the_fault_and_hardly_any_where_it_did_not_start_again() {
    let mut places = places(&[("state", IN_PLACE, 50), ("log", &[Write, Rename], 50)]);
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
    let (mut places, options, mut own) = (places(&[("state", IN_PLACE, 50)]), options(true), Vec::new());
    for round in 1..=200 {
        let is_due = places.are_due(&options);
        let work = if is_due { 250 } else { 100 };
        for index in 0..=usize::from(is_due) {
            places.rounds[index] += 1;
            places.work[index] += work;
        }
        own.extend(is_due.then_some(round));
        assert!(
            round > EARLY_ROUNDS || 10 * places.work[1] <= places.work[0],
            "{own:?}"
        );
    }
    assert!(own[0] < 30 && own.len() > 15, "{own:?}");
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
    assert_eq!(reason(&places, false), "no node may be killed");
    places.rounds = [100, FUTILE_ROUNDS];
    assert_eq!(places.coverage(&options(true))[1].depth(), Depth::Untested);
    trials(&mut places, &options(true), 5);
    assert_eq!(places.coverage(&options(true))[1].depth(), Depth::NotApplicable);
}

#[test]
fn the_places_of_two_clusters_add_up() {
    let before = places(&[("state", &[Write], 1)]);
    let mut own = places(&[("state", &[Write], 3)]);
    own.merge(&before, &places(&[("log", &[Write], 4), ("state", &[Write], 2)]));
    assert_eq!(Vec::from_iter(own.known.iter().map(Place::sightings)), [4, 4]);
}
