//! Looks for a situation among the events of a round.

use std::collections::BTreeMap;

use super::events::Event;

/// A part that any node can play. The rivals `A` and `B` and the pivot `P` are different nodes.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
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
            .any(|cast| self.show_cast(pattern, cast))
    }

    fn show_cast(&self, pattern: &[Event<Role>], cast: [usize; 3]) -> bool {
        // The positions after each match of the pattern so far, and the positions of a forbidden event.
        let mut starts = vec![0];
        let mut forbidden = Vec::new();
        for &event in pattern {
            if let Event::Not(&event) = event {
                forbidden = self.find(event, cast);
                continue;
            }
            let last = |positions: &[usize], end| {
                positions[..positions.partition_point(|&it| it < end)]
                    .last()
                    .copied()
            };
            let found = self.find(event, cast).into_iter();
            let matches = found.filter(|&it| last(&starts, it + 1) > last(&forbidden, it));
            starts = matches.map(|it| it + 1).collect();
            forbidden.clear();
            if starts.is_empty() {
                return false;
            }
        }
        true
    }

    /// The positions of an event, in ascending order.
    fn find(&self, event: Event<Role>, [a, b, p]: [usize; 3]) -> Vec<usize> {
        let mut forms =
            Vec::from_iter((0..self.nodes).map(|any| event.map(|role| [a, b, p, any][role as usize])));
        forms.dedup();
        let mut positions = Vec::from_iter(
            forms
                .iter()
                .filter_map(|it| self.by_event.get(it))
                .flatten()
                .copied(),
        );
        positions.sort_unstable();
        positions
    }
}

#[cfg(test)]
mod tests {
    use super::Event::{Hears, Not, Wins};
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

    #[test]
    fn a_forbidden_event_counts_only_between_its_neighbours() {
        let pattern = [Wins(A), Not(&Hears(A, B)), Wins(B)];
        let shows = |events: &[Event<usize>]| Positions::new(events, 3).show(&pattern);
        assert!(shows(&[Hears(0, 1), Wins(0), Hears(0, 2), Wins(1), Hears(0, 1)]));
        assert!(!shows(&[Wins(0), Hears(0, 1), Wins(1)]));
        assert!(shows(&[Wins(0), Hears(0, 1), Wins(0), Wins(1)]));
    }
}
