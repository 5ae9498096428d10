//! Lists the data files of all nodes around each fault that can change what a node has stored.
//!
//! The report compares the sizes when data was lost. The listings are made beside the run, so they delay no
//! fault, and each one records its own time. Nodes on other hosts have no data here, and are left out.

use history::{Fault, FaultStep, Note};
use protocols::secret;
use results::document::restarts::{DATA_FILES, DataFile, Listing, Moment, NodeListing};
use std::collections::VecDeque;
use std::fs::{self, File};
use std::io::{self, Write};
use std::os::fd::AsRawFd;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};
use tokio::sync::mpsc::{UnboundedReceiver, unbounded_channel};

/// Maximum number of directory entries that are visited per node and listing.
const ENTRIES_MAX: usize = 4000;
/// Number of files that are recorded by name: the largest.
const NAMED_MAX: usize = 16;
const NAME_CHARS_MAX: usize = 200;
/// Many programs write their state only when they get the first message after a restart.
const LATER: Duration = Duration::from_secs(1);

type Notes = UnboundedReceiver<(u64, Note)>;

/// The data directories of the nodes, and the file with their listings.
pub struct DataFiles {
    directories: Vec<(String, File)>,
    path: PathBuf,
    epoch: Instant,
    /// Size of the file.
    written_bytes: Mutex<u64>,
}

impl DataFiles {
    /// Opens the data directories. This must precede the mounting of simulated disks: the handles then lead to
    /// the backing directories, so a listing neither meets a disk fault nor counts as a request of the node.
    pub fn open(run: &Path, nodes: &[String], epoch: Instant) -> DataFiles {
        let open = |node: &String| {
            let data = run.join("nodes").join(node).join("data");
            // The cluster reports a directory that cannot be created.
            let directory = fs::create_dir_all(&data).and_then(|()| File::open(&data));
            Some((node.clone(), directory.ok()?))
        };
        DataFiles {
            directories: nodes.iter().filter_map(open).collect(),
            path: run.join(DATA_FILES),
            epoch,
            written_bytes: Mutex::new(0),
        }
    }

    /// Records listings at the steps of faults, and passes all notes on.
    pub fn follow(self, mut notes: Notes) -> Notes {
        let (sender, passed_on) = unbounded_channel();
        let files = Arc::new(self);
        tokio::spawn(async move {
            while let Some((at_ns, note)) = notes.recv().await {
                if let Note::Fault(note) = &note {
                    for (moment, delay) in moments(&note.fault, note.step) {
                        let (files, fault) = (Arc::clone(&files), note.id);
                        tokio::spawn(async move {
                            tokio::time::sleep(*delay).await;
                            tokio::task::spawn_blocking(move || files.record(fault, *moment));
                        });
                    }
                }
                // The display may have ended.
                let _ = sender.send((at_ns, note));
            }
        });
        passed_on
    }

    fn record(&self, fault: u32, moment: Moment) {
        let nodes = self.directories.iter().map(|(node, directory)| {
            list(
                node,
                Path::new(&format!("/proc/self/fd/{}", directory.as_raw_fd())),
            )
        });
        let nodes: Vec<NodeListing> = nodes.collect();
        let listing = Listing {
            fault,
            moment,
            at_ns: u64::try_from(self.epoch.elapsed().as_nanos()).unwrap_or(u64::MAX),
            nodes,
        };
        if let Err(error) = self.append(&listing) {
            tracing::warn!("cannot write {DATA_FILES}: {error}");
        }
    }

    fn append(&self, listing: &Listing) -> io::Result<()> {
        let line = serde_json::to_string(listing)? + "\n";
        let mut written_bytes = crate::process::mutex::lock(&self.written_bytes);
        // A system that stores nothing gets no file.
        let is_needless = *written_bytes == 0 && listing.nodes.iter().all(|node| node.count == 0);
        if is_needless || *written_bytes >= Listing::FILE_BYTES_MAX {
            return Ok(());
        }
        *written_bytes += line.len() as u64;
        let mut file = File::options().create(true).append(true).open(&self.path)?;
        file.write_all(line.as_bytes())
    }
}

/// The listings to make after a step of a fault, each with its delay.
fn moments(fault: &Fault, step: FaultStep) -> &'static [(Moment, Duration)] {
    let is_restart = !fault.stopped().is_empty() && !matches!(fault, Fault::Pause { .. });
    match step {
        _ if !is_restart && !matches!(fault, Fault::Disk { .. }) => &[],
        FaultStep::Requested => &[(Moment::Before, Duration::ZERO)],
        FaultStep::Installed => &[(Moment::During, Duration::ZERO)],
        FaultStep::Healed => &[(Moment::After, Duration::ZERO), (Moment::Later, LATER)],
        _ => &[],
    }
}

/// Lists the regular files below a directory, without following symbolic links.
fn list(node: &str, root: &Path) -> NodeListing {
    let (mut files, mut is_partial, mut visited) = (Vec::new(), false, 0);
    let mut pending = VecDeque::from([PathBuf::new()]);
    while let Some(directory) = pending.pop_front() {
        let mut visit = || -> io::Result<()> {
            for entry in fs::read_dir(root.join(&directory))? {
                visited += 1;
                if visited > ENTRIES_MAX {
                    return Err(io::ErrorKind::QuotaExceeded.into());
                }
                let entry = entry?;
                let path = directory.join(entry.file_name());
                match entry.metadata() {
                    Ok(metadata) if metadata.is_dir() => pending.push_back(path),
                    Ok(metadata) if metadata.is_file() => files.push((metadata.len(), path)),
                    Err(error) if error.kind() != io::ErrorKind::NotFound => return Err(error),
                    // A link or a socket, or a file that the node has just removed.
                    _ => {}
                }
            }
            Ok(())
        };
        is_partial |= visit().is_err();
    }
    files.sort_by(|one, other| other.0.cmp(&one.0).then_with(|| one.1.cmp(&other.1)));
    let named = files.iter().take(NAMED_MAX).map(|(bytes, path)| DataFile {
        name: secret::mask(&path.to_string_lossy())
            .chars()
            .take(NAME_CHARS_MAX)
            .collect(),
        bytes: *bytes,
    });
    NodeListing {
        node: node.to_owned(),
        count: files.len(),
        bytes: files.iter().fold(0, |sum, (bytes, _)| sum.saturating_add(*bytes)),
        is_partial,
        files: named.collect(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_listing_names_the_largest_files_counts_all_and_follows_no_link() {
        let place = tempfile::tempdir().unwrap();
        let files = DataFiles::open(place.path(), &["n1".to_owned()], Instant::now());
        files.record(0, Moment::Before);
        assert!(!files.path.exists(), "no node has stored anything");

        let data = place.path().join("nodes/n1/data");
        fs::create_dir(data.join("wal")).unwrap();
        for bytes in 1..=20 {
            fs::write(data.join(format!("wal/{bytes}")), vec![0; bytes]).unwrap();
        }
        std::os::unix::fs::symlink(&data, data.join("loop")).unwrap();
        files.record(3, Moment::After);
        let listing: Listing = serde_json::from_slice(&fs::read(&files.path).unwrap()).unwrap();
        let node = &listing.nodes[0];
        assert_eq!((listing.fault, listing.moment), (3, Moment::After));
        assert_eq!((node.count, node.bytes, node.is_partial), (20, 210, false));
        assert_eq!(
            (node.files.len(), node.files[0].name.as_str()),
            (NAMED_MAX, "wal/20")
        );
    }

    #[test]
    fn a_directory_that_cannot_be_read_does_not_count_as_empty() {
        let place = tempfile::tempdir().unwrap();
        assert!(list("n1", &place.path().join("missing")).is_partial);
    }
}
