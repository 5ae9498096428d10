//! Load average of the machine during a run.

use crate::process::mutex::lock;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use tokio::task::JoinHandle;

const SAMPLE_INTERVAL: Duration = Duration::from_secs(1);

/// Samples the load average until it is stopped.
pub struct LoadMonitor {
    highest: Arc<Mutex<Option<f64>>>,
    samples: JoinHandle<()>,
}

impl LoadMonitor {
    /// Starts to sample. Must be called within a runtime.
    pub fn start() -> LoadMonitor {
        let highest = Arc::new(Mutex::new(None));
        let shared = Arc::clone(&highest);
        let samples = tokio::spawn(async move {
            let mut interval = tokio::time::interval(SAMPLE_INTERVAL);
            loop {
                interval.tick().await;
                add_sample(&shared, load_average());
            }
        });
        LoadMonitor { highest, samples }
    }

    /// Returns the highest one-minute average, or `None` if the machine does not report it.
    pub fn stop(self) -> Option<f64> {
        self.samples.abort();
        add_sample(&self.highest, load_average());
        *lock(&self.highest)
    }
}

fn add_sample(highest: &Mutex<Option<f64>>, sample: Option<f64>) {
    let mut highest = lock(highest);
    *highest = highest.into_iter().chain(sample).reduce(f64::max);
}

fn load_average() -> Option<f64> {
    Some(nix::sys::sysinfo::sysinfo().ok()?.load_average().0)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_highest_sample_is_kept_and_missing_ones_are_ignored() {
        let highest = Mutex::new(None);
        add_sample(&highest, None);
        assert_eq!(*highest.lock().unwrap(), None);
        for sample in [Some(2.5), None, Some(0.75), None] {
            add_sample(&highest, sample);
        }
        assert_eq!(*highest.lock().unwrap(), Some(2.5));
    }
}
