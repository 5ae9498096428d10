//! The nodes that claim to be the primary, and which of them counts as the primary.
//!
//! Several nodes may claim the role at once: an old primary that was partitioned, paused or restarted does
//! not know about its successor yet, in some systems for a long time. A node's previous response
//! distinguishes the cases. A node that said no and then yes has taken over. A node that said yes, was silent
//! and says yes again only repeats its old state.

use std::collections::BTreeSet;

/// The claims to be the primary. Nodes are numbered by their index.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Claims {
    /// The nodes that currently claim the role, in the order in which their claims began.
    nodes: Vec<usize>,
    /// The nodes whose last response was a claim. Currently silent nodes may repeat that claim.
    last_claimed: BTreeSet<usize>,
    /// The node that took over last.
    holder: Option<usize>,
    /// The last two nodes that began to claim the role, in chronological order.
    latest: [Option<usize>; 2],
    /// Number of times that a different node began to claim the role.
    takeovers: u64,
}

impl Claims {
    /// The nodes that claim the role now.
    pub fn nodes(&self) -> &[usize] {
        &self.nodes
    }

    /// The node that took over last. It may be down, or cut off.
    pub fn holder(&self) -> Option<usize> {
        self.holder
    }

    /// The node that clients use: the holder of the role or, while the holder does not respond, the latest
    /// other node that claims it.
    pub fn primary(&self) -> Option<usize> {
        let holder = self.holder.filter(|holder| self.nodes.contains(holder));
        holder.or_else(|| self.nodes.last().copied())
    }

    /// The last two nodes that began to claim the role, the latest first. An old primary that wakes up counts
    /// too, since it may serve stale data.
    pub fn last_takeover(&self) -> (Option<usize>, Option<usize>) {
        let [former, new] = self.latest;
        (new, former)
    }

    /// Number of times that a different node began to claim the role.
    pub fn takeovers(&self) -> u64 {
        self.takeovers
    }

    /// Applies the response of a node; `None` if it did not respond. Returns whether anything has changed.
    pub fn update(&mut self, node: usize, answer: Option<bool>) -> bool {
        let before = (self.nodes.len(), self.holder);
        let is_new = match answer {
            Some(true) => self.last_claimed.insert(node),
            Some(false) => {
                self.last_claimed.remove(&node);
                false
            }
            None => false,
        };
        match (answer == Some(true), self.nodes.contains(&node)) {
            (true, false) => self.begin(node),
            (false, true) => self.nodes.retain(|other| *other != node),
            _ => {}
        }
        if is_new {
            self.holder = Some(node);
        } else if !self
            .holder
            .is_some_and(|holder| self.last_claimed.contains(&holder))
        {
            // The holder has given up the role. It passes to the latest node that still claims it.
            self.holder = self.nodes.last().copied().or(self.holder);
        }
        before != (self.nodes.len(), self.holder)
    }

    fn begin(&mut self, node: usize) {
        self.nodes.push(node);
        if self.latest[1] != Some(node) {
            self.latest = [self.latest[1], Some(node)];
            self.takeovers += 1;
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const YES: Option<bool> = Some(true);
    const NO: Option<bool> = Some(false);

    /// The successive holders of the role, given responses from nodes 0 to 2, which all start with no.
    fn holders(answers: &[(usize, Option<bool>)]) -> Vec<usize> {
        let mut claims = Claims::default();
        for node in 0..3 {
            assert!(!claims.update(node, NO), "nothing new");
        }
        let mut holders: Vec<usize> = Vec::new();
        for (node, answer) in answers {
            claims.update(*node, *answer);
            if let Some(holder) = claims.holder().filter(|holder| holders.last() != Some(holder)) {
                holders.push(holder);
            }
        }
        holders
    }

    #[test]
    fn a_new_primary_counts_although_the_old_one_keeps_its_claim() {
        assert_eq!(holders(&[(0, YES), (2, YES)]), [0, 2]);
        // A partition also separates the clients from the new primary.
        assert_eq!(holders(&[(0, YES), (2, YES), (2, None), (0, YES)]), [0, 2]);
    }

    #[test]
    fn an_old_primary_that_wakes_up_has_not_taken_over() {
        let elected_meanwhile = [(0, YES), (0, None), (1, YES), (0, YES)];
        assert_eq!(holders(&elected_meanwhile), [0, 1]);
        // The old primary restarts as the primary, and its successor is paused for a moment.
        let alone = [&elected_meanwhile[..], &[(1, None), (0, YES), (1, YES), (0, NO)]].concat();
        assert_eq!(holders(&alone), [0, 1]);
    }

    #[test]
    fn a_primary_that_is_elected_again_has_not_taken_over() {
        assert_eq!(holders(&[(1, YES), (1, NO), (1, YES)]), [1]);
        assert_eq!(
            holders(&[(1, YES), (1, None), (1, NO), (1, YES)]),
            [1],
            "restarted"
        );
    }

    #[test]
    fn every_election_of_another_node_is_a_change() {
        let in_turn = [
            (0, YES),
            (0, None),
            (1, YES),
            (0, NO),
            (1, None),
            (0, YES),
            (1, NO),
        ];
        assert_eq!(holders(&in_turn), [0, 1, 0]);
        // Node 0 was down until it was elected, so it never said no.
        let unseen = [(0, YES), (0, None), (1, YES), (1, None), (0, YES), (1, NO)];
        assert_eq!(holders(&unseen), [0, 1, 0], "known once its predecessor gives up");
    }

    #[test]
    fn an_old_primary_has_the_role_again_if_its_successor_gives_it_up() {
        assert_eq!(holders(&[(0, YES), (2, YES), (2, NO)]), [0, 2, 0]);
    }

    #[test]
    fn clients_go_to_the_holder_and_test_every_node_that_begins_to_claim_the_role() {
        let mut claims = Claims::default();
        assert!(claims.update(0, YES) && !claims.update(0, YES));
        assert_eq!((claims.primary(), claims.takeovers()), (Some(0), 1));
        assert!(claims.update(0, None));
        assert_eq!((claims.primary(), claims.holder()), (None, Some(0)));
        assert!(claims.update(2, YES));
        // The old primary wakes up. It may serve stale data.
        assert!(claims.update(0, YES));
        assert_eq!(claims.last_takeover(), (Some(0), Some(2)));
        assert_eq!((claims.primary(), claims.takeovers()), (Some(2), 3));
        assert!(claims.update(2, None));
        assert_eq!((claims.primary(), claims.holder()), (Some(0), Some(2)));
    }
}
