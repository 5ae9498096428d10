//! Gives the programs of a cluster a private view of the files, so that a reset reaches everything that they write.
//!
//! A node in an image gets a new container instead. All other programs are traced: by their virtual clock, or else by
//! an observer. `file_reports` passes their calls to the view and to [`NodeFiles`].

mod file_reports;

use super::node::Node;
use super::reset::program_files;
use super::{Cluster, Shared, translations};
use crate::error::{Context, Error, failure};
use crate::file_kinds::is_runtime_file;
use crate::files::{copy_sparse, walk};
use crate::kernel::trace::Tracing;
use crate::node_files::NodeFiles;
use crate::threads::lock;
use crate::tracer::Tracer;
use crate::tracer::paths::Copies;
use crate::view::{View, ViewError, ViewLayout};
use file_reports::FileReports;
use std::fs::File;
use std::io::{self, Seek, SeekFrom};
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::path::{Path, PathBuf};
use std::sync::Arc;

#[derive(Debug)]
pub struct PrivateFiles {
    reports: Arc<FileReports>,
    /// One for all programs, or one for each endpoint if they translate. The last serves the clients.
    observers: Vec<Tracer>,
}

impl Drop for PrivateFiles {
    fn drop(&mut self) {
        self.reports.view.close();
    }
}

impl Cluster {
    /// Gives all later nodes, hooks and client programs a private view of the files, whose changes each
    /// [reset](Cluster::reset) discards. `inherited` is the layout of the run's first cluster, for a further cluster.
    /// `memory_bytes` is the memory that the cluster may use, in case the changes cannot go to the disk.
    ///
    /// All nodes must be down. The view needs [`crate::Need::VirtualTime`], and clock faults do not reach the nodes
    /// until [`Cluster::end_private_view`].
    ///
    /// # Errors
    /// If a tracer cannot be started, a node cannot be isolated, or the view would differ from `inherited`.
    pub fn begin_private_view(
        &self,
        inherited: Option<ViewLayout>,
        memory_bytes: Option<u64>,
    ) -> Result<(), Error> {
        let (nodes, run) = (&self.shared.nodes, self.directory());
        let run = run.canonicalize().map_err(Error::directory(run))?;
        let emptied = nodes
            .iter()
            .flat_map(|node| [Some(node.dir.as_path()), node.machine.temporary_dir()]);
        let emptied = emptied.chain([self.shared.named_paths.copies().map(Copies::root)]);
        let emptied = emptied.filter_map(|dir| dir?.canonicalize().ok()).collect();
        let view = View::new(
            &run,
            emptied,
            Path::new(&self.system().dir),
            inherited,
            memory_bytes,
        )
        .map_err(|error| failure!("{error}"))?;
        let data = nodes.iter().map(|node| node.dir.join("data")).collect();
        let reports = Arc::new(FileReports::new(view, Arc::clone(&self.shared.node_files), data));
        let translations = translations::of_nodes(nodes)
            .filter(|it| it.is_needed())
            .cloned()
            .chain([translations::of_clients(
                self.network(),
                nodes,
                &self.shared.named_paths,
            )]);
        let observers =
            translations.map(|translation| Tracer::start_observer(&reports.serve(None)?, translation));
        let observers = observers
            .collect::<io::Result<_>>()
            .context("cannot trace the nodes")?;
        *lock(&self.shared.private_files) = Some(PrivateFiles { reports, observers });
        self.shared.show_view()
    }

    /// Resets the cluster, and lets later programs see the real files. Kills the client programs.
    ///
    /// # Errors
    /// As [`Cluster::reset`].
    pub async fn end_private_view(&self) -> Result<(), Error> {
        self.reset().await?;
        lock(&self.shared.private_files).take();
        self.shared.show_view()
    }

    /// Lets the nodes keep the files of their last round, and holds none of their calls. No reset may follow.
    pub fn freeze_private_view(&self) {
        if let Some(view) = self.shared.view() {
            view.stop_enforcing();
        }
    }

    /// Deletes the changes in the private view and in the named paths. Call this when no program will run again.
    pub fn close_private_view(&self) {
        self.shared.named_paths.close();
        if let Some(view) = self.shared.view() {
            view.close();
        }
    }

    /// The private view of the files, if the cluster has one.
    pub fn view(&self) -> Option<Arc<View>> {
        self.shared.view()
    }

    /// Checks that the private view holds no call.
    ///
    /// # Errors
    /// If a thread waits for ever, because its call would leave the view or exceed its limits.
    pub fn check_view(&self) -> Result<(), ViewError> {
        self.shared.view().map_or(Ok(()), |view| view.check())
    }

    /// What stepped rounds have shown about the state of the nodes.
    pub fn node_files(&self) -> &NodeFiles {
        &self.shared.node_files
    }

    /// Copies the files that programs have written since the last reset into a new directory: the files of each node to
    /// `nodes/NAME`, and the changes in the view to `files`, below their absolute paths.
    ///
    /// # Errors
    /// If a copy cannot be written.
    pub fn copy_written_files(&self, to: &Path) -> io::Result<()> {
        let Some(view) = self.shared.view() else {
            return Ok(());
        };
        let below = |dir: &Path, path: &Path| dir.join(path.strip_prefix("/").unwrap_or(path));
        // A running node may have removed the file meanwhile.
        let copy = |from: &Path, to: PathBuf| File::open(from).map_or(Ok(()), |file| copy_sparse(file, &to));
        for changed in view
            .changed_files()
            .iter()
            .filter(|it| !is_runtime_file(&it.path))
        {
            let to = below(&to.join("files"), &changed.path);
            match File::open(&changed.content) {
                Ok(mut file) if (1..=file.metadata()?.len()).contains(&changed.old_length) => {
                    to.parent().map(std::fs::create_dir_all).transpose()?;
                    file.seek(SeekFrom::Start(changed.old_length))?;
                    io::copy(
                        &mut file,
                        &mut File::create_new(to.with_added_extension("appended"))?,
                    )?;
                }
                _ => copy(&changed.content, to)?,
            }
        }
        for (index, node) in self.shared.nodes.iter().enumerate() {
            let (to, mut own) = (to.join("nodes").join(&node.name), program_files(&node.dir)?);
            own.push(node.dir.join("data"));
            for (path, _) in walk(&node.dir).filter(|(_, it)| it.is_file()) {
                if own.iter().any(|entry| node.dir.join(&path).starts_with(entry)) {
                    copy(&node.dir.join(&path), to.join(path))?;
                }
            }
            let dir = node.dir.canonicalize()?;
            let is_temporary = |path: &Path, device| !view.is_layer(device) && !path.starts_with(&dir);
            for (path, file) in self.node_files().written(index, is_temporary) {
                copy_sparse(file, &below(&to, &path))?;
            }
        }
        Ok(())
    }
}

impl Shared {
    pub(super) fn view(&self) -> Option<Arc<View>> {
        Some(Arc::clone(&lock(&self.private_files).as_ref()?.reports.view))
    }

    /// The socket to which the tracer of a node reports. `None` if the node is not in a private view.
    pub(super) fn serve_file_calls(&self, node: &Node) -> Option<io::Result<UnixStream>> {
        if node.recipe(&self.spec).image.is_some() {
            return None;
        }
        Some(
            lock(&self.private_files)
                .as_ref()?
                .reports
                .serve(Some(node.number - 1)),
        )
    }

    /// Chooses the tracer and the mounts of later client programs, probes and hooks. The tag tells the tracer their node.
    pub(super) fn trace_clients(&self, observer: Option<&Tracing>, mounts: Option<&Arc<OwnedFd>>) {
        let tracer = observer.or(self.translator.as_ref().map(|it| &it.tracing));
        let tracing = tracer.cloned().or_else(|| self.named_paths.untraced_clients());
        for node in &self.nodes {
            *lock(&node.access.tracing) = tracing.clone().map(|tracing| Tracing {
                mounts: mounts.cloned(),
                ..tracing.tagged(node.number as u16)
            });
        }
    }

    /// Makes later programs start in the current mounts of the view, or on the real files if there is no view.
    pub(super) fn show_view(&self) -> Result<(), Error> {
        let mounts = self.named_paths.mount(self.view().as_deref())?;
        let observers = Vec::from_iter(
            lock(&self.private_files)
                .iter()
                .flat_map(|it| &it.observers)
                .map(|it| it.tracing.clone()),
        );
        self.trace_clients(observers.last(), mounts.as_ref());
        for node in &self.nodes {
            if let (Some(devices), None) = (node.machine.devices(), &node.recipe(&self.spec).image) {
                *lock(&devices.observer) = observers.get(node.number - 1).or(observers.last()).cloned();
                node.machine.use_view(mounts.clone())?;
            }
        }
        Ok(())
    }
}
