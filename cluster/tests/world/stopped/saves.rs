//! Held calls on files: the node is idle, its other threads go on, and the call has no effect until it completes.

use super::{compile, request, response, settle, start, system};
use crate::processes::{cluster, run};
use crate::suite::tests;
use cluster::Cluster;
use cluster::saves::{Bypass, Change};

tests![
    a_held_call_takes_effect_when_it_completes_and_never_after_a_kill,
    a_step_reports_which_logs_are_synced_and_by_which_thread
];

/// The sizes of `state.new` and `state`.
fn sizes(cluster: &Cluster) -> [Option<u64>; 2] {
    let (new, state) = response(&request(cluster, "n1", "list")).expect("the main thread responds");
    [new.as_micros() as u64, state].map(|it| it.checked_sub(1))
}

fn a_held_call_takes_effect_when_it_completes_and_never_after_a_kill() {
    run(async |dir| {
        let program = compile(dir, "cc -pthread saves.c -o $0");
        let cluster = cluster(dir, 1, system(&[&program, "{data}"]));
        let clocks = cluster.begin_virtual_time().unwrap();
        let watcher = clocks.watch_saves(0).unwrap();
        start(&cluster, &clocks, 0).await;
        let before_each_call = [
            ("Create", [None, None]),
            ("Write", [Some(0), None]),
            ("Write", [Some(3), None]),
            ("Truncate", [Some(5), None]),
            ("Sync", [Some(4), None]),
            ("Rename", [Some(4), None]),
            ("SyncDirectory", [None, Some(4)]),
            ("Remove", [None, Some(4)]),
        ];
        for (position, (change, expected)) in before_each_call.into_iter().enumerate() {
            watcher.end_step(false);
            watcher.hold(move |_, earlier| earlier.len() == position);
            request(&cluster, "n1", "save");
            let (call, _) = watcher.held().expect(change);
            assert!(format!("{:?}", call.change).starts_with(change), "{call:?}");
            assert!(!call.is_on_main_thread && !call.is_deferred_sync, "{call:?}");
            assert_eq!(call.is_new, call.path.ends_with("state.new"), "{call:?}");
            assert_eq!(sizes(&cluster), expected, "{change}");
            watcher.complete();
            settle(&cluster);
            assert_eq!(sizes(&cluster), [None, None], "{change}");
        }
        assert!(matches!(&watcher.bypasses()[..], [Bypass::Mapping(path)] if path.ends_with("state")));

        watcher.hold(|call, _| matches!(call.change, Change::Rename(_)));
        request(&cluster, "n1", "save");
        cluster.kill("n1").await.unwrap();
        watcher.forget_process();
        start(&cluster, &clocks, 0).await;
        assert_eq!(sizes(&cluster), [Some(4), None]);
        cluster.stop_all().await;
    });
}

fn a_step_reports_which_logs_are_synced_and_by_which_thread() {
    run(async |dir| {
        let program = compile(dir, "cc -pthread saves.c -o $0");
        let cluster = cluster(dir, 1, system(&[&program, "{data}"]));
        let clocks = cluster.begin_virtual_time().unwrap();
        let watcher = clocks.watch_saves(0).unwrap();
        start(&cluster, &clocks, 0).await;
        watcher.end_step(true);
        request(&cluster, "n1", "append");
        let step = watcher.end_step(false);
        let is_kept = |name| step.kept.iter().any(|path| path.ends_with(name));
        assert_eq!(
            ["plain.log", "direct.log", "later.log"].map(is_kept),
            [false, true, true]
        );
        let (sync, changes) = step.calls.split_last().unwrap();
        assert!(sync.is_deferred_sync && !sync.is_on_main_thread, "{sync:?}");
        assert!(
            changes.len() == 6 && changes.iter().all(|it| it.is_on_main_thread),
            "{changes:?}"
        );
        cluster.stop_all().await;
    });
}
