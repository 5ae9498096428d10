//! Converts file attributes between FUSE and `stat`.

use fuser::{FileAttr, FileType, INodeNo, Mode, TimeOrNow};
use nix::sys::stat::{FileStat, SFlag};
use nix::sys::time::TimeSpec;
use std::time::{Duration, SystemTime, UNIX_EPOCH};

pub fn time(time: TimeOrNow) -> TimeSpec {
    match time {
        TimeOrNow::Now => TimeSpec::UTIME_NOW,
        TimeOrNow::SpecificTime(time) => match time.duration_since(UNIX_EPOCH) {
            Ok(since) => TimeSpec::from_duration(since),
            Err(before) => {
                let before = before.duration();
                let (seconds, nanoseconds) = (before.as_secs() as i64, i64::from(before.subsec_nanos()));
                if nanoseconds == 0 {
                    TimeSpec::new(-seconds, 0)
                } else {
                    TimeSpec::new(-seconds - 1, 1_000_000_000 - nanoseconds)
                }
            }
        },
    }
}

fn since_epoch(seconds: i64, nanoseconds: i64) -> SystemTime {
    let whole = Duration::from_secs(seconds.unsigned_abs());
    let time = if seconds < 0 {
        UNIX_EPOCH.checked_sub(whole)
    } else {
        UNIX_EPOCH.checked_add(whole)
    };
    let part = Duration::from_nanos(u64::try_from(nanoseconds).unwrap_or(0));
    time.and_then(|time| time.checked_add(part)).unwrap_or(UNIX_EPOCH)
}

/// The file types other than a regular file.
const SPECIAL_TYPES: [(SFlag, FileType); 6] = [
    (SFlag::S_IFDIR, FileType::Directory),
    (SFlag::S_IFLNK, FileType::Symlink),
    (SFlag::S_IFIFO, FileType::NamedPipe),
    (SFlag::S_IFSOCK, FileType::Socket),
    (SFlag::S_IFCHR, FileType::CharDevice),
    (SFlag::S_IFBLK, FileType::BlockDevice),
];

pub fn kind(mode: u32) -> FileType {
    let bits = SFlag::from_bits_truncate(mode) & SFlag::S_IFMT;
    let special = SPECIAL_TYPES.iter().find(|it| it.0 == bits);
    special.map_or(FileType::RegularFile, |it| it.1)
}

pub fn type_bits(kind: FileType) -> u32 {
    let special = SPECIAL_TYPES.iter().find(|it| it.1 == kind);
    special.map_or(SFlag::S_IFREG, |it| it.0).bits()
}

pub fn permissions(mode: Mode) -> u32 {
    mode.bits().into()
}

pub fn attributes(stat: &FileStat) -> FileAttr {
    FileAttr {
        ino: INodeNo(stat.st_ino),
        size: u64::try_from(stat.st_size).unwrap_or(0),
        blocks: u64::try_from(stat.st_blocks).unwrap_or(0),
        atime: since_epoch(stat.st_atime, stat.st_atime_nsec),
        mtime: since_epoch(stat.st_mtime, stat.st_mtime_nsec),
        ctime: since_epoch(stat.st_ctime, stat.st_ctime_nsec),
        crtime: UNIX_EPOCH,
        kind: kind(stat.st_mode),
        perm: u16::try_from(stat.st_mode & 0o7777).expect("twelve bits"),
        nlink: u32::try_from(stat.st_nlink).unwrap_or(u32::MAX),
        uid: stat.st_uid,
        gid: stat.st_gid,
        rdev: u32::try_from(stat.st_rdev).unwrap_or(0),
        blksize: u32::try_from(stat.st_blksize).unwrap_or(4096),
        flags: 0,
    }
}

/// The attributes for a negative lookup: an entry with inode number 0.
pub fn negative_entry() -> FileAttr {
    FileAttr {
        ino: INodeNo(0),
        size: 0,
        blocks: 0,
        atime: UNIX_EPOCH,
        mtime: UNIX_EPOCH,
        ctime: UNIX_EPOCH,
        crtime: UNIX_EPOCH,
        kind: FileType::RegularFile,
        perm: 0,
        nlink: 0,
        uid: 0,
        gid: 0,
        rdev: 0,
        blksize: 0,
        flags: 0,
    }
}
