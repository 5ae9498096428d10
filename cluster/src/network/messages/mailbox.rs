//! Delivers messages to the stdin of a process. Each process has a dedicated writer thread, so that a process
//! that is paused or does not read cannot block the others.

use std::io::{self, PipeWriter, Write};
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::mpsc::{Receiver, Sender, channel};

/// Maximum number of bytes queued for a process; further messages are lost.
pub const MAILBOX_BYTES_MAX: usize = 64 << 20;

/// Messages for one process. Dropping it ends the thread once everything is written.
#[derive(Debug)]
pub struct Mailbox {
    lines: Sender<Vec<u8>>,
    waiting_bytes: Arc<AtomicUsize>,
}

impl Mailbox {
    /// Starts the thread that writes to `stdin`.
    ///
    /// # Errors
    /// When the thread cannot be started.
    pub fn open(stdin: PipeWriter, node: &str) -> io::Result<Mailbox> {
        let (lines, receiver) = channel();
        let waiting_bytes = Arc::new(AtomicUsize::new(0));
        let for_thread = Arc::clone(&waiting_bytes);
        std::thread::Builder::new()
            .name(format!("to {node}"))
            // Writing fails when the process is gone, which ends the thread.
            .spawn(move || drop(write(stdin, &receiver, &for_thread)))?;
        Ok(Mailbox { lines, waiting_bytes })
    }

    /// Queues a line, given without its newline. Returns false if the mailbox is full or the process has
    /// exited.
    pub fn put(&self, mut line: Vec<u8>) -> bool {
        line.push(b'\n');
        let bytes = line.len();
        if self.waiting_bytes.fetch_add(bytes, Ordering::Relaxed) + bytes > MAILBOX_BYTES_MAX {
            self.waiting_bytes.fetch_sub(bytes, Ordering::Relaxed);
            return false;
        }
        self.lines.send(line).is_ok()
    }
}

fn write(mut stdin: PipeWriter, lines: &Receiver<Vec<u8>>, waiting_bytes: &AtomicUsize) -> io::Result<()> {
    for line in lines {
        stdin.write_all(&line)?;
        waiting_bytes.fetch_sub(line.len(), Ordering::Relaxed);
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::io::Read;

    #[test]
    fn lines_are_written_in_order_until_the_mailbox_is_dropped() {
        let (mut reader, stdin) = io::pipe().unwrap();
        let mailbox = Mailbox::open(stdin, "n1").unwrap();
        assert!(mailbox.put(b"one".to_vec()) && mailbox.put(b"two".to_vec()));
        drop(mailbox);
        let mut text = String::new();
        reader.read_to_string(&mut text).unwrap();
        assert_eq!(text, "one\ntwo\n");
    }

    #[test]
    fn the_bytes_for_a_process_that_does_not_read_are_bounded() {
        let (_reader, stdin) = io::pipe().unwrap();
        let mailbox = Mailbox::open(stdin, "n1").unwrap();
        let large = vec![b'x'; 1 << 20];
        let fitting = (0..100).take_while(|_| mailbox.put(large.clone())).count();
        assert!((60..=64).contains(&fitting), "{fitting}");
    }
}
