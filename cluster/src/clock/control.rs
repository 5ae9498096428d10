//! The control file of a clock. It is replaced atomically and monitored for reads.

use super::probe;
use super::setting::Setting;
use super::watcher::ClockReadWatcher;
use crate::error::{Error, failure};
use crate::sandbox::SHARED_MEMORY;
use crate::threads::lock;
use std::fs;
use std::io;
use std::path::Path;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Mutex, MutexGuard};

/// Name of the control file in its directory.
pub const FILE_NAME: &str = "offset";

/// The control file of a clock, and its content.
#[derive(Debug)]
pub struct Control {
    pub node: String,
    /// Prefix of the clock's files in shared memory.
    pub name: String,
    pub file: String,
    anchor_ns: i128,
    pub watcher: ClockReadWatcher,
    state: Mutex<State>,
}

/// The current setting, and whether the node has read it.
#[derive(Debug)]
pub struct State {
    pub setting: Setting,
    rate_was_set: bool,
    node_read_clock: bool,
}

impl Control {
    /// Creates the control file, set to the true time. The file is in shared memory, so that reading the
    /// clock never waits for a disk.
    pub fn new(node: &str, anchor_ns: i128) -> io::Result<Control> {
        static CLOCKS: AtomicU64 = AtomicU64::new(1);
        let name = format!("harness_{}", CLOCKS.fetch_add(1, Ordering::Relaxed));
        let dir = Path::new(SHARED_MEMORY).join(&name);
        fs::create_dir(&dir)?;
        let file = format!("{SHARED_MEMORY}/{name}/{FILE_NAME}");
        fs::write(&file, Setting::TRUE.line(0, false))?;
        Ok(Control {
            node: node.to_owned(),
            name,
            file,
            anchor_ns,
            watcher: ClockReadWatcher::watch(&dir, FILE_NAME)?,
            state: Mutex::new(State {
                setting: Setting::TRUE,
                rate_was_set: false,
                node_read_clock: false,
            }),
        })
    }

    /// Whether the node has read the file since the fault began.
    pub fn node_read_clock(&self) -> bool {
        self.update_reads(&mut self.lock())
    }

    /// Replaces the setting. Earlier reads by the node still count only if `is_same_fault`, as for a jump of
    /// a strobe.
    pub fn change(
        &self,
        is_same_fault: bool,
        next: impl FnOnce(Setting, i128) -> Setting,
    ) -> Result<(), Error> {
        let mut state = self.lock();
        let after = next(state.setting, probe::now_ns());
        let rate_was_set = state.rate_was_set || !after.has_true_rate();
        let new = format!("{}.new", self.file);
        fs::write(&new, after.line(self.anchor_ns, rate_was_set))
            .and_then(|()| fs::rename(&new, &self.file))
            .map_err(self.write_error())?;
        let was_read = self.update_reads(&mut state);
        *state = State {
            setting: after,
            rate_was_set,
            node_read_clock: was_read && is_same_fault,
        };
        Ok(())
    }

    fn update_reads(&self, state: &mut State) -> bool {
        state.node_read_clock |= self.watcher.was_read();
        state.node_read_clock
    }

    /// Returns a function that adds the node and file name to a write error.
    pub fn write_error(&self) -> impl FnOnce(io::Error) -> Error {
        move |source| failure!("cannot set the clock of {}: {}: {source}", self.node, self.file)
    }

    pub fn lock(&self) -> MutexGuard<'_, State> {
        lock(&self.state)
    }
}
