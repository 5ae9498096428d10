//! Times the cases of a benchmark.

use std::hint::black_box;
use std::time::{Duration, Instant};

const SAMPLES: usize = 11;
/// A sample repeats short work for at least this long, so that reading the clock does not count.
const SAMPLE_TIME: Duration = Duration::from_millis(100);

/// Prints the median, least and greatest time of `work`. The arguments of `cargo bench` select cases by a part
/// of their name.
pub fn measure<T>(name: &str, mut work: impl FnMut() -> T) {
    let filters: Vec<String> = std::env::args()
        .skip(1)
        .filter(|it| !it.starts_with('-'))
        .collect();
    if !filters.is_empty() && !filters.iter().any(|filter| name.contains(filter)) {
        return;
    }
    let mut sample = |repetitions: u32| {
        let start = Instant::now();
        (0..repetitions).for_each(|_| drop(black_box(work())));
        start.elapsed()
    };
    let mut repetitions = 1;
    while repetitions < 1 << 30 && sample(repetitions) < SAMPLE_TIME {
        repetitions *= 2;
    }
    let mut times: [Duration; SAMPLES] = std::array::from_fn(|_| sample(repetitions) / repetitions);
    times.sort();
    let (median, least, greatest) = (times[SAMPLES / 2], times[0], times[SAMPLES - 1]);
    println!("{name:32} {median:>10.2?}   ({least:.2?} to {greatest:.2?})");
}
