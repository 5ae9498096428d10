//! Follows the symbolic links in a path, as the kernel would for another thread. Nothing here allocates.

use super::buffer::Buffer;
use nix::errno::Errno;
use nix::fcntl::{OFlag, OpenHow, ResolveFlag, openat2};
use std::ffi::CStr;
use std::os::fd::BorrowedFd;

/// The kernel's limit.
const LINKS_MAX: usize = 40;

/// Replaces an absolute path with one that has no links, no `.` and no `..`. The last name need not exist.
///
/// `read_link` gets each part of the path. For a link, it stores the target and returns true.
pub fn resolve(
    path: &mut Buffer,
    follows_last: bool,
    mut read_link: impl FnMut(&Buffer, &mut Buffer) -> Result<bool, Errno>,
) -> Result<(), Errno> {
    let mut pending = Buffer::EMPTY;
    let mut target = Buffer::EMPTY;
    pending.push(path)?;
    path.end_at(0);
    let mut start = 0;
    let mut links = 0;
    while start < pending.len() {
        let end = memchr::memchr(b'/', &pending[start..]).map_or(pending.len(), |length| start + length);
        let name = &pending[start..end];
        start = end + 1;
        if name == b".." {
            path.end_at(memchr::memrchr(b'/', path).unwrap_or(0));
        }
        if matches!(name, b"" | b"." | b"..") {
            continue;
        }
        let parent = path.len();
        path.push(b"/")?;
        path.push(name)?;
        if (follows_last || end < pending.len()) && read_link(path, &mut target)? {
            links += 1;
            if links > LINKS_MAX {
                return Err(Errno::ELOOP);
            }
            path.end_at(if target.starts_with(b"/") { 0 } else { parent });
            target.push(&pending[end..])?;
            pending.set(&[&target])?;
            start = 0;
        }
    }
    if path.is_empty() { path.push(b"/") } else { Ok(()) }
}

/// Whether [`resolve`] would certainly change nothing. This takes one look-up instead of one for each name.
pub fn is_resolved(directory: BorrowedFd<'_>, path: &CStr) -> bool {
    let mut rest = path.to_bytes();
    while let [first, others @ ..] = rest {
        if *first == b'/' && matches!(others, [] | [b'/', ..] | [b'.'] | [b'.', b'/' | b'.', ..]) {
            return false;
        }
        rest = others;
    }
    let how = OpenHow::new()
        .flags(OFlag::O_PATH | OFlag::O_CLOEXEC)
        .resolve(ResolveFlag::RESOLVE_NO_SYMLINKS);
    matches!(
        openat2(directory, path, how),
        Ok(_) | Err(Errno::ENOENT | Errno::ENOTDIR)
    )
}

/// The rest of a path that is a directory or lies below it. The rest is empty, or begins with a slash.
pub fn below<'a>(path: &'a [u8], directory: &[u8]) -> Option<&'a [u8]> {
    match path.strip_prefix(directory)? {
        rest @ ([] | [b'/', ..]) => Some(rest),
        _ => None,
    }
}

/// Like [`below`], for the directory in `/proc` that each thread sees differently.
pub fn below_proc_self(path: &[u8]) -> Option<&[u8]> {
    below(path, b"/proc/self").or_else(|| below(path, b"/proc/thread-self"))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn links_and_dots_are_resolved_in_their_order() {
        let links = [("/a/up", "../b"), ("/a/far", "/c/d"), ("/loop", "loop")];
        for (text, follows_last, expected) in [
            ("//a/./x/", true, Ok("/a/x")),
            ("/a/up/x", false, Ok("/b/x")),
            ("/a/far/../x", false, Ok("/c/x")),
            ("/a/far", true, Ok("/c/d")),
            ("/a/far", false, Ok("/a/far")),
            ("/a/far/", false, Ok("/c/d")),
            ("/../..", true, Ok("/")),
            ("/loop", true, Err(Errno::ELOOP)),
        ] {
            let mut path = Buffer::EMPTY;
            path.push(text.as_bytes()).unwrap();
            let result = resolve(&mut path, follows_last, |part, target| {
                let link = links.iter().find(|(name, _)| name.as_bytes() == &**part);
                link.map_or(Ok(false), |(_, to)| target.set(&[to.as_bytes()]).map(|()| true))
            });
            assert_eq!(
                result.map(|()| str::from_utf8(&path).unwrap()),
                expected,
                "{text}"
            );
        }
    }
}
