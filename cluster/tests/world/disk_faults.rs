//! Disk faults as standard programs observe them: the errors, the counters, and healing.

use crate::disks::{TestDisk, text};
use crate::suite::{eventually, tests};
use disk::DiskFaultCounters;
use history::fault::DiskEffect;
use std::process::Output;
use std::time::Duration;

tests![
    failing_requests_are_seen_by_programs_and_counted,
    a_failed_sync_loses_data_even_if_a_later_sync_succeeds,
    a_full_disk_refuses_only_requests_that_need_space,
    open_errors_affect_only_opening_files,
    a_slow_disk_delays_requests_until_the_power_is_cut,
    faults_that_do_not_change_reads_keep_the_page_cache,
    flipped_bits_persist_until_healed,
    a_stale_block_returns_its_old_content,
    a_fault_cannot_be_healed_twice,
];

/// Runs a script under a fault. Returns the script's output and the fault's counters.
fn run_under_fault(place: &TestDisk, fault: DiskEffect, script: &str) -> (Output, DiskFaultCounters) {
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
    let place = TestDisk::new();
    place.sh("printf text > a; sync a .");
    for (fault, script) in [
        (READS_FAIL, "cat a"),
        (WRITES_FAIL, "env printf x >> a"),
        (SYNCS_FAIL, "sync a"),
        (SYNCS_FAIL, "sync ."),
        (WRITES_FAIL, "truncate -s 9 a"),
    ] {
        let (output, counters) = run_under_fault(&place, fault, script);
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

fn a_failed_sync_loses_data_even_if_a_later_sync_succeeds() {
    let place = TestDisk::new();
    place.sh("printf old > a; sync a .; printf new | dd of=a conv=notrunc");
    let (output, _) = run_under_fault(&place, SYNCS_FAIL, "sync a");
    assert!(!output.status.success());
    assert_eq!(place.sh("sync a; cat a"), "new", "the second sync succeeds");
    assert_eq!(place.lose_everything().bytes, 3);
    assert_eq!(place.sh("cat a"), "old");
}

fn a_full_disk_refuses_only_requests_that_need_space() {
    let place = TestDisk::new();
    place.sh("dd if=/dev/zero of=a bs=4096 count=2; sync a .");
    for script in [
        "env printf x >> a",
        "env printf x > b",
        "mkdir d",
        "ln -s $(printf %060d 0) l",
        "fallocate -l 100000 a",
    ] {
        let (output, counters) = run_under_fault(&place, DiskEffect::Full, script);
        assert!(!output.status.success(), "{script}");
        assert!(
            text(&output).contains("No space left"),
            "{script}: {}",
            text(&output)
        );
        assert!(counters.affected >= 1, "{script}: {counters:?}");
    }
    let (output, counters) = run_under_fault(
        &place,
        DiskEffect::Full,
        "touch e; ln e f; ln -s a l; printf y | dd of=a conv=notrunc; mv a c; sync c .; df --output=avail . | tail -n 1; mv c a",
    );
    assert!(output.status.success(), "{}", text(&output));
    assert_eq!(
        String::from_utf8_lossy(&output.stdout).trim(),
        "0",
        "and it says so"
    );
    assert_eq!(counters.affected, 0);
    let (output, _) = run_under_fault(
        &place,
        DiskEffect::Full,
        "head -c 9000 /dev/zero | dd of=a bs=9000 iflag=fullblock conv=notrunc",
    );
    assert!(text(&output).contains("No space left"), "{}", text(&output));
    assert_eq!(place.sh("wc -c < a"), "8192\n", "overwriting needs no space");
    place.sh("printf x >> a; touch b");
}

fn open_errors_affect_only_opening_files() {
    let place = TestDisk::new();
    place.sh("printf text > a");
    let opens_fail = DiskEffect::OpenError { percent: 100 };
    for script in ["cat a", "touch b", "ls"] {
        let (output, counters) = run_under_fault(&place, opens_fail, script);
        assert!(!output.status.success(), "{script}");
        assert!(
            text(&output).contains("Too many open files"),
            "{script}: {}",
            text(&output)
        );
        assert!(counters.affected >= 1, "{script}: {counters:?}");
    }
    let (output, counters) = run_under_fault(&place, opens_fail, "mkdir d; mv a c");
    assert!(output.status.success(), "{}", text(&output));
    assert_eq!(counters.seen, 0);
    assert_eq!(place.sh("cat c; ls"), "textc\nd\n", "it healed");
}

fn a_slow_disk_delays_requests_until_the_power_is_cut() {
    let place = TestDisk::new();
    let slow = DiskEffect::Slow { mean_ms: 20 };
    let (output, counters) = run_under_fault(&place, slow, "printf x > a; sync a; sync a");
    assert!(output.status.success());
    assert!(counters.affected >= 2, "{counters:?}");
    let delay_max = Duration::from_millis(40 * counters.affected);
    assert!(counters.delayed <= delay_max && !counters.delayed.is_zero());
    // A process that hangs on the disk can exit once the power is cut.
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
fn faults_that_do_not_change_reads_keep_the_page_cache() {
    let place = TestDisk::new();
    place.sh("printf text > a; cat a");
    for fault in [DiskEffect::Slow { mean_ms: 1 }, DiskEffect::Full, WRITES_FAIL] {
        run_under_fault(&place, fault, "true");
        let (output, counters) = run_under_fault(&place, DiskEffect::Slow { mean_ms: 1 }, "cat a");
        assert_eq!(
            (output.stdout.as_slice(), counters.seen),
            (&b"text"[..], 0),
            "{fault}"
        );
    }
}

fn flipped_bits_persist_until_healed() {
    let place = TestDisk::new();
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
    assert_eq!(
        place.sh("cksum a"),
        sum,
        "the corruption survives a power failure"
    );
    assert!(place.disk.counters(id).unwrap().affected >= 1);
    place.disk.heal(id).unwrap();
    assert_eq!(place.sh(wrong), "0\n");
    // A new fault corrupts different blocks.
    let id = place.disk.install(rot, None);
    assert_ne!(place.sh("cksum a"), sum);
    place.disk.heal(id).unwrap();
}

fn a_stale_block_returns_its_old_content() {
    let place = TestDisk::new();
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

fn a_fault_cannot_be_healed_twice() {
    let place = TestDisk::new();
    let id = place.disk.install(DiskEffect::Full, None);
    place.disk.heal(id).unwrap();
    let refused = place.disk.heal(id).unwrap_err().to_string();
    assert!(refused.contains("the fault is not installed"), "{refused}");
    assert!(place.disk.counters(id).is_err());
}
