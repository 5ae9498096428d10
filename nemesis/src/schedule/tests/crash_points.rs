//! The windows in which crash points are explored.

use super::*;

fn faults(nemesis: &str, limit_s: u64) -> Vec<PlannedFault> {
    with_interval(nemesis, 3, Duration::from_millis(500).into(), None, limit_s, 7)
}

fn windows(nemesis: &str, limit_s: u64) -> Vec<(u64, u64)> {
    let windows = faults(nemesis, limit_s)
        .into_iter()
        .filter(|planned| planned.explore);
    windows
        .map(|planned| (planned.start_ms, planned.end_ms))
        .collect()
}

#[test]
fn the_default_kills_with_disk_explore_crash_points_for_their_share_of_the_run() {
    assert_eq!(windows("kill,disk", 60), [(0, 15_000), (30_000, 45_000)]);
    assert_eq!(windows("partition,kill,disk:slow", 30), [(0, 10_000)]);
    for (nemesis, limit_s) in [
        ("kill", 60),
        ("disk", 60),
        ("kill:all,disk", 60),
        ("kill,disk", 3),
    ] {
        assert_eq!(windows(nemesis, limit_s), [], "{nemesis}");
    }
}

#[test]
fn no_other_fault_begins_in_a_window() {
    let starts = faults("kill,disk", 60)
        .into_iter()
        .filter(|planned| !planned.explore);
    let quarters: std::collections::BTreeSet<u64> = starts.map(|planned| planned.start_ms / 15_000).collect();
    assert_eq!(Vec::from_iter(quarters), [1, 3]);
}

#[test]
fn named_crash_points_need_no_disk_faults_and_fill_the_run_if_they_are_the_only_kills() {
    assert_eq!(faults("kill:crash-point", 60).len(), 1);
    assert_eq!(windows("kill:crash-point,pause", 60), [(0, 60_000)]);
    assert_eq!(windows("kill:all+crash-point", 2), [(0, 1_000)]);
}
