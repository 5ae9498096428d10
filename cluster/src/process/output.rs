//! The pipes for the output of a process.
//!
//! If lines are compared, a pipe is in *packet mode* (`O_DIRECT`): each read returns one write, or 4 KiB of a longer write.
//! The reader then knows which lines were written in pieces. The process sees an ordinary pipe.

use nix::fcntl::{FcntlArg, OFlag, fcntl};
use std::io;
use std::os::fd::OwnedFd;

/// Each write takes a whole page of the pipe. A larger pipe would soon exhaust the user's `pipe-user-pages-soft`.
const PACKET_PIPE_BYTES: i32 = 512 << 10;

/// Returns the harness's end and the process's end.
pub(super) fn open_pipe(keeps_writes_apart: bool) -> io::Result<(OwnedFd, OwnedFd)> {
    let (reader, writer) = io::pipe()?;
    // Emulated kernels have no packet mode. Their reads can join several writes, as a buffer of the program does.
    if keeps_writes_apart && fcntl(&writer, FcntlArg::F_SETPIPE_SZ(PACKET_PIPE_BYTES)).is_ok() {
        let _ = fcntl(&writer, FcntlArg::F_SETFL(OFlag::O_DIRECT));
    }
    Ok((reader.into(), writer.into()))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::log::{self, Limits, Line};
    use std::io::Write;
    use std::sync::mpsc;
    use std::time::Instant;

    #[test]
    fn the_reader_counts_the_writes_of_each_line() {
        let (reader, writer) = open_pipe(true).unwrap();
        let has_packets = fcntl(&writer, FcntlArg::F_GETFL).unwrap() & OFlag::O_DIRECT.bits() != 0;
        let mut writer = std::fs::File::from(writer);
        for piece in ["a\n", "b", "c", "\nd\n", "\n"] {
            writer.write_all(piece.as_bytes()).unwrap();
        }
        drop(writer);
        let (sender, lines) = mpsc::channel();
        let on_line = move |line: Line<'_>| sender.send(line.writes).unwrap();
        let (file, limits) = (tempfile::tempfile().unwrap(), Limits::COMPARED);
        log::follow_with_partial(reader.into(), file, Instant::now(), "n1", limits, on_line, |_| ()).unwrap();
        let expected = if has_packets { [1, 3, 1, 1] } else { [1; 4] };
        assert_eq!(Vec::from_iter(lines), expected);
    }
}
