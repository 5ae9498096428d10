//! The page of shared memory that holds the clocks of a node.
//!
//! The node's programs map the page, and `code.s` reads it. The harness and the tracer use it as a file,
//! because a node could truncate it.
//!
//! | offset | content |
//! |---|---|
//! | 0 | a sequence number, which is odd during a change |
//! | 8 | the true time and the size of the wall clock's last jump back |
//! | 24 | four words for each clock ID: the clock to read or -1, `since_ns`, `offset_ns`, `per_mille` - 1000 |
//! | 512 | one byte for each clock ID: whether a program has read the clock |
//!
//! The writer reads the true time while the sequence number is odd, and a reader starts again if the number
//! changes. So no reader applies an old rate to a later time, and the monotonic clock never goes back.

use crate::clock::ClockScope;
use crate::clock::setting::{NS, Setting};
use nix::time::{ClockId, clock_gettime};
use std::fs::{File, Permissions};
use std::io;
use std::os::unix::fs::{FileExt, PermissionsExt};
use std::path::Path;

/// The IDs of the two main clocks.
pub const WALL: usize = 0;
pub const MONOTONIC: usize = 1;

/// For each clock ID, the clock that is read instead. A coarse clock lags, so it would go back when the rate
/// changes. Clocks of processor time stay true.
const SOURCES: [Option<usize>; CLOCKS] = [
    Some(WALL),
    Some(MONOTONIC),
    None,
    None,
    Some(RAW),
    Some(WALL),
    Some(MONOTONIC),
    Some(BOOT),
    Some(WALL),
    Some(BOOT),
    None,
    Some(TAI),
];
const CLOCKS: usize = 12;
const RAW: usize = 4;
const BOOT: usize = 7;
const TAI: usize = 11;

const HEADER_WORDS: usize = 3;
const WORDS: usize = HEADER_WORDS + 4 * CLOCKS;
const READ_FLAGS: u64 = 512;

/// How often the tracer tries to read a page that is being changed, before it gives up.
const TRIES_MAX: usize = 1_000_000;

/// The IDs of the clocks that faults can change.
pub fn clocks_in(scope: ClockScope) -> impl Iterator<Item = usize> {
    let is_in_scope = move |source| is_wall(source) || scope == ClockScope::WallAndMonotonic;
    (0..CLOCKS).filter(move |clock| SOURCES[*clock].is_some_and(is_in_scope))
}

fn is_wall(source: usize) -> bool {
    matches!(source, WALL | TAI)
}

/// The true time of one of the clocks in [`SOURCES`].
pub fn true_ns(clock: usize) -> i128 {
    let time = clock_gettime(ClockId::from_raw(clock as i32)).expect("Linux has this clock");
    i128::from(time.tv_sec()) * NS + i128::from(time.tv_nsec())
}

/// The harness's side of the page.
#[derive(Debug)]
pub struct PageWriter {
    file: File,
    scope: ClockScope,
    sequence: u64,
    jump_back: JumpBack,
    /// Indexed by source.
    settings: [Setting; CLOCKS],
}

/// A jump of the wall clock into the past.
#[derive(Debug, Clone, Copy, Default)]
pub struct JumpBack {
    /// The true time of the jump.
    pub at_ns: i128,
    pub size_ns: i128,
}

impl PageWriter {
    /// Creates a page that shows the true time, for programs of any user.
    pub fn create(path: &Path, scope: ClockScope) -> io::Result<PageWriter> {
        let file = File::create_new(path)?;
        file.set_len(4096)?;
        file.set_permissions(Permissions::from_mode(0o666))?;
        let mut page = PageWriter {
            file,
            scope,
            sequence: 0,
            jump_back: JumpBack::default(),
            settings: [Setting::TRUE; CLOCKS],
        };
        page.change(&|setting, _| setting, 1000)?;
        Ok(page)
    }

    pub fn wall(&self) -> Setting {
        self.settings[WALL]
    }

    /// See `Driver::change`.
    pub fn change(
        &mut self,
        wall: &dyn Fn(Setting, i128) -> Setting,
        monotonic_per_mille: u64,
    ) -> io::Result<()> {
        self.file.write_all_at(&(self.sequence + 1).to_ne_bytes(), 0)?;
        self.sequence += 2;
        for source in [WALL, TAI, MONOTONIC, RAW, BOOT] {
            let (before, now_ns) = (self.settings[source], true_ns(source));
            let after = match is_wall(source) {
                true => wall(before, now_ns),
                false => before.at_rate(monotonic_per_mille, now_ns),
            };
            let size_ns = before.offset_at(now_ns) - after.offset_at(now_ns);
            if source == WALL && size_ns > 0 {
                self.jump_back = JumpBack {
                    at_ns: now_ns,
                    size_ns,
                };
            }
            self.settings[source] = after;
        }
        let mut entries = [[-1, 0, 0, 0]; CLOCKS];
        for clock in clocks_in(self.scope) {
            let source = SOURCES[clock].expect("the clock is in scope");
            let setting = self.settings[source];
            let drift = i128::from(setting.per_mille) - 1000;
            entries[clock] = [source as i128, setting.since_ns, setting.offset_ns, drift];
        }
        let words = [self.jump_back.at_ns, self.jump_back.size_ns].into_iter();
        let words = words.chain(entries.into_iter().flatten());
        let bytes: Vec<u8> = words.flat_map(|word| (word as i64).to_ne_bytes()).collect();
        let written = self.file.write_all_at(&bytes, 8);
        // Also after an error, because the node waits while the number is odd.
        self.file.write_all_at(&self.sequence.to_ne_bytes(), 0)?;
        written
    }

    /// Whether a program has read a wall clock, or a monotonic clock with a wrong rate, since the last call.
    pub fn was_read(&self) -> bool {
        let mut flags = [0; CLOCKS];
        if self.file.read_exact_at(&mut flags, READ_FLAGS).is_err() {
            return false;
        }
        // After an error, the same reads are reported again.
        let _ = self.file.write_all_at(&[0; CLOCKS], READ_FLAGS);
        let counts = |source| is_wall(source) || !self.settings[source].has_true_rate();
        (0..CLOCKS).any(|clock| flags[clock] != 0 && SOURCES[clock].is_some_and(counts))
    }
}

/// The tracer's side of the page. It does not allocate.
pub struct PageReader(pub File);

/// The state of one clock at one moment.
#[derive(Debug, Clone, Copy)]
pub struct Snapshot {
    pub true_ns: i128,
    pub setting: Setting,
    /// Always zero for a monotonic clock.
    pub jump_back: JumpBack,
}

impl Snapshot {
    /// The time that the node sees.
    pub fn shown_ns(&self) -> i128 {
        self.true_ns + self.setting.offset_at(self.true_ns)
    }
}

impl PageReader {
    /// `None` if faults do not change this clock, or a node has damaged the page.
    pub fn snapshot(&self, clock: usize) -> Option<Snapshot> {
        let source = (*SOURCES.get(clock)?)?;
        let (mut page, mut sequence) = ([[0; 8]; WORDS], [0; 8]);
        for _ in 0..TRIES_MAX {
            self.0.read_exact_at(page.as_flattened_mut(), 0).ok()?;
            let true_ns = true_ns(source);
            self.0.read_exact_at(&mut sequence, 0).ok()?;
            if page[0] != sequence || u64::from_ne_bytes(sequence) % 2 == 1 {
                std::thread::yield_now();
                continue;
            }
            let word = |index: usize| i128::from(i64::from_ne_bytes(page[index]));
            let entry = HEADER_WORDS + 4 * clock;
            let setting = Setting {
                since_ns: word(entry + 1),
                offset_ns: word(entry + 2),
                per_mille: u16::try_from(word(entry + 3) + 1000).ok()?.into(),
            };
            let jump_back = JumpBack {
                at_ns: word(1),
                size_ns: if source == WALL { word(2) } else { 0 },
            };
            return (word(entry) >= 0 && setting.per_mille > 0).then_some(Snapshot {
                true_ns,
                setting,
                jump_back,
            });
        }
        None
    }

    /// Records that a program has read the clock.
    pub fn mark_read(&self, clock: usize) {
        // An error only understates the effect of a fault.
        let _ = self.0.write_all_at(&[1], READ_FLAGS + clock as u64);
    }
}
