//! The first candidate order: a transaction took effect before it completed, and before any of its known
//! successors, such as its readers, completed.

use crate::Level;
use crate::accesses::Accesses;
use crate::candidate::Candidate;
use crate::components::Components;
use crate::graph::{Graph, Writes};

pub(crate) fn first_candidate(accesses: &Accesses<'_>) -> Candidate {
    let by_number = Candidate::from_order(accesses.committed(Level::ReadCommitted));
    let members = by_number.order().to_vec();
    let known = Graph::new(
        accesses,
        &by_number,
        Level::Serializable,
        members,
        Writes::Ordered,
    );
    let components = Components::new(&known.edges);
    let end = |number: &u32| accesses.operation(*number).complete;
    let mut deadlines: Vec<u32> = known.members.iter().map(end).collect();
    // Components are in reverse topological order, so the deadlines of a transaction's successors are
    // computed first.
    let mut order: Vec<u32> = (0..deadlines.len() as u32).collect();
    order.sort_by_key(|member| components.of[*member as usize]);
    for member in &order {
        let later = known.edges.targets(*member).iter();
        let earliest = later.map(|later| deadlines[*later as usize]).min();
        let deadline = &mut deadlines[*member as usize];
        *deadline = earliest.map_or(*deadline, |earliest| earliest.min(*deadline));
    }
    order.reverse();
    order.sort_by_key(|member| deadlines[*member as usize]);
    let order = order.into_iter().map(|member| known.members[member as usize]);
    Candidate::from_order(order.collect())
}
