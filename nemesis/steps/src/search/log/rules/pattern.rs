//! Looks for a situation among the events of a round.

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

/// Whether, for some nodes in the roles, the events of the situation occur in their order.
pub(super) fn occurs(situation: &[Event<Role>], events: &[Event<usize>], nodes: usize) -> bool {
    // A smaller cluster can still show a situation that leaves out a role.
    let nodes = nodes.max(3);
    let casts = (0..nodes.pow(3)).map(|it| [it % nodes, it / nodes % nodes, it / nodes / nodes]);
    casts
        .filter(|[a, b, p]| a != b && a != p && b != p)
        .any(|[a, b, p]| {
            let mut rest = events.iter();
            situation.iter().all(|wanted| {
                let forms =
                    Vec::from_iter((0..nodes).map(|any| wanted.map(|role| [a, b, p, any][role as usize])));
                rest.any(|event| forms.contains(event))
            })
        })
}

#[cfg(test)]
mod tests {
    use super::Event::{Hears, Wins};
    use super::Role::{A, Any, B};
    use super::*;

    #[test]
    fn the_order_and_the_roles_have_to_fit() {
        let shows = |events: &[Event<usize>]| occurs(&[Wins(A), Wins(B), Hears(A, Any)], events, 3);
        assert!(shows(&[Wins(2), Hears(0, 2), Wins(0), Hears(2, 0)]));
        assert!(!shows(&[Wins(2), Hears(2, 0), Wins(0)]));
        assert!(!shows(&[Wins(2), Wins(2), Hears(2, 0)]));
        assert!(!shows(&[Wins(2), Wins(0), Hears(1, 0)]));
    }
}
