//! Keys that control a run, and the thread that reads them from the terminal.
//!
//! Read next: `crate::run::monitors::key_handler` for the effect of each key.

use nix::poll::{PollFd, PollFlags, PollTimeout, poll};
use std::io::Read;
use std::os::fd::AsFd;
use tokio::sync::mpsc;

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Key {
    /// `p`: pause or resume the load.
    PauseLoad,
    /// `h`: heal all faults and start no more.
    HealNow,
    /// `s`: end the run and check its history.
    StopNow,
    /// `l`: print the last log line of each node.
    LastLines,
    /// `?`: print [`HELP`].
    Help,
}

pub const HELP: &str = "p pause the load · h heal now, no more faults · s stop and check now · l last log \
                        line of each node · Ctrl-C stop";

impl Key {
    fn from_byte(byte: u8) -> Option<Key> {
        match byte {
            b'p' | b'P' => Some(Key::PauseLoad),
            b'h' | b'H' => Some(Key::HealNow),
            b's' | b'S' => Some(Key::StopNow),
            b'l' | b'L' => Some(Key::LastLines),
            b'?' => Some(Key::Help),
            _ => None,
        }
    }

    /// Parses the bytes of one read. Arrow and function keys are escape sequences, which are
    /// ignored.
    fn parse(bytes: &[u8]) -> Vec<Key> {
        match bytes.first() {
            Some(0x1b) => Vec::new(),
            _ => bytes.iter().filter_map(|byte| Key::from_byte(*byte)).collect(),
        }
    }
}

/// The reader checks at this interval whether the receiver still exists.
const POLL_MS: u16 = 200;

/// Reads keys until the receiver is dropped. The terminal must deliver single key presses.
pub fn read_keys() -> mpsc::UnboundedReceiver<Key> {
    let (sender, keys) = mpsc::unbounded_channel();
    // Reading from a terminal blocks, so it needs a thread.
    std::thread::spawn(move || {
        let mut input = std::io::stdin();
        while !sender.is_closed() {
            let mut ready = [PollFd::new(input.as_fd(), PollFlags::POLLIN)];
            match poll(&mut ready, PollTimeout::from(POLL_MS)) {
                Ok(0) | Err(nix::errno::Errno::EINTR) => continue,
                Ok(_) => {}
                Err(_) => break,
            }
            let mut bytes = [0; 64];
            match input.read(&mut bytes) {
                Ok(0) | Err(_) => break,
                Ok(count) => {
                    for key in Key::parse(&bytes[..count]) {
                        // If the receiver is gone, the loop ends.
                        let _ = sender.send(key);
                    }
                }
            }
        }
    });
    keys
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn letters_are_keys_and_escape_sequences_are_ignored() {
        assert_eq!(Key::parse(b"p?x"), [Key::PauseLoad, Key::Help]);
        assert_eq!(Key::parse(b"\x1b[H"), []);
        assert_eq!(Key::parse(b""), []);
    }
}
