//! Progress of parallel runs on stderr: a bar on a terminal, otherwise a line for each run.

use crate::process::ci_commands::escape;
use crate::ui::ProgressKind;
use indicatif::{ProgressBar, ProgressStyle};
use std::cell::Cell;
use std::io::IsTerminal;
use std::time::Duration;

pub struct Display {
    bar: Option<ProgressBar>,
    has_lines: bool,
    /// The number of planned runs, if there is a limit.
    total: Option<usize>,
    done: Cell<usize>,
}

impl Display {
    /// Creates a display for `total` runs, or for any number.
    pub fn new(kind: ProgressKind, total: impl Into<Option<usize>>) -> Display {
        let total = total.into();
        let has_bar = match kind {
            ProgressKind::Auto => std::io::stderr().is_terminal(),
            _ => kind == ProgressKind::Bar,
        };
        let bar = has_bar.then(|| {
            let (bar, template) = match total {
                Some(total) => (
                    ProgressBar::new(total as u64),
                    "  {pos}/{len} runs {bar:30} {elapsed}  {wide_msg}",
                ),
                None => (ProgressBar::no_length(), "  {pos} runs  {elapsed}  {wide_msg}"),
            };
            let style = ProgressStyle::with_template(template).expect("the templates are constant and valid");
            let bar = bar.with_style(style.progress_chars("━╸─"));
            bar.enable_steady_tick(Duration::from_millis(250));
            bar
        });
        Display {
            has_lines: !has_bar && kind != ProgressKind::None,
            bar,
            total,
            done: Cell::new(0),
        }
    }

    /// Prints a line that is not about a run.
    pub fn println(&self, text: &str) {
        match &self.bar {
            Some(bar) => bar.println(escape(&format!("  {text}"))),
            None if self.has_lines => eprintln!("{text}"),
            None => {}
        }
    }

    pub fn run_started(&self, title: String) {
        if let Some(bar) = &self.bar {
            bar.set_message(title);
        }
    }

    /// Shows the result of a run. With a progress bar, only unexpected results stay on the screen; the others
    /// appear in the final summary.
    pub fn run_ended(&self, line: &str, is_unexpected: bool) {
        self.done.set(self.done.get() + 1);
        if let Some(bar) = &self.bar {
            bar.inc(1);
            if is_unexpected {
                bar.println(escape(&format!("  {line}")));
            }
        }
        if self.has_lines {
            let total = self.total.map_or(String::new(), |total| format!("/{total}"));
            eprintln!("[{}{total}] {line}", self.done.get());
        }
    }

    /// Removes the bar.
    pub fn finish(&self) {
        if let Some(bar) = &self.bar {
            bar.finish_and_clear();
        }
    }
}
