//! A store without a leader: one Paxos for each key, whose proposers do not retry.

use std::collections::BTreeMap;

use steps::Outcome;

use crate::cluster::{Machine, Replica};
use crate::registers::Command;
use crate::run::{run, run_on};
use crate::styles::{STYLES, Setup};

/// A ballot and its value. The index of a call is its ballot.
type Vote = (usize, Option<i64>);

#[derive(Debug, Clone, Copy)]
pub enum Packet {
    Prepare(u64, usize),
    Promise(usize, Vote),
    Accept(u64, Vote),
    Accepted(Vote),
}

#[derive(Default)]
pub struct Node {
    /// The promise and the vote for each key.
    disk: BTreeMap<u64, (usize, Vote)>,
    /// The open calls, with the responses of both phases by their senders.
    calls: BTreeMap<usize, (Command, [BTreeMap<usize, Vote>; 2])>,
}

impl Node {
    fn send(&mut self, to: usize, packet: Packet, machine: &mut Machine<Packet>) {
        if to == machine.id {
            self.receive(to, packet, machine)
        } else {
            machine.send(to, packet)
        }
    }

    fn broadcast(&mut self, packet: Packet, machine: &mut Machine<Packet>) {
        (0..machine.setup.nodes).for_each(|to| self.send(to, packet, machine));
    }

    /// Counts a response. Returns the call and the newest vote if the response completes a majority.
    fn count(
        &mut self,
        ballot: usize,
        phase: usize,
        (from, vote): (usize, Vote),
        nodes: usize,
    ) -> Option<(Command, Vote)> {
        let (command, phases) = self.calls.get_mut(&ballot)?;
        let completes = phases[phase].insert(from, vote).is_none() && phases[phase].len() == nodes / 2 + 1;
        completes.then_some((*command, *phases[phase].values().max()?))
    }
}

impl Replica for Node {
    type Packet = Packet;
    type Disk = BTreeMap<u64, (usize, Vote)>;

    fn start(disk: Self::Disk, _: &mut Machine<Packet>) -> Node {
        Node {
            disk,
            ..Node::default()
        }
    }

    fn disks(&self) -> [&Self::Disk; 2] {
        [&self.disk; 2]
    }

    fn request(&mut self, call: usize, command: Command, machine: &mut Machine<Packet>) {
        let (Command::Read(key) | Command::Write(key, _)) = command else {
            return machine.respond(call, Outcome::Fail);
        };
        self.calls.insert(call, (command, Default::default()));
        self.broadcast(Packet::Prepare(key, call), machine);
    }

    fn receive(&mut self, from: usize, packet: Packet, machine: &mut Machine<Packet>) {
        match packet {
            Packet::Prepare(key, ballot) | Packet::Accept(key, (ballot, _))
                if self.disk.get(&key).is_some_and(|it| it.0 > ballot) => {}
            Packet::Prepare(key, ballot) => {
                let (promise, vote) = self.disk.entry(key).or_default();
                *promise = ballot;
                let response = Packet::Promise(ballot, *vote);
                self.send(from, response, machine);
            }
            Packet::Accept(key, vote) => {
                let state = self.disk.entry(key).or_default();
                *state = (
                    if machine.has("vote-without-promise") {
                        state.0
                    } else {
                        vote.0
                    },
                    vote,
                );
                self.send(from, Packet::Accepted(vote), machine);
            }
            Packet::Promise(ballot, vote) => match self.count(ballot, 0, (from, vote), machine.setup.nodes) {
                Some((Command::Write(key, value), _)) => {
                    self.broadcast(Packet::Accept(key, (ballot, Some(value))), machine)
                }
                Some((_, (_, value))) if machine.has("no-write-back") => {
                    machine.respond(ballot, Outcome::Ok(value.into()))
                }
                Some((Command::Read(key), (_, value))) => {
                    self.broadcast(Packet::Accept(key, (ballot, value)), machine)
                }
                _ => {}
            },
            Packet::Accepted(vote @ (ballot, value)) => {
                match self.count(ballot, 1, (from, vote), machine.setup.nodes) {
                    Some((Command::Read(_), _)) => machine.respond(ballot, Outcome::Ok(value.into())),
                    Some(_) => machine.respond(ballot, Outcome::Ok(().into())),
                    None => {}
                }
            }
        }
    }

    fn next_timer_ms(&self) -> u64 {
        u64::MAX / 2
    }

    fn fire_timers(&mut self, _: &mut Machine<Packet>) {}
}

#[test]
fn only_a_store_without_elections_counts_as_leaderless() {
    let correct = run_on::<Node>(STYLES[1], 1, false);
    assert!(correct.cost.is_none() && correct.stall.is_none());
    let summary = correct.report.summary();
    assert!(
        summary.contains("no leader") && !summary.contains("leader change"),
        "{summary}"
    );
    assert_eq!(correct.report.sufficiency(), steps::Sufficiency::Sufficient);
    for style in STYLES {
        assert!(
            !run(style, 1, false).report.log.unwrap().is_leaderless,
            "{}",
            style.name
        );
    }
}

#[test]
fn competing_calls_find_its_bugs_with_most_seeds() {
    for bug in ["no-write-back", "vote-without-promise"] {
        let finds = (1..=20)
            .filter(|&seed| {
                run_on::<Node>(Setup { bug, ..STYLES[1] }, seed, false)
                    .cost
                    .is_some()
            })
            .count();
        assert!(finds >= 17, "{bug}: {finds} of 20");
    }
}
