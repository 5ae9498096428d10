//! The main phase of a test: the load, the timed faults, the operator, and the monitors that can end it early.

use super::Testbed;
use crate::client::{FaultControls, Retries};
use crate::plan::{Mode, Plan, TimedPart};
use crate::run::monitors::dead_start;
use crate::run::monitors::fail_fast::ViolationMonitor;
use crate::run::timed::load::{self, Load, Pacer, Rereads};
use crate::run::timed::operator;
use crate::run::timed::rounds::Rounds;
use crate::run::timed::subscribers::Subscribers;
use anyhow::Result;
use evidence::coverage::FAILOVER_WAIT_NS;
use history::Phase;
use nemesis::{Execution, FailoverWait};
use std::sync::Arc;
use std::time::Duration;
use tokio::sync::watch;
use tokio::time::Instant;

impl Testbed {
    /// Runs the main phase: clients work while faults are injected and healed. Returns the executed schedule,
    /// which also records which node was the primary when each fault began.
    pub async fn run_load_and_faults(&mut self, plan: &Plan, timed: &TimedPart) -> Result<Execution> {
        let duration = timed.duration;
        self.enter(Phase::Run, Some(duration));
        let limit = Duration::from_nanos(FAILOVER_WAIT_NS);
        let wait = FailoverWait::new(&timed.schedule, self.recorder.clone(), limit);
        if let Some(wait) = &wait {
            self.tasks.push(self.progress.follow_failovers(wait.subscribe()));
            let measured = plan.system.failover.map_or(Duration::ZERO, |it| it.0);
            self.recorder.follow_progress(measured)?;
        }
        if plan.config.fail_fast {
            self.fail_fast_task = Some(tokio::spawn(self.violation_monitor(plan, wait.clone()).run()));
        }
        self.tasks.push(tokio::spawn(dead_start::monitor(
            dead_start::grace_period(plan),
            Arc::clone(&self.recorder),
            self.controls.paused.subscribe(),
            self.controls.stop.clone(),
        )));
        self.tasks.extend(operator::start(
            plan,
            &self.client_spec,
            self.controls.heal.subscribe(),
        ));
        match plan.mode {
            Mode::Rounds => self
                .run_rounds(plan, duration)
                .await
                .map(|()| Execution::as_planned(&plan.schedule)),
            Mode::Keys | Mode::SingleObject => Ok(self.run_without_rounds(plan, timed, wait).await),
        }
    }

    async fn run_rounds(&mut self, plan: &Plan, duration: Duration) -> Result<()> {
        let rounds = Rounds {
            plan,
            cluster: &self.cluster,
            recorder: &self.recorder,
            decrees: self.client_spec.decrees.as_ref().expect("rounds are for decrees"),
            spec: &self.client_spec,
            stop: self.controls.stop.subscribe(),
            heal: self.controls.heal.subscribe(),
            paused: self.controls.paused.subscribe(),
        };
        let clients = rounds.run(std::mem::take(&mut self.clients), duration).await;
        self.end_main_phase();
        self.clients = clients?;
        Ok(())
    }

    fn end_main_phase(&mut self) {
        if let Some(fail_fast_task) = self.fail_fast_task.take() {
            fail_fast_task.abort();
        }
        self.enter(Phase::Heal, None);
        self.controls.stop.send_replace(true);
    }

    async fn run_without_rounds(
        &mut self,
        plan: &Plan,
        timed: &TimedPart,
        wait: Option<Arc<FailoverWait>>,
    ) -> Execution {
        let start = Instant::now();
        match Subscribers::start(plan, &self.cluster, &self.client_spec) {
            Ok(subscribers) => self.subscribers = Some(subscribers),
            Err(error) => tracing::error!("cannot start the subscribers: {error:#}"),
        }
        let workers = plan.workers.min(self.clients.len());
        let fault_controls = Arc::new(FaultControls::new(&self.clients[..workers]));
        let faults = tokio::spawn({
            let (schedule, cluster) = (timed.schedule.clone(), Arc::clone(&self.cluster));
            let (journal, clients) = (Arc::clone(&self.recorder), Arc::clone(&fault_controls));
            let heal = self.controls.heal.subscribe();
            let wait = wait.clone();
            async move { nemesis::execute(&schedule, cluster, journal, clients, start, wait, heal).await }
        });
        let (end, stop) = self.end_of_load(start + timed.duration, wait);
        self.run_load(plan, fault_controls, end, stop).await;
        self.end_main_phase();
        faults.await.unwrap_or_else(|error| {
            tracing::error!("the nemesis failed: {error}");
            Execution::as_planned(&timed.schedule)
        })
    }

    /// The latest end of the load, and a signal that can end it earlier. Waits for failovers move the planned end.
    fn end_of_load(
        &mut self,
        planned: Instant,
        wait: Option<Arc<FailoverWait>>,
    ) -> (Instant, watch::Receiver<bool>) {
        let mut stop = self.controls.stop.subscribe();
        let Some(wait) = wait else {
            return (planned, stop);
        };
        let (latest, (ends, has_ended)) = (wait.latest_end(planned), watch::channel(false));
        self.tasks.push(tokio::spawn(async move {
            tokio::select! {
                _ = stop.wait_for(|stop| *stop) => {}
                () = wait.until_end(planned) => {}
            }
            ends.send_replace(true);
        }));
        (latest, has_ended)
    }

    fn violation_monitor(&self, plan: &Plan, failover_wait: Option<Arc<FailoverWait>>) -> ViolationMonitor {
        ViolationMonitor {
            failover_wait,
            history: self.history.clone(),
            model: plan.kind.model,
            recorder: Arc::clone(&self.recorder),
            violation_seen: Arc::clone(&self.violation_seen),
            stop: self.controls.stop.clone(),
            console: self.progress.console(),
            events: self.events.clone(),
        }
    }

    async fn run_load(
        &mut self,
        plan: &Plan,
        fault_controls: Arc<FaultControls>,
        end: Instant,
        stop: watch::Receiver<bool>,
    ) {
        let pacer = Pacer::new(
            plan.seed,
            plan.config.rate,
            Arc::clone(&plan.workload),
            end,
            plan.config.op_limit,
        );
        // Transactions never give keys back: their keys are in their steps, and the transactions of a burst
        // belong together.
        let returns_keys = self.primary.is_some() && !plan.kind.has_isolation();
        let pacer = Arc::new(if returns_keys {
            pacer.with_returned_keys()
        } else {
            pacer
        });
        let load = Load {
            pacer: Arc::clone(&pacer),
            stop,
            paused: self.controls.paused.subscribe(),
            fault_controls,
            hold: plan.config.hold,
            readers: plan.readers,
            primary: self.primary.clone(),
            rereads: Arc::new(Rereads::new(self.recorder.upgrades())),
        };
        // With fewer workers than nodes, some clients are only for the final operations.
        let idle = self.clients.split_off(plan.workers.min(self.clients.len()));
        let mut workers = std::mem::take(&mut self.clients);
        workers.iter_mut().for_each(|it| it.retries = Retries::Timed);
        self.clients = load::run(workers, &load).await;
        self.clients.iter_mut().for_each(|it| it.retries = Retries::Never);
        self.clients.extend(idle);
        self.operations = pacer.operations();
    }
}
