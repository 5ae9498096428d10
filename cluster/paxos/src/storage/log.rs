//! The write-ahead log: changes that have to survive a crash are appended and synced before the node
//! acknowledges them.
//!
//! A single writer thread takes all waiting records, writes and syncs them together, and then runs their
//! callbacks (group commit). The log consists of numbered files, such as `paxos-00000001.log`. Every start
//! and every checkpoint begins a new file. A checkpoint deletes the old files once the [`super::table`] has
//! their contents.

use super::{batch, sync_directory};
use crate::Error;
use crate::bug::{Bug, PlantedBug};
use crate::storage::record::Record;
use std::fs::File;
use std::io::{self, Write};
use std::path::{Path, PathBuf};
use std::sync::atomic::{AtomicUsize, Ordering};
use std::sync::{Arc, mpsc};
use std::time::{Duration, Instant};

/// [`Log::has_room`] returns false once this many appends are unfinished.
const PENDING_MAX: usize = 64;

/// Called on the writer thread when the records are durable, or when writing them has failed.
type Callback = Box<dyn FnOnce(Result<(), Error>) + Send>;

/// A handle to the log's writer thread.
#[derive(Debug)]
pub struct Log {
    commands: mpsc::Sender<Command>,
    /// The number of unfinished appends.
    pending: Arc<AtomicUsize>,
}

enum Command {
    Append {
        records: Vec<u8>,
        callback: Callback,
    },
    /// Begin a new file and return its number.
    Rotate(mpsc::Sender<Result<u64, Error>>),
}

/// Observes the writer, for metrics.
pub trait LogObserver: Send + 'static {
    /// Called after `appends` appends, with `bytes` bytes in total, were written and synced together in the
    /// time `took`.
    fn synced(&self, appends: usize, bytes: usize, took: Duration);
    /// The log has failed.
    fn failed(&self, error: &Error);
}

impl Log {
    /// Creates the log file with this number and starts the writer.
    ///
    /// # Errors
    /// If the file cannot be created.
    pub fn begin(
        directory: &Path,
        number: u64,
        start: u64,
        planted: PlantedBug,
        observer: impl LogObserver,
    ) -> Result<Log, Error> {
        let mut writer = Writer {
            file: create_file(directory, number, start, planted)?,
            batches: 1,
            buffer: Vec::new(),
            directory: directory.to_owned(),
            number,
            start,
            planted,
        };
        let (sender, commands) = mpsc::channel();
        std::thread::Builder::new()
            .name("log".into())
            .spawn(move || run_writer(&mut writer, &commands, &observer))
            .map_err(Error::at("start the log writer of", directory))?;
        Ok(Log::new(sender))
    }

    fn new(commands: mpsc::Sender<Command>) -> Log {
        Log {
            commands,
            pending: Arc::default(),
        }
    }

    /// Creates a log on a disk that hangs: no callback is ever called.
    #[cfg(test)]
    pub fn hanging() -> Log {
        let (sender, commands) = mpsc::channel();
        std::mem::forget(commands);
        Log::new(sender)
    }

    /// Whether the disk keeps up. If not, callers should collect their records and append them
    /// together later. Appending never blocks.
    pub fn has_room(&self) -> bool {
        self.pending.load(Ordering::Relaxed) < PENDING_MAX
    }

    /// Appends encoded records. They become durable in call order, and `callback` receives the result.
    pub fn append(&self, records: Vec<u8>, callback: impl FnOnce(Result<(), Error>) + Send + 'static) {
        self.pending.fetch_add(1, Ordering::Relaxed);
        let pending = Arc::clone(&self.pending);
        let callback = move |result| {
            pending.fetch_sub(1, Ordering::Relaxed);
            callback(result);
        };
        let command = Command::Append {
            records,
            callback: Box::new(callback),
        };
        if let Err(mpsc::SendError(Command::Append { callback, .. })) = self.commands.send(command) {
            callback(Err(Error::of_log("the writer has stopped")));
        }
    }

    /// Begins a new file for all later records. The receiver gets its number.
    pub fn rotate(&self) -> mpsc::Receiver<Result<u64, Error>> {
        let (reply, number) = mpsc::channel();
        // If the writer has stopped, the receiver gets an error because `reply` is dropped.
        let _ = self.commands.send(Command::Rotate(reply));
        number
    }
}

/// The destination of the writer: files, or a simulated disk in tests.
trait Sink {
    fn write_durably(&mut self, records: &[u8]) -> io::Result<()>;
    fn rotate(&mut self) -> Result<u64, Error>;
}

struct Writer {
    file: File,
    /// The number of batches in the file.
    batches: u64,
    /// A reusable buffer for the current batch.
    buffer: Vec<u8>,
    directory: PathBuf,
    number: u64,
    start: u64,
    planted: PlantedBug,
}

impl Sink for Writer {
    fn write_durably(&mut self, records: &[u8]) -> io::Result<()> {
        self.buffer.clear();
        self.buffer
            .extend_from_slice(&batch::header(self.batches, records));
        self.buffer.extend_from_slice(records);
        self.file.write_all(&self.buffer)?;
        self.batches += 1;
        if self.planted.is(Bug::AnswerBeforeDurable) {
            return Ok(());
        }
        self.file.sync_data()
    }

    fn rotate(&mut self) -> Result<u64, Error> {
        let next = self.number + 1;
        self.file = create_file(&self.directory, next, self.start, self.planted).map_err(Error::of_log)?;
        (self.number, self.batches) = (next, 1);
        Ok(next)
    }
}

/// Executes commands until all [`Log`] handles are dropped. Waiting appends share one write and one
/// sync.
fn run_writer(sink: &mut impl Sink, commands: &mpsc::Receiver<Command>, observer: &impl LogObserver) {
    let mut failure: Option<Error> = None;
    let (mut batch, mut callbacks) = (Vec::new(), Vec::<Callback>::new());
    let mut next = commands.recv().ok();
    while let Some(command) = next.take() {
        match command {
            Command::Append { records, callback } => {
                batch.extend_from_slice(&records);
                callbacks.push(callback);
                // Collect further appends up to the next rotation, which must not be reordered.
                while let Ok(command) = commands.try_recv() {
                    match command {
                        Command::Append { records, callback } => {
                            batch.extend_from_slice(&records);
                            callbacks.push(callback);
                        }
                        rotate @ Command::Rotate(_) => {
                            next = Some(rotate);
                            break;
                        }
                    }
                }
                let start = Instant::now();
                // After a failure the contents of the file are unknown, so write nothing more.
                if failure.is_none()
                    && let Err(error) = sink.write_durably(&batch)
                {
                    let error = Error::of_log(error);
                    observer.failed(&error);
                    failure = Some(error);
                }
                observer.synced(callbacks.len(), batch.len(), start.elapsed());
                batch.clear();
                for callback in callbacks.drain(..) {
                    callback(failure.clone().map_or(Ok(()), Err));
                }
            }
            Command::Rotate(reply) => {
                let result = match &failure {
                    Some(error) => Err(error.clone()),
                    None => sink.rotate(),
                };
                if let (Err(error), None) = (&result, &failure) {
                    observer.failed(error);
                    failure = Some(error.clone());
                }
                // The caller may have dropped the receiver.
                let _ = reply.send(result);
            }
        }
        if next.is_none() {
            next = commands.recv().ok();
        }
    }
}

/// The path of the log file with this number.
pub fn path(directory: &Path, number: u64) -> PathBuf {
    directory.join(format!("paxos-{number:08}.log"))
}

/// The numbers of the log files in a directory, sorted.
///
/// # Errors
/// If the directory cannot be read.
pub fn files(directory: &Path) -> Result<Vec<u64>, Error> {
    let mut numbers = Vec::new();
    for entry in std::fs::read_dir(directory).map_err(Error::at("list", directory))? {
        let name = entry.map_err(Error::at("list", directory))?.file_name();
        let digits = name
            .to_str()
            .and_then(|name| name.strip_prefix("paxos-")?.strip_suffix(".log"));
        numbers.extend(digits.and_then(|digits| digits.parse::<u64>().ok()));
    }
    numbers.sort_unstable();
    Ok(numbers)
}

/// Creates a log file with its first record. The file and its name are durable when this returns.
fn create_file(directory: &Path, number: u64, start: u64, planted: PlantedBug) -> Result<File, Error> {
    let path = path(directory, number);
    let mut file = File::options()
        .append(true)
        .create_new(true)
        .open(&path)
        .map_err(Error::at("create", &path))?;
    let mut records = Vec::new();
    Record::Start(start).encode(&mut records);
    let batch = [&batch::header(0, &records)[..], &records].concat();
    file.write_all(&batch).map_err(Error::at("write", &path))?;
    file.sync_all().map_err(Error::at("sync", &path))?;
    if !planted.is(Bug::NoDirectorySync) {
        sync_directory(directory)?;
    }
    Ok(file)
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::sync::Mutex;

    struct NoObserver;

    impl LogObserver for NoObserver {
        fn synced(&self, _: usize, _: usize, _: Duration) {}
        fn failed(&self, _: &Error) {}
    }

    /// A disk whose second write fails. Counts the writes.
    struct FailingDisk(u32);

    impl Sink for FailingDisk {
        fn write_durably(&mut self, _: &[u8]) -> io::Result<()> {
            self.0 += 1;
            match self.0 {
                2 => Err(io::Error::other("no space left")),
                _ => Ok(()),
            }
        }

        fn rotate(&mut self) -> Result<u64, Error> {
            unreachable!("a failed log begins no new file")
        }
    }

    #[test]
    fn all_appends_after_a_failed_write_fail() {
        let (sender, commands) = mpsc::channel();
        let log = Log::new(sender);
        let results = Arc::new(Mutex::new(Vec::new()));
        let thread = std::thread::spawn(move || {
            let mut disk = FailingDisk(0);
            run_writer(&mut disk, &commands, &NoObserver);
            disk.0
        });
        for number in 0..4 {
            let results = Arc::clone(&results);
            let (done, wait) = mpsc::channel();
            log.append(vec![number], move |result| {
                results.lock().unwrap().push(result.is_ok());
                done.send(()).unwrap();
            });
            wait.recv().unwrap();
        }
        assert!(log.rotate().recv().unwrap().is_err());
        drop(log);
        assert_eq!(*results.lock().unwrap(), [true, false, false, false]);
        assert_eq!(thread.join().unwrap(), 2, "and nothing more is written");
    }

    #[test]
    fn waiting_appends_are_written_together_and_a_rotation_keeps_its_place() {
        #[derive(Default)]
        struct RecordingDisk(Vec<String>);
        impl Sink for RecordingDisk {
            fn write_durably(&mut self, bytes: &[u8]) -> io::Result<()> {
                self.0.push(String::from_utf8_lossy(bytes).into_owned());
                Ok(())
            }
            fn rotate(&mut self) -> Result<u64, Error> {
                self.0.push("rotate".to_owned());
                Ok(2)
            }
        }
        let (sender, commands) = mpsc::channel();
        let log = Log::new(sender);
        log.append(b"a".to_vec(), |_| ());
        log.append(b"b".to_vec(), |_| ());
        let rotated = log.rotate();
        log.append(b"c".to_vec(), |_| ());
        drop(log);
        let mut disk = RecordingDisk::default();
        run_writer(&mut disk, &commands, &NoObserver);
        assert_eq!(disk.0, ["ab", "rotate", "c"]);
        assert_eq!(rotated.recv().unwrap().unwrap(), 2);
    }
}
