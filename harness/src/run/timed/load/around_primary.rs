//! Client behaviour in a system with a primary.
//!
//! The second half of the clients follows the primary, as real clients of such systems do; the others stay at
//! their nodes. When another node takes over, the clients at the new and at the former primary immediately
//! read the keys of the latest acknowledged updates: a new primary may not have applied them yet, and a
//! former primary may never receive them. Each client also reads an older key there, because a new primary
//! may have lost data.
//!
//! A client that was refused or got no response at a node other than the primary also reads these keys before
//! it returns to the workload. This keeps a read pending for a former primary that wakes up, and for a new
//! primary that has not been detected yet.
//!
//! Half of these reads start with the latest key, a quarter with the previous key, and so on: the later an
//! update was acknowledged, the fewer nodes may have received it.

use crate::client::Client;
use crate::run::monitors::primary_monitor::Claims;
use history::EventType;
use std::sync::Arc;
use tokio::sync::watch;

/// Maximum number of latest keys that are read in a row at a node that serves them.
const READS_MAX: usize = 4;
/// Number of refused reads before a client that was refused returns to the workload.
const RECENT_READS_MAX: usize = 3;

pub type NodeAddress = (String, String);

/// The view of the primary that all clients share.
#[derive(Clone)]
pub struct PrimaryView {
    pub claims: watch::Receiver<Claims>,
    /// All nodes, in their order.
    pub nodes: Arc<[NodeAddress]>,
}

pub struct Route {
    view: PrimaryView,
    index: usize,
    /// The index of the client's home node.
    home: usize,
    /// The index of the client's current node.
    at: usize,
    follows: bool,
    /// Number of takeovers that the client has tested, or that happened before it started.
    tested: u64,
    /// Number of reads since a workload operation that was not *ok*; `None` if the last operation was *ok*.
    recent_reads: Option<usize>,
}

impl Route {
    /// The route of client `index` out of `count`. A client that cannot move stays at its node.
    pub fn new(view: &PrimaryView, index: usize, count: usize, can_move: bool) -> Route {
        let home = index % view.nodes.len();
        let tested = view.claims.borrow().takeovers();
        Route {
            view: view.clone(),
            index,
            home,
            at: home,
            follows: can_move && index >= count / 2,
            tested,
            recent_reads: None,
        }
    }

    /// Waits until another node takes over.
    pub async fn takeover(&mut self) {
        let tested = self.tested;
        let claims = self.view.claims.wait_for(|claims| claims.takeovers() != tested);
        let is_over = claims.await.is_err();
        if is_over {
            std::future::pending::<()>().await;
        }
    }

    /// Moves to the node that the client tests after a takeover. Returns which of the `recent` and `older`
    /// keys to read there: none if the takeover does not involve that node.
    pub fn test_takeover(&mut self, client: &mut Client, recent: &[u64], older: &[u64]) -> Vec<u64> {
        let (node, keys) = self.takeover_test(recent, older);
        self.go_to(node, client);
        keys
    }

    fn takeover_test(&mut self, recent: &[u64], older: &[u64]) -> (usize, Vec<u64>) {
        let claims = self.view.claims.borrow_and_update().clone();
        self.tested = claims.takeovers();
        let (new, former) = claims.last_takeover();
        let node = if self.follows {
            // Every second client goes to the former primary first.
            if self.index % 2 == 1 { former.or(new) } else { new }
        } else {
            None
        };
        let node = node.unwrap_or(self.at);
        let keys = if [new, former].contains(&Some(node)) {
            self.keys_after(0, recent, older)
        } else {
            Vec::new()
        };
        (node, keys)
    }

    /// Whether the client reads a recently updated key next, instead of an operation of the
    /// workload.
    pub fn reads_recent_next(&self) -> bool {
        self.recent_reads
            .is_some_and(|recent_reads| recent_reads < RECENT_READS_MAX)
            && self.view.claims.borrow().primary() != Some(self.at)
    }

    /// The keys for the next reads of recent updates. The keys after the first are read only if the node
    /// serves the first.
    pub fn recent_keys_to_read(&self, recent: &[u64], older: &[u64]) -> Vec<u64> {
        self.keys_after(self.recent_reads.unwrap_or(0), recent, older)
    }

    /// The keys that the client reads next, after `recent_reads` refused reads.
    fn keys_after(&self, recent_reads: usize, recent: &[u64], older: &[u64]) -> Vec<u64> {
        // The clients of a node, and the reads of a client, begin with keys 0, 1, 0, 2, 0, 1, 0, 3, ...
        let turn = self.index / self.view.nodes.len() + recent_reads + 1;
        let recent = keys_from(recent, turn.trailing_zeros() as usize).take(READS_MAX);
        // A different older key for each client and each takeover.
        let older = keys_from(older, self.index + self.tested as usize).take(1);
        recent.chain(older).collect()
    }

    /// Records the outcome of an operation, and moves to another node if necessary.
    pub fn completed(&mut self, outcome: EventType, is_recent_read: bool, client: &mut Client) {
        self.recent_reads = match (outcome, self.recent_reads) {
            (EventType::Ok, _) => None,
            (_, Some(recent_reads)) if is_recent_read => Some(recent_reads + 1),
            _ => Some(0),
        };
        self.follow(client);
    }

    /// Moves to the node that the client should use now.
    pub fn follow(&mut self, client: &mut Client) {
        self.go_to(self.destination(), client);
    }

    pub fn go_home(&mut self, client: &mut Client) {
        self.go_to(self.home, client);
    }

    fn destination(&self) -> usize {
        let claims = self.view.claims.borrow();
        match claims.primary() {
            _ if !self.follows => self.home,
            Some(primary) => primary,
            // Without a primary, the client tries one node after another. It skips the last primary: if that
            // is paused, the client would block there while another node takes over.
            None if self.recent_reads.is_some() => {
                let count = self.view.nodes.len();
                let mut others = (1..count).map(|distance| (self.at + distance) % count);
                others
                    .find(|node| Some(*node) != claims.holder())
                    .unwrap_or(self.at)
            }
            None => self.at,
        }
    }

    fn go_to(&mut self, node: usize, client: &mut Client) {
        let (name, ip) = &self.view.nodes[node];
        client.move_to(name, ip);
        self.at = node;
    }
}

/// All keys, rotated to start at index `first`.
fn keys_from(keys: &[u64], first: usize) -> impl Iterator<Item = u64> {
    let first = first % keys.len().max(1);
    keys[first..].iter().chain(&keys[..first]).copied()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A view of three nodes, and the sender that updates their claims.
    fn cluster() -> (watch::Sender<Claims>, PrimaryView) {
        let claims = watch::Sender::new(Claims::default());
        let node = |number: u32| (format!("n{number}"), format!("10.0.0.{number}"));
        let view = PrimaryView {
            claims: claims.subscribe(),
            nodes: (1..=3).map(node).collect(),
        };
        (claims, view)
    }

    fn claim(claims: &watch::Sender<Claims>, node: usize, is_primary: bool) {
        claims.send_modify(|claims| {
            claims.update(node, Some(is_primary));
        });
    }

    #[test]
    fn half_of_the_clients_follow_the_primary() {
        let (claims, view) = cluster();
        let destinations = || -> Vec<usize> {
            let routes = (0..8).map(|index| Route::new(&view, index, 8, true));
            routes.map(|route| route.destination()).collect()
        };
        assert_eq!(destinations(), [0, 1, 2, 0, 1, 2, 0, 1], "no primary is known");
        claim(&claims, 2, true);
        assert_eq!(destinations(), [0, 1, 2, 0, 2, 2, 2, 2]);
        let program = Route::new(&view, 7, 8, false);
        assert_eq!(program.destination(), 1, "client programs stay");
    }

    #[test]
    fn a_follower_without_a_primary_tries_one_node_after_another() {
        let (claims, view) = cluster();
        let mut route = Route::new(&view, 5, 8, true);
        assert_eq!(route.destination(), 2);
        route.recent_reads = Some(0);
        assert_eq!(route.destination(), 0);
        claim(&claims, 0, true);
        claims.send_modify(|claims| {
            claims.update(0, None);
        });
        assert_eq!(route.destination(), 1, "the last primary does not answer");
    }

    #[test]
    fn a_takeover_is_tested_at_the_new_primary_and_at_the_former_one() {
        let (claims, view) = cluster();
        claim(&claims, 0, true);
        let mut routes: Vec<Route> = (0..8).map(|index| Route::new(&view, index, 8, true)).collect();
        claim(&claims, 2, true);
        let recent = [15, 14, 13, 12, 11];
        let tests: Vec<_> = routes
            .iter_mut()
            .map(|route| route.takeover_test(&recent, &[1, 2, 3]))
            .collect();
        assert_eq!(tests[0], (0, vec![15, 14, 13, 12, 3]));
        assert_eq!(tests[1], (1, Vec::new()), "a node that has never led");
        assert_eq!(tests[2], (2, vec![15, 14, 13, 12, 2]));
        assert_eq!(
            tests[3],
            (0, vec![14, 13, 12, 11, 3]),
            "the next client of this node"
        );
        let followers: Vec<usize> = tests[4..].iter().map(|(node, _)| *node).collect();
        assert_eq!(followers, [2, 0, 2, 0]);
        assert!(tests[4..].iter().all(|(_, keys)| keys.len() == READS_MAX + 1));
        assert!(routes.iter().all(|route| route.tested == 2));
    }

    #[test]
    fn a_refused_client_reads_recent_keys_unless_it_is_at_the_primary() {
        let (claims, view) = cluster();
        claim(&claims, 1, true);
        let mut route = Route::new(&view, 0, 8, true);
        assert!(!route.reads_recent_next(), "nothing was refused");
        route.recent_reads = Some(0);
        assert!(route.reads_recent_next());
        assert_eq!(route.recent_keys_to_read(&[9, 8], &[3]), [9, 8, 3]);
        assert_eq!(route.recent_keys_to_read(&[], &[]), [0u64; 0]);
        let mut first_keys = Vec::new();
        for recent_reads in 0..8 {
            route.recent_reads = Some(recent_reads);
            first_keys.push(route.recent_keys_to_read(&[9, 8, 7, 6], &[3])[0]);
        }
        assert_eq!(first_keys, [9, 8, 9, 7, 9, 8, 9, 6], "mostly the latest");
        route.recent_reads = Some(RECENT_READS_MAX);
        assert!(!route.reads_recent_next(), "the workload goes on");
        route.recent_reads = Some(0);
        claim(&claims, 0, true);
        assert!(!route.reads_recent_next());
    }
}
