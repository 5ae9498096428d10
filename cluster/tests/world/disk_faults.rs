//! Faults of disks, felt by programs that are not ours: what goes wrong, what is counted, what heals.

use crate::disks::{Place, text};
use crate::suite::{eventually, tests};
use disk::DiskFaultCounters;
use history::fault::DiskEffect;
use std::process::Output;
use std::time::Duration;

tests![
    failing_requests_are_seen_by_programs_and_counted,
    a_sync_that_fails_can_lose_what_a_later_one_claims,
    a_full_disk_refuses_what_grows_and_nothing_else,
    too_many_open_files_only_prevent_opening_others,
    a_slow_disk_delays_and_does_not_outlive_its_power,
    faults_that_change_no_read_leave_the_cache_alone,
    a_rotten_block_stays_rotten_and_heals,
    a_stale_block_holds_what_it_held_before,
    a_fault_that_was_healed_is_not_healed_again,
];

/// What a script prints under a fault, and what the fault was counted to do.
fn under(place: &Place, fault: DiskEffect, script: &str) -> (Output, DiskFaultCounters) {
    let id = place.disk.install(fault, None);
    let output = place.try_sh(script);
    assert!(place.disk.counters(id).is_ok());
    (output, place.disk.heal(id).unwrap())
}

/// Requests take weeks, so that none ends within a test.
pub const HANGING: DiskEffect = DiskEffect::Slow { mean_ms: 1 << 32 };

const READS_FAIL: DiskEffect = DiskEffect::ReadError { percent: 100 };
const WRITES_FAIL: DiskEffect = DiskEffect::WriteError { percent: 100 };
const SYNCS_FAIL: DiskEffect = DiskEffect::SyncError { percent: 100 };

fn failing_requests_are_seen_by_programs_and_counted() {
    let place = Place::new();
    place.sh("printf text > a; sync a .");
    for (fault, script) in [
        (READS_FAIL, "cat a"),
        (WRITES_FAIL, "env printf x >> a"),
        (SYNCS_FAIL, "sync a"),
        (SYNCS_FAIL, "sync ."),
        (WRITES_FAIL, "truncate -s 9 a"),
    ] {
        let (output, counters) = under(&place, fault, script);
        assert!(!output.status.success(), "{script}");
        assert!(
            text(&output).contains("Input/output error"),
            "{script}: {}",
            text(&output)
        );
        assert!(
            counters.affected >= 1 && counters.seen >= counters.affected,
            "{script}: {counters:?}"
        );
        place.sh("cat a; sync a .");
        assert_eq!(
            place.sh("cat a"),
            "text",
            "{script}: it healed, and nothing was changed"
        );
    }
}

fn a_sync_that_fails_can_lose_what_a_later_one_claims() {
    let place = Place::new();
    place.sh("printf old > a; sync a .; printf new | dd of=a conv=notrunc");
    let (output, _) = under(&place, SYNCS_FAIL, "sync a");
    assert!(!output.status.success());
    assert_eq!(place.sh("sync a; cat a"), "new", "the second sync succeeds");
    assert_eq!(place.lose_everything().bytes, 3);
    assert_eq!(place.sh("cat a"), "old");
}

fn a_full_disk_refuses_what_grows_and_nothing_else() {
    let place = Place::new();
    place.sh("dd if=/dev/zero of=a bs=4096 count=2; sync a .");
    for script in [
        "env printf x >> a",
        "touch b",
        "mkdir d",
        "ln -s a l",
        "fallocate -l 100000 a",
    ] {
        let (output, counters) = under(&place, DiskEffect::Full, script);
        assert!(!output.status.success(), "{script}");
        assert!(
            text(&output).contains("No space left"),
            "{script}: {}",
            text(&output)
        );
        assert!(counters.affected >= 1, "{script}: {counters:?}");
    }
    let (output, counters) = under(
        &place,
        DiskEffect::Full,
        "printf y | dd of=a conv=notrunc; mv a c; sync c .; df --output=avail . | tail -n 1; mv c a",
    );
    assert!(output.status.success(), "{}", text(&output));
    assert_eq!(
        String::from_utf8_lossy(&output.stdout).trim(),
        "0",
        "and it says so"
    );
    assert_eq!(counters.affected, 0);
    let (output, _) = under(
        &place,
        DiskEffect::Full,
        "head -c 9000 /dev/zero | dd of=a bs=9000 iflag=fullblock conv=notrunc",
    );
    assert!(text(&output).contains("No space left"), "{}", text(&output));
    assert_eq!(place.sh("wc -c < a"), "8192\n", "what overwrites has room");
    place.sh("printf x >> a; touch b");
}

fn too_many_open_files_only_prevent_opening_others() {
    let place = Place::new();
    place.sh("printf text > a");
    let opens_fail = DiskEffect::OpenError { percent: 100 };
    for script in ["cat a", "touch b", "ls"] {
        let (output, counters) = under(&place, opens_fail, script);
        assert!(!output.status.success(), "{script}");
        assert!(
            text(&output).contains("Too many open files"),
            "{script}: {}",
            text(&output)
        );
        assert!(counters.affected >= 1, "{script}: {counters:?}");
    }
    let (output, counters) = under(&place, opens_fail, "mkdir d; mv a c");
    assert!(output.status.success(), "{}", text(&output));
    assert_eq!(counters.seen, 0);
    assert_eq!(place.sh("cat c; ls"), "textc\nd\n", "it healed");
}

fn a_slow_disk_delays_and_does_not_outlive_its_power() {
    let place = Place::new();
    let slow = DiskEffect::Slow { mean_ms: 20 };
    let (output, counters) = under(&place, slow, "printf x > a; sync a; sync a");
    assert!(output.status.success());
    assert!(counters.affected >= 2, "{counters:?}");
    let delay_max = Duration::from_millis(40 * counters.affected);
    assert!(counters.delayed <= delay_max && !counters.delayed.is_zero());
    // A process that waits for ever ends with the power.
    let id = place.disk.install(HANGING, None);
    let mut child = place.command("sync", &["a"]).spawn().unwrap();
    eventually("it waits for the disk", || {
        place.disk.counters(id).unwrap().affected >= 1
    });
    child.kill().unwrap();
    place.disk.cut_power();
    child.wait().unwrap();
    place.disk.heal(id).unwrap();
    assert!(place.lose_everything().anything());
}

/// Otherwise a program that follows a file while another appends to it would sometimes read zeros.
fn faults_that_change_no_read_leave_the_cache_alone() {
    let place = Place::new();
    place.sh("printf text > a; cat a");
    for fault in [DiskEffect::Slow { mean_ms: 1 }, DiskEffect::Full, WRITES_FAIL] {
        under(&place, fault, "true");
        let (output, counters) = under(&place, DiskEffect::Slow { mean_ms: 1 }, "cat a");
        assert_eq!(
            (output.stdout.as_slice(), counters.seen),
            (&b"text"[..], 0),
            "{fault}"
        );
    }
}

fn a_rotten_block_stays_rotten_and_heals() {
    let place = Place::new();
    place.sh("dd if=/dev/zero of=a bs=4096 count=100; sync a .");
    let wrong = "tr -d '\\0' < a | wc -c";
    assert_eq!(place.sh(wrong), "0\n");
    let rot = DiskEffect::FlipBits { per_mille: 200 };
    let id = place.disk.install(rot, None);
    let count: u32 = place.sh(wrong).trim().parse().unwrap();
    assert!((5..40).contains(&count), "{count} of 100 blocks");
    let sum = place.sh("cksum a");
    assert_eq!(place.sh("cksum a"), sum);
    place.lose_everything();
    assert_eq!(place.sh("cksum a"), sum, "it is the medium that is rotten");
    assert!(place.disk.counters(id).unwrap().affected >= 1);
    place.disk.heal(id).unwrap();
    assert_eq!(place.sh(wrong), "0\n");
    // Another fault is another medium.
    let id = place.disk.install(rot, None);
    assert_ne!(place.sh("cksum a"), sum);
    place.disk.heal(id).unwrap();
}

fn a_stale_block_holds_what_it_held_before() {
    let place = Place::new();
    place.sh("printf %08192d 0 > a; sync a .");
    let id = place
        .disk
        .install(DiskEffect::StaleBlocks { per_mille: 1000 }, None);
    place.sh("printf new | dd of=a conv=notrunc; sync a");
    assert_eq!(
        place.sh("head -c 3 a"),
        "000",
        "acknowledged, synced, and not there"
    );
    assert!(place.disk.counters(id).unwrap().affected >= 1);
    place.disk.heal(id).unwrap();
    assert_eq!(place.sh("head -c 3 a"), "new");
}

fn a_fault_that_was_healed_is_not_healed_again() {
    let place = Place::new();
    let id = place.disk.install(DiskEffect::Full, None);
    place.disk.heal(id).unwrap();
    let refused = place.disk.heal(id).unwrap_err().to_string();
    assert!(refused.contains("the fault is not installed"), "{refused}");
    assert!(place.disk.counters(id).is_err());
}
