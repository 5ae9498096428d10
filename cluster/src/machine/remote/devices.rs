//! The disk and the clock of a node on another machine, as calls to its agent.

use crate::clock::ClockReading;
use crate::error::{Error, failure};
use crate::hosts::protocol::{Answer, Call, DeviceCall};
use crate::hosts::{Connection, unexpected_response};
use crate::machine::{NodeBreakpoint, NodeClock, NodeDisk};
use crate::threads::run_blocking;
use disk::{Aim, DiskFaultCounters, DiskFaultId, DiskStep, LossPolicy, Lost, Progress, Side};
use futures_util::future::BoxFuture;
use history::fault::{ClockEffect, DiskEffect};
use history::text::visible;
use regex::bytes::Regex;
use std::sync::Arc;

#[derive(Debug, Clone)]
pub struct RemoteDevices(pub Arc<Connection>);

impl RemoteDevices {
    pub fn call(&self, call: DeviceCall) -> Result<Answer, Error> {
        let answer = self.0.call(Call::Device(call));
        answer.map_err(|error| failure!("{}: {}", self.0.node(), visible(&error.to_string(), 400)))
    }

    fn change_clock(&self, call: DeviceCall) -> Result<u64, Error> {
        match self.call(call)? {
            Answer::Jumps(jumps) => Ok(jumps),
            _ => Err(unexpected_response()),
        }
    }

    fn set_breakpoint(&self, call: DeviceCall) -> Result<Box<dyn NodeBreakpoint>, Error> {
        match self.call(call)? {
            Answer::Breakpoint(number) => Ok(Box::new(RemoteBreakpoint {
                devices: self.clone(),
                number,
            })),
            _ => Err(unexpected_response()),
        }
    }
}

impl NodeDisk for RemoteDevices {
    fn install(&self, effect: DiskEffect, files: Option<&Regex>) -> Result<DiskFaultId, Error> {
        let files = files.map(Regex::to_string);
        match self.call(DeviceCall::InstallDiskFault { effect, files })? {
            Answer::DiskFault(id) => Ok(id),
            _ => Err(unexpected_response()),
        }
    }

    fn heal(&self, id: DiskFaultId) -> Result<DiskFaultCounters, Error> {
        match self.call(DeviceCall::HealDiskFault(id))? {
            Answer::DiskCounters(counters) => Ok(counters),
            _ => Err(unexpected_response()),
        }
    }

    fn breakpoint(&self, then_requests: u32, freeze: bool) -> Result<Box<dyn NodeBreakpoint>, Error> {
        self.set_breakpoint(DeviceCall::SetBreakpoint {
            then_requests,
            freeze,
        })
    }

    fn record_steps(&self) -> Result<(), Error> {
        self.call(DeviceCall::RecordSteps).map(drop)
    }

    fn set_recovering(&self, in_recovery: bool) -> Result<(), Error> {
        self.call(DeviceCall::SetRecovering(in_recovery)).map(drop)
    }

    fn steps(&self) -> Result<Vec<(DiskStep, u64)>, Error> {
        match self.call(DeviceCall::ListSteps)? {
            Answer::Steps(steps) => Ok(steps),
            _ => Err(unexpected_response()),
        }
    }

    fn aim(&self, aim: Aim) -> Result<Box<dyn NodeBreakpoint>, Error> {
        self.set_breakpoint(DeviceCall::Aim(aim))
    }

    fn cut_power(&self) -> Result<(), Error> {
        self.call(DeviceCall::CutPower).map(drop)
    }

    fn lose_power(&self, policy: LossPolicy) -> Result<Lost, Error> {
        match self.call(DeviceCall::LosePower(policy))? {
            Answer::Lost(lost) => Ok(lost),
            _ => Err(unexpected_response()),
        }
    }

    /// The agent does not report writes.
    fn is_unused(&self) -> bool {
        false
    }
}

impl NodeClock for RemoteDevices {
    fn set(&self, effect: ClockEffect) -> Result<u64, Error> {
        self.change_clock(DeviceCall::SetClock(effect))
    }

    fn measure(&self) -> BoxFuture<'_, Result<ClockReading, Error>> {
        let devices = self.clone();
        Box::pin(run_blocking(move || {
            match devices.call(DeviceCall::MeasureClock)? {
                Answer::Reading(reading) => Ok(reading),
                _ => Err(unexpected_response()),
            }
        }))
    }
}

#[derive(Debug)]
struct RemoteBreakpoint {
    devices: RemoteDevices,
    number: u64,
}

impl NodeBreakpoint for RemoteBreakpoint {
    fn wait_for(&self, progress: Progress) -> BoxFuture<'_, ()> {
        Box::pin(async move {
            loop {
                let (devices, call) = (
                    self.devices.clone(),
                    DeviceCall::AwaitBreakpoint(self.number, progress),
                );
                match tokio::task::spawn_blocking(move || devices.call(call)).await {
                    Ok(Ok(Answer::Progress(made))) if made >= progress => return,
                    Ok(Ok(_)) => {}
                    _ => std::future::pending().await,
                }
            }
        })
    }

    fn hit(&self) -> Option<(DiskStep, Side)> {
        match self.devices.call(DeviceCall::GetHit(self.number)) {
            Ok(Answer::Hit(hit)) => hit.map(|hit| *hit),
            _ => None,
        }
    }
}

impl Drop for RemoteBreakpoint {
    fn drop(&mut self) {
        self.devices
            .0
            .call_without_waiting(Call::Device(DeviceCall::RemoveBreakpoint(self.number)));
    }
}
