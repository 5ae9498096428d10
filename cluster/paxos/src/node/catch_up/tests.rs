//! One node catches up with another over a lossy connection.

use super::*;
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use std::collections::BTreeSet;

const PEER: &str = "n2";

/// A node that knows none of its peer's decisions.
fn new_catch_up() -> CatchUp {
    let progress = [(NodeId::new(PEER), PeerProgress::default())].into();
    CatchUp::new(1, 0, Vec::new(), progress)
}

fn page(start: u64, from: u64, count: u64, known: u64) -> PageSummary {
    PageSummary {
        start,
        from,
        count,
        known,
    }
}

/// A node and a peer with `decisions` decisions.
struct Pair {
    catch_up: CatchUp,
    decisions: u64,
    /// The peer's decisions that the node has learned.
    learned: BTreeSet<u64>,
    random: ChaCha8Rng,
    /// The probability that a message gets lost.
    loss: f64,
    pages: u64,
}

impl Pair {
    fn new(decisions: u64, loss: f64) -> Pair {
        Pair {
            catch_up: new_catch_up(),
            decisions,
            learned: BTreeSet::new(),
            random: ChaCha8Rng::seed_from_u64(7),
            loss,
            pages: 0,
        }
    }

    fn is_lost(&mut self) -> bool {
        self.random.random_bool(self.loss)
    }

    /// Runs a turn to its end. Every request, page, query and learned value may get lost.
    fn run_turn(&mut self) {
        let (peer, progress) = self.catch_up.next_turn().unwrap();
        let mut request = Some(progress.known);
        while let Some(from) = request.filter(|_| !self.is_lost() && !self.is_lost()) {
            self.pages += 1;
            let numbers = from..self.decisions.min(from + NAMES_MAX as u64);
            let is_known = |number: &u64| self.learned.contains(number);
            let known = numbers.clone().take_while(is_known).count() as u64;
            let unknown: Vec<u64> = numbers.clone().filter(|number| !is_known(number)).collect();
            request = self
                .catch_up
                .on_page(&peer, page(1, from, numbers.count() as u64, known));
            if !self.is_lost() {
                for number in unknown {
                    if !self.is_lost() {
                        self.learned.insert(number);
                    }
                }
            }
        }
    }

    /// The starting number of the next turn.
    fn next_from(&mut self) -> u64 {
        next_from(&mut self.catch_up)
    }
}

fn next_from(catch_up: &mut CatchUp) -> u64 {
    catch_up.next_turn().unwrap().1.known
}

#[test]
fn one_turn_is_enough_without_message_loss() {
    let mut pair = Pair::new(10 * NAMES_MAX as u64 + 1, 0.0);
    pair.run_turn();
    assert_eq!(pair.learned.len() as u64, pair.decisions);
    let pages = pair.pages;
    assert!(
        pages <= 23,
        "{pages} pages: at most two for each of 11, and a last one without unknown decisions"
    );
    pair.run_turn();
    assert_eq!(pair.pages, pages + 1, "one page if there is nothing new");
    assert_eq!(pair.next_from(), pair.decisions);
}

#[test]
fn lost_messages_are_repeated_until_all_decisions_are_learned() {
    let mut pair = Pair::new(10 * NAMES_MAX as u64 + 1, 0.1);
    for _ in 0..1_000 {
        pair.run_turn();
    }
    assert_eq!(pair.learned.len() as u64, pair.decisions);
    assert_eq!(pair.next_from(), pair.decisions);
}

#[test]
fn a_turn_requests_an_unavailable_decision_at_most_twice() {
    let mut catch_up = new_catch_up();
    for _ in 0..3 {
        let (peer, progress) = catch_up.next_turn().unwrap();
        assert_eq!(progress.known, 0);
        assert_eq!(catch_up.on_page(&peer, page(1, 0, 5, 0)), Some(0));
        assert_eq!(catch_up.on_page(&peer, page(1, 0, 5, 0)), None);
        assert_eq!(catch_up.on_page(&peer, page(1, 0, 5, 0)), None);
    }
    let peer = NodeId::new(PEER);
    assert_eq!(
        catch_up.on_page(&peer, page(1, 0, 5, 3)),
        Some(3),
        "some decisions were learned"
    );
    assert_eq!(catch_up.on_page(&peer, page(1, 3, 2, 2)), None);
    assert_eq!(next_from(&mut catch_up), 5);
}

#[test]
fn a_page_after_a_gap_does_not_close_the_gap() {
    let mut catch_up = new_catch_up();
    let peer = NodeId::new(PEER);
    catch_up.on_page(&peer, page(1, 0, NAMES_MAX as u64, 3));
    assert_eq!(catch_up.on_page(&peer, page(1, NAMES_MAX as u64, 9, 9)), None);
    assert_eq!(next_from(&mut catch_up), 3);
    // A late page does not undo progress.
    catch_up.on_page(&peer, page(1, 0, 3, 2));
    assert_eq!(next_from(&mut catch_up), 3);
}

#[test]
fn progress_restarts_where_a_restarted_peer_renumbers_its_decisions() {
    let mut catch_up = new_catch_up();
    let peer = NodeId::new(PEER);
    catch_up.on_page(&peer, page(1, 0, 100, 100));
    catch_up.on_page(&peer, page(2, 40, 10, 5));
    let progress = PeerProgress { start: 2, known: 45 };
    assert_eq!(catch_up.next_turn().unwrap(), (peer, progress));
}
