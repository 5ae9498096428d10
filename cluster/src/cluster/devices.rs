//! The disks and clocks of nodes, whether on this machine or on a host.
//!
//! Read next: [`crate::disk`] and [`crate::clock`] for how they work.

use super::{Cluster, Shared, on_host};
use crate::clock::{Clock, ClockReading};
use crate::disk::{Breakpoint, Disk, DiskFaultCounters, DiskFaultId, LossPolicy, Lost, Progress};
use crate::hosts::protocol::{Answer, Call, DeviceCall};
use crate::hosts::{Connection, UNEXPECTED};
use history::fault::{ClockEffect, DiskEffect};
use regex::bytes::Regex;
use std::sync::Arc;

const NO_DISKS: &str = "the nodes of this run have no disks that can fail";
const NO_CLOCKS: &str = "the nodes of this run have no clocks that could be changed";

/// A [`Breakpoint`] on the disk of a node anywhere.
#[derive(Debug)]
pub struct NodeBreakpoint(Place);

#[derive(Debug)]
enum Place {
    Here(Breakpoint),
    OnHost(Arc<Connection>, u64),
}

impl NodeBreakpoint {
    /// Waits until this much progress was made. That never happens if the node's host is lost.
    pub async fn wait_for(&self, progress: Progress) {
        let (host, number) = match &self.0 {
            Place::Here(breakpoint) => return breakpoint.wait_for(progress).await,
            Place::OnHost(host, number) => (host, *number),
        };
        loop {
            let (host, call) = (Arc::clone(host), DeviceCall::AwaitBreakpoint(number, progress));
            match tokio::task::spawn_blocking(move || host.call(Call::Device(call))).await {
                Ok(Ok(Answer::Progress(made))) if made >= progress => return,
                Ok(Ok(_)) => {}
                _ => std::future::pending().await,
            }
        }
    }
}

impl Drop for NodeBreakpoint {
    fn drop(&mut self) {
        if let Place::OnHost(host, number) = &self.0 {
            host.tell(Call::Device(DeviceCall::RemoveBreakpoint(*number)));
        }
    }
}

impl Cluster {
    /// The disk of a node, if it has one on this machine.
    ///
    /// # Panics
    /// If there is no such node.
    pub fn disk(&self, node: &str) -> Option<&Disk> {
        self.node(node).disk.as_deref()
    }

    /// The adjustable clock of a node, if it has one on this machine.
    ///
    /// # Panics
    /// If there is no such node.
    pub fn clock(&self, node: &str) -> Option<&Clock> {
        self.node(node).clock.as_ref()
    }

    /// [`Disk::install`] for a node anywhere.
    ///
    /// # Errors
    /// If the node has no disk, or its host does not answer.
    pub fn install_disk_fault(
        &self,
        node: &str,
        effect: DiskEffect,
        files: Option<&Regex>,
    ) -> Result<DiskFaultId, String> {
        let call = DeviceCall::InstallDiskFault {
            effect,
            files: files.map(Regex::to_string),
        };
        match self.shared.ask_host(node, call)? {
            None => Ok(self.disk(node).ok_or(NO_DISKS)?.install(effect, files.cloned())),
            Some(Answer::DiskFault(id)) => Ok(id),
            Some(_) => Err(UNEXPECTED.to_owned()),
        }
    }

    /// [`Disk::heal`] for a node anywhere.
    ///
    /// # Errors
    /// If the fault is not installed, or the node's host does not answer.
    pub fn heal_disk_fault(&self, node: &str, id: DiskFaultId) -> Result<DiskFaultCounters, String> {
        match self.shared.ask_host(node, DeviceCall::HealDiskFault(id))? {
            None => Ok(self.disk(node).ok_or(NO_DISKS)?.heal(id)?),
            Some(Answer::DiskCounters(counters)) => Ok(counters),
            Some(_) => Err(UNEXPECTED.to_owned()),
        }
    }

    /// [`Disk::breakpoint`] for a node anywhere.
    ///
    /// # Errors
    /// If the node has no disk, or its host does not answer.
    pub fn set_breakpoint(
        &self,
        node: &str,
        then_requests: u32,
        freeze: bool,
    ) -> Result<NodeBreakpoint, String> {
        let call = DeviceCall::SetBreakpoint {
            then_requests,
            freeze,
        };
        let answer = self.shared.ask_host(node, call)?;
        let place = match (answer, on_host::connection(self.network(), node)) {
            (None, _) => Place::Here(self.disk(node).ok_or(NO_DISKS)?.breakpoint(then_requests, freeze)),
            (Some(Answer::Breakpoint(number)), Some(host)) => Place::OnHost(Arc::clone(host), number),
            _ => return Err(UNEXPECTED.to_owned()),
        };
        Ok(NodeBreakpoint(place))
    }

    /// [`Clock::set`] for a node anywhere.
    ///
    /// # Errors
    /// If the node has no clock, it cannot be set, or its host does not answer.
    pub fn set_clock(&self, node: &str, effect: ClockEffect) -> Result<u64, String> {
        match self.shared.ask_host(node, DeviceCall::SetClock(effect))? {
            None => Ok(self.clock(node).ok_or(NO_CLOCKS)?.set(effect)?),
            Some(Answer::Jumps(jumps)) => Ok(jumps),
            Some(_) => Err(UNEXPECTED.to_owned()),
        }
    }

    /// [`Clock::measure`] for a node anywhere. The offset is that from the clock of its machine.
    ///
    /// # Errors
    /// If the node has no clock, it cannot be read, or its host does not answer.
    pub async fn measure_clock(&self, node: &str) -> Result<ClockReading, String> {
        match self.shared.ask_host(node, DeviceCall::MeasureClock)? {
            None => Ok(self.clock(node).ok_or(NO_CLOCKS)?.measure().await?),
            Some(Answer::Reading(reading)) => Ok(reading),
            Some(_) => Err(UNEXPECTED.to_owned()),
        }
    }
}

impl Shared {
    /// [`Disk::cut_power`] for a node anywhere. Blocks.
    pub(super) fn cut_disk_power(&self, index: usize) {
        let node = &self.nodes[index];
        match &node.disk {
            Some(disk) => disk.cut_power(),
            // The loss of power follows, and reports a host that does not answer.
            None => drop(self.ask_host(&node.name, DeviceCall::CutPower)),
        }
    }

    /// [`Disk::lose_power`] for a node anywhere. Blocks.
    pub(super) fn lose_disk_power(&self, index: usize, policy: LossPolicy) -> Result<Lost, String> {
        let node = &self.nodes[index];
        match self.ask_host(&node.name, DeviceCall::LosePower(policy))? {
            None => Ok(node.disk.as_ref().ok_or(NO_DISKS)?.lose_power(policy)?),
            Some(Answer::Lost(lost)) => Ok(lost),
            Some(_) => Err(UNEXPECTED.to_owned()),
        }
    }

    /// Passes a call to the host of a node. `None` if the node is on this machine.
    fn ask_host(&self, node: &str, call: DeviceCall) -> Result<Option<Answer>, String> {
        let answer = on_host::connection(&self.network, node).map(|host| host.call(Call::Device(call)));
        let answer = answer.transpose();
        answer.map_err(|reason| format!("{node}: {}", history::text::visible(&reason, 400)))
    }
}
