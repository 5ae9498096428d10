//! The entries of open directories, as of the last read from the start.

use crate::lock;
use crate::volume::DirEntry;
use std::collections::HashMap;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

/// Open directories by handle.
#[derive(Debug, Default)]
pub struct Listings {
    open: Mutex<HashMap<u64, Arc<Vec<DirEntry>>>>,
    opened: AtomicU64,
}

impl Listings {
    /// Opens a directory with these entries. Returns its handle.
    pub fn open(&self, listing: Vec<DirEntry>) -> u64 {
        let handle = self.opened.fetch_add(1, Ordering::Relaxed);
        self.replace(handle, listing);
        handle
    }

    /// The entries of an open directory.
    pub fn get(&self, handle: u64) -> Option<Arc<Vec<DirEntry>>> {
        lock(&self.open).get(&handle).cloned()
    }

    /// Replaces the entries of an open directory.
    pub fn replace(&self, handle: u64, listing: Vec<DirEntry>) -> Arc<Vec<DirEntry>> {
        let listing = Arc::new(listing);
        lock(&self.open).insert(handle, Arc::clone(&listing));
        listing
    }

    pub fn close(&self, handle: u64) {
        lock(&self.open).remove(&handle);
    }
}
