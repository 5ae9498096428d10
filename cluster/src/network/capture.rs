//! Writes the packets of a network to a pcapng file. The writer is a thread behind a bounded channel, so a
//! slow disk never slows down the network: packets that do not fit in the channel are omitted from the file
//! and counted.
//!
//! A packet is recorded once its fate is known: on the receiver's interface if it is delivered, and on the
//! sender's interface if it is dropped. Its comments describe the actions of rules, in prose and as a
//! [`PacketNote`].
//!
//! Read next: `pcapng` for the file format, `secrets` for secrets that span packets.

mod note;
mod secrets;

pub use note::PacketNote;

use super::counters::ActionRecord;
use super::pcapng::{self, Direction};
use super::queue::Link;
use crate::error::{Error, failure};
use std::fs::File;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::sync::mpsc::{Receiver, SyncSender, TryRecvError, sync_channel};
use std::thread::JoinHandle;
use std::time::{Duration, SystemTime};

/// Maximum number of packets in the writer's queue.
const WAITING_PACKETS_MAX: usize = 16_384;

/// Maximum total size of the packets in the writer's queue.
const WAITING_BYTES_MAX: usize = 16 << 20;

/// A running capture. Ends with [`Network::stop_capture`](super::Network::stop_capture), or with
/// the network.
#[derive(Debug)]
pub struct Capture {
    /// Number of the network that is captured.
    pub(super) network: u64,
    path: PathBuf,
    thread: JoinHandle<io::Result<u64>>,
    left_out: Arc<LeftOut>,
}

/// Result of a capture.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct CaptureSummary {
    /// The file.
    pub path: PathBuf,
    /// Number of packets in the file.
    pub packets: u64,
    /// Number of packets omitted because the disk was slower than the network. The file also records this
    /// number.
    pub left_out: u64,
}

/// Number of omitted packets, per endpoint.
type LeftOut = [AtomicU64];

/// The sending side of a capture, which copies packets to the writer thread.
#[derive(Debug)]
pub struct Tap {
    records: SyncSender<Record>,
    waiting_bytes: Arc<AtomicUsize>,
    left_out: Arc<LeftOut>,
}

/// The reason why a packet was not delivered, although no rule dropped it.
#[derive(Debug, Clone, Copy)]
pub enum StrayReason {
    Spoofed,
    Unroutable,
    Undeliverable,
}

struct Record {
    endpoint: usize,
    /// The other end of the link. A stray packet has none.
    peer: Option<usize>,
    direction: Direction,
    time: SystemTime,
    bytes: Vec<u8>,
    actions: Vec<ActionRecord>,
    stray: Option<StrayReason>,
}

/// Creates the file and starts its writer.
///
/// # Errors
/// When the file exists or cannot be created.
pub fn start(network: u64, path: &Path, names: &[String]) -> io::Result<(Capture, Tap)> {
    let mut file = File::create_new(path)?;
    file.write_all(&pcapng::file_header(names.iter().map(String::as_str)))?;
    let (tap, records) = tap(names.len());
    let left_out = Arc::clone(&tap.left_out);
    let writer = Writer {
        file,
        buffer: Vec::new(),
        waiting_bytes: Arc::clone(&tap.waiting_bytes),
        left_out: Arc::clone(&left_out),
    };
    let own_path = path.to_owned();
    let write = move || {
        let written = writer.write_all(&records);
        // Also after an error, because the file keeps its earlier packets.
        let overwritten = secrets::overwrite(&own_path);
        written.and_then(|packets| overwritten.map(|()| packets))
    };
    let thread = std::thread::Builder::new()
        .name("capture".to_owned())
        .spawn(write)?;
    let capture = Capture {
        network,
        path: path.to_owned(),
        thread,
        left_out,
    };
    Ok((capture, tap))
}

fn tap(endpoints: usize) -> (Tap, Receiver<Record>) {
    let (sender, receiver) = sync_channel(WAITING_PACKETS_MAX);
    let tap = Tap {
        records: sender,
        waiting_bytes: Arc::default(),
        left_out: (0..endpoints).map(|_| AtomicU64::new(0)).collect(),
    };
    (tap, receiver)
}

impl Capture {
    /// Waits until everything is written. The [`Tap`] must have been dropped.
    pub(super) fn finish(self) -> Result<CaptureSummary, Error> {
        let written = self.thread.join();
        let written = written.unwrap_or_else(|_| Err(io::Error::other("the capture thread panicked")));
        let packets = written.map_err(write_error(&self.path))?;
        let left_out = self
            .left_out
            .iter()
            .map(|count| count.load(Ordering::Relaxed))
            .sum();
        Ok(CaptureSummary {
            path: self.path,
            packets,
            left_out,
        })
    }
}

impl Tap {
    /// Records a delivered packet.
    pub fn delivered(&self, link: Link, bytes: &[u8], actions: &[ActionRecord]) {
        self.record(
            (link.to, Some(link.from)),
            Direction::Inbound,
            bytes,
            actions,
            None,
        );
    }

    /// Records a packet that a rule dropped.
    pub fn dropped(&self, link: Link, bytes: &[u8], actions: &[ActionRecord]) {
        self.record(
            (link.from, Some(link.to)),
            Direction::Outbound,
            bytes,
            actions,
            None,
        );
    }

    /// Records a packet that was not delivered, although no rule dropped it.
    pub fn strayed(&self, from: usize, bytes: &[u8], reason: StrayReason) {
        self.record((from, None), Direction::Outbound, bytes, &[], Some(reason));
    }

    fn record(
        &self,
        (endpoint, peer): (usize, Option<usize>),
        direction: Direction,
        bytes: &[u8],
        actions: &[ActionRecord],
        stray: Option<StrayReason>,
    ) {
        let waiting = self.waiting_bytes.fetch_add(bytes.len(), Ordering::Relaxed) + bytes.len();
        let fits = waiting <= WAITING_BYTES_MAX;
        let record = || Record {
            endpoint,
            peer,
            direction,
            time: SystemTime::now(),
            bytes: bytes.to_vec(),
            actions: actions.to_vec(),
            stray,
        };
        if !fits || self.records.try_send(record()).is_err() {
            self.waiting_bytes.fetch_sub(bytes.len(), Ordering::Relaxed);
            self.left_out[endpoint].fetch_add(1, Ordering::Relaxed);
        }
    }
}

struct Writer {
    file: File,
    buffer: Vec<u8>,
    waiting_bytes: Arc<AtomicUsize>,
    left_out: Arc<LeftOut>,
}

/// The buffer is flushed when it reaches this size.
const BUFFER_BYTES: usize = 64 << 10;

/// How long the writer sleeps when its queue is empty. If it blocked on the channel instead, the switch would
/// have to wake it for every packet, which takes longer than forwarding the packet.
const PAUSE: Duration = Duration::from_millis(20);

impl Writer {
    /// Writes packets until the [`Tap`] is dropped. Returns their number.
    fn write_all(mut self, records: &Receiver<Record>) -> io::Result<u64> {
        let mut packets = 0;
        loop {
            match records.try_recv() {
                Ok(mut record) => {
                    protocols::secret::overwrite(&mut record.bytes);
                    self.add(&record);
                    packets += 1;
                    if self.buffer.len() >= BUFFER_BYTES {
                        self.flush()?;
                    }
                }
                Err(TryRecvError::Empty) => {
                    // Keeps the file complete in case the harness is killed.
                    self.flush()?;
                    std::thread::sleep(PAUSE);
                }
                Err(TryRecvError::Disconnected) => break,
            }
        }
        let now = since_1970(SystemTime::now());
        for (endpoint, count) in self.left_out.iter().enumerate() {
            pcapng::add_left_out(
                &mut self.buffer,
                endpoint as u32,
                now,
                count.load(Ordering::Relaxed),
            );
        }
        self.flush()?;
        Ok(packets)
    }

    fn add(&mut self, record: &Record) {
        self.waiting_bytes
            .fetch_sub(record.bytes.len(), Ordering::Relaxed);
        pcapng::add_packet(
            &mut self.buffer,
            (record.endpoint as u32, record.peer.map(|peer| peer as u32)),
            record.direction,
            since_1970(record.time),
            &record.bytes,
            &record.comments(),
        );
    }

    fn flush(&mut self) -> io::Result<()> {
        self.file.write_all(&self.buffer)?;
        self.buffer.clear();
        Ok(())
    }
}

impl Record {
    /// The packet's comments: prose for people, then a [`PacketNote`] for programs. The prose comes first
    /// because many pcapng viewers show only the first comment.
    fn comments(&self) -> Vec<String> {
        let stray = self.stray.map(|reason| match reason {
            StrayReason::Spoofed => "dropped: not from the endpoint's own address".to_owned(),
            StrayReason::Unroutable => "dropped: to an address that no other endpoint has".to_owned(),
            StrayReason::Undeliverable => "dropped: the receiving endpoint's interface refuses it".to_owned(),
        });
        let parts: Vec<_> = self
            .actions
            .iter()
            .map(ActionRecord::to_string)
            .chain(stray)
            .collect();
        let prose = (!parts.is_empty()).then(|| parts.join("; "));
        let note = PacketNote::from_actions(&self.actions).map(|note| note.comment());
        prose.into_iter().chain(note).collect()
    }
}

fn since_1970(time: SystemTime) -> Duration {
    time.duration_since(SystemTime::UNIX_EPOCH).unwrap_or_default()
}

/// Returns a function that adds the capture's path to a write error.
pub fn write_error(path: &Path) -> impl FnOnce(io::Error) -> Error {
    move |source| failure!("cannot write the capture {}: {source}", path.display())
}

#[cfg(test)]
mod tests {
    use super::super::counters::Action;
    use super::*;

    const LINK: Link = Link { from: 0, to: 1 };

    fn left_out(tap: &Tap) -> Vec<u64> {
        tap.left_out
            .iter()
            .map(|count| count.load(Ordering::Relaxed))
            .collect()
    }

    #[test]
    fn only_packets_that_a_rule_touched_have_a_note() {
        let (tap, records) = tap(2);
        let action = Action::Dropped;
        tap.dropped(LINK, &[1; 40], &[ActionRecord { action, rule: 2 }]);
        tap.strayed(0, &[1; 40], StrayReason::Unroutable);
        tap.delivered(LINK, &[1; 40], &[]);
        let comments: Vec<_> = records.try_iter().map(|record| record.comments()).collect();
        let expected: [&[&str]; 3] = [
            &["dropped by rule 2", r#"harness:{"dropped":true,"delay_ns":0}"#],
            &["dropped: to an address that no other endpoint has"],
            &[],
        ];
        assert_eq!(comments, expected);
    }

    #[test]
    fn packets_beyond_the_queue_limit_are_omitted_and_counted_per_endpoint() {
        let (tap, records) = tap(2);
        for _ in 0..WAITING_PACKETS_MAX + 3 {
            tap.delivered(LINK, &[1; 40], &[]);
        }
        tap.dropped(LINK, &[1; 40], &[]);
        assert_eq!(left_out(&tap), [1, 3]);
        assert_eq!(records.try_iter().count(), WAITING_PACKETS_MAX);
    }

    #[test]
    fn waiting_packets_are_limited_by_bytes_too() {
        let (tap, records) = tap(2);
        for _ in 0..300 {
            tap.delivered(LINK, &[1; 65_000], &[]);
        }
        let waiting = records.try_iter().count();
        assert_eq!(waiting, WAITING_BYTES_MAX / 65_000);
        assert_eq!(left_out(&tap), [0, 300 - waiting as u64]);
    }

    #[test]
    fn a_full_disk_ends_the_capture_but_not_the_network() {
        let (tap, records) = tap(2);
        let writer = Writer {
            file: File::options().write(true).open("/dev/full").unwrap(),
            buffer: Vec::new(),
            waiting_bytes: Arc::clone(&tap.waiting_bytes),
            left_out: Arc::clone(&tap.left_out),
        };
        tap.delivered(LINK, &[1; 40], &[]);
        let failed = writer.write_all(&records).unwrap_err();
        assert_eq!(failed.kind(), io::ErrorKind::StorageFull);
        drop(records);
        tap.delivered(LINK, &[1; 40], &[]);
        assert_eq!(left_out(&tap), [0, 1]);
    }
}
