//! Chooses how this machine changes clocks: by redirecting the vDSO if it can, and otherwise with libfaketime.

use super::ClockScope;
use super::driver::Driver;
use super::faketime::{self, FaketimeClock, Library};
use super::vdso::{self, Redirection, VdsoClock};
use crate::error::Missing;
use crate::sandbox::{self, SHARED_MEMORY};
use std::ffi::OsStr;
use std::io;
use std::path::Path;
use std::sync::Arc;

/// A tested way to change clocks.
#[derive(Debug)]
pub enum Mechanism {
    Vdso(Redirection),
    /// libfaketime, and the reason why the vDSO is not redirected.
    Faketime(Arc<Library>, String),
}

impl Mechanism {
    /// Chooses and tests the mechanism. The process must have a private mount namespace.
    ///
    /// # Errors
    /// Names the obstacles to both mechanisms, and a remedy.
    pub fn prepare() -> Result<Mechanism, Missing> {
        sandbox::mount_own_shared_memory().map_err(|error| Missing {
            reason: format!("cannot mount a private {SHARED_MEMORY} in the sandbox: {error}"),
            fix: "check the kernel log, or test without clock faults".to_owned(),
        })?;
        if std::env::var_os(faketime::OVERRIDE).is_some() {
            let reason = format!("{} is set", faketime::OVERRIDE);
            return Ok(Mechanism::Faketime(Arc::new(Library::prepare()?), reason));
        }
        let reason = match vdso::prepare() {
            Ok(redirection) => return Ok(Mechanism::Vdso(redirection)),
            Err(error) => format!("the vDSO cannot be redirected: {error}"),
        };
        let library = Library::prepare().map_err(|missing| with_cause(missing, &reason))?;
        Ok(Mechanism::Faketime(Arc::new(library), reason))
    }

    /// The mechanism in words, for a report.
    pub fn description(&self) -> String {
        match self {
            Mechanism::Vdso(_) => "the vDSO, for every program".to_owned(),
            Mechanism::Faketime(library, reason) => format!("{} ({reason})", library.description()),
        }
    }

    /// Checks that the mechanism can change these clocks.
    pub fn check_scope(&self, scope: ClockScope) -> Result<(), Missing> {
        match (self, scope) {
            (Mechanism::Faketime(_, reason), ClockScope::WallAndMonotonic) => {
                let fix = "test it without clock:monotonic-rate";
                Err(with_cause(
                    Missing::new("libfaketime cannot change the monotonic clock", fix),
                    reason,
                ))
            }
            _ => Ok(()),
        }
    }

    /// Checks that the mechanism reaches a program; see [`faketime::check_program`].
    pub fn check_program(&self, argv: &[String], path: &OsStr, image: Option<&Path>) -> Result<(), Missing> {
        match self {
            Mechanism::Vdso(_) => Ok(()),
            Mechanism::Faketime(_, reason) => {
                faketime::check_program(argv, path, image).map_err(|missing| with_cause(missing, reason))
            }
        }
    }

    pub(super) fn driver(
        &self,
        node: &str,
        scope: ClockScope,
        in_image: bool,
    ) -> io::Result<Box<dyn Driver>> {
        Ok(match self {
            Mechanism::Vdso(redirection) => Box::new(VdsoClock::new(node, redirection, scope, in_image)?),
            Mechanism::Faketime(library, _) => Box::new(FaketimeClock::new(Arc::clone(library))?),
        })
    }
}

/// Adds to a problem with libfaketime why the run needs that library.
fn with_cause(missing: Missing, cause: &str) -> Missing {
    let reason = format!(
        "{} (clock faults use libfaketime because {cause})",
        missing.reason
    );
    Missing { reason, ..missing }
}
