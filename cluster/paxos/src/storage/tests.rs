use super::*;
use crate::acceptor::Acceptor;
use crate::ballot::{Ballot, NodeId};
use crate::value::Value;
use std::io;
use std::time::Duration;

const PROGRESS: PeerProgress = PeerProgress { start: 3, known: 70 };

struct NoObserver;

impl LogObserver for NoObserver {
    fn synced(&self, _: usize, _: usize, _: Duration) {}
    fn failed(&self, _: &Error) {}
}

fn open(directory: &Path) -> Result<(Storage, Recovered), Error> {
    Storage::open(directory, 1 << 20, PlantedBug::NONE, NoObserver)
}

fn promised(round: u64) -> DurableState {
    let ballot = Ballot {
        round,
        node: NodeId::new("n1"),
        start: 1,
    };
    DurableState {
        acceptor: Acceptor {
            promised: Some(ballot),
            accepted: None,
        },
        learned: None,
    }
}

fn learned(number: u64) -> DurableState {
    DurableState {
        acceptor: Acceptor::default(),
        learned: Some(Value::from_number(number)),
    }
}

/// Appends records and waits until they are durable.
fn write(storage: &Storage, records: &[(&str, DurableState)]) {
    let mut bytes = Vec::new();
    for (name, state) in records {
        let (name, state) = ((*name).into(), std::borrow::Cow::Borrowed(state));
        Record::Decree { name, state }.encode(&mut bytes);
    }
    let (done, result) = mpsc::channel();
    storage
        .log
        .append(bytes, move |outcome| done.send(outcome).unwrap());
    result.recv().unwrap().unwrap();
}

/// The path of the newest log file.
fn newest_log(directory: &Path) -> PathBuf {
    log::path(directory, *log::files(directory).unwrap().last().unwrap())
}

/// The size of a batch with one record.
fn batch_bytes(record: &Record<'_>) -> usize {
    let mut bytes = Vec::new();
    record.encode(&mut bytes);
    batch::header(0, &bytes).len() + bytes.len()
}

#[test]
fn a_restart_recovers_the_latest_acknowledged_state_of_each_decree() {
    let directory = tempfile::tempdir().unwrap();
    let (storage, recovered) = open(directory.path()).unwrap();
    assert_eq!((recovered.start, recovered.records), (1, 0));
    write(
        &storage,
        &[("a", promised(1)), ("b", promised(2)), ("a", promised(3))],
    );
    drop(storage);
    let (storage, recovered) = open(directory.path()).unwrap();
    assert_eq!(recovered.start, 2, "every start has its own number");
    assert_eq!(recovered.decrees["a"], promised(3));
    write(&storage, &[("a", learned(17))]);
    drop(storage);
    let (_storage, recovered) = open(directory.path()).unwrap();
    assert_eq!(recovered.decrees["a"], learned(17));
    assert_eq!(recovered.decrees["b"], promised(2));
    assert_eq!(recovered.learned, ["a".into()]);
    assert_eq!(recovered.start, 3);
}

#[test]
fn a_last_batch_torn_at_any_byte_is_dropped_and_the_log_continues() {
    let directory = tempfile::tempdir().unwrap();
    let (storage, _) = open(directory.path()).unwrap();
    write(&storage, &[("a", promised(1))]);
    write(&storage, &[("b", promised(2))]);
    drop(storage);
    let path = newest_log(directory.path());
    let complete = std::fs::read(&path).unwrap();
    let last = batch_bytes(&Record::Decree {
        name: "b".into(),
        state: std::borrow::Cow::Owned(promised(2)),
    });
    for end in complete.len() - last + 1..complete.len() {
        for other in log::files(directory.path()).unwrap() {
            std::fs::remove_file(log::path(directory.path(), other)).unwrap();
        }
        std::fs::write(&path, &complete[..end]).unwrap();
        let (storage, recovered) = open(directory.path()).unwrap();
        assert_eq!(recovered.torn_bytes, end - (complete.len() - last));
        assert!(
            recovered.decrees.contains_key("a") && !recovered.decrees.contains_key("b"),
            "cut at {end}"
        );
        write(&storage, &[("b", promised(9))]);
        drop(storage);
        let (_storage, recovered) = open(directory.path()).unwrap();
        assert_eq!(
            (recovered.decrees["b"].clone(), recovered.torn_bytes),
            (promised(9), 0)
        );
    }
}

#[test]
fn zeros_at_the_end_are_a_torn_batch() {
    let directory = tempfile::tempdir().unwrap();
    let (storage, _) = open(directory.path()).unwrap();
    write(&storage, &[("a", promised(1))]);
    drop(storage);
    let path = newest_log(directory.path());
    let mut bytes = std::fs::read(&path).unwrap();
    bytes.extend([0; 5000]);
    std::fs::write(&path, &bytes).unwrap();
    let (_storage, recovered) = open(directory.path()).unwrap();
    assert_eq!(recovered.torn_bytes, 5000);
    assert!(recovered.decrees.contains_key("a"));
}

#[test]
fn a_flipped_bit_before_the_last_batch_is_an_error_with_file_and_offset() {
    let directory = tempfile::tempdir().unwrap();
    let (storage, _) = open(directory.path()).unwrap();
    write(&storage, &[("a", promised(1))]);
    write(&storage, &[("b", promised(2))]);
    drop(storage);
    let path = newest_log(directory.path());
    let complete = std::fs::read(&path).unwrap();
    let first = batch_bytes(&Record::Start(1));
    let record = batch_bytes(&Record::Decree {
        name: "a".into(),
        state: std::borrow::Cow::Owned(promised(1)),
    });
    for index in first..first + record {
        let mut damaged = complete.clone();
        damaged[index] ^= 0x40;
        std::fs::write(&path, &damaged).unwrap();
        let error = open(directory.path()).unwrap_err().to_string();
        assert!(
            error.contains(&format!("paxos-00000001.log: corrupt at offset {first}: ")),
            "{error}"
        );
        assert_eq!(std::fs::read(&path).unwrap(), damaged, "the file is unchanged");
    }
}

#[test]
fn an_error_in_the_log_leaves_the_disk_unchanged() {
    let directory = tempfile::tempdir().unwrap();
    let (storage, _) = open(directory.path()).unwrap();
    write(&storage, &[("a", promised(1)), ("b", promised(2))]);
    checkpoint(&storage, &[("a", promised(1))]).unwrap();
    write(&storage, &[("c", promised(1))]);
    write(&storage, &[("d", promised(2))]);
    drop(storage);
    let path = newest_log(directory.path());
    let mut bytes = std::fs::read(&path).unwrap();
    let middle = bytes.len() / 2;
    bytes[middle] ^= 1;
    std::fs::write(&path, bytes).unwrap();
    let contents = || -> std::collections::BTreeMap<PathBuf, Vec<u8>> {
        let paths = std::fs::read_dir(directory.path())
            .unwrap()
            .map(|entry| entry.unwrap().path());
        paths
            .map(|path| (path.clone(), std::fs::read(path).unwrap()))
            .collect()
    };
    let before = contents();
    let error = open(directory.path()).unwrap_err().to_string();
    assert!(error.contains("corrupt at offset"), "{error}");
    assert!(contents() == before);
}

#[test]
fn a_directory_in_use_is_an_error_and_left_unchanged() {
    let directory = tempfile::tempdir().unwrap();
    let (storage, _) = open(directory.path()).unwrap();
    write(&storage, &[("a", promised(1))]);
    // Simulates a write in progress.
    let path = newest_log(directory.path());
    let length = std::fs::metadata(&path).unwrap().len();
    let file = File::options().write(true).open(&path).unwrap();
    file.set_len(length + 7).unwrap();
    let error = open(directory.path()).unwrap_err().to_string();
    assert!(error.contains("in use by another process"), "{error}");
    assert_eq!(std::fs::metadata(&path).unwrap().len(), length + 7);
    drop(storage);
    assert_eq!(open(directory.path()).unwrap().1.torn_bytes, 7);
}

#[test]
fn a_torn_batch_in_a_file_that_is_not_the_last_is_corruption() {
    let directory = tempfile::tempdir().unwrap();
    let (storage, _) = open(directory.path()).unwrap();
    write(&storage, &[("a", promised(1))]);
    drop(storage);
    let first = newest_log(directory.path());
    drop(open(directory.path()).unwrap());
    let bytes = std::fs::read(&first).unwrap();
    std::fs::write(&first, &bytes[..bytes.len() - 3]).unwrap();
    let error = open(directory.path()).unwrap_err().to_string();
    assert!(error.contains("corrupt at offset"), "{error}");
}

#[test]
fn a_missing_log_file_is_an_error() {
    let directory = tempfile::tempdir().unwrap();
    for _ in 0..3 {
        drop(open(directory.path()).unwrap());
    }
    std::fs::remove_file(log::path(directory.path(), 2)).unwrap();
    let error = open(directory.path()).unwrap_err().to_string();
    assert!(error.contains("paxos-00000002.log: it is missing"), "{error}");
}

#[test]
fn a_table_without_its_log_is_an_error() {
    let directory = tempfile::tempdir().unwrap();
    let (storage, _) = open(directory.path()).unwrap();
    checkpoint(&storage, &[("a", learned(17))]).unwrap();
    drop(storage);
    std::fs::remove_file(newest_log(directory.path())).unwrap();
    let error = open(directory.path()).unwrap_err().to_string();
    assert!(error.contains("it is missing"), "{error}");
}

#[test]
fn a_damaged_table_is_an_error() {
    let directory = tempfile::tempdir().unwrap();
    let (storage, _) = open(directory.path()).unwrap();
    checkpoint(&storage, &[("a", learned(17))]).unwrap();
    drop(storage);
    std::fs::write(directory.path().join(table::FILE), b"not a table").unwrap();
    let error = open(directory.path()).unwrap_err().to_string();
    assert!(
        error.starts_with("cannot open ") && error.contains("paxos.table"),
        "{error}"
    );
}

/// Writes a checkpoint of these decrees.
fn checkpoint(storage: &Storage, decrees: &[(&str, DurableState)]) -> Result<(), Error> {
    let is_learned = |state: &DurableState| state.learned.is_some();
    let names = decrees
        .iter()
        .filter(|(_, state)| is_learned(state))
        .map(|(name, _)| (*name).into());
    storage.begin_checkpoint().write(&Checkpoint {
        first_learned: storage.table.learned_count()?,
        learned: names.collect(),
        decrees: decrees
            .iter()
            .map(|(name, state)| ((*name).into(), state.clone()))
            .collect(),
        peer_progress: vec![("n2".to_owned(), PROGRESS)],
    })
}

#[test]
fn a_checkpoint_moves_the_log_to_the_table() {
    let directory = tempfile::tempdir().unwrap();
    let (mut storage, _) = open(directory.path()).unwrap();
    write(
        &storage,
        &[("a", promised(1)), ("a", learned(17)), ("b", promised(2))],
    );
    checkpoint(&storage, &[("a", learned(17)), ("b", promised(2))]).unwrap();
    storage.table.refresh().unwrap();
    assert_eq!(
        log::files(directory.path()).unwrap(),
        [2],
        "the old file is deleted"
    );
    assert_eq!(storage.table.get("a").unwrap(), Some(learned(17)));
    assert_eq!(storage.table.get("b").unwrap(), Some(promised(2)));
    assert_eq!(storage.table.get("c").unwrap(), None);
    assert_eq!(storage.table.learned_from(0, 10).unwrap(), ["a"]);
    write(&storage, &[("b", promised(5))]);
    drop(storage);
    let (storage, recovered) = open(directory.path()).unwrap();
    assert_eq!(
        recovered.start, 2,
        "the number of starts survives the deletion of the first file"
    );
    assert_eq!(recovered.peer_progress, [("n2".to_owned(), PROGRESS)]);
    assert_eq!(recovered.decrees.len(), 1, "only changes after the checkpoint");
    assert_eq!(recovered.decrees["b"], promised(5));
    assert_eq!(storage.table.get("a").unwrap(), Some(learned(17)));
}

#[test]
fn a_crash_between_the_steps_of_a_checkpoint_loses_nothing() {
    let directory = tempfile::tempdir().unwrap();
    let (storage, _) = open(directory.path()).unwrap();
    write(&storage, &[("a", learned(17))]);
    // Only the first step.
    storage.log.rotate().recv().unwrap().unwrap();
    drop(storage);
    let (storage, recovered) = open(directory.path()).unwrap();
    assert_eq!(recovered.decrees["a"], learned(17));
    // The first two steps.
    storage.log.rotate().recv().unwrap().unwrap();
    let checkpoint = Checkpoint {
        decrees: vec![("a".into(), learned(17))],
        first_learned: 0,
        learned: vec!["a".into()],
        peer_progress: Vec::new(),
    };
    storage.table.writer().write(&checkpoint).unwrap();
    drop(storage);
    let (storage, recovered) = open(directory.path()).unwrap();
    assert_eq!(recovered.decrees["a"], learned(17));
    assert!(recovered.learned.is_empty(), "the decision is not counted twice");
    assert_eq!(storage.table.learned_count().unwrap(), 1);
}

/// A disk whose syncs fail once it is full.
#[derive(Debug)]
struct FullDisk {
    memory: redb::backends::InMemoryBackend,
    is_full: Arc<std::sync::atomic::AtomicBool>,
}

impl redb::StorageBackend for FullDisk {
    fn len(&self) -> Result<u64, redb::BackendError> {
        self.memory.len()
    }
    fn read(&self, offset: u64, out: &mut [u8]) -> Result<(), redb::BackendError> {
        self.memory.read(offset, out)
    }
    fn set_len(&self, length: u64) -> Result<(), redb::BackendError> {
        self.memory.set_len(length)
    }
    fn sync_data(&self) -> Result<(), redb::BackendError> {
        if self.is_full.load(std::sync::atomic::Ordering::Relaxed) {
            return Err(io::Error::other("no space left").into());
        }
        Ok(())
    }
    fn write(&self, offset: u64, data: &[u8]) -> Result<(), redb::BackendError> {
        self.memory.write(offset, data)
    }
}

#[test]
fn a_failed_checkpoint_keeps_the_log_unless_the_bug_is_planted() {
    let survives = |planted: PlantedBug| {
        let directory = tempfile::tempdir().unwrap();
        let (storage, _) = Storage::open(directory.path(), 1 << 20, planted, NoObserver).unwrap();
        write(&storage, &[("a", learned(17))]);
        let mut writer = storage.begin_checkpoint();
        let is_full = Arc::new(std::sync::atomic::AtomicBool::new(false));
        let disk = FullDisk {
            memory: redb::backends::InMemoryBackend::new(),
            is_full: Arc::clone(&is_full),
        };
        writer.table.database = Arc::new(redb::Database::builder().create_with_backend(disk).unwrap());
        is_full.store(true, std::sync::atomic::Ordering::Relaxed);
        let error = writer.write(&Checkpoint::default()).unwrap_err().to_string();
        assert!(
            error.starts_with("cannot write ") && error.contains("no space left"),
            "{error}"
        );
        drop(storage);
        open(directory.path()).unwrap().1.decrees.contains_key("a")
    };
    assert!(survives(PlantedBug::NONE));
    assert!(!survives(Some(Bug::ReplaceNotAtomically).into()));
}
