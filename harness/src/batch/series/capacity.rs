//! The number of runs that this machine executes in parallel.
//!
//! A cluster mostly waits: for elections, for timeouts, for the next fault. Its CPU usage depends on the
//! system and the load, so `--jobs auto` measures it and adds runs while there is spare CPU.

use crate::cli::{JOBS_MAX, Jobs};
use crate::process::resources::available_memory;
use nix::sched::sched_getaffinity;
use nix::unistd::Pid;
use results::text::{binary, counted};
use std::fmt;
use std::time::Duration;

/// Time between two measurements. Each may add one run.
pub const INTERVAL: Duration = Duration::from_secs(1);
/// Weight of a measurement in the moving average, which thus covers about ten measurements.
const WEIGHT: f64 = 0.1;
/// Fraction of the processors that the runs may use on average. At higher load, runs often lack evidence.
const BUSY_MAX: f64 = 0.85;
/// Maximum number of processors that one run keeps busy. It determines the minimum number of parallel runs,
/// which applies even if other programs are running.
const CPUS_PER_RUN: usize = 2;
/// Limits the load when many clusters become active at the same time.
const RUNS_PER_CPU: usize = 4;
/// Memory for the nodes and the check of one run.
const BYTES_PER_RUN: u64 = 2 << 30;

#[derive(Debug)]
pub struct Capacity {
    at_once: usize,
    least: usize,
    most: usize,
    cpus: usize,
    memory_bytes: Option<u64>,
    /// Moving averages of the number of busy processors and of runs in progress, over the same period.
    busy: f64,
    runs: f64,
    ticks: Option<Ticks>,
}

impl Capacity {
    pub fn new(jobs: Jobs) -> Capacity {
        let cpus = std::thread::available_parallelism().map_or(1, std::num::NonZero::get);
        Capacity::of_machine(jobs, cpus, available_memory())
    }

    /// The processors that each run may fill with its stepped rounds.
    pub fn processors_per_run(&self) -> usize {
        (self.cpus / self.most).clamp(1, JOBS_MAX)
    }

    fn of_machine(jobs: Jobs, cpus: usize, memory_bytes: Option<u64>) -> Capacity {
        let by_memory = memory_bytes.map_or(JOBS_MAX, |bytes| (bytes / BYTES_PER_RUN) as usize);
        let [least, most] = match jobs {
            Jobs::Number(number) => [number; 2],
            Jobs::Auto => {
                [cpus / CPUS_PER_RUN, cpus * RUNS_PER_CPU].map(|runs| runs.min(by_memory).clamp(1, JOBS_MAX))
            }
        };
        Capacity {
            at_once: least,
            least,
            most,
            cpus,
            memory_bytes,
            busy: 0.0,
            runs: 0.0,
            ticks: None,
        }
    }

    /// The number of runs that may be in progress now.
    pub fn at_once(&self) -> usize {
        self.at_once
    }

    /// Measures the CPU usage since the last call. `runs` is the number of runs in progress.
    pub fn measure(&mut self, runs: usize) {
        let now = Ticks::read();
        if let Some(busy) = now.zip(self.ticks).and_then(|(now, then)| now.busy_since(then)) {
            self.add(busy, runs);
        }
        self.ticks = now;
    }

    /// CPU time of other programs is attributed to the runs, so that the runs yield to those programs.
    fn add(&mut self, busy: f64, runs: usize) {
        self.busy += (busy - self.busy) * WEIGHT;
        self.runs += (runs as f64 - self.runs) * WEIGHT;
        let fitting = self.cpus as f64 * BUSY_MAX * self.runs / self.busy;
        self.at_once = (fitting as usize).min(runs + 1).clamp(self.least, self.most);
    }
}

/// `3 in parallel`, or `1 to 8 in parallel (2 processors, 20 GiB of free memory)`
impl fmt::Display for Capacity {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let Capacity { least, most, .. } = self;
        if least == most {
            return write!(f, "{most} in parallel");
        }
        let memory = self.memory_bytes.map_or(String::new(), |bytes| {
            format!(", {} of free memory", binary(bytes as usize))
        });
        let cpus = counted(self.cpus, "processor");
        write!(f, "{least} to {most} in parallel ({cpus}{memory})")
    }
}

/// CPU time since boot, summed over the processors that this process may use.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
struct Ticks {
    cpus: usize,
    all: u64,
    idle: u64,
}

impl Ticks {
    fn read() -> Option<Ticks> {
        let allowed = sched_getaffinity(Pid::this()).ok()?;
        let stat = std::fs::read_to_string("/proc/stat").ok()?;
        Some(Ticks::parse(&stat, |cpu| allowed.is_set(cpu) == Ok(true)))
    }

    fn parse(stat: &str, is_allowed: impl Fn(usize) -> bool) -> Ticks {
        let mut ticks = Ticks::default();
        for (cpu, times) in stat
            .lines()
            .filter_map(|line| line.strip_prefix("cpu")?.split_once(' '))
        {
            let times: Vec<u64> = times.split(' ').filter_map(|time| time.parse().ok()).collect();
            // The remaining columns (guest time) are already included in the first eight.
            if let Some(times @ [_, _, _, idle, iowait, ..]) = times.get(..8)
                && cpu.parse().is_ok_and(&is_allowed)
            {
                ticks.cpus += 1;
                ticks.all += times.iter().sum::<u64>();
                ticks.idle += idle + iowait;
            }
        }
        ticks
    }

    /// The average number of busy processors, if time has passed.
    fn busy_since(self, then: Ticks) -> Option<f64> {
        let all = self.all.checked_sub(then.all).filter(|all| *all > 0)?;
        let busy = all.saturating_sub(self.idle.saturating_sub(then.idle));
        Some(self.cpus as f64 * busy as f64 / all as f64)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const GIB: u64 = 1 << 30;

    /// The number of parallel runs after three minutes, if each run needs `cpus_per_run` processors.
    fn settled(capacity: &mut Capacity, cpus_per_run: f64, others: f64) -> usize {
        for _ in 0..180 {
            let runs = capacity.at_once();
            capacity.add(
                (runs as f64 * cpus_per_run + others).min(capacity.cpus as f64),
                runs,
            );
            assert!(capacity.at_once() <= runs + 1);
        }
        capacity.at_once()
    }

    #[test]
    fn runs_are_added_until_the_cpus_are_busy_and_yield_to_other_programs() {
        let mut capacity = Capacity::of_machine(Jobs::Auto, 2, Some(100 * GIB));
        assert_eq!(capacity.at_once(), 1);
        assert_eq!(settled(&mut capacity, 0.4, 0.0), 4);
        assert_eq!(settled(&mut capacity, 0.4, 2.0), 1);
        assert_eq!(settled(&mut capacity, 0.0, 0.0), 8);
        assert_eq!(settled(&mut capacity, 2.0, 0.0), 1);
    }

    #[test]
    fn memory_and_a_given_number_limit_the_runs() {
        for (jobs, cpus, memory_bytes, text) in [
            (Jobs::Number(3), 1, Some(GIB), "3 in parallel"),
            (Jobs::Auto, 1, Some(GIB), "1 in parallel"),
            (Jobs::Auto, 32, Some(7 * GIB), "3 in parallel"),
            (Jobs::Auto, 8, None, "4 to 32 in parallel (8 processors)"),
            (Jobs::Auto, 1000, None, "64 in parallel"),
        ] {
            let mut capacity = Capacity::of_machine(jobs, cpus, memory_bytes);
            assert_eq!(capacity.to_string(), text);
            assert_eq!(settled(&mut capacity, 0.01, 0.0), capacity.most);
        }
    }

    #[test]
    fn only_allowed_processors_count_and_waiting_for_a_disk_is_idle() {
        let stat = |second: &str| {
            let text =
                format!("cpu  9 9 9 9 9 9 9 9 9 9\ncpu0 7 7 7 7 7 7 7 7 0 0\ncpu1 {second}\nintr 1 2\n");
            Ticks::parse(&text, |cpu| cpu == 1)
        };
        let (then, now) = (stat("0 0 0 0 0 0 0 0 0 0"), stat("15 0 5 50 25 0 0 5 15 0"));
        assert_eq!(now.busy_since(then), Some(0.25));
        assert_eq!(now.busy_since(now), None);
        assert!(Ticks::read().is_some_and(|ticks| ticks.cpus > 0));
    }
}
