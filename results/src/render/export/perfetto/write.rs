//! Writer for the Trace Event format: a JSON object with a list of events.

use super::tracks::Tracks;
use crate::text::visible;
use history::Header;
use serde::Serialize;
use serde_json::{Value, json};
use std::io::{self, Write};

/// The latest representable time: 146 years. Perfetto stores nanoseconds in a signed 64-bit integer.
const LAST_NS: u64 = 1 << 62;

#[derive(Serialize)]
pub struct Event<'a> {
    /// Type: `X` slice, `s` and `f` ends of a flow, `C` counter, `i` instant, `M` metadata.
    pub ph: &'static str,
    pub name: &'a str,
    pub cat: &'a str,
    pub pid: u32,
    pub tid: u32,
    /// Start in microseconds.
    pub ts: f64,
    /// Duration in microseconds.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub dur: Option<f64>,
    /// The flow id.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub id: Option<u32>,
    /// Binding point: `e` if a flow ends at the enclosing slice.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub bp: Option<&'static str>,
    /// Scope: `t` for a thread-scoped instant.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub s: Option<&'static str>,
    /// Further fields.
    #[serde(skip_serializing_if = "Value::is_null")]
    pub args: Value,
}

impl<'a> Event<'a> {
    /// Returns an event of this type without optional fields.
    pub fn new(
        ph: &'static str,
        name: &'a str,
        cat: &'a str,
        (pid, tid): (u32, u32),
        at_ns: u64,
    ) -> Event<'a> {
        Event {
            ph,
            name,
            cat,
            pid,
            tid,
            ts: microseconds(at_ns),
            dur: None,
            id: None,
            bp: None,
            s: None,
            args: Value::Null,
        }
    }

    pub fn slice(
        name: &'a str,
        cat: &'a str,
        thread: (u32, u32),
        (start_ns, end_ns): (u64, u64),
        args: Value,
    ) -> Event<'a> {
        let (start_ns, end_ns) = (start_ns.min(LAST_NS), end_ns.min(LAST_NS));
        Event {
            dur: Some(microseconds(end_ns.saturating_sub(start_ns))),
            args,
            ..Event::new("X", name, cat, thread, start_ns)
        }
    }
}

fn microseconds(time_ns: u64) -> f64 {
    time_ns.min(LAST_NS) as f64 / 1e3
}

pub struct Trace<'w, W: Write> {
    out: &'w mut W,
    is_first: bool,
    pub tracks: Tracks,
}

impl<'w, W: Write> Trace<'w, W> {
    pub fn begin(out: &'w mut W) -> io::Result<Trace<'w, W>> {
        out.write_all(b"{\"displayTimeUnit\":\"ms\",\"traceEvents\":[\n")?;
        Ok(Trace {
            out,
            is_first: true,
            tracks: Tracks::default(),
        })
    }

    pub fn put(&mut self, event: &Event<'_>) -> io::Result<()> {
        if !std::mem::take(&mut self.is_first) {
            self.out.write_all(b",\n")?;
        }
        serde_json::to_writer(&mut *self.out, event)?;
        Ok(())
    }

    /// Names a process, and sets its sort position.
    pub fn process(&mut self, pid: u32, name: &str, sort: i64) -> io::Result<()> {
        self.metadata("process_name", (pid, 0), json!({"name": name}))?;
        self.metadata("process_sort_index", (pid, 0), json!({"sort_index": sort}))
    }

    /// Names a thread, and sets its sort position within its process.
    pub fn thread(&mut self, thread: (u32, u32), name: &str, sort: i64) -> io::Result<()> {
        self.metadata("thread_name", thread, json!({"name": name}))?;
        self.metadata("thread_sort_index", thread, json!({"sort_index": sort}))
    }

    fn metadata(&mut self, name: &str, thread: (u32, u32), args: Value) -> io::Result<()> {
        let mut event = Event::new("M", name, "__metadata", thread, 0);
        event.args = args;
        self.put(&event)
    }

    /// Ends the trace with a description of the run.
    pub fn end(self, header: Option<&Header>) -> io::Result<()> {
        let run = header.map(|header| {
            json!({
                "run": visible(&header.run, 80),
                "system": visible(&header.system, 80),
                "workload": visible(&header.workload, 80),
                "seed": header.seed,
                "started_at": visible(&header.started_at, 40),
            })
        });
        let other_data = json!({"run": run, "slices_left_out": self.tracks.left_out});
        write!(self.out, "\n],\"otherData\":{other_data}}}\n")?;
        self.out.flush()
    }
}
