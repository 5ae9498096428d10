//! Generated histories: closed-loop clients call correct objects. Some outcomes are unknown, and optionally
//! one response near the end is wrong.
//!
//! A history depends only on its [`HistoryPlan`]. It is generated event by event, in constant memory. Each step lets
//! one client invoke a call, apply it to the object, or complete it. The order of the effects is therefore a
//! valid linearization, unless a response is wrong. A call with an unknown outcome takes effect before its
//! client gives up, much later, or never.
//!
//! Read next: `object` for the calls and their results.

use super::object::{Answer, Call, Kind, Mistake, Objects, WrongStep};
use history::{Event, EventType, Header, SCHEMA, Writer};
use rand::{RngExt, SeedableRng};
use rand_chacha::ChaCha8Rng;
use serde_json::{Value, json};
use std::io::{self, Write};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct HistoryPlan {
    pub kind: Kind,
    /// Number of objects.
    pub keys: usize,
    /// Whether registers have only five values, instead of a new one for each write.
    pub few_values: bool,
    /// Number of concurrent clients.
    pub processes: usize,
    pub unknown_percent: u32,
    /// The kind of wrong response near the end, if any.
    pub wrong: Option<Mistake>,
    /// Number of events. An odd number may be rounded down.
    pub events: u64,
    pub seed: u64,
}

/// Percentage of the events that precede the wrong response.
const LATE_PERCENT: u64 = 92;
/// Time between two events, in nanoseconds.
const STEP_NS: u64 = 50_000;
const NODES: usize = 5;

impl HistoryPlan {
    pub fn write<W: Write>(self, out: W) -> io::Result<()> {
        let mut writer = Writer::new(out, &self.header())?;
        for mut event in Events::new(self) {
            writer.event(&mut event)?;
        }
        Ok(())
    }

    fn header(self) -> Header {
        Header {
            schema: SCHEMA.to_owned(),
            run: format!("generated-{}", self.seed),
            system: "generated".to_owned(),
            workload: "bench".to_owned(),
            model: self.kind.model().name().to_owned(),
            seed: self.seed,
            nodes: (1..=NODES).map(|node| format!("n{node}")).collect(),
            clients: self.processes as u64,
            nemesis: Vec::new(),
            client_timeout_ns: 1_000_000_000,
            failover_ns: None,
            served_by_primary: false,
            started_at: "1970-01-01T00:00:00Z".to_owned(),
        }
    }
}

/// Whether a call gets a response, and when it takes effect.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Fate {
    /// The call takes effect and gets a response.
    Answered,
    /// The call takes effect, but the response is lost.
    ResponseLost,
    /// The call takes effect after the client gave up.
    Late,
    /// The call never takes effect.
    Lost,
}

/// A call that has not completed.
#[derive(Debug)]
struct PendingCall {
    call: Call,
    fate: Fate,
    /// The response, once the call has taken effect. A wrong response is set from the start.
    answer: Option<Answer>,
}

pub struct Events {
    plan: HistoryPlan,
    random: ChaCha8Rng,
    objects: Objects,
    pending: Vec<Option<PendingCall>>,
    pending_count: u64,
    processes: Vec<u64>,
    /// Calls that will take effect although their clients gave up. Bounded by the number of clients.
    late: Vec<Call>,
    /// Number of events so far.
    emitted: u64,
    wrong: WrongResponse,
}

/// Progress towards the wrong response.
#[derive(Debug)]
enum WrongResponse {
    /// No wrong response is planned, or it was already generated.
    None,
    /// A wrong response is planned for later.
    Waiting,
    /// This client is taking the steps that lead to the wrong response.
    Step { client: usize, step: u32, last: Value },
}

impl Events {
    pub fn new(plan: HistoryPlan) -> Events {
        Events {
            plan,
            random: ChaCha8Rng::seed_from_u64(plan.seed),
            objects: Objects::new(plan.kind, plan.keys, plan.few_values),
            pending: (0..plan.processes).map(|_| None).collect(),
            pending_count: 0,
            processes: (0..plan.processes as u64).collect(),
            late: Vec::with_capacity(plan.processes),
            emitted: 0,
            wrong: match plan.wrong {
                Some(_) => WrongResponse::Waiting,
                None => WrongResponse::None,
            },
        }
    }

    /// Picks a random client for the next step. Prefers the client that will get the wrong response, so that
    /// it gets it soon.
    fn draw_client(&mut self) -> usize {
        let (numerator, denominator) = match self.plan.wrong {
            // Otherwise, other writes would usually replace the client's value first.
            Some(Mistake::SecondWinner | Mistake::SecondEffect) => (15, 16),
            Some(Mistake::StaleResponse) | None => (1, 4),
        };
        match self.wrong {
            WrongResponse::Step { client, .. } if self.random.random_ratio(numerator, denominator) => client,
            _ => self.random.random_range(0..self.plan.processes),
        }
    }

    /// Occasionally applies one of the late calls, or immediately if there are too many.
    fn apply_late_call(&mut self) {
        let is_full = self.late.len() >= self.plan.processes;
        if !self.late.is_empty() && (is_full || self.random.random_ratio(1, 100)) {
            let index = self.random.random_range(0..self.late.len());
            let call = self.late.swap_remove(index);
            self.objects.apply(&call);
        }
    }

    /// Chooses the next call of an idle client.
    fn next_call(&mut self, client: usize) -> PendingCall {
        let late_event = self.plan.events * LATE_PERCENT / 100;
        if matches!(self.wrong, WrongResponse::Waiting) && self.emitted >= late_event {
            self.wrong = WrongResponse::Step {
                client,
                step: 0,
                last: Value::Null,
            };
        }
        if let Some(pending) = self.next_wrong_step(client) {
            return pending;
        }
        let fate = if self.random.random_range(0..100) < self.plan.unknown_percent {
            match self.random.random_range(0..3) {
                0 => Fate::ResponseLost,
                1 => Fate::Late,
                _ => Fate::Lost,
            }
        } else {
            Fate::Answered
        };
        PendingCall {
            call: self.objects.draw(&mut self.random),
            fate,
            answer: None,
        }
    }

    /// The next step towards the wrong response, if this client was chosen to get it.
    fn next_wrong_step(&mut self, client: usize) -> Option<PendingCall> {
        let mistake = self.plan.wrong?;
        let WrongResponse::Step {
            client: chosen,
            step,
            last,
        } = &mut self.wrong
        else {
            return None;
        };
        if *chosen != client {
            return None;
        }
        let mut next = self.objects.wrong_step(mistake, *step, last);
        if next == WrongStep::Restart {
            *step = 0;
            next = self.objects.wrong_step(mistake, 0, last);
        }
        let (call, fate, answer) = match next {
            WrongStep::Prepare(call) => {
                *step += 1;
                (call, Fate::Answered, None)
            }
            WrongStep::Unanswered(call) => {
                *step += 1;
                (call, Fate::ResponseLost, None)
            }
            WrongStep::Answer(call, answer) => {
                self.wrong = WrongResponse::None;
                (call, Fate::Answered, Some(Some(answer)))
            }
            WrongStep::Restart => return None,
        };
        Some(PendingCall { call, fate, answer })
    }

    fn event(&self, client: usize, kind: EventType, call: &Call, value: Value) -> Event {
        Event {
            index: self.emitted,
            time: self.emitted * STEP_NS,
            process: self.processes[client],
            kind,
            f: call.f.to_owned(),
            key: (self.plan.keys > 1).then(|| json!(call.key)),
            value,
            node: Some(format!("n{}", client % NODES + 1)),
            error: (kind == EventType::Info).then(|| "timeout".to_owned()),
        }
    }

    /// Completes a call: its client gets the response or gives up.
    fn complete(&mut self, client: usize, pending: PendingCall) -> Event {
        let PendingCall { call, fate, answer } = pending;
        self.pending_count -= 1;
        if fate != Fate::Answered {
            let event = self.event(client, EventType::Info, &call, call.argument.clone());
            // After an unknown outcome, the client continues under a new process number.
            self.processes[client] += self.plan.processes as u64;
            if fate == Fate::Late {
                self.late.push(call);
            }
            return event;
        }
        let answer = answer.flatten();
        if let WrongResponse::Step {
            client: chosen, last, ..
        } = &mut self.wrong
            && *chosen == client
        {
            *last = answer.clone().unwrap_or(Value::Null);
        }
        match answer {
            Some(value) => self.event(client, EventType::Ok, &call, value),
            None => self.event(client, EventType::Fail, &call, call.argument.clone()),
        }
    }
}

impl Iterator for Events {
    type Item = Event;

    fn next(&mut self) -> Option<Event> {
        loop {
            // A new call needs two events, and each pending call needs one.
            let may_invoke = self.emitted + self.pending_count + 2 <= self.plan.events;
            if !may_invoke && self.pending_count == 0 {
                return None;
            }
            self.apply_late_call();
            let client = self.draw_client();
            let event = match self.pending[client].take() {
                None if may_invoke => {
                    let pending = self.next_call(client);
                    let call = &pending.call;
                    let event = self.event(client, EventType::Invoke, call, call.argument.clone());
                    self.pending[client] = Some(pending);
                    self.pending_count += 1;
                    event
                }
                None => continue,
                Some(mut pending) => {
                    let takes_effect = matches!(pending.fate, Fate::Answered | Fate::ResponseLost);
                    if takes_effect && pending.answer.is_none() {
                        pending.answer = Some(self.objects.apply(&pending.call));
                        self.pending[client] = Some(pending);
                        continue;
                    }
                    self.complete(client, pending)
                }
            };
            self.emitted += 1;
            return Some(event);
        }
    }
}

#[cfg(test)]
mod tests;
