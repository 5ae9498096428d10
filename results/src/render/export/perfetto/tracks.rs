//! Assigns slices to trace threads so that the slices of one thread never overlap.
//!
//! Perfetto draws overlapping slices incorrectly or not at all. Faults of one kind may overlap, and so may
//! the operations of one logical process if a file has wrong times. Overlapping slices go to additional
//! threads with the same name.

use super::write::Trace;
use std::collections::HashMap;
use std::io::{self, Write};

/// Maximum number of threads with the same name.
const LANES_MAX: usize = 64;
/// The first thread id. A thread whose id equals its process id has a special meaning, so thread ids start
/// above all process ids.
const FIRST_TID: u32 = 10_000;

#[derive(Default)]
pub struct Tracks {
    /// Lanes by process id and thread name.
    lanes: HashMap<(u32, String), Vec<Lane>>,
    threads: u32,
    /// Number of slices omitted because no thread was free.
    pub left_out: usize,
}

struct Lane {
    tid: u32,
    /// End of the lane's last slice.
    busy_until_ns: u64,
}

impl<W: Write> Trace<'_, W> {
    /// Reserves a thread with this name for a slice. Returns `None` if all `LANES_MAX` such threads are busy.
    pub fn reserve(
        &mut self,
        pid: u32,
        name: &str,
        sort: i64,
        (start_ns, end_ns): (u64, u64),
    ) -> io::Result<Option<u32>> {
        let tracks = &mut self.tracks;
        let lanes = tracks.lanes.entry((pid, name.to_owned())).or_default();
        if let Some(lane) = lanes.iter_mut().find(|lane| lane.busy_until_ns <= start_ns) {
            lane.busy_until_ns = end_ns;
            return Ok(Some(lane.tid));
        }
        if lanes.len() == LANES_MAX {
            tracks.left_out += 1;
            return Ok(None);
        }
        let tid = FIRST_TID + tracks.threads;
        tracks.threads += 1;
        lanes.push(Lane {
            tid,
            busy_until_ns: end_ns,
        });
        self.thread((pid, tid), name, sort)?;
        Ok(Some(tid))
    }
}
