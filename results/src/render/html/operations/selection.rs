//! Selects the operations to embed: all of them or, for a very long run, the operations around the
//! violations.

use super::EmbeddedViolation;
use crate::text::{count, seconds};
use history::History;

/// The default maximum, which browsers can still hold and draw.
pub const OPERATIONS_MAX: usize = 1_000_000;
/// The time kept before and after a violation, which is enough to show a fault and the failover that it causes.
const MARGIN_NS: u64 = 5_000_000_000;

pub struct Selection {
    /// The indices of the selected operations, sorted by start time.
    pub numbers: Vec<u32>,
    /// A sentence about the omitted operations. Empty if nothing was omitted.
    pub left_out: String,
}

/// Selects all operations after the `skipped` ones if there are at most `ops_max`. Otherwise prefers operations on the
/// violated objects, then operations near the violations in time. Without violations, selects the first operations.
pub fn select(
    history: &History,
    skipped: usize,
    violations: &[EmbeddedViolation<'_>],
    ops_max: usize,
) -> Selection {
    let operations = &history.operations;
    let mut numbers: Vec<u32> = (skipped as u32..operations.len() as u32).collect();
    numbers.sort_by_cached_key(|number| operations[*number as usize].start_ns);
    if numbers.len() <= ops_max {
        return Selection {
            numbers,
            left_out: String::new(),
        };
    }
    let is_on_violated_object = |number: &u32| {
        let key = operations[*number as usize].key;
        violations.iter().any(|violation| violation.key == key)
    };
    if !violations.is_empty() {
        numbers.retain(|number| {
            let start_ns = operations[*number as usize].start_ns;
            is_on_violated_object(number)
                || violations.iter().any(|violation| {
                    let (from, to) = violation.span;
                    (from.saturating_sub(MARGIN_NS)..=to.saturating_add(MARGIN_NS)).contains(&start_ns)
                })
        });
    }
    if numbers.len() > ops_max {
        // Operations on the violated objects have priority, regardless of their time.
        numbers.sort_by_cached_key(|number| !is_on_violated_object(number));
        numbers.truncate(ops_max);
        numbers.sort_by_key(|number| (operations[*number as usize].start_ns, *number));
    }
    let start_s =
        |number: Option<&u32>| number.map_or(0.0, |number| seconds(operations[*number as usize].start_ns));
    let left_out = format!(
        "Only {} of {} operations are shown{}, between {:.1} and {:.1} s; all are in {}. Faults, throughput and \
         latency cover the whole run.",
        count(numbers.len()),
        count(operations.len()),
        violations.first().map_or("", |_| ", those around the violations"),
        start_s(numbers.first()),
        start_s(numbers.last()),
        crate::text::file_name(history),
    );
    Selection { numbers, left_out }
}

#[cfg(test)]
mod tests {
    use super::*;
    use history::{Operation, Outcome, Value};

    /// One operation per second, each on a different key.
    fn history(length: u32) -> History {
        let operation = |number: u32| Operation {
            input: Value::NULL,
            output: Value::NULL,
            start_ns: u64::from(number) * 1_000_000_000,
            end_ns: u64::from(number) * 1_000_000_000 + 1,
            invoke: number * 2,
            complete: number * 2 + 1,
            process: 0,
            key: number,
            node: 0,
            f: 0,
            outcome: Outcome::Ok,
        };
        History {
            operations: (0..length).map(operation).collect(),
            ..History::default()
        }
    }

    #[test]
    fn a_history_within_the_limit_is_embedded_whole() {
        let selection = select(&history(50), 0, &[], 50);
        assert_eq!((selection.numbers.len(), selection.left_out.as_str()), (50, ""));
    }

    #[test]
    fn operations_around_a_violation_are_kept_and_the_rest_is_counted() {
        let violations = [EmbeddedViolation {
            key: 3,
            span: (20_000_000_000, 21_000_000_000),
            members: &[],
        }];
        let selection = select(&history(50), 0, &violations, 40);
        assert_eq!(
            selection.numbers,
            [3].into_iter().chain(15..=26).collect::<Vec<_>>()
        );
        assert!(
            selection
                .left_out
                .starts_with("Only 13 of 50 operations are shown, those around the violations, "),
            "{}",
            selection.left_out
        );
        let selection = select(&history(50), 0, &violations, 4);
        assert_eq!(
            selection.numbers,
            [3, 15, 16, 17],
            "the violated object has priority"
        );
    }

    #[test]
    fn without_a_violation_the_first_operations_are_kept() {
        let selection = select(&history(50), 0, &[], 10);
        assert_eq!(selection.numbers, (0..10).collect::<Vec<_>>());
        assert!(
            selection
                .left_out
                .contains("10 of 50 operations are shown, between 0.0 and 9.0 s"),
            "{}",
            selection.left_out
        );
    }
}
