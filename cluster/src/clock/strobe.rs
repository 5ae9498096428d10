//! A clock that jumps between two offsets until it is stopped.

use std::io;
use std::sync::mpsc::{RecvTimeoutError, SyncSender, sync_channel};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

/// A running strobe. It runs on a dedicated thread, so that its timing does not depend on the load of the
/// async runtime. The thread stops on drop.
#[derive(Debug)]
pub struct Strobe {
    /// Dropped to stop the thread.
    stop_sender: Option<SyncSender<()>>,
    /// Returns the number of jumps.
    thread: Option<JoinHandle<u64>>,
}

impl Strobe {
    /// Calls `jump` once per `every`, alternating between `true` and `false`. Missed jumps are not made up
    /// for.
    pub fn start(node: &str, every: Duration, jump: impl Fn(bool) + Send + 'static) -> io::Result<Strobe> {
        let (stop_sender, stopped) = sync_channel(0);
        let run = move || {
            let mut next = Instant::now() + every;
            let mut jumps = 0;
            while stopped.recv_timeout(next.saturating_duration_since(Instant::now()))
                == Err(RecvTimeoutError::Timeout)
            {
                jump(jumps % 2 == 0);
                jumps += 1;
                next = (next + every).max(Instant::now());
            }
            jumps
        };
        let thread = std::thread::Builder::new()
            .name(format!("strobe {node}"))
            .spawn(run)?;
        Ok(Strobe {
            stop_sender: Some(stop_sender),
            thread: Some(thread),
        })
    }

    /// Stops the strobe and returns the number of jumps. No jump happens after this returns.
    pub fn stop(mut self) -> u64 {
        self.join()
    }

    fn join(&mut self) -> u64 {
        self.stop_sender.take();
        // A panic was already reported by the thread itself.
        self.thread.take().map_or(0, |thread| thread.join().unwrap_or(0))
    }
}

impl Drop for Strobe {
    fn drop(&mut self) {
        self.join();
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::mpsc::channel;

    #[test]
    fn a_strobe_alternates_until_it_is_stopped() {
        let (sender, receiver) = channel();
        let jump = move |odd| {
            // Ignore the error if the receiver is gone.
            let _ = sender.send(odd);
        };
        let strobe = Strobe::start("n1", Duration::from_millis(1), jump).unwrap();
        let seen: Vec<bool> = receiver.iter().take(3).collect();
        assert_eq!(seen, [true, false, true]);
        let jumps = strobe.stop();
        assert_eq!(
            jumps,
            3 + receiver.iter().count() as u64,
            "every jump is counted, and none comes later"
        );
    }
}
