//! Seeds, rates and kept runs for the tests of `.ci/soak`.

use std::path::Path;
use std::process::Command;

/// A single find could be luck.
const FINDS_MIN: u64 = 2;

/// The seed that `.ci/soak` has drawn. `None` in any other run of the tests.
pub fn soak_seed() -> Option<u64> {
    Some(
        std::env::var("SOAK_SEED")
            .ok()?
            .parse()
            .expect("SOAK_SEED is a number"),
    )
}

/// Asserts a rate: at least two of `runs_max` runs must find something that depends on a race. `is_found` gets a new seed
/// each time. Its panics are final, so a control in it has no second chance.
///
/// # Panics
/// If the rate is lower.
#[track_caller]
pub fn hunt(subject: &str, runs_max: u64, mut is_found: impl FnMut(u64) -> bool) {
    let (mut finds, mut runs) = (0, 0);
    while finds < FINDS_MIN && runs < runs_max {
        finds += u64::from(is_found(soak_seed().unwrap_or(1) + runs));
        runs += 1;
    }
    // For the table of `.ci/soak`.
    println!("hunt: {finds} of {runs} runs: {subject}");
    assert!(finds >= FINDS_MIN, "{subject}: found in {finds} of {runs} runs");
}

/// While a test panics, copies its directory into `$FAILED_RUNS`, if that is set.
pub fn keep_if_failed(directory: &Path) {
    if let Some(kept) = std::env::var_os("FAILED_RUNS").filter(|_| std::thread::panicking()) {
        let test = std::env::var("NEXTEST_TEST_NAME")
            .unwrap_or_default()
            .replace("::", "-");
        let kept = Path::new(&kept).join(test);
        // A second panic would hide the first.
        let _ = std::fs::create_dir_all(&kept);
        let _ = Command::new("cp").arg("-a").arg(directory).arg(kept).status();
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    #[should_panic(expected = "rare: found in 1 of 4 runs")]
    fn a_hunt_needs_two_finds() {
        hunt("frequent", 4, |seed| seed % 2 == 0);
        hunt("rare", 4, |seed| seed % 4 == 0);
    }
}
