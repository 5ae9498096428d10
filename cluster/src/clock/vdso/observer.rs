//! A tracer that changes no clock. It serves the undo log for the programs that run on the true time.

use super::tracer::{self, Tracer};
use super::{Redirection, calls};
use crate::error::Error;
use crate::kernel::trace::Tracing;
use crate::undo::{IfUnsaved, UndoLog};
use std::fs::File;
use std::sync::Arc;

/// Dropping the observer kills the programs that use it.
#[derive(Debug)]
pub struct Observer(Tracer);

impl Observer {
    pub fn start(undo_log: &Arc<UndoLog>) -> Result<Observer, Error> {
        let (no_page, socket) = (File::open("/dev/null")?, tracer::abstract_socket()?);
        let calls = calls::with_file_calls(Vec::new());
        let mut tracer = Tracer::start("hooks", &no_page, &socket, &Redirection::new()?, &calls, None)?;
        tracer.report_to(&undo_log.connect(IfUnsaved::Proceed, None)?)?;
        Ok(Observer(tracer))
    }

    pub fn tracing(&self) -> &Tracing {
        &self.0.tracing
    }
}
