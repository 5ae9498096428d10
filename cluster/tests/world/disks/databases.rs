//! SQLite and LMDB survive power failures at their crash points. Both are known to be correct on real file
//! systems, so a failure here means that the disk has left an impossible state.
//!
//! Set `POWER_FAILURES=200` for more power failures in each test.

use super::{TestDisk, spec, text};
use crate::suite::{eventually, tests};
use disk::{Aim, CrashPoint, DiskSpec, LossPolicy, Operation, Progress, Side};
use history::fault::DirectorySync;
use std::os::unix::process::ExitStatusExt;
use std::process::{Child, Stdio};

tests![
    sqlite_survives_in_delete_mode: [PYTHON],
    soak_sqlite_survives_in_truncate_mode: [PYTHON],
    soak_sqlite_survives_in_persist_mode: [PYTHON],
    soak_sqlite_survives_in_wal_mode: [PYTHON],
    soak_sqlite_survives_right_after_truncating_its_journal: [PYTHON],
    lmdb_survives: [LMDB],
];

const PROGRAM: &str = include_str!("database.py");

fn sqlite_survives_in_delete_mode() {
    survives("delete", |_| true);
}

fn soak_sqlite_survives_in_truncate_mode() {
    survives("truncate", |_| true);
}

fn soak_sqlite_survives_in_persist_mode() {
    survives("persist", |_| true);
}

fn soak_sqlite_survives_in_wal_mode() {
    survives("wal", |_| true);
}

fn soak_sqlite_survives_right_after_truncating_its_journal() {
    survives("truncate", |point| {
        let request = &point.request;
        (point.side, request.does, &*request.file) == (Side::After, Operation::Truncate, "db-journal")
    });
}

fn lmdb_survives() {
    survives("lmdb", |_| true);
}

struct Database {
    place: TestDisk,
    mode: &'static str,
    /// The last transaction that the program has reported.
    committed: u64,
}

impl Database {
    fn start(&self) -> Child {
        // The first request of each process is a step of its own.
        self.place.disk.set_recovering(true);
        self.place.disk.set_recovering(false);
        let mut command = self
            .place
            .command("/usr/bin/python3", &["-I", "-c", PROGRAM, self.mode]);
        command
            .stdout(Stdio::piped())
            .stderr(Stdio::piped())
            .spawn()
            .unwrap()
    }

    /// Checks that the program found an intact database with every reported transaction.
    fn check(&mut self, child: Child) {
        let output = child.wait_with_output().unwrap();
        let was_killed = output.status.signal() == Some(9);
        assert!(
            output.status.success() || was_killed,
            "{}: {}",
            output.status,
            text(&output)
        );
        let stdout = String::from_utf8(output.stdout).unwrap();
        let numbers: Vec<u64> = stdout.lines().map(|line| line.parse().unwrap()).collect();
        if let (Some(found), Some(last)) = (numbers.first(), numbers.last()) {
            let committed = self.committed;
            assert!(
                (committed..=committed + 1).contains(found),
                "found {found} after commit {committed}"
            );
            self.committed = *last;
        }
    }

    /// Runs the program until it reaches the point, and kills it there. Returns whether it reached the point.
    fn run_until(&mut self, point: &CrashPoint) -> bool {
        let breakpoint = self.place.disk.aim(Aim::at(point, false));
        let is_reached = || breakpoint.progress() == Progress::Reached;
        let mut child = self.start();
        eventually("the program stops", || {
            is_reached() || child.try_wait().unwrap().is_some()
        });
        let is_hit = is_reached();
        if is_hit {
            child.kill().unwrap();
            self.place.disk.cut_power();
        }
        self.check(child);
        is_hit
    }
}

/// Cuts the power at the selected crash points in turn, under both rules for directories.
fn survives(mode: &'static str, is_selected: fn(&CrashPoint) -> bool) {
    let count = std::env::var("POWER_FAILURES").map_or(6, |count| count.parse().unwrap());
    for directories in [DirectorySync::Journaled, DirectorySync::Posix] {
        let place = TestDisk::with(DiskSpec {
            directories,
            ..spec()
        });
        let mut database = Database {
            place,
            mode,
            committed: 0,
        };
        // LMDB does not sync the directory of a new database.
        database.check(database.start());
        database.place.sh("sync * .");
        database.place.disk.record_steps();
        database.check(database.start());
        let (mut failures, mut losses, mut attempts) = (0, 0, 0);
        let mut pending: Vec<CrashPoint> = Vec::new();
        while failures < count {
            attempts += 1;
            assert!(attempts <= 10 * count, "too few crash points are reached");
            if pending.is_empty() {
                // Recoveries add steps. The most frequent steps are taken first.
                let mut steps = database.place.disk.steps();
                steps.sort_by_key(|(_, count)| *count);
                let points = steps
                    .iter()
                    .flat_map(|(step, _)| [Side::Before, Side::After].map(|side| step.point(side)));
                pending.extend(points.filter(is_selected));
            }
            let point = pending.pop().unwrap();
            if database.run_until(&point) {
                failures += 1;
                let policy = if failures % 5 == 1 {
                    LossPolicy::Everything
                } else {
                    LossPolicy::Random
                };
                let lost = database.place.disk.lose_power(policy).unwrap();
                // Shown if the test fails.
                println!("{directories:?}, failure {failures}: {point:?}: {lost:?}");
                losses += u32::from(lost.anything());
            }
        }
        database.check(database.start());
        assert!(losses > 0, "no power failure lost anything");
    }
}
