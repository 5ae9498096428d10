//! The list of cases. Each differs from its neighbours in one property.

use super::histories::HistoryPlan;
use super::object::{Kind, Mistake};

/// A history to check.
#[derive(Clone, Debug)]
pub struct Case {
    /// The object, the number of clients, the percentage of unknown outcomes, then `wrong` if a response is
    /// wrong, and `streamed`: `register-five-20p-10u-wrong`. Wrong responses other than a stale one have a
    /// suffix: `wrong-cas`, `wrong-twice`.
    pub name: String,
    pub plan: HistoryPlan,
    /// Whether the checker decides while it reads the file, without keeping the history.
    pub streamed: bool,
}

/// Name, kind of object, number of objects, and whether a register has few values.
const OBJECTS: [(&str, Kind, usize, bool); 8] = [
    ("decree", Kind::Decree, 1, false),
    ("decrees-1000", Kind::Decree, 1000, false),
    ("register", Kind::Register, 1, false),
    ("register-five", Kind::Register, 1, true),
    ("cas-register", Kind::CasRegister, 1, false),
    ("kv-1000", Kind::Register, 1000, false),
    ("queue", Kind::Queue, 1, false),
    ("set", Kind::Set, 1, false),
];

/// Numbers of concurrent clients.
const PROCESSES: [usize; 3] = [5, 20, 50];
/// Percentages of operations with an unknown outcome.
const UNKNOWN_PERCENTS: [u32; 4] = [0, 1, 10, 50];
/// An extra combination of clients and unknown outcomes for registers with few values, the checker's hardest
/// case.
const EXTRA_FOR_FEW_VALUES: (usize, u32) = (20, 5);

/// The kinds of wrong responses (`None` for a correct history), with their name suffixes.
const MISTAKES: [(Option<Mistake>, &str); 4] = [
    (None, ""),
    (Some(Mistake::StaleResponse), "-wrong"),
    (Some(Mistake::SecondWinner), "-wrong-cas"),
    (Some(Mistake::SecondEffect), "-wrong-twice"),
];

pub fn all(events: u64, seed: u64) -> Vec<Case> {
    let mut cases = Vec::new();
    for (object, kind, keys, few_values) in OBJECTS {
        let shapes = PROCESSES
            .into_iter()
            .flat_map(|processes| UNKNOWN_PERCENTS.map(|unknown| (processes, unknown)))
            .chain(few_values.then_some(EXTRA_FOR_FEW_VALUES));
        for (processes, unknown_percent) in shapes {
            let has_all_mistakes = few_values && processes == EXTRA_FOR_FEW_VALUES.0;
            let mistakes = if has_all_mistakes { MISTAKES.len() } else { 2 };
            for (wrong, suffix) in MISTAKES.into_iter().take(mistakes) {
                let plan = HistoryPlan {
                    kind,
                    keys,
                    few_values,
                    processes,
                    unknown_percent,
                    wrong,
                    events,
                    seed,
                };
                let name = format!("{object}-{processes}p-{unknown_percent}u{suffix}");
                let streamed = (kind == Kind::Decree).then(|| format!("{name}-streamed"));
                cases.push(Case {
                    name,
                    plan,
                    streamed: false,
                });
                cases.extend(streamed.map(|name| Case {
                    name,
                    plan,
                    streamed: true,
                }));
            }
        }
    }
    cases
}
