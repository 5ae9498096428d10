//! Clock faults for running nodes: offset, jump, strobe and rate.
//!
//! libfaketime reads a control file whenever the node asks for the time of day. The file is replaced
//! atomically. The monotonic clock is unaffected, as on a real machine. While the rate is not 1, libfaketime
//! also scales sleeps and timeouts, as a crystal with the wrong frequency would.
//!
//! Two observations confirm that a fault took effect. A probe program in the node's environment measures the
//! clock's offset ([`Clock::measure`]), and the kernel reports whether the node has read the clock at all
//! ([`ClockReading::node_read_clock`]).
//!
//! Read next: `setting` for the arithmetic, `library` for the setup and self-test of libfaketime,
//! `compatibility` for the programs that libfaketime cannot affect, `strobe` for a clock that jumps back and
//! forth.

mod compatibility;
mod control;
mod discovery;
mod library;
mod probe;
mod setting;
mod strobe;
mod watcher;

pub(crate) use library::Library;

use crate::error::{Context, Error, Missing};
use crate::threads::{lock, run_blocking};
use compatibility::Programs;
use control::Control;
use descriptor::{CommandLine, SharedDirectory};
use history::fault::ClockEffect;
use setting::Setting;
use std::collections::BTreeMap;
use std::io;
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::time::Duration;
use strobe::Strobe;

const NS_IN_MS: i128 = 1_000_000;

/// Where programs in a container image find libfaketime and the control file.
const LIBRARY_IN_IMAGE: &str = "/harness-clock/library";
const CONTROL_IN_IMAGE: &str = "/harness-clock/control";

/// A measurement of a clock's offset.
#[derive(Debug, Clone, Copy, PartialEq, Eq, serde::Serialize, serde::Deserialize)]
pub struct ClockReading {
    /// Offset from the true time in nanoseconds, as seen by a program in the node's environment.
    pub offset_ns: i64,
    /// Maximum error of the offset in either direction: half the run time of the probe program, on the node's
    /// clock.
    pub uncertainty_ns: i64,
    /// The offset that was set.
    pub expected_ns: i64,
    /// Whether a process of the node has read the clock since the last change. A clock fault has no effect on
    /// a node that never reads its clock.
    pub node_read_clock: bool,
}

impl ClockReading {
    /// Whether the measured offset matches the expected offset, within the measurement error. Rarely useful
    /// during a strobe, because the clock may have jumped since the measurement.
    pub fn as_expected(&self) -> bool {
        (self.offset_ns - self.expected_ns).abs() <= self.uncertainty_ns + NS_IN_MS as i64
    }
}

/// Checks that the clock of a program can be changed: libfaketime is installed, and can be loaded
/// into the program. `argv` is the program and its arguments. For a script, its interpreter is
/// checked.
///
/// # Errors
/// Names the program, the reason and the remedy.
pub fn check_program(argv: &[String]) -> Result<(), Missing> {
    let path = std::env::var_os("PATH").unwrap_or_default();
    check(argv, Programs::on(&path))
}

/// Like [`check_program`], for a program in an unpacked container image. `path` is the image's `PATH`.
///
/// # Errors
/// Names the program, the reason and the remedy.
pub fn check_program_in_image(argv: &[String], path: &str, image: &Path) -> Result<(), Missing> {
    let programs = Programs {
        path: path.as_ref(),
        image: Some(image),
    };
    check(argv, programs)
}

fn check(argv: &[String], programs: Programs<'_>) -> Result<(), Missing> {
    let (_, traits) = discovery::find_library(std::env::var_os(discovery::OVERRIDE).as_deref())?;
    compatibility::check_program(argv, programs, &traits)
}

/// Builds the error that adjustable clocks are unavailable.
pub(crate) fn unavailable(missing: Missing) -> Error {
    Error::lacking("give the nodes adjustable clocks", missing)
}

/// The clock of one node. Dropping it ends a strobe but keeps the offset.
#[derive(Debug)]
pub struct Clock {
    control: Arc<Control>,
    library: Arc<Library>,
    strobe: Mutex<Option<Strobe>>,
}

impl Clock {
    /// Creates a clock that shows the true time.
    pub(crate) fn new(node: &str, library: Arc<Library>) -> io::Result<Clock> {
        Ok(Clock {
            control: Arc::new(Control::new(node, library.anchor_ns())?),
            library,
            strobe: Mutex::new(None),
        })
    }

    /// Checks that libfaketime can intercept the program of a command.
    pub(crate) fn check_command(&self, command: &CommandLine, image: Option<&Path>) -> Result<(), Missing> {
        self.library.check_command(command, image)
    }

    /// Environment variables that make a program of the node use this clock. `image` is the root file system
    /// of the node's container image.
    pub(crate) fn environment(
        &self,
        command: &CommandLine,
        image: Option<&Path>,
    ) -> BTreeMap<String, String> {
        if command.inherits {
            return self
                .library
                .environment(&self.control.file, &self.control.name, command);
        }
        let (_, library) = self.library.moved_to(LIBRARY_IN_IMAGE);
        let control = format!("{CONTROL_IN_IMAGE}/{}", control::FILE_NAME);
        Library::environment_with(&library, &control, &self.control.name, command, image)
    }

    /// The directories to mount into a container node so that it can use this clock.
    pub(crate) fn directories(&self) -> [SharedDirectory; 2] {
        let (library, _) = self.library.moved_to(LIBRARY_IN_IMAGE);
        let control = Path::new(&self.control.file).parent().unwrap_or(Path::new("/"));
        [
            SharedDirectory::read_only(library, LIBRARY_IN_IMAGE),
            SharedDirectory::read_only(control, CONTROL_IN_IMAGE),
        ]
    }

    /// Prepares the next start of the node. `shared_memory` is the node's `/dev/shm`.
    pub(crate) fn prepare_start(&self, shared_memory: &Path) -> io::Result<()> {
        self.library.write_shared_files(shared_memory, &self.control.name)
    }

    /// Applies a fault, replacing the previous fault. An offset is relative to the true time; a rate change
    /// starts from the time that the clock currently shows. Returns the number of jumps of the previous
    /// strobe, or 0 if there was none.
    ///
    /// # Errors
    /// When the control file cannot be replaced.
    pub fn set(&self, effect: ClockEffect) -> Result<u64, Error> {
        let mut strobe = lock(&self.strobe);
        let jumps = strobe.take().map_or(0, Strobe::stop);
        self.control.change(false, |before, now_ns| match effect {
            ClockEffect::Offset { ms } | ClockEffect::Strobe { ms, .. } => offset(ms),
            ClockEffect::Rate { per_mille } => before.at_rate(per_mille as f64 / 1000.0, now_ns),
        })?;
        if let ClockEffect::Strobe { ms, period_ms } = effect {
            let control = Arc::clone(&self.control);
            let jump = move |is_right: bool| {
                let setting = offset(if is_right { 0 } else { ms });
                control.change(true, |_, _| setting)
            };
            let every = Duration::from_millis(period_ms.max(1));
            let started = Strobe::start(&self.control.node, every, jump);
            *strobe = Some(started.map_err(self.control.write_error())?);
        }
        Ok(jumps)
    }

    /// Measures the clock with a program in the node's environment.
    ///
    /// # Errors
    /// When the program cannot be started or prints no time.
    pub async fn measure(&self) -> Result<ClockReading, Error> {
        let (control, library) = (Arc::clone(&self.control), Arc::clone(&self.library));
        run_blocking(move || measure(&control, &library)).await
    }

    /// Blocking version of [`Clock::measure`].
    pub(crate) fn measure_now(&self) -> Result<ClockReading, Error> {
        measure(&self.control, &self.library)
    }
}

fn measure(control: &Control, library: &Library) -> Result<ClockReading, Error> {
    let node_read_clock = control.node_read_clock();
    let sample = library.sample(&control.file, &format!("{}_probe", control.name));
    // Discard the probe's own read. A simultaneous read by the node is lost too, which only understates the
    // effect.
    control.watcher.was_read();
    let sample = sample.context(format_args!("cannot read the clock of {}", control.node))?;
    let setting = control.lock().setting;
    let expected = setting.offset_at(i128::midpoint(sample.before_ns, sample.after_ns));
    Ok(ClockReading {
        offset_ns: clamp_to_i64(sample.offset_ns()),
        uncertainty_ns: clamp_to_i64(setting.elapsed_on_clock(sample.uncertainty_ns())),
        expected_ns: clamp_to_i64(expected),
        node_read_clock,
    })
}

fn offset(ms: i64) -> Setting {
    Setting::offset(i128::from(ms) * NS_IN_MS)
}

fn clamp_to_i64(ns: i128) -> i64 {
    i64::try_from(ns).unwrap_or(if ns < 0 { i64::MIN } else { i64::MAX })
}
