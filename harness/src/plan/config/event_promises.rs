//! The values of `--promises`: the guarantees that subscriptions give for their events.

use anyhow::{Result, bail};
use descriptor::suggest;
use history::EventPromise::{self, Delivered, Ordered, Reliable, Resumable, Unique};
use std::fmt;

/// Names for sets of promises.
const SETS: [(&str, &[EventPromise]); 3] = [
    ("at-most-once", &[Unique]),
    ("at-least-once", &[Ordered, Reliable, Resumable, Delivered]),
    ("exactly-once", &[Ordered, Unique, Reliable, Resumable, Delivered]),
];

/// The chosen promises, without duplicates.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct EventPromises(pub Vec<EventPromise>);

impl EventPromises {
    /// Parses names that are separated by commas.
    pub fn parse(text: &str) -> Result<EventPromises> {
        let mut chosen = Vec::new();
        for name in text.split(',').map(str::trim) {
            let set = SETS.into_iter().find(|(known, _)| *known == name);
            let one = EventPromise::ALL.into_iter().find(|it| it.name() == name);
            match (set, one) {
                (Some((_, promises)), _) => chosen.extend(promises),
                (None, Some(promise)) => chosen.push(promise),
                (None, None) => {
                    let names = EventPromise::ALL.map(EventPromise::name).into_iter();
                    let known = names.chain(SETS.map(|(name, _)| name));
                    bail!(suggest::unknown("promise", name, known));
                }
            }
        }
        chosen.sort_unstable();
        chosen.dedup();
        Ok(EventPromises(chosen))
    }
}

impl fmt::Display for EventPromises {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names: Vec<&str> = self.0.iter().map(|promise| promise.name()).collect();
        f.write_str(&names.join(","))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_and_sets_are_combined() {
        let parsed = |text: &str| EventPromises::parse(text).map(|promises| promises.to_string());
        assert_eq!(parsed("at-most-once, ordered,unique").unwrap(), "ordered,unique");
        assert_eq!(
            parsed("exactly-once").unwrap(),
            "ordered,unique,reliable,resumable,delivered"
        );
        assert!(parsed("orderd").unwrap_err().to_string().contains("ordered"));
    }
}
