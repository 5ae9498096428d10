//! Applies a power failure to a volume, and empties its trash.

use super::names::trash_location;
use super::{Body, Id, State, Volume, errno, lock, open_dir};
use crate::DirectorySync;
use crate::journal::Change;
use crate::power::{LossDraw, Lost};
use crate::undo::UndoStore;
use nix::dir::Dir;
use nix::errno::Errno;
use nix::fcntl::{AtFlags, RenameFlags, renameat2};
use nix::sys::stat::{SFlag, fstatat};
use nix::unistd::{UnlinkatFlags, unlinkat};
use std::ffi::{OsStr, OsString};
use std::os::fd::OwnedFd;
use std::os::unix::ffi::OsStrExt;

impl Volume {
    /// Simulates a power failure: turns the directory into a state that a real disk could hold. The volume
    /// must not be used concurrently or afterwards.
    pub fn lose_unsynced(&self, draw: &mut LossDraw) -> Result<Lost, Errno> {
        let mut state = self.write_state();
        let mut lost = Lost::default();
        let kept = draw.kept_changes(state.journal.len());
        let is_journaled = self.spec.directories == DirectorySync::Journaled;
        let journal_end = is_journaled.then(|| state.journal.start() + kept as u64);
        state.lose_contents(draw, journal_end, &self.store, &mut lost)?;
        for change in state.journal.take_after(kept) {
            state.undo(change, &mut lost)?;
        }
        state.empty_trash()?;
        Ok(lost)
    }

    /// Empties the trash. The volume is not used afterwards.
    pub fn empty_trash(&self) -> Result<(), Errno> {
        self.write_state().empty_trash().map(drop)
    }
}

impl State {
    /// Must run before any rename is undone, because files are opened by their current names.
    fn lose_contents(
        &mut self,
        draw: &mut LossDraw,
        journal_end: Option<u64>,
        store: &UndoStore,
        lost: &mut Lost,
    ) -> Result<(), Errno> {
        let mut files: Vec<Id> = self.nodes.keys().copied().collect();
        // Random decisions must not depend on the order of a hash table.
        files.sort_unstable();
        for id in files {
            let Body::File(body) = &self.nodes[&id].body else {
                continue;
            };
            let mut open = lock(body);
            if open.content.is_synced() {
                continue;
            }
            let file = match open.file.clone() {
                Some(file) => file,
                None => self.open_backing(id)?.into(),
            };
            let loss = open
                .content
                .lose_unsynced(&file, store, draw, journal_end)
                .map_err(errno)?;
            if loss.writes > 0 {
                let name = self
                    .path(id)
                    .and_then(|path| Some(path.rsplit('/').next()?.to_owned()));
                lost.contents.extend(name);
            }
            lost.writes += loss.writes;
            lost.bytes += loss.bytes;
            lost.torn += u64::from(loss.torn);
        }
        Ok(())
    }

    /// Undoes a change. All later changes were undone already or are unrelated.
    fn undo(&mut self, change: Change, lost: &mut Lost) -> Result<(), Errno> {
        if let Change::Created { location, .. }
        | Change::Removed { location, .. }
        | Change::Renamed { to: location, .. } = &change
        {
            lost.entries.insert(location.name.to_string_lossy().into_owned());
        }
        match change {
            Change::Created { location, child, .. } if child.is_dir => {
                lost.files += 1;
                self.trash_count += 1;
                let trash = trash_location(self.trash_count);
                self.rename_at(&location, &trash, RenameFlags::RENAME_NOREPLACE)?;
                // Its entries may have been synced, but the directory itself was not.
                lost.files += self.delete_tree(trash.name)?;
            }
            Change::Created { location, .. } => {
                lost.files += 1;
                unlinkat(
                    &*self.dir(location.dir)?,
                    location.name.as_os_str(),
                    UnlinkatFlags::NoRemoveDir,
                )?;
            }
            Change::Removed { location, unlinked } => {
                lost.removals += 1;
                self.restore_from_trash(unlinked, &location)?;
            }
            Change::Renamed {
                from, to, replaced, ..
            } => {
                lost.renames += 1;
                self.rename_at(&to, &from, RenameFlags::RENAME_NOREPLACE)?;
                if let Some(unlinked) = replaced {
                    lost.removals += 1;
                    self.restore_from_trash(unlinked, &to)?;
                }
            }
            Change::Exchanged { one, other, .. } => {
                lost.renames += 1;
                self.rename_at(&one.0, &other.0, RenameFlags::RENAME_EXCHANGE)?;
            }
            Change::Layout => (),
        }
        Ok(())
    }

    fn empty_trash(&mut self) -> Result<(), Errno> {
        for name in names_in(&self.trash)? {
            self.delete_tree(name)?;
        }
        Ok(())
    }

    /// Recursively deletes an entry of the trash. Returns the number of entries below it. Nested directories
    /// are first moved up into the trash, so that their depth does not matter.
    fn delete_tree(&mut self, name: OsString) -> Result<u64, Errno> {
        let mut entries = 0;
        let mut pending = vec![name];
        while let Some(name) = pending.pop() {
            if !is_dir(&self.trash, &name)? {
                unlinkat(&*self.trash, name.as_os_str(), UnlinkatFlags::NoRemoveDir)?;
                continue;
            }
            let dir = open_dir(&self.trash, &name)?;
            for inner in names_in(&dir)? {
                entries += 1;
                if is_dir(&dir, &inner)? {
                    self.trash_count += 1;
                    let trash_name = trash_location(self.trash_count).name;
                    renameat2(
                        &dir,
                        inner.as_os_str(),
                        &*self.trash,
                        trash_name.as_os_str(),
                        RenameFlags::empty(),
                    )?;
                    pending.push(trash_name);
                } else {
                    unlinkat(&dir, inner.as_os_str(), UnlinkatFlags::NoRemoveDir)?;
                }
            }
            unlinkat(&*self.trash, name.as_os_str(), UnlinkatFlags::RemoveDir)?;
        }
        Ok(entries)
    }
}

fn is_dir(dir: &OwnedFd, name: &OsStr) -> Result<bool, Errno> {
    let stat = fstatat(dir, name, AtFlags::AT_SYMLINK_NOFOLLOW)?;
    Ok(SFlag::from_bits_truncate(stat.st_mode) & SFlag::S_IFMT == SFlag::S_IFDIR)
}

fn names_in(dir: &OwnedFd) -> Result<Vec<OsString>, Errno> {
    let mut names = Vec::new();
    for entry in Dir::from_fd(open_dir(dir, OsStr::new("."))?)?.iter() {
        let entry = entry?;
        let name = OsStr::from_bytes(entry.file_name().to_bytes());
        if name != "." && name != ".." {
            names.push(name.to_owned());
        }
    }
    Ok(names)
}
