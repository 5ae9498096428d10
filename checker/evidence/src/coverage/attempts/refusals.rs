//! Lock refusals that do not indicate a lack of progress: even a healthy system cannot grant a lock that is
//! held. Some systems refuse at once, others let the client wait until it times out.

use history::{History, Operation, Outcome};

/// The known state of a lock.
#[derive(Clone, Copy, Default)]
struct Lock {
    /// The time until which a client may hold the lock.
    held_until_ns: Option<u64>,
    /// Whether a client certainly holds the lock, and has not begun to release it.
    is_held: bool,
}

/// For each operation, whether it was refused because the lock was, or may have been, held.
pub fn of_held_locks(history: &History) -> Vec<bool> {
    if history.has_own_model {
        return vec![false; history.operations.len()];
    }
    let is_job = crate::counts_jobs(history);
    let mut locks = vec![Lock::default(); history.keys.len()];
    let mut is_refusal = |operation: &Operation| {
        let lock = &mut locks[operation.key as usize];
        match (history.function_name(operation), operation.outcome) {
            ("acquire", Outcome::Fail) => {
                let until_ns = lock.held_until_ns;
                until_ns.is_some_and(|until_ns| operation.start_ns <= until_ns)
            }
            ("acquire", outcome) => {
                lock.held_until_ns = Some(u64::MAX);
                let was_held = lock.is_held;
                lock.is_held |= outcome == Outcome::Ok;
                was_held && outcome == Outcome::Info
            }
            ("release", outcome) => {
                lock.is_held = false;
                if outcome == Outcome::Ok {
                    lock.held_until_ns = Some(operation.end_ns);
                }
                false
            }
            // A job does nothing unless it gets the lock.
            ("add", Outcome::Fail) => is_job,
            _ => false,
        }
    };
    history.operations.iter().map(&mut is_refusal).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refusal_is_ignored_only_if_the_lock_may_be_held() {
        let steps = [
            (0, "acquire", "ok"),
            (1, "acquire", "fail"),
            (0, "release", "ok"),
            (2, "acquire", "fail"),
            (3, "acquire", "info"),
            (4, "acquire", "fail"),
            (5, "acquire", "info"),
            (8, "release", "ok"),
            (6, "acquire", "ok"),
            (7, "acquire", "info"),
        ];
        let lines = (1..).zip(steps).flat_map(|(number, (process, f, kind))| {
            let line = |kind: &str, time: u64| {
                format!(
                    r#"{{"process":{process},"type":"{kind}","f":"{f}","key":1,"value":"a","time":{time}}}"#
                )
            };
            [line("invoke", number * 10), line(kind, number * 10 + 5)]
        });
        let text: Vec<String> = lines.collect();
        let history = history::read_bytes(text.join("\n").as_bytes()).unwrap();
        let refusals = of_held_locks(&history);
        assert_eq!(refusals[..6], [false, true, false, false, false, true]);
        // An unknown outcome counts as a refusal only if the lock was certainly held.
        assert_eq!(refusals[6..], [false, false, false, true]);
    }
}
