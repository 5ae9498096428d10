//! Changes the wall clock through libfaketime, on machines that cannot redirect the vDSO.
//!
//! libfaketime reads a control file whenever the node asks for the time of day. The file is replaced
//! atomically. While the rate is not 1, libfaketime also scales sleeps and timeouts.
//!
//! Read next: `library` for the setup and self-test, `compatibility` for the programs that libfaketime cannot
//! affect.

mod compatibility;
mod discovery;
mod library;
mod watcher;

pub use discovery::OVERRIDE;
pub use library::Library;

use super::driver::{ClockDirectory, Driver};
use super::probe::{self, Sample};
use crate::clock_setting::Setting;
use crate::error::{Error, Missing};
use crate::threads::lock;
use compatibility::Programs;
use descriptor::{CommandLine, SharedDirectory};
use std::ffi::OsStr;
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::{fs, io};
use watcher::ClockReadWatcher;

const CONTROL_FILE: &str = "offset";

/// Where programs in a container image find libfaketime and the control file.
const LIBRARY_IN_IMAGE: &str = "/harness-clock/library";
const CONTROL_IN_IMAGE: &str = "/harness-clock/control";

/// Checks that libfaketime is installed, and can be loaded into the program in `argv`, or into the interpreter of
/// a script. The program is searched in `path`, inside the unpacked `image` if there is one.
///
/// # Errors
/// Names the program, the reason and the remedy.
pub fn check_program(argv: &[String], path: &OsStr, image: Option<&Path>) -> Result<(), Missing> {
    let (_, traits) = discovery::find_library(std::env::var_os(OVERRIDE).as_deref())?;
    compatibility::check_program(argv, Programs { path, image }, &traits)
}

/// The control file of one node.
#[derive(Debug)]
pub struct FaketimeClock {
    library: Arc<Library>,
    directory: ClockDirectory,
    file: String,
    watcher: ClockReadWatcher,
    /// The setting in the file, and whether its rate has ever been wrong.
    state: Mutex<(Setting, bool)>,
}

impl FaketimeClock {
    pub fn new(library: Arc<Library>) -> io::Result<FaketimeClock> {
        let directory = ClockDirectory::create()?;
        let file = format!("{}/{CONTROL_FILE}", directory.path);
        fs::write(&file, Setting::TRUE.line(0, false))?;
        Ok(FaketimeClock {
            library,
            watcher: ClockReadWatcher::watch(Path::new(&directory.path), CONTROL_FILE)?,
            directory,
            file,
            state: Mutex::new((Setting::TRUE, false)),
        })
    }
}

impl Driver for FaketimeClock {
    fn change(&self, wall: &dyn Fn(Setting, i128) -> Setting, _: u64) -> io::Result<()> {
        let mut state = lock(&self.state);
        let setting = wall(state.0, probe::now_ns());
        let rate_was_set = state.1 || !setting.has_true_rate();
        let new = format!("{}.new", self.file);
        fs::write(&new, setting.line(self.library.anchor_ns(), rate_was_set))?;
        fs::rename(&new, &self.file)?;
        *state = (setting, rate_was_set);
        Ok(())
    }

    fn setting(&self) -> Setting {
        lock(&self.state).0
    }

    fn was_read(&self) -> bool {
        self.watcher.was_read()
    }

    fn sample(&self) -> Result<Sample, Error> {
        self.library
            .sample(&self.file, &format!("{}_probe", self.directory.name))
    }

    fn adapt_command(&self, command: &mut CommandLine, image: Option<&Path>) -> Result<(), Missing> {
        self.library.check_command(command, image)?;
        let name = &self.directory.name;
        let variables = if command.inherits {
            self.library.environment(&self.file, name, command)
        } else {
            let (_, library) = self.library.moved_to(LIBRARY_IN_IMAGE);
            let control = format!("{CONTROL_IN_IMAGE}/{CONTROL_FILE}");
            Library::environment_with(&library, &control, name, command, image)
        };
        command.env.extend(variables);
        Ok(())
    }

    fn directories(&self) -> Vec<SharedDirectory> {
        let (library, _) = self.library.moved_to(LIBRARY_IN_IMAGE);
        vec![
            SharedDirectory::read_only(library, LIBRARY_IN_IMAGE),
            SharedDirectory::read_only(&self.directory.path, CONTROL_IN_IMAGE),
        ]
    }

    fn prepare_start(&self, shared_memory: &Path) -> io::Result<()> {
        self.library
            .write_shared_files(shared_memory, &self.directory.name)
    }
}
