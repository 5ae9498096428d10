//! Limits of this machine that slow runs down but do not prevent them: open files and processors.

use cluster::Missing;
use cluster::probe::Capability;
use nix::sys::resource::{Resource, getrlimit};

/// The recommended limit on open files. A run with default options opens 125 (measured), so this leaves room
/// for twice as many nodes and clients.
const OPEN_FILES_RECOMMENDED: u64 = 256;

/// Returns the limit of open files and the number of processors.
pub fn capabilities() -> [Capability; 2] {
    // Only the hard limit matters, because a run raises the soft limit.
    let files = getrlimit(Resource::RLIMIT_NOFILE).map_or(u64::MAX, |(_, hard)| hard);
    let count = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
    let source = std::fs::read_to_string("/sys/devices/system/clocksource/clocksource0/current_clocksource");
    [open_files(files), processors(count, source.ok().as_deref())]
}

fn open_files(limit: u64) -> Capability {
    let ok = match limit {
        u64::MAX => Ok("unlimited".to_owned()),
        OPEN_FILES_RECOMMENDED.. => Ok(format!("up to {limit}")),
        _ => Err(Missing {
            reason: format!("the limit is {limit}, but a run may need {OPEN_FILES_RECOMMENDED}"),
            fix: "ulimit -n 1024".to_owned(),
        }),
    };
    Capability {
        name: "open files",
        required: false,
        ok,
    }
}

fn processors(count: usize, clock: Option<&str>) -> Capability {
    let clock = clock.map(|name| format!("; the clock is {}", name.trim()));
    let detail = match count {
        1 => "1, shared by nodes, clients and faults; latencies are not meaningful".to_owned(),
        _ => count.to_string(),
    };
    Capability {
        name: "processors",
        required: false,
        ok: Ok(detail + &clock.unwrap_or_default()),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_low_limit_of_open_files_has_a_fix() {
        let missing = open_files(255).ok.unwrap_err();
        assert_eq!(missing.reason, "the limit is 255, but a run may need 256");
        assert_eq!(missing.fix, "ulimit -n 1024");
        assert_eq!(open_files(256).ok.unwrap(), "up to 256");
    }

    #[test]
    fn processors_are_listed_with_the_clock() {
        assert_eq!(processors(2, Some("tsc\n")).ok.unwrap(), "2; the clock is tsc");
        let alone = processors(1, None).ok.unwrap();
        assert!(alone.starts_with("1, shared"), "{alone}");
    }
}
