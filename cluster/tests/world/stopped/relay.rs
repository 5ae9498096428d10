//! A stress test of the idle test. In `relay.c`, threads and processes wake each other through pipes, futexes, signals and
//! sockets, also across nodes. The cluster must not seem idle until the harness has read the line that ends the relay.

use super::{compile, count, settle, start, system};
use crate::processes::{cluster, run};
use crate::suite::{eventually, tests};
use cluster::{Cluster, LinePattern};
use nix::sched::{CpuSet, sched_getcpu, sched_setaffinity};
use nix::sys::stat::Mode;
use nix::unistd::{Pid, gettid, mkfifo};
use std::fs::{self, File};
use std::io::{Read, Write};
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::time::{Duration, Instant};

tests![
    a_relay_is_never_idle,
    a_relay_on_one_processor_is_never_idle,
    soak_a_single_pass_over_the_threads_takes_a_relay_for_idle,
];

const HOPS_MAX: u32 = 12;
const RELAY_TIMEOUT: Duration = Duration::from_secs(60);

/// Returns the pipe to the first process. A thread of the test passes the token on from the last pipe.
fn create_pipes(dir: &Path) -> File {
    let [first, .., mut last] = [0, 1, 2, 3, 4].map(|number| {
        let path = dir.join(format!("pipe{number}"));
        mkfifo(&path, Mode::S_IRWXU).unwrap();
        File::options().read(true).write(true).open(path).unwrap()
    });
    let mut echo = first.try_clone().unwrap();
    std::thread::spawn(move || {
        while last
            .read_exact(&mut [0])
            .and_then(|()| echo.write_all(&[0]))
            .is_ok()
        {}
    });
    first
}

/// The first relay in which `is_idle` succeeds too early.
fn first_mistake(relays: u32, is_idle: impl Fn(&Cluster) -> bool) -> Option<u32> {
    let mut mistake = None;
    run(async |dir| {
        let program = compile(dir, "cc -pthread relay.c -o $0");
        let mut pipe = create_pipes(dir);
        let shared = File::create(dir.join("shared")).unwrap();
        shared.set_len(4096).unwrap();
        let cluster = cluster(dir, 2, system(&[&program, "{index}", dir.to_str().unwrap()]));
        let clocks = cluster.stop_clocks().unwrap();
        start(&cluster, &clocks, 0).await;
        start(&cluster, &clocks, 1).await;
        let mut logs = ["n1", "n2"].map(|node| cluster.follow_log(node, LinePattern::new("done").unwrap()));
        let mut has_ended = || logs.iter_mut().any(|log| log.try_recv().is_ok());
        mistake = (0..relays).find(|relay| {
            shared
                .write_all_at(&(1 + relay % HOPS_MAX).to_ne_bytes(), 0)
                .unwrap();
            pipe.write_all(&[0]).unwrap();
            let begin = Instant::now();
            while !is_idle(&cluster) {
                assert!(begin.elapsed() < RELAY_TIMEOUT, "relay {relay} never became idle");
                // The tests have to meet the token at many different moments.
                std::thread::sleep(Duration::from_micros(u64::from(relay % 5) * 20));
            }
            !has_ended()
        });
        if mistake.is_some() {
            eventually("the relay ends", has_ended);
        }
        settle(&cluster);
        cluster.stop_all().await;
    });
    mistake
}

fn a_relay_is_never_idle() {
    assert_eq!(first_mistake(count(500), Cluster::is_harness_idle), None);
}

/// Here a thread that has been woken often waits for the processor during a whole test.
fn a_relay_on_one_processor_is_never_idle() {
    let mut own = CpuSet::new();
    own.set(sched_getcpu().unwrap()).unwrap();
    sched_setaffinity(Pid::from_raw(0), &own).unwrap();
    a_relay_is_never_idle();
}

fn soak_a_single_pass_over_the_threads_takes_a_relay_for_idle() {
    let entries = |dir: &Path| {
        fs::read_dir(dir)
            .into_iter()
            .flatten()
            .flatten()
            .map(|it| it.path())
    };
    let is_idle = |_: &Cluster| {
        entries(Path::new("/proc"))
            .flat_map(|process| entries(&process.join("task")))
            .filter(|thread| !thread.ends_with(gettid().to_string()))
            .filter_map(|thread| fs::read_to_string(thread.join("stat")).ok())
            .all(|stat| !stat.contains(") R ") && !stat.contains(") D "))
    };
    assert!(first_mistake(20_000, is_idle).is_some());
}
