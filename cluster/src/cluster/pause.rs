//! Pausing and resuming a node.

use super::lifecycle::{Event, Phase};
use super::{Paused, Resumed, Shared};
use crate::error::{Context, Error, failure};
use std::sync::Arc;
use std::time::Instant;

impl Shared {
    /// Stops every process of a node.
    pub(super) async fn pause(&self, index: usize) -> Result<Paused, Error> {
        let node = &self.nodes[index];
        let name = &node.name;
        let _signals = node.signal_lock.lock().await;
        let process = node
            .lock()
            .apply(Event::Pause)
            .map_err(|state| failure!("cannot pause {name}: it is {state}, not up"))?;
        let begin = Instant::now();
        let result = process.pause().await;
        let took = begin.elapsed();
        let mut lifecycle = node.lock();
        match result {
            // The phase differs if the node was killed meanwhile.
            Ok(counted) if lifecycle.is_current(&process) && lifecycle.phase == Phase::Paused => Ok(Paused {
                pid: process.pid(),
                took,
                processes: counted.processes,
                threads: counted.threads,
            }),
            Err(reason) if lifecycle.is_current(&process) && lifecycle.apply(Event::Resume).is_ok() => {
                Err(failure!("cannot pause {name}: {reason}"))
            }
            _ => Err(failure!("cannot pause {name}: it ended first")),
        }
    }

    /// Resumes every process of a paused node.
    pub(super) async fn resume(&self, index: usize) -> Result<Resumed, Error> {
        let node = &self.nodes[index];
        let name = &node.name;
        let _signals = node.signal_lock.lock().await;
        let process = {
            let lifecycle = node.lock();
            let state = lifecycle.phase.state();
            // The phase changes only after the kernel has confirmed that the node runs.
            match (lifecycle.phase.next(Event::Resume), &lifecycle.process) {
                (Some(_), Some(process)) => Arc::clone(process),
                _ => return Err(failure!("cannot resume {name}: it is {state}, not paused")),
            }
        };
        let begin = Instant::now();
        let result = process.resume().await;
        let took = begin.elapsed();
        let mut lifecycle = node.lock();
        if !lifecycle.is_current(&process) {
            return Err(failure!("cannot resume {name}: it ended first"));
        }
        let counted = result.context(format_args!("cannot resume {name}"))?;
        if lifecycle.apply(Event::Resume).is_err() {
            // The node was killed meanwhile.
            return Err(failure!("cannot resume {name}: it ended first"));
        }
        Ok(Resumed {
            pid: process.pid(),
            took,
            processes: counted.processes,
        })
    }
}
