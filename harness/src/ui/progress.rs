//! The display of a run on stderr: a few live lines on a terminal, plain lines elsewhere.
//!
//! Stdout is reserved for the final result. The display never influences the run, even if it cannot be drawn.
//!
//! Read next: `screen` for the text of the lines, `view` for their data, `keys` for the keys.

mod keys;
mod notes;
mod screen;
mod view;

pub use keys::{HELP, Key};
pub use screen::check_line;

use crate::process::ci_commands::escape;
use crate::process::mutex::lock;
use crate::process::{redaction, terminal};
use crate::recorder::Recorder;
use crate::ui::{DEFAULT_WIDTH, ProgressKind, terminal_width, wrapped};
use checker::Watch;
use cluster::Cluster;
use history::Note;
use indicatif::{MultiProgress, ProgressBar, ProgressDrawTarget, ProgressStyle};
use notes::format_note;
use results::text::{count, counted};
use std::io::IsTerminal;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use tokio::sync::{mpsc, watch};
use tokio::task::JoinHandle;
use view::{Outage, Rate, View};

/// Interval between two redraws of the live lines.
const REDRAW_INTERVAL: Duration = Duration::from_millis(100);
const LINE_INTERVAL: Duration = Duration::from_secs(10);
const LIVE_LINES_MAX: usize = 5;
/// Maximum length of a message, in characters.
const MESSAGE_CHARS_MAX: usize = 600;

#[derive(Clone, Debug)]
pub struct DisplayOptions {
    pub kind: ProgressKind,
    /// In a series, the number of this run and the results so far.
    pub series: Option<String>,
    /// Whether to print a line for each fault.
    pub is_verbose: bool,
}

pub struct Progress {
    console: Console,
    /// Whether to print a line for each fault.
    is_verbose: bool,
    /// In a series, the number of this run and the results so far.
    series: Option<String>,
    updates: Option<JoinHandle<()>>,
    phase: Arc<Mutex<CurrentPhase>>,
    check: Arc<Watch>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Style {
    Bar,
    Lines,
    None,
}

#[derive(Clone, Debug)]
pub struct CurrentPhase {
    name: &'static str,
    started: Instant,
    duration: Option<Duration>,
    /// The state of stepped rounds, in place of the nodes and the faults.
    status: Option<String>,
    /// After this time, only a finding keeps the search going.
    finding_after: Option<Duration>,
}

impl Progress {
    pub fn new(options: &DisplayOptions, title: &str, seed: u64) -> Progress {
        let is_terminal = std::io::stderr().is_terminal();
        let style = match options.kind {
            ProgressKind::Bar => Style::Bar,
            ProgressKind::Lines => Style::Lines,
            ProgressKind::None => Style::None,
            ProgressKind::Auto if is_terminal => Style::Bar,
            ProgressKind::Auto => Style::Lines,
        };
        if style != Style::None {
            let seed = format!("seed {seed}");
            let title_width = DEFAULT_WIDTH.saturating_sub(seed.len() + 4);
            eprintln!("{}\n", wrapped(&format!("  {title:title_width$}  {seed}"), 2));
        }
        if let (Style::Lines, Some(series)) = (style, &options.series) {
            eprintln!("{series}");
        }
        let phase = CurrentPhase {
            name: "set up",
            started: Instant::now(),
            duration: None,
            status: None,
            finding_after: None,
        };
        // Draws nothing until it has a line.
        let lines = MultiProgress::with_draw_target(ProgressDrawTarget::stderr_with_hz(10));
        Progress {
            console: Console { style, lines },
            is_verbose: options.is_verbose,
            series: options.series.clone(),
            updates: None,
            phase: Arc::new(Mutex::new(phase)),
            check: Arc::default(),
        }
    }

    /// Starts a phase, with its planned duration if there is one.
    pub fn phase(&self, name: &'static str, duration: Option<Duration>) {
        *lock(&self.phase) = CurrentPhase {
            name,
            started: Instant::now(),
            duration,
            status: None,
            finding_after: None,
        };
        if self.console.style == Style::Lines {
            eprintln!("{}", screen::phase_line(name, duration));
        }
    }

    /// Shows the number of the current stepped round. After `limit`, only a finding keeps the search going.
    pub fn round(&self, number: u64, has_finding: bool, limit: Duration) {
        let purpose = if has_finding {
            ", looking for further bugs"
        } else {
            ""
        };
        let mut phase = lock(&self.phase);
        phase.status = Some(format!("round {}{purpose}", count(number)));
        phase.finding_after = Some(limit);
    }

    /// Shows that a violation with `found` steps is being shrunk, and that `left` steps remain.
    pub fn shrunk(&self, found: usize, left: usize) {
        let status = format!("{} of {} remain", count(left), counted(found, "step"));
        if self.console.style == Style::Lines && lock(&self.phase).status.is_none() {
            eprintln!("the finding has {}", counted(found, "step"));
        }
        lock(&self.phase).status = Some(status);
    }

    /// Shows the waits for a failover, because they make the main phase last longer than planned.
    pub fn follow_failovers(&self, mut is_waiting: watch::Receiver<bool>) -> JoinHandle<()> {
        let phase = Arc::clone(&self.phase);
        tokio::spawn(async move {
            while is_waiting.changed().await.is_ok() {
                let status = "the faults wait until the system has failed over";
                lock(&phase).status = is_waiting.borrow().then(|| status.to_owned());
            }
        })
    }

    /// Starts to show operations, nodes and faults, until the recorder or the cluster is dropped.
    pub fn follow(
        &mut self,
        recorder: &Arc<Recorder>,
        cluster: &Arc<Cluster>,
        paused: watch::Receiver<bool>,
        notes: mpsc::UnboundedReceiver<(u64, Note)>,
    ) {
        let view = View {
            recorder: Arc::downgrade(recorder),
            cluster: Arc::downgrade(cluster),
            phase: Arc::clone(&self.phase),
            series: self.series.clone(),
            paused,
            rate: Rate::new(),
            outage: Outage::default(),
            check: Arc::clone(&self.check),
        };
        let Console { style, lines } = self.console();
        self.updates = match style {
            Style::Bar => Some(tokio::spawn(draw_live_lines(view, notes, lines, self.is_verbose))),
            Style::Lines => Some(tokio::spawn(print_lines(view, notes, self.is_verbose))),
            Style::None => None,
        };
    }

    /// The progress handle to pass to the checker, so that the display can show the check's progress.
    pub fn check_watch(&self) -> Arc<Watch> {
        Arc::clone(&self.check)
    }

    /// Key presses of the user. `None` without live lines, or if the run is in the background.
    pub fn keys(&self) -> Option<mpsc::UnboundedReceiver<Key>> {
        let has_keys = self.console.style == Style::Bar && terminal::capture_keys();
        has_keys.then(keys::read_keys)
    }

    /// A console that prints permanent lines above the live ones.
    pub fn console(&self) -> Console {
        self.console.clone()
    }

    /// Removes the live lines.
    pub async fn end(&mut self) {
        if let Some(updates) = self.updates.take() {
            updates.abort();
            // Waits for the last redraw. The result only reports that the task was aborted.
            let _ = updates.await;
        }
        // This fails only if the terminal has closed.
        let _ = self.console.lines.clear();
    }
}

/// Prints permanent lines without breaking the live ones.
#[derive(Clone)]
pub struct Console {
    style: Style,
    lines: MultiProgress,
}

impl Console {
    /// Prints a message on a separate line, unless the display is off (`-q`).
    pub fn println(&self, text: &str) {
        if self.style != Style::None {
            self.println_always(&results::text::visible(
                &redaction::apply(text),
                MESSAGE_CHARS_MAX,
            ));
        }
    }

    /// Prints a message that must not be missed, even with `-q`. The text has to be printable.
    pub fn println_always(&self, text: &str) {
        match self.style {
            // The terminal may have closed.
            Style::Bar => drop(self.lines.println(escape(&wrapped(&format!("   {text}"), 3)))),
            Style::Lines | Style::None => eprintln!("{}", wrapped(text, 2)),
        }
    }

    /// Removes the live lines permanently, because the process is about to exit.
    pub fn close(&self) {
        // This fails only if the terminal has closed.
        let _ = self.lines.clear();
        self.lines.set_draw_target(ProgressDrawTarget::hidden());
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        if let Some(updates) = self.updates.take() {
            updates.abort();
        }
    }
}

async fn draw_live_lines(
    mut view: View,
    mut notes: mpsc::UnboundedReceiver<(u64, Note)>,
    lines: MultiProgress,
    is_verbose: bool,
) {
    let style = ProgressStyle::with_template("{msg}").expect("the template is valid");
    let mut bars: Vec<ProgressBar> = Vec::new();
    let mut redraw = tokio::time::interval(REDRAW_INTERVAL);
    loop {
        tokio::select! {
            _ = redraw.tick() => {}
            Some((time_ns, note)) = notes.recv() => {
                if let Some(text) = format_note(time_ns, &note, is_verbose) {
                    // The terminal may have closed.
                    let _ = lines.println(escape(&text));
                }
                continue;
            }
        }
        let mut texts = screen::live_lines(&view.snapshot(), terminal_width(std::io::stderr()));
        texts.truncate(LIVE_LINES_MAX);
        while bars.len() < texts.len() {
            bars.push(lines.add(ProgressBar::new_spinner().with_style(style.clone())));
        }
        while bars.len() > texts.len() {
            bars.pop().iter().for_each(|bar| lines.remove(bar));
        }
        for (bar, text) in bars.iter().zip(texts) {
            bar.set_message(escape(&text));
            bar.tick();
        }
    }
}

async fn print_lines(mut view: View, mut notes: mpsc::UnboundedReceiver<(u64, Note)>, is_verbose: bool) {
    let mut interval = tokio::time::interval_at(tokio::time::Instant::now() + LINE_INTERVAL, LINE_INTERVAL);
    loop {
        tokio::select! {
            _ = interval.tick() => {
                let snapshot = view.snapshot();
                // During the check, the nodes are stopped and the operations are over.
                let line = match &snapshot.check {
                    Some(check) => check_line(snapshot.elapsed, check),
                    None => snapshot.operations.is_some().then(|| screen::plain_line(&snapshot)),
                };
                line.iter().for_each(|line| eprintln!("{line}"));
            }
            Some((time_ns, note)) = notes.recv() => {
                let line = format_note(time_ns, &note, is_verbose);
                line.iter().for_each(|line| eprintln!("{line}"));
            }
        }
    }
}
