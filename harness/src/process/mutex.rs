//! Locking of mutexes.

use std::sync::{Mutex, MutexGuard};

/// Locks a mutex. The harness holds its locks only for short steps that cannot fail.
pub fn lock<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().expect("no code panics while it holds this lock")
}
