//! Progress of a running check, for a progress display in another thread.
//!
//! Progress reporting never influences the check. Objects with few operations are only counted, since they
//! are decided faster than a display could show them.

use crate::Limits;
use std::sync::atomic::{AtomicUsize, Ordering::Relaxed};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

/// Objects with fewer operations are not shown by name.
const OPERATIONS_MIN: usize = 64;

/// Tracks the progress of one check. [`Watch::progress`] can be called from another thread at any time.
#[derive(Debug, Default)]
pub struct Watch {
    objects: AtomicUsize,
    operations: AtomicUsize,
    objects_done: AtomicUsize,
    operations_done: AtomicUsize,
    /// Memory of the running searches in bytes; shared with their [`crate::Budget`].
    pub(crate) held: Arc<AtomicUsize>,
    memory_max: AtomicUsize,
    running: Mutex<Vec<(String, Instant)>>,
}

/// Progress of a check.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Progress {
    /// Number of objects; 0 until it is known.
    pub objects: usize,
    /// Number of operations of all objects.
    pub operations: usize,
    /// Number of objects that are decided or have reached a limit.
    pub objects_done: usize,
    /// Number of operations of these objects.
    pub operations_done: usize,
    /// Memory of the running searches, in bytes.
    pub held_bytes: usize,
    /// Memory limit in bytes, if there is one.
    pub memory_max_bytes: Option<usize>,
    /// Name of the object that has been searched for the longest time, and that time.
    pub hardest: Option<(String, Duration)>,
}

impl Watch {
    /// Returns the current progress.
    pub fn progress(&self) -> Progress {
        let limit = self.memory_max.load(Relaxed);
        let running = self.running();
        let hardest = running.iter().min_by_key(|(_, since)| *since);
        let (objects, operations) = (self.objects.load(Relaxed), self.operations.load(Relaxed));
        Progress {
            objects,
            operations,
            // An object that competed for memory is searched twice.
            objects_done: self.objects_done.load(Relaxed).min(objects),
            operations_done: self.operations_done.load(Relaxed).min(operations),
            held_bytes: self.held.load(Relaxed),
            memory_max_bytes: (limit > 0).then_some(limit),
            hardest: hardest.map(|(name, since)| (name.clone(), since.elapsed())),
        }
    }

    /// Resets the progress at the start of a check.
    pub(crate) fn begin(&self, objects: usize, operations: usize, limits: &Limits) {
        self.objects_done.store(0, Relaxed);
        self.operations_done.store(0, Relaxed);
        self.operations.store(operations, Relaxed);
        self.objects.store(objects, Relaxed);
        self.memory_max.store(limits.memory_bytes.unwrap_or(0), Relaxed);
    }

    /// Runs the check of one object and counts it.
    pub(crate) fn during<T>(
        &self,
        name: impl FnOnce() -> String,
        operations: usize,
        check: impl FnOnce() -> T,
    ) -> T {
        let shown = (operations >= OPERATIONS_MIN).then(|| (name(), Instant::now()));
        if let Some(shown) = &shown {
            self.running().push(shown.clone());
        }
        let result = check();
        if let Some(shown) = &shown {
            let mut running = self.running();
            if let Some(index) = running.iter().position(|entry| entry == shown) {
                running.swap_remove(index);
            }
        }
        self.operations_done.fetch_add(operations, Relaxed);
        self.objects_done.fetch_add(1, Relaxed);
        result
    }

    fn running(&self) -> MutexGuard<'_, Vec<(String, Instant)>> {
        self.running
            .lock()
            .expect("no code panics while it holds this lock")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_longest_running_object_is_named_and_finished_ones_are_counted() {
        let watch = Watch::default();
        assert_eq!(watch.progress(), Progress::default());
        let limits = Limits {
            time: None,
            memory_bytes: Some(100),
        };
        watch.begin(3, 155, &limits);
        let named = |name: &'static str| move || name.to_owned();
        watch.during(named("small"), 5, || {
            assert_eq!(watch.progress().hardest, None, "small objects are not named");
        });
        watch.during(named("x"), 70, || {
            std::thread::sleep(Duration::from_millis(2));
            watch.during(named("y"), 80, || {
                watch.held.fetch_add(60, Relaxed);
                let progress = watch.progress();
                let (name, lasted) = progress.hardest.unwrap();
                assert!(name == "x" && lasted >= Duration::from_millis(2));
                assert_eq!((progress.objects, progress.objects_done), (3, 1));
                assert_eq!((progress.held_bytes, progress.memory_max_bytes), (60, Some(100)));
            });
        });
        let progress = watch.progress();
        assert_eq!(
            (progress.objects_done, progress.operations_done),
            (3, progress.operations)
        );
        assert_eq!(progress.hardest, None);
    }
}
