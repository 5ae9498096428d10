//! A part of a history in memory, for a check while the operations go on: in a stepped round, or in `doctor`.
//!
//! An excerpt has the real header, clients and results, and passes through the same writer and reader as the file. So a
//! model sees in it what it will see in the final check.

use anyhow::Result;
use history::{Cause, Event, EventType, Header, History, Promises, Setup, Writer};
use serde_json::Value;
use std::collections::HashMap;
use std::sync::Arc;

#[derive(Clone, Debug)]
pub struct Excerpt {
    start: Arc<(Header, Promises, Setup)>,
    pub events: Vec<Event>,
    /// Why operations did not succeed, by the `index` of their completion.
    causes: HashMap<u64, Cause>,
}

impl Excerpt {
    pub fn new(header: Header, promises: Promises, setup: Setup) -> Excerpt {
        Excerpt {
            start: Arc::new((header, promises, setup)),
            events: Vec::new(),
            causes: HashMap::new(),
        }
    }

    pub fn setup(&self) -> &Setup {
        &self.start.2
    }

    pub(super) fn clear(&mut self) {
        self.events.clear();
        self.causes.clear();
    }

    pub(super) fn push(&mut self, event: &Event, cause: Option<Cause>) {
        let index = self.events.len() as u64;
        self.causes.extend(cause.map(|cause| (index, cause)));
        self.events.push(Event {
            index,
            ..event.clone()
        });
    }

    /// The same excerpt with a selection of its events.
    pub fn with_events(&self, events: Vec<Event>) -> Excerpt {
        Excerpt {
            start: Arc::clone(&self.start),
            causes: self.causes.clone(),
            events,
        }
    }

    /// The excerpt in which the completion at this position is unknown. As in a run, its client stays the same, and
    /// goes on as a new process. If requests contain the process, the excerpt ends before that client goes on, because
    /// its requests would have been different.
    pub fn with_unknown_outcome(&self, position: usize) -> Excerpt {
        let (mut changed, clients) = (self.clone(), self.start.0.clients.max(1));
        let completion = &mut changed.events[position];
        (completion.kind, completion.value) = (EventType::Info, Value::Null);
        let client = completion.process % clients;
        let next = changed.events[position + 1..]
            .iter()
            .position(|event| event.process % clients == client);
        if let Some(next) = next.filter(|_| self.setup().clients_are_processes) {
            changed.events.truncate(position + 1 + next);
        }
        for later in changed.events[position + 1..]
            .iter_mut()
            .filter(|event| event.process % clients == client)
        {
            later.process += clients;
        }
        changed
    }

    pub fn history(&self) -> Result<History> {
        let (header, promises, setup) = &*self.start;
        let mut writer = Writer::with_setup(Vec::new(), header, promises.clone(), setup.clone())?;
        for event in &self.events {
            match self
                .causes
                .get(&event.index)
                .filter(|_| event.kind != EventType::Ok)
            {
                Some(cause) => writer.event_with_cause(&mut event.clone(), *cause)?,
                None => writer.event(&mut event.clone())?,
            }
        }
        Ok(history::read_bytes(writer.get_ref())?)
    }
}
