//! Measures the latency of pause, resume, kill and log subscriptions, and the overhead and accuracy of
//! adjustable clocks.

use crate::processes::{get, run, serving, spec, system};
use cluster::{Cluster, LinePattern};
use history::fault::ClockEffect;
use std::path::Path;
use std::time::{Duration, Instant};

const TIMES: usize = 100;

pub fn measure() {
    run(async |dir| {
        let cluster = serving(dir, 5);
        for node in cluster.nodes() {
            cluster.start(node).await.unwrap();
        }
        let (mut paused, mut resumed) = (Vec::new(), Vec::new());
        for _ in 0..TIMES {
            paused.push(cluster.pause("n1").await.unwrap().took);
            resumed.push(cluster.resume("n1").await.unwrap().took);
        }
        print_latency("pause, until confirmed", paused);
        print_latency("resume, until confirmed", resumed);

        let said = LinePattern::new("^said /say$").unwrap();
        let (mut seen, mut gone) = (Vec::new(), Vec::new());
        for _ in 0..TIMES {
            let watch = cluster.watch_log("n1", said.clone());
            let begun = Instant::now();
            // The node prints the line before it responds.
            let (answer, kill) = tokio::join!(get(&cluster, "n1", "/say"), async {
                watch.matched().await.unwrap();
                seen.push(begun.elapsed());
                let begun = Instant::now();
                cluster.kill("n1").await.unwrap();
                gone.push(begun.elapsed());
            });
            drop((answer, kill));
            cluster.start("n1").await.unwrap();
        }
        print_latency("connect, ask, line seen", seen);
        print_latency("kill, until all is gone", gone);
        let plain = get(&cluster, "n1", "/cost").await.unwrap();
        cluster.stop_all().await;
        drop(cluster);
        clocks(dir, &plain).await;
    });
}

/// Compares an adjustable clock with the plain clock, which takes `plain_ns` per read.
async fn clocks(dir: &Path, plain_ns: &str) {
    let mut spec = spec(dir, 5, system("serve", "timeout_ms = 10000"));
    spec.clocks = Some(cluster::ClockScope::Wall);
    let begun = Instant::now();
    let cluster = match Cluster::new(spec) {
        Ok(cluster) => cluster,
        Err(why) => return println!("clocks: {why}"),
    };
    println!(
        "cluster with clocks        {:>9.1} ms",
        begun.elapsed().as_secs_f64() * 1e3
    );
    cluster.start("n1").await.unwrap();
    let cost = get(&cluster, "n1", "/cost").await.unwrap();
    println!("read the time              {cost:>9} ns; without clocks {plain_ns} ns");
    let clock = cluster.clock("n1").unwrap();
    let (mut set, mut doubt, mut wrong) = (Vec::new(), Vec::new(), Vec::new());
    for turn in 0..TIMES {
        let begun = Instant::now();
        let fault = match turn % 3 {
            0 => ClockEffect::Offset { ms: 1_234_567 },
            1 => ClockEffect::Rate { per_mille: 1_010 },
            _ => ClockEffect::Offset { ms: 0 },
        };
        clock.set(fault).unwrap();
        set.push(begun.elapsed());
        let reading = clock.measure().await.unwrap();
        doubt.push(Duration::from_nanos(reading.uncertainty_ns.unsigned_abs()));
        let off = reading.offset_ns - reading.expected_ns;
        wrong.push(Duration::from_nanos(off.unsigned_abs()));
    }
    print_latency("set a clock", set);
    print_latency("measured: uncertainty", doubt);
    print_latency("measured: error", wrong);
    clock
        .set(ClockEffect::Strobe {
            ms: 100,
            period_ms: 1,
        })
        .unwrap();
    tokio::time::sleep(Duration::from_secs(1)).await;
    println!("strobe of 1 ms             {:>9} jumps/s", clock.heal().unwrap());
    cluster.stop_all().await;
}

fn print_latency(what: &str, mut times: Vec<Duration>) {
    times.sort_unstable();
    let us = |rank: usize| times[rank].as_secs_f64() * 1e6;
    let (median, high) = (us(times.len() / 2), us(times.len() * 99 / 100));
    println!("{what:<26} {median:>9.1} us median, {high:.1} us at 99 %");
}
