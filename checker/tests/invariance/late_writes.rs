//! Sequential consistency of long histories in which the writes of some clients take effect very late.

use checker::{Consistency, Model, Settings, Verdict};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use serde_json::json;

const CLIENTS: usize = 10;

/// The operations form one legal order on a register. Real time only keeps the order of each client.
fn history(seed: u64, operations: u64) -> String {
    let mut rng = ChaCha8Rng::seed_from_u64(seed);
    let leads: [u64; CLIENTS] = std::array::from_fn(|_| rng.random_range(0..300));
    let mut current = None;
    let mut record = |number: u64| {
        let (client, is_write) = (rng.random_range(0..CLIENTS), rng.random_bool(0.5));
        current = if is_write { Some(number) } else { current };
        let start = 2 * (300 + number - leads[client]);
        let op = if is_write { "write" } else { "read" };
        json!({"client": client, "op": op, "value": current, "start": start, "end": start + 1}).to_string()
            + "\n"
    };
    (0..operations).map(&mut record).collect()
}

#[test]
fn unique_values_lead_the_search_to_the_order() {
    let history = history::read_bytes(history(1, 600).as_bytes()).unwrap();
    let settings = Settings {
        consistency: Consistency::Sequential,
        ..Settings::default()
    };
    let analysis = Model::CasRegister.check(&history, &settings).unwrap();
    assert_eq!(analysis.verdict, Verdict::Valid);
    assert_eq!(analysis.stats.algorithm, "search in process order");
}
