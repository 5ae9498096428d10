//! One test run, from start to verdict. Start reading here.
//!
//! [`run`] records a history and checks it, exactly as `harness check` does later. [`record`] is
//! the experiment itself: start the nodes, let clients work while faults come and go, heal
//! everything, wait for recovery, read every key, stop the nodes.
//!
//! Read next: `plan` for what is fixed before the run, `testbed` for the phases, `analysis` for the
//! verdict.

pub mod analysis;
mod clients;
mod detached;
mod disks;
mod fail_fast;
mod final_ops;
mod info;
mod key_handler;
mod load;
mod load_average;
pub mod machine;
mod mix;
mod observations;
pub mod open_files;
mod plan;
mod primary_watch;
mod program;
mod schedule;
mod stderr_tail;
mod subscribers;
mod testbed;

use crate::cli::{CheckSettings, TestOptions};
use crate::events::{Event, Events};
use crate::interrupt::Interrupt;
use crate::progress::Progress;
use crate::{log, systems};
use analysis::RunAnalysis;
use anyhow::{Context, Result};
use cluster::Cluster;
pub use detached::{DetachedCluster, PortForwards};
use disks::Disks;
use evidence::Writer;
use load_average::LoadMonitor;
pub use plan::{Plan, chosen_defaults, draw_seed};
pub use program::digest;
use results::observations::Observations;
use results::{RunDir, RunInfo, Store, StoreError};
use std::sync::Arc;
use std::time::Duration;
use testbed::Testbed;

/// A run with a verdict.
pub struct FinishedRun {
    pub analysis: RunAnalysis,
    pub detached: Option<DetachedCluster>,
}

#[derive(Debug)]
pub struct FailedRun {
    pub error: anyhow::Error,
    /// Options and directory of the run, if it got far enough to record a history.
    pub stored: Option<(RunInfo, RunDir)>,
}

impl From<anyhow::Error> for FailedRun {
    fn from(error: anyhow::Error) -> FailedRun {
        FailedRun { error, stored: None }
    }
}

/// Executes a plan and checks the recorded history.
pub async fn run(
    mut plan: Plan,
    options: &TestOptions,
    interrupt: Interrupt,
    events: &Events,
) -> Result<FinishedRun, FailedRun> {
    let store = Store::at(&options.store);
    let program = program::identify(&plan);
    let (mut info, directory) = create_directory(&plan, options, &store).await?;
    // Other processes see the run as in progress until this is dropped.
    let lock = directory.lock().map_err(anyhow::Error::from)?;
    prepare_directory(&mut plan, &directory)?;
    let load = LoadMonitor::start();
    events.emit(Event::RunStarted {
        run: Box::new(info.redacted()),
        directory: directory.path().display().to_string(),
    });

    let recording = record(&plan, options, &info, &directory, interrupt, events).await;
    events.end_run().await;
    // The rest is known only after the experiment.
    info.environment.load_max = load.stop();
    info.program_file = program.await.ok().flatten();
    if let Ok(recording) = &recording {
        info.server_messages = recording.server_messages;
        info.observations = recording.observations.clone();
    }
    info.environment.clock_error_ms = plan
        .agents
        .as_ref()
        .map(|hosts| hosts.clock_error_max().as_secs_f64() * 1000.0);
    let fail = |error| FailedRun {
        error,
        stored: Some((info.clone(), directory.clone())),
    };
    let (analysis, cluster) = match recording {
        Ok(Recording {
            progress, cluster, ..
        }) => {
            warn_if_not_saved(directory.write_info(&info));
            let settings = CheckSettings::of_run(&plan.config);
            let analysis = check(progress, &settings, &directory, &store, events).await;
            (analysis, cluster)
        }
        Err(error) => (Err(error), None),
    };
    // Without a verdict, no nodes keep running.
    let cluster = cluster.filter(|_| analysis.is_ok());
    let verdict = analysis.as_ref().ok().map(|analysis| analysis.results.verdict);
    let disks = Disks::new(&plan.config, verdict);
    if cluster.is_none() {
        disks.tidy(directory.clone(), store.clone(), Some(lock)).await;
    }
    let detached = cluster.map(|cluster| DetachedCluster {
        cluster,
        system: plan.system,
        store,
        directory: directory.clone(),
        disks,
    });
    let analysis = analysis.map_err(fail)?;
    Ok(FinishedRun { analysis, detached })
}

/// What remains of an experiment besides its history.
struct Recording {
    /// The display, which also shows the check.
    progress: Progress,
    /// The cluster, if the nodes keep running.
    cluster: Option<Arc<Cluster>>,
    /// Number of messages between the nodes, if they are connected by messages.
    server_messages: Option<u64>,
    observations: Observations,
}

/// Runs clients and faults against the system, and records what happens.
async fn record(
    plan: &Plan,
    options: &TestOptions,
    info: &RunInfo,
    directory: &RunDir,
    interrupt: Interrupt,
    events: &Events,
) -> Result<Recording> {
    directory
        .write_json("schedule.json", &plan.schedule)
        .context("cannot write schedule.json")?;
    let keeps_running = plan.config.leave_db_running;
    let header = plan.header(info);
    let mut testbed = Testbed::set_up(
        options,
        plan,
        &header,
        directory.path(),
        interrupt.clone(),
        events,
    )
    .await?;
    testbed.run_setup_ops(plan).await;
    let executed = testbed.run_load_and_faults(plan).await;
    plan.require_hosts()?;
    // The executed schedule also tells which node was the primary when each fault began.
    warn_if_not_saved(directory.write_json("schedule.json", &executed));
    testbed.heal(plan).await;
    testbed.recover(plan).await;
    testbed.run_final_ops(plan).await;
    let server_messages = testbed.server_messages();
    let observations = testbed.observe(plan).await;
    let (progress, cluster) = if keeps_running && !interrupt.is_requested() {
        let (progress, cluster) = testbed.detach();
        (progress, Some(cluster))
    } else {
        (testbed.tear_down().await, None)
    };
    plan.require_hosts()?;
    Ok(Recording {
        progress,
        cluster,
        server_messages,
        observations,
    })
}

async fn check(
    mut progress: Progress,
    settings: &CheckSettings,
    directory: &RunDir,
    store: &Store,
    events: &Events,
) -> Result<RunAnalysis> {
    progress.phase("check", None);
    events.emit(Event::CheckProgress { done: 0, of: None });
    let watch = progress.check_watch();
    // The check blocks this thread; the display continues on another one.
    let analysis: Result<RunAnalysis> = tokio::task::block_in_place(|| {
        let check = || analysis::check_run(directory, settings, Writer::Gone, &watch);
        let mut analysis = events.with_check_progress(&watch, check)?;
        events.emit_check_results(&analysis.results);
        progress.phase("report", None);
        analysis.save_or_warn(store, directory);
        Ok(analysis)
    });
    progress.end().await;
    analysis
}

const ID_ATTEMPTS_MAX: u32 = 10;
/// Pause between two attempts. An id contains the second in which the run started.
const ID_PAUSE: Duration = Duration::from_millis(200);

/// Creates the directory of the run. If a run with the same seed has started in the same second, as
/// quick replays do, this waits for the next second.
async fn create_directory(plan: &Plan, options: &TestOptions, store: &Store) -> Result<(RunInfo, RunDir)> {
    let mut attempts = 1;
    loop {
        let info = plan.run_info(options.replay_of.as_ref(), jiff::Timestamp::now());
        let folder = plan.config.name.as_deref().unwrap_or(&info.system);
        match store.create_run_named(folder, &info) {
            Ok(directory) => return Ok((info, directory)),
            Err(error) if error.is_taken() && attempts < ID_ATTEMPTS_MAX => {
                attempts += 1;
                tokio::time::sleep(ID_PAUSE).await;
            }
            Err(error) => return Err(error.into()),
        }
    }
}

/// Saves the descriptor and the programs of the system with the run, and opens the log.
fn prepare_directory(plan: &mut Plan, directory: &RunDir) -> Result<()> {
    systems::unpack(&mut plan.system, directory.path())?;
    systems::save_copy(&plan.system, directory.path())?;
    log::open(directory).context("cannot write harness.log")
}

/// Warns if a file could not be replaced by a more complete version. The verdict does not need it.
fn warn_if_not_saved(written: Result<(), StoreError>) {
    if let Err(error) = written {
        log::println(&format!(
            "note: {error}; the version from the start of the run remains"
        ));
    }
}
