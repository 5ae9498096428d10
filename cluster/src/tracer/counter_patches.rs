//! Notices a program that reads the processor's counter, on a kernel that cannot trap it: arm64 before Linux 6.12.
//!
//! Once a node is ready, the harness replaces each such instruction in the node's memory with a breakpoint. A thread that
//! reaches one is never continued. The loader and OpenSSL read the counter before that, without any effect on the
//! program. Code that is loaded or generated later has no breakpoints, so a finding names that gap.

use crate::kernel::arch::{self, CounterPatch};
use crate::kernel::trace::Tracee;
use object::read::elf::ElfFile64;
use object::{Endianness, Object, ObjectSection, SectionKind};
use std::collections::HashMap;
use std::fs::{self, File};
use std::io;
use std::ops::Range;
use std::os::unix::fs::FileExt;
use std::path::Path;

/// Whether a thread is stopped at one of the breakpoints. Does not allocate.
pub fn is_hit(thread: Tracee) -> bool {
    let instruction = || {
        thread
            .read(thread.registers()?.instruction)
            .map(|word| word as u32)
    };
    arch::counter_patch().is_some_and(|patch| instruction() == Ok(patch.breakpoint))
}

#[derive(Debug)]
pub struct CounterPatches {
    patch: CounterPatch,
    /// The offsets of the instructions in each file.
    offsets: HashMap<String, Vec<u64>>,
}

impl CounterPatches {
    /// `None` if the kernel traps the counter.
    pub fn new() -> Option<CounterPatches> {
        arch::counter_patch().map(|patch| CounterPatches {
            patch,
            offsets: HashMap::new(),
        })
    }

    /// `process` is a directory in `/proc`. Only private mappings are changed, so the files stay as they are.
    pub fn apply(&mut self, process: &Path) -> io::Result<()> {
        let memory = File::options().read(true).write(true).open(process.join("mem"))?;
        for (addresses, start, path) in String::from_utf8_lossy(&fs::read(process.join("maps"))?)
            .lines()
            .filter_map(code_mapping)
        {
            let find = || instructions(&process.join("root").join(path), self.patch).unwrap_or_default();
            let offsets = self.offsets.entry(path.to_owned()).or_insert_with(find).iter();
            let mapped = offsets.filter_map(|offset| Some(addresses.start + offset.checked_sub(start)?));
            for address in mapped.filter(|address| addresses.contains(address)) {
                let mut instruction = [0; 4];
                memory.read_exact_at(&mut instruction, address)?;
                if (self.patch.reads_counter)(u32::from_le_bytes(instruction)) {
                    memory.write_all_at(&self.patch.breakpoint.to_le_bytes(), address)?;
                }
            }
        }
        Ok(())
    }
}

/// The addresses, the offset in the file, and the path below the root.
fn code_mapping(line: &str) -> Option<(Range<u64>, u64, &str)> {
    let ((addresses, rest), number) = (line.split_once(" r-xp ")?, |text| {
        u64::from_str_radix(text, 16).ok()
    });
    let (start, end) = addresses.split_once('-')?;
    Some((
        number(start)?..number(end)?,
        number(rest.split(' ').next()?)?,
        rest.split_once('/')?.1,
    ))
}

/// An executable mapping also has constants, so only the sections with code are searched.
fn instructions(file: &Path, patch: CounterPatch) -> Option<Vec<u64>> {
    let (bytes, mut offsets) = (fs::read(file).ok()?, Vec::new());
    let elf = ElfFile64::<Endianness>::parse(&*bytes).ok()?;
    for section in elf
        .sections()
        .filter(|section| section.kind() == SectionKind::Text)
    {
        let words = section
            .data()
            .ok()?
            .as_chunks()
            .0
            .iter()
            .zip((section.file_range()?.0..).step_by(4));
        offsets.extend(
            words
                .filter(|(word, _)| (patch.reads_counter)(u32::from_le_bytes(**word)))
                .map(|(_, offset)| offset),
        );
    }
    Some(offsets)
}
