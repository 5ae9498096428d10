//! Translates FUSE requests into volume operations, and their results into replies.

use super::attributes::{attributes, kind, negative_entry, permissions, time, type_bits};
use super::steps::Action;
use super::{FuseVolume, REQUEST_BYTES_MAX};
use crate::fault::Request;
use crate::step::Operation;
use crate::volume::{Attributes, Entry, Kind, Owner, Volume};
use fuser::{
    FileHandle, FileType, Filesystem, FopenFlags, Generation, INodeNo, InitFlags, KernelConfig, LockOwner,
    Mode, OpenFlags, RenameFlags, ReplyAttr, ReplyCreate, ReplyData, ReplyDirectory, ReplyEmpty, ReplyEntry,
    ReplyLseek, ReplyOpen, ReplyStatfs, ReplyWrite, SecurityContext, SetAttr, WriteFlags,
};
use nix::errno::Errno;
use nix::fcntl::FallocateFlags;
use nix::sys::stat::FileStat;
use nix::unistd::Whence;
use std::cell::RefCell;
use std::ffi::OsStr;
use std::io;
use std::path::Path;
use std::time::Duration;

/// How long the kernel may cache names and attributes.
const CACHE_TTL: Duration = Duration::from_secs(24 * 60 * 60);

thread_local! {
    /// A read buffer per thread, as large as the largest read so far.
    static BUFFER: RefCell<Vec<u8>> = const { RefCell::new(Vec::new()) };
}

impl Filesystem for FuseVolume {
    fn init(&mut self, _: &fuser::Request, config: &mut KernelConfig) -> io::Result<()> {
        config
            .set_max_write(REQUEST_BYTES_MAX)
            .map_err(|max| io::Error::other(format!("the kernel limits writes to {max} bytes")))?;
        // An older kernel that lacks one of these capabilities does not need it.
        for capability in [
            InitFlags::FUSE_PARALLEL_DIROPS,
            InitFlags::FUSE_HANDLE_KILLPRIV_V2,
            InitFlags::FUSE_CACHE_SYMLINKS,
        ] {
            let _ = config.add_capabilities(capability);
        }
        // With this capability, the kernel reorders the parts of a direct write, and turns a short one into EIO.
        config.remove_capabilities(InitFlags::FUSE_ASYNC_DIO);
        Ok(())
    }

    fn lookup(&self, _: &fuser::Request, parent: INodeNo, name: &OsStr, reply: ReplyEntry) {
        match self.with_power(|volume| volume.lookup(parent.0, name)) {
            // The kernel also caches that a name does not exist.
            Err(Errno::ENOENT) => reply.entry(&CACHE_TTL, &negative_entry(), Generation(0)),
            entry => reply_entry(entry, reply),
        }
    }

    fn forget(&self, _: &fuser::Request, inode: INodeNo, lookups: u64) {
        // After a power cut, lookup counts no longer matter.
        let _ = self.with_power(|volume| {
            volume.forget(inode.0, lookups);
            Ok(())
        });
    }

    fn getattr(&self, _: &fuser::Request, inode: INodeNo, _: Option<FileHandle>, reply: ReplyAttr) {
        reply_attributes(self.with_power(|volume| volume.stat(inode.0)), reply);
    }

    fn setattr(
        &self,
        _: &fuser::Request,
        inode: INodeNo,
        changes: SetAttr,
        _: Option<FileHandle>,
        _kill_suid_gid: bool,
        reply: ReplyAttr,
    ) {
        let change = Attributes {
            mode: changes.mode.map(permissions),
            uid: changes.uid,
            gid: changes.gid,
            size: changes.size,
            atime: changes.atime.map(time),
            mtime: changes.mtime.map(time),
        };
        let set = |volume: &Volume| volume.set_attributes(inode.0, &change);
        let stat = if let Some(size) = changes.size {
            let action = Action::Resize { file: inode.0, size };
            self.step(action, || self.with_faults(Request::Write, |_| (), set))
        } else {
            self.with_power(set)
        };
        reply_attributes(stat, reply);
    }

    fn readlink(&self, _: &fuser::Request, inode: INodeNo, reply: ReplyData) {
        match self.with_power(|volume| volume.read_link(inode.0)) {
            Ok(target) => reply.data(target.as_encoded_bytes()),
            Err(error) => reply.error(fuse_errno(error)),
        }
    }

    fn mknod(
        &self,
        _: &fuser::Request,
        parent: INodeNo,
        name: &OsStr,
        kind: FileType,
        mode: Mode,
        _umask: Mode,
        device: u32,
        caller: fuser::Owner,
        _: &[SecurityContext<'_>],
        reply: ReplyEntry,
    ) {
        let mode = type_bits(kind) | permissions(mode);
        let created = self.create_entry(parent, name, Kind::Node(mode, device), owner(caller));
        reply_entry(created, reply);
    }

    fn mkdir(
        &self,
        _: &fuser::Request,
        parent: INodeNo,
        name: &OsStr,
        mode: Mode,
        _umask: Mode,
        caller: fuser::Owner,
        _: &[SecurityContext<'_>],
        reply: ReplyEntry,
    ) {
        let created = self.create_entry(parent, name, Kind::Directory(permissions(mode)), owner(caller));
        reply_entry(created, reply);
    }

    fn symlink(
        &self,
        _: &fuser::Request,
        parent: INodeNo,
        name: &OsStr,
        target: &Path,
        caller: fuser::Owner,
        _: &[SecurityContext<'_>],
        reply: ReplyEntry,
    ) {
        let created = self.create_entry(parent, name, Kind::Symlink(target), owner(caller));
        reply_entry(created, reply);
    }

    fn unlink(&self, _: &fuser::Request, parent: INodeNo, name: &OsStr, reply: ReplyEmpty) {
        let action = Action::OnName(Operation::Remove, parent.0, name);
        let removed = self.change_name(action, |volume| volume.remove(parent.0, name, false));
        reply_empty(removed, reply);
    }

    fn rmdir(&self, _: &fuser::Request, parent: INodeNo, name: &OsStr, reply: ReplyEmpty) {
        let action = Action::OnName(Operation::Remove, parent.0, name);
        let removed = self.change_name(action, |volume| volume.remove(parent.0, name, true));
        reply_empty(removed, reply);
    }

    fn rename(
        &self,
        _: &fuser::Request,
        parent: INodeNo,
        name: &OsStr,
        new_parent: INodeNo,
        new_name: &OsStr,
        flags: RenameFlags,
        _: Option<fuser::Owner>,
        reply: ReplyEmpty,
    ) {
        let flags = nix::fcntl::RenameFlags::from_bits_retain(flags.bits());
        let (from, to) = ((parent.0, name), (new_parent.0, new_name));
        let renamed = self.change_name(Action::Rename(from, to), |volume| volume.rename(from, to, flags));
        reply_empty(renamed, reply);
    }

    fn link(&self, _: &fuser::Request, inode: INodeNo, parent: INodeNo, name: &OsStr, reply: ReplyEntry) {
        let action = Action::OnName(Operation::Create, parent.0, name);
        let linked = self.change_name(action, |volume| volume.link(inode.0, parent.0, name));
        reply_entry(linked, reply);
    }

    fn open(&self, _: &fuser::Request, inode: INodeNo, _: OpenFlags, _kill_suid_gid: bool, reply: ReplyOpen) {
        let opened = self.with_power(|volume| {
            self.faults.check_open()?;
            volume.open(inode.0)
        });
        match opened {
            Ok(()) => reply.opened(FileHandle(0), self.open_flags()),
            Err(error) => reply.error(fuse_errno(error)),
        }
    }

    fn create(
        &self,
        _: &fuser::Request,
        parent: INodeNo,
        name: &OsStr,
        mode: Mode,
        _umask: Mode,
        _: OpenFlags,
        _kill_suid_gid: bool,
        caller: fuser::Owner,
        _: &[SecurityContext<'_>],
        reply: ReplyCreate,
    ) {
        let created = self
            .with_power(|_| self.faults.check_open())
            .and_then(|()| self.create_entry(parent, name, Kind::File(permissions(mode)), owner(caller)));
        match created {
            Ok(entry) => {
                let attributes = attributes(&entry.stat);
                reply.created(
                    &CACHE_TTL,
                    &attributes,
                    Generation(0),
                    FileHandle(0),
                    self.open_flags(),
                );
            }
            Err(error) => reply.error(fuse_errno(error)),
        }
    }

    fn read(
        &self,
        _: &fuser::Request,
        inode: INodeNo,
        _: FileHandle,
        offset: u64,
        size: u32,
        _: OpenFlags,
        _: Option<LockOwner>,
        reply: ReplyData,
    ) {
        BUFFER.with_borrow_mut(|buffer| {
            let size = size.min(REQUEST_BYTES_MAX) as usize;
            if buffer.len() < size {
                buffer.resize(size, 0);
            }
            match self.read_into(inode.0, offset, &mut buffer[..size]) {
                Ok(count) => reply.data(&buffer[..count]),
                Err(error) => reply.error(fuse_errno(error)),
            }
        });
    }

    fn write(
        &self,
        _: &fuser::Request,
        inode: INodeNo,
        _: FileHandle,
        offset: u64,
        data: &[u8],
        flags: WriteFlags,
        _: OpenFlags,
        _: Option<LockOwner>,
        reply: ReplyWrite,
    ) {
        let written = self.write_from(inode.0, offset, data).and_then(|written| {
            if flags.contains(WriteFlags::FUSE_WRITE_KILL_SUIDGID) {
                self.with_power(|volume| volume.clear_setuid(inode.0))?;
            }
            Ok(written)
        });
        match written {
            Ok(written) => reply.written(u32::try_from(written).expect("not more than was requested")),
            Err(error) => reply.error(fuse_errno(error)),
        }
    }

    fn flush(&self, _: &fuser::Request, _: INodeNo, _: FileHandle, _: LockOwner, reply: ReplyEmpty) {
        // There is nothing to do on close. After ENOSYS, the kernel stops sending flush requests.
        reply.error(fuser::Errno::ENOSYS);
    }

    fn release(
        &self,
        _: &fuser::Request,
        inode: INodeNo,
        _: FileHandle,
        _: OpenFlags,
        _: Option<LockOwner>,
        _: bool,
        reply: ReplyEmpty,
    ) {
        let released = self.with_power(|volume| {
            volume.release(inode.0);
            Ok(())
        });
        reply_empty(released, reply);
    }

    fn fsync(&self, _: &fuser::Request, inode: INodeNo, _: FileHandle, data_only: bool, reply: ReplyEmpty) {
        reply_empty(self.sync_file(inode.0, data_only), reply);
    }

    fn fsyncdir(&self, _: &fuser::Request, inode: INodeNo, _: FileHandle, _: bool, reply: ReplyEmpty) {
        let synced = self.step(Action::OnFile(Operation::SyncDirectory, inode.0), || {
            self.with_faults(Request::Sync, |_| (), |volume| volume.sync_dir(inode.0))
        });
        reply_empty(synced, reply);
    }

    fn opendir(&self, _: &fuser::Request, inode: INodeNo, _: OpenFlags, reply: ReplyOpen) {
        let listing = self.with_power(|volume| {
            self.faults.check_open()?;
            volume.list(inode.0)
        });
        match listing {
            Ok(listing) => {
                let handle = self.listings.open(listing);
                reply.opened(FileHandle(handle), FopenFlags::empty());
            }
            Err(error) => reply.error(fuse_errno(error)),
        }
    }

    fn readdir(
        &self,
        _: &fuser::Request,
        inode: INodeNo,
        handle: FileHandle,
        offset: u64,
        mut reply: ReplyDirectory,
    ) {
        let listing = match (self.listings.get(handle.0), offset) {
            (Some(listing), 1..) => listing,
            // A read from the start, possibly after a rewind, returns the current entries.
            _ => match self.with_power(|volume| volume.list(inode.0)) {
                Ok(listing) => self.listings.replace(handle.0, listing),
                Err(error) => return reply.error(fuse_errno(error)),
            },
        };
        let own = [".", ".."].map(|name| (inode, FileType::Directory, OsStr::new(name)));
        let entries = listing
            .iter()
            .map(|entry| (INodeNo(entry.id), kind(entry.mode), entry.name.as_os_str()));
        let rest = own
            .into_iter()
            .chain(entries)
            .zip(1..)
            .skip(usize::try_from(offset).unwrap_or(usize::MAX));
        for ((inode, kind, name), next) in rest {
            if reply.add(inode, next, kind, name) {
                break;
            }
        }
        reply.ok();
    }

    fn releasedir(
        &self,
        _: &fuser::Request,
        _: INodeNo,
        handle: FileHandle,
        _: OpenFlags,
        reply: ReplyEmpty,
    ) {
        self.listings.close(handle.0);
        reply.ok();
    }

    fn statfs(&self, _: &fuser::Request, _: INodeNo, reply: ReplyStatfs) {
        match self.with_power(Volume::statfs) {
            Ok(stat) => {
                let unit = stat.fragment_size().max(1);
                let free_max = if self.faults.is_full() { 0 } else { u64::MAX };
                reply.statfs(
                    stat.blocks(),
                    stat.blocks_free().min(free_max),
                    stat.blocks_available().min(free_max),
                    stat.files(),
                    stat.files_free(),
                    u32::try_from(stat.block_size()).unwrap_or(4096),
                    u32::try_from(stat.name_max()).unwrap_or(255),
                    u32::try_from(unit).unwrap_or(4096),
                );
            }
            Err(error) => reply.error(fuse_errno(error)),
        }
    }

    fn fallocate(
        &self,
        _: &fuser::Request,
        inode: INodeNo,
        _: FileHandle,
        offset: u64,
        len: u64,
        mode: fuser::FallocateFlags,
        reply: ReplyEmpty,
    ) {
        let mode = FallocateFlags::from_bits_retain(mode.bits());
        let allocate = |volume: &Volume| {
            if !mode.contains(FallocateFlags::FALLOC_FL_PUNCH_HOLE) {
                let grows = offset
                    .saturating_add(len)
                    .saturating_sub(volume.size(inode.0)?.max(offset));
                self.faults.check_space(grows > 0)?;
            }
            volume.allocate(inode.0, mode, offset, len)
        };
        let allocated = self.step(Action::OnFile(Operation::Allocate, inode.0), || {
            self.with_faults(Request::Write, |_| (), allocate)
        });
        reply_empty(allocated, reply);
    }

    fn lseek(
        &self,
        _: &fuser::Request,
        inode: INodeNo,
        _: FileHandle,
        offset: u64,
        whence: fuser::Whence,
        reply: ReplyLseek,
    ) {
        let whence = match whence {
            fuser::Whence::Data => Whence::SeekData,
            fuser::Whence::Hole => Whence::SeekHole,
        };
        match self.with_power(|volume| volume.seek(inode.0, offset, whence)) {
            Ok(offset) => reply.offset(offset),
            Err(error) => reply.error(fuse_errno(error)),
        }
    }
}

fn reply_empty(result: Result<(), Errno>, reply: ReplyEmpty) {
    match result {
        Ok(()) => reply.ok(),
        Err(error) => reply.error(fuse_errno(error)),
    }
}

fn reply_entry(result: Result<Entry, Errno>, reply: ReplyEntry) {
    match result {
        Ok(entry) => reply.entry(&CACHE_TTL, &attributes(&entry.stat), Generation(0)),
        Err(error) => reply.error(fuse_errno(error)),
    }
}

fn reply_attributes(result: Result<FileStat, Errno>, reply: ReplyAttr) {
    match result {
        Ok(stat) => reply.attr(&CACHE_TTL, &attributes(&stat)),
        Err(error) => reply.error(fuse_errno(error)),
    }
}

fn fuse_errno(error: Errno) -> fuser::Errno {
    fuser::Errno::from_i32(error as i32)
}

fn owner(caller: fuser::Owner) -> Owner {
    Owner {
        uid: caller.uid,
        gid: caller.gid,
    }
}
