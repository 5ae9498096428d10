//! Kill -9 at random moments, under load: no acknowledged decision is lost, and every log stays readable.
//!
//! ```text
//! clients:  propose  propose  read  propose …        (every acknowledged decision is kept in a list)
//! killer:       n2 ✗       n1 ✗ n3 ✗    n2 ✗         (and each is restarted immediately)
//! ```
//!
//! The nodes write a checkpoint every few dozen decrees, so that kills hit checkpoints too. A killed process
//! loses no write that the operating system has accepted, so this test does not cover power failures.
//!
//! `PAXOS_CRASH_SEED=7 cargo test -p harness --test paxos crash -- --ignored` uses the kill schedule of that
//! seed; the timing of requests still depends on the machine. `PAXOS_KILLS=1000` increases the number of
//! kills.

use crate::nodes::{Cluster, Connection, Node, Response, log_files};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Mutex;
use std::sync::atomic::{AtomicBool, AtomicU64, Ordering};
use std::time::{Duration, Instant};

const CLIENTS: u64 = 6;
/// Number of decisions that are read back right after a majority was killed at once.
const LATEST: usize = 12;
const CHECKPOINTS_ALL_THE_TIME: [&str; 2] = ["--checkpoint-bytes", "16384"];

/// The responses that the clients have received so far.
#[derive(Default)]
struct Observed {
    decisions: Mutex<BTreeMap<u64, u64>>,
    /// The decrees of the latest decisions, in chronological order.
    latest: Mutex<VecDeque<u64>>,
    /// The first few contradictions.
    contradictions: Mutex<Vec<String>>,
    /// The next unused decree.
    fresh: AtomicU64,
    is_over: AtomicBool,
}

impl Observed {
    /// Records a response, which may contradict an earlier one. `was_decided` is true if the decree was known
    /// to be decided before the request.
    fn note(&self, node: usize, decree: u64, was_decided: bool, response: &Response) {
        let mut decisions = self.decisions.lock().unwrap();
        match (decisions.get(&decree), response.value()) {
            (None, Some(value)) => {
                decisions.insert(decree, value);
                let mut latest = self.latest.lock().unwrap();
                latest.push_back(decree);
                if latest.len() > LATEST {
                    latest.pop_front();
                }
            }
            (Some(known), Some(value)) if *known == value => {}
            (Some(known), None) if was_decided => {
                self.contradiction(format!(
                    "decree {decree} was decided as {known}, n{} says undecided",
                    node + 1
                ));
            }
            (Some(known), Some(value)) => {
                self.contradiction(format!(
                    "decree {decree} was decided as {known}, n{} says {value}",
                    node + 1
                ));
            }
            (_, None) => {}
        }
    }

    fn contradiction(&self, sentence: String) {
        let mut contradictions = self.contradictions.lock().unwrap();
        if contradictions.len() < 5 {
            contradictions.push(sentence);
        }
    }

    fn is_contradicted(&self) -> bool {
        !self.contradictions.lock().unwrap().is_empty()
    }

    /// Picks a random decided decree, usually a recent one.
    fn decided(&self, random: &mut ChaCha8Rng) -> Option<u64> {
        let fresh = self.fresh.load(Ordering::Relaxed);
        let oldest = if random.random_bool(0.7) {
            fresh.saturating_sub(40)
        } else {
            0
        };
        let from = random.random_range(oldest..=fresh);
        let decisions = self.decisions.lock().unwrap();
        decisions.range(from..).next().map(|(decree, _)| *decree)
    }
}

/// Stops the clients on drop, even if the killer panics.
struct StopOnDrop<'a>(&'a Observed);

impl Drop for StopOnDrop<'_> {
    fn drop(&mut self) {
        self.0.is_over.store(true, Ordering::Relaxed);
    }
}

/// Sends requests to random nodes, without pause.
fn client(cluster: &Cluster, observed: &Observed, number: u64, mut random: ChaCha8Rng) {
    let mut connections: Vec<Option<Connection>> = (0..cluster.size()).map(|_| None).collect();
    let mut value = number;
    while !observed.is_over.load(Ordering::Relaxed) {
        value += CLIENTS;
        let node = random.random_range(0..cluster.size());
        let old = observed.decided(&mut random);
        let (decree, is_read) = match (random.random_range(0..10), old) {
            (0..2, Some(decree)) => (decree, true),
            (2, Some(decree)) => (decree, false),
            // A decree that another client is about to use.
            (3, _) => (observed.fresh.load(Ordering::Relaxed), false),
            _ => (observed.fresh.fetch_add(1, Ordering::Relaxed), false),
        };
        let Some(mut connection) = connections[node].take().or_else(|| cluster.connect(node).ok()) else {
            // The node is down.
            std::thread::sleep(Duration::from_millis(1));
            continue;
        };
        let response = if is_read {
            connection.read(&format!("d{decree}"))
        } else {
            connection.propose(&format!("d{decree}"), value)
        };
        // No response means that the node was killed.
        if let Ok(response) = response {
            if response.status == 200 {
                observed.note(node, decree, old == Some(decree), &response);
            }
            connections[node] = Some(connection);
        }
    }
}

/// The parameters of the killer.
struct KillPlan {
    seed: u64,
    /// Number of kills of running processes.
    count: usize,
    /// Probabilities of killing two nodes, and all nodes, at once.
    two: f64,
    all: f64,
}

/// The results of a test.
struct CrashReport {
    kills: usize,
    decisions: usize,
    checkpoints: u64,
    contradictions: Vec<String>,
}

/// The seed of this run.
fn seed() -> u64 {
    match std::env::var("PAXOS_CRASH_SEED") {
        Ok(seed) => seed.parse().unwrap(),
        Err(_) => rand::random(),
    }
}

/// Number of kills that the correct system has to survive: `PAXOS_KILLS`, or 250.
fn kills() -> usize {
    std::env::var("PAXOS_KILLS").map_or(250, |count| count.parse().unwrap())
}

/// Kills nodes under load until the planned count is reached or a contradiction is seen. Then reads all
/// decisions back from every node.
fn kill_under_load(cluster: &Cluster, kill_plan: &KillPlan) -> CrashReport {
    let began = Instant::now();
    println!("PAXOS_CRASH_SEED={}", kill_plan.seed);
    let random = |stream: u64| {
        let mut random = ChaCha8Rng::seed_from_u64(kill_plan.seed);
        random.set_stream(stream);
        random
    };
    let observed = Observed::default();
    let mut nodes = cluster.start_all();
    let mut starts = vec![1; cluster.size()];
    let (mut kills, mut kills_while_starting) = (0, 0);
    std::thread::scope(|scope| {
        let _over = StopOnDrop(&observed);
        for number in 0..CLIENTS {
            let (observed, random) = (&observed, random(1 + number));
            scope.spawn(move || client(cluster, observed, number, random));
        }
        let mut random = random(0);
        while kills < kill_plan.count && !observed.is_contradicted() {
            std::thread::sleep(Duration::from_micros(random.random_range(0..60_000)));
            let mut victims: Vec<usize> = (0..cluster.size()).collect();
            let chance = random.random_range(0.0..1.0);
            let spared = match () {
                () if chance < kill_plan.all => 0,
                () if chance < kill_plan.all + kill_plan.two => 1,
                () => cluster.size() - 1,
            };
            for _ in 0..spared {
                victims.remove(random.random_range(0..victims.len()));
            }
            let latest = observed.latest.lock().unwrap().clone();
            kill_and_restart(cluster, &victims, &mut nodes, &mut starts);
            kills += victims.len();
            // Sometimes also kill a node while it reads its log. These kills are counted separately.
            if random.random_bool(0.2) {
                std::thread::sleep(Duration::from_micros(random.random_range(0..20_000)));
                kill_and_restart(cluster, &victims, &mut nodes, &mut starts);
                kills_while_starting += victims.len();
            }
            for node in &victims {
                nodes[*node].wait_until_ready();
            }
            if victims.len() > 1 {
                read_back(cluster, random.random_range(0..cluster.size()), &observed, latest);
            }
        }
    });
    let decided: Vec<u64> = observed.decisions.lock().unwrap().keys().copied().collect();
    std::thread::scope(|scope| {
        for node in 0..cluster.size() {
            let (observed, decided) = (&observed, decided.iter().copied());
            scope.spawn(move || read_back(cluster, node, observed, decided));
        }
    });
    let newest = |node| *log_files(&cluster.data(node)).last().unwrap();
    // Every start and every checkpoint begins a new log file.
    let checkpoints = (0..cluster.size()).map(|node| newest(node) - starts[node].min(newest(node)));
    let checkpoints = checkpoints.sum();
    nodes.iter_mut().for_each(Node::stop);
    for node in &nodes {
        let stderr_text = node.stderr();
        assert!(
            !stderr_text.contains("failed") && !stderr_text.contains("corrupt"),
            "{stderr_text}"
        );
    }
    let report = CrashReport {
        kills,
        decisions: observed.decisions.lock().unwrap().len(),
        checkpoints,
        contradictions: observed.contradictions.into_inner().unwrap(),
    };
    println!(
        "{} kills and {kills_while_starting} of nodes that had just begun to start, {} decisions, {} checkpoints, {:.1} s",
        report.kills,
        report.decisions,
        report.checkpoints,
        began.elapsed().as_secs_f64()
    );
    report
}

/// Kills all victims at once, and restarts them.
fn kill_and_restart(cluster: &Cluster, victims: &[usize], nodes: &mut [Node], starts: &mut [u64]) {
    for node in victims {
        nodes[*node].kill();
    }
    for node in victims {
        nodes[*node].wait_until_killed();
        nodes[*node] = cluster.spawn(*node);
        starts[*node] += 1;
    }
}

/// Reads acknowledged decisions back from a node, and records the responses.
fn read_back(cluster: &Cluster, node: usize, observed: &Observed, decrees: impl IntoIterator<Item = u64>) {
    let mut connection = cluster.connect(node).unwrap();
    for decree in decrees {
        let read = || {
            let response = connection.read(&format!("d{decree}")).unwrap();
            (response.status == 200).then_some(response)
        };
        // Retry, because competing proposers may preempt each other.
        let response = std::iter::repeat_with(read).take(10).flatten().next();
        let response = response.unwrap_or_else(|| panic!("n{}: no response about d{decree}", node + 1));
        observed.note(node, decree, true, &response);
    }
}

#[test]
#[ignore = "needs a long run"]
fn soak_hundreds_of_kills_under_load_lose_no_acknowledged_decision() {
    let count = kills();
    let cluster = Cluster::of(3, &CHECKPOINTS_ALL_THE_TIME);
    let report = kill_under_load(
        &cluster,
        &KillPlan {
            seed: seed(),
            count,
            two: 0.2,
            all: 0.1,
        },
    );
    assert_eq!(report.contradictions, [""; 0]);
    assert!(report.kills >= count);
    assert!(report.decisions > 3 * report.kills, "there was load");
    assert!(
        report.checkpoints > report.kills as u64 / 4,
        "kills hit checkpoints as well"
    );
}

#[test]
#[ignore = "needs luck"]
fn soak_the_same_kills_detect_a_planted_durability_bug() {
    let mut cluster = Cluster::of(3, &CHECKPOINTS_ALL_THE_TIME);
    cluster
        .arguments
        .extend(["--bug", "forget-accepted-on-restart"].map(str::to_owned));
    let report = kill_under_load(
        &cluster,
        &KillPlan {
            seed: seed(),
            count: 2000,
            two: 0.3,
            all: 0.5,
        },
    );
    assert!(
        !report.contradictions.is_empty(),
        "after {} kills nothing was found",
        report.kills
    );
}
