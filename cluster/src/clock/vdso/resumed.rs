//! A clock that runs on from the time of the virtual clocks, for a node that keeps the data of a stepped round.

use super::virtual_time::{SCOPE, create_page, page_path};
use crate::kernel::trace::Tracing;
use crate::tracer::page::{self, MONOTONIC, PageWriter, VirtualTime};
use crate::tracer::{self, Tracer, Translation};
use crate::tracer::{Redirection, calls};
use std::io;
use std::os::fd::AsRawFd;
use std::path::Path;

/// Dropping the clock kills the programs that use it.
#[derive(Debug)]
pub struct ResumedClock {
    /// The time that the clock would have shown when the true monotonic clock was zero.
    origin: VirtualTime,
    /// Most runs reset the nodes instead, so the tracer starts on demand.
    running: Option<(Tracer, PageWriter)>,
}

impl ResumedClock {
    pub fn new(now: VirtualTime) -> ResumedClock {
        ResumedClock {
            origin: now.shifted(-page::true_ns(MONOTONIC)),
            running: None,
        }
    }

    /// `shared_memory` is the node's private `/dev/shm` in the sandbox.
    pub fn tracing(
        &mut self,
        node: &str,
        shared_memory: Option<&Path>,
        translation: Translation,
    ) -> io::Result<Tracing> {
        if let Some((tracer, _)) = &self.running {
            return Ok(tracer.tracing.clone());
        }
        let mut page = create_page(shared_memory)?;
        page.run_from(&self.origin.shifted(page::true_ns(MONOTONIC)));
        let descriptor = shared_memory.is_none().then(|| page.file().as_raw_fd());
        let redirection = Redirection::new()
            .map_err(io::Error::other)?
            .with_page(&page_path(descriptor));
        let (socket, calls) = (tracer::abstract_socket()?, calls::calls(SCOPE));
        let mut tracer = Tracer::start(
            node,
            page.file(),
            &socket,
            &redirection,
            &calls,
            None,
            translation,
        )?;
        tracer.tracing.descriptors.extend(descriptor);
        Ok(self.running.insert((tracer, page)).0.tracing.clone())
    }
}
