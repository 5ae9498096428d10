//! Resource usage of the nodes, the clients and the machine: CPU time and syncs.
//!
//! All counters only grow, so a measurement is the difference of two [`Snapshot`]s.

use super::processes::Nodes;
use super::system::LogCounters;
use anyhow::{Context, Result};
use nix::unistd::{SysconfVar, sysconf};
use std::time::Instant;

/// All counters at one time.
pub struct Snapshot {
    time: Instant,
    logs: Vec<LogCounters>,
    nodes_s: f64,
    clients_s: f64,
    machine: MachineTime,
}

/// CPU time of the whole machine since its boot, in seconds.
#[derive(Clone, Copy, Debug, PartialEq)]
struct MachineTime {
    busy_s: f64,
    total_s: f64,
}

/// Usage between two snapshots.
#[derive(Clone, Debug)]
pub struct Usage {
    /// Wall-clock time between the snapshots.
    pub wall_s: f64,
    /// Syncs of all nodes.
    pub log: LogCounters,
    pub nodes_s: f64,
    pub clients_s: f64,
    /// Fraction of the machine's CPU time that was used by any process, from 0 to 1.
    pub machine_busy: f64,
    /// Number of CPUs, as the ratio of CPU time to wall-clock time.
    pub processors: f64,
}

impl Snapshot {
    /// Reads all counters.
    pub async fn take(nodes: &Nodes) -> Result<Snapshot> {
        let metrics = nodes.metrics().await?;
        let parse = |text: &String| LogCounters::parse(nodes.system, text);
        let tick_s = tick_s()?;
        let mut nodes_s = 0.0;
        for pid in nodes.pids() {
            nodes_s += process_ticks(&format!("/proc/{pid}/stat"))? * tick_s;
        }
        let stat = std::fs::read_to_string("/proc/stat").context("cannot read /proc/stat")?;
        Ok(Snapshot {
            time: Instant::now(),
            logs: metrics.iter().map(parse).collect::<Result<_>>()?,
            nodes_s,
            clients_s: process_ticks("/proc/self/stat")? * tick_s,
            machine: parse_machine_time(&stat, tick_s).context("/proc/stat has an unknown format")?,
        })
    }

    pub fn since(&self, earlier: &Snapshot) -> Usage {
        let wall_s = self.time.duration_since(earlier.time).as_secs_f64();
        let mut log = LogCounters::default();
        for (now, then) in self.logs.iter().zip(&earlier.logs) {
            log.syncs += now.syncs - then.syncs;
            log.seconds += now.seconds - then.seconds;
            if let (Some(now), Some(then)) = (now.bytes, then.bytes) {
                log.bytes = Some(log.bytes.unwrap_or(0.0) + now - then);
            }
        }
        let total_s = self.machine.total_s - earlier.machine.total_s;
        Usage {
            wall_s,
            log,
            nodes_s: self.nodes_s - earlier.nodes_s,
            clients_s: self.clients_s - earlier.clients_s,
            machine_busy: (self.machine.busy_s - earlier.machine.busy_s) / total_s.max(f64::MIN_POSITIVE),
            processors: total_s / wall_s,
        }
    }
}

impl Usage {
    /// Average number of bytes written with a sync, if the system counts them.
    pub fn sync_bytes(&self) -> Option<usize> {
        let bytes = self.log.bytes? / self.log.syncs;
        bytes.is_normal().then_some(bytes.round() as usize)
    }
}

/// Duration of a clock tick, the unit of the kernel's CPU times.
fn tick_s() -> Result<f64> {
    let ticks = sysconf(SysconfVar::CLK_TCK).context("cannot read the kernel's clock tick")?;
    Ok(1.0 / ticks.unwrap_or(100) as f64)
}

/// User and system time of a process, from its `stat` file.
fn process_ticks(path: &str) -> Result<f64> {
    let stat = std::fs::read_to_string(path).with_context(|| format!("cannot read {path}"))?;
    parse_ticks(&stat).with_context(|| format!("{path} has an unknown format"))
}

/// Adds the 14th and the 15th field of a process's `stat`. The second field, the name in
/// parentheses, may contain spaces and parentheses.
fn parse_ticks(stat: &str) -> Option<f64> {
    let fields: Vec<&str> = stat.rsplit_once(')')?.1.split_whitespace().collect();
    Some(fields.get(11)?.parse::<f64>().ok()? + fields.get(12)?.parse::<f64>().ok()?)
}

/// Parses the first line of `/proc/stat`: user, nice, system, idle, iowait, irq, softirq, steal.
fn parse_machine_time(stat: &str, tick_s: f64) -> Option<MachineTime> {
    let numbers = stat
        .lines()
        .next()?
        .strip_prefix("cpu ")?
        .split_whitespace()
        .take(8);
    let numbers: Vec<f64> = numbers.map(str::parse).collect::<Result<_, _>>().ok()?;
    let total: f64 = numbers.iter().sum();
    let idle = numbers.get(3)? + numbers.get(4)?;
    Some(MachineTime {
        busy_s: (total - idle) * tick_s,
        total_s: total * tick_s,
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_name_of_a_process_may_contain_parentheses() {
        let stat = "17 (a) b (c) S 1 17 17 0 -1 4194560 9 0 0 0 250 50 0 0 20 0 5 0 100";
        assert_eq!(parse_ticks(stat), Some(300.0));
        assert_eq!(parse_ticks("17 (a) S 1"), None);
    }

    #[test]
    fn idle_time_and_iowait_are_not_busy() {
        let stat = "cpu  100 0 50 800 40 0 10 0 0 0\ncpu0 1 2 3";
        assert_eq!(
            parse_machine_time(stat, 0.01),
            Some(MachineTime {
                busy_s: 1.6,
                total_s: 10.0
            })
        );
        assert_eq!(parse_machine_time("intr 1", 0.01), None);
    }
}
