//! Looks for a situation among the events of a round.

use std::collections::BTreeMap;

use super::events::Event;

/// A part that any node can play. The rivals `A` and `B` and the pivot `P` are different nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Role {
    A,
    B,
    P,
    /// This can be another node in each event.
    Any,
}

/// Where each event occurs in a round.
pub(super) struct Positions {
    by_event: BTreeMap<Event<usize>, Vec<usize>>,
    nodes: usize,
}

impl Positions {
    pub(super) fn new(events: &[Event<usize>], nodes: usize) -> Positions {
        let mut by_event = BTreeMap::<_, Vec<_>>::new();
        for (position, &event) in events.iter().enumerate() {
            by_event.entry(event).or_default().push(position);
        }
        Positions {
            by_event,
            // A smaller cluster can still show a situation that leaves out a role.
            nodes: nodes.max(3),
        }
    }

    /// Whether, for some nodes in the roles, the events of the pattern occur in their order.
    pub(super) fn show(&self, pattern: &[Event<Role>]) -> bool {
        let nodes = self.nodes;
        let casts = (0..nodes.pow(3)).map(|it| [it % nodes, it / nodes % nodes, it / nodes / nodes]);
        casts
            .filter(|[a, b, p]| a != b && a != p && b != p)
            .any(|[a, b, p]| {
                let advance = |start, wanted: &Event<Role>| {
                    let forms = (0..nodes).map(|any| wanted.map(|role| [a, b, p, any][role as usize]));
                    Some(forms.filter_map(|event| self.next(event, start)).min()? + 1)
                };
                pattern.iter().try_fold(0, advance).is_some()
            })
    }

    fn next(&self, event: Event<usize>, start: usize) -> Option<usize> {
        let positions = self.by_event.get(&event)?;
        positions
            .get(positions.partition_point(|&it| it < start))
            .copied()
    }
}

#[cfg(test)]
mod tests {
    use super::Event::{Hears, Wins};
    use super::Role::{A, Any, B};
    use super::*;

    #[test]
    fn the_order_and_the_roles_have_to_fit() {
        let shows =
            |events: &[Event<usize>]| Positions::new(events, 3).show(&[Wins(A), Wins(B), Hears(A, Any)]);
        assert!(shows(&[Wins(2), Hears(0, 2), Wins(0), Hears(2, 0)]));
        assert!(!shows(&[Wins(2), Hears(2, 0), Wins(0)]));
        assert!(!shows(&[Wins(2), Wins(2), Hears(2, 0)]));
        assert!(!shows(&[Wins(2), Wins(0), Hears(1, 0)]));
    }
}
