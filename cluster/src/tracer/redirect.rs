//! Redirects the clock functions in the vDSO of a program that has just been loaded.
//!
//! 1. At the exec, the tracer copies the clock code into the unused end of the vDSO, and lets the program begin there.
//! 2. That code maps the node's page, and passes its address to the tracer in a system call.
//! 3. The tracer points the vDSO's symbols at the new functions. The program has not looked them up yet.
//!
//! The kernel's functions stay intact, and the new ones call them. A fork inherits all of this. If the program
//! cannot open the page, as in a chroot, the tracer hides the vDSO instead. The program then reads the time
//! through system calls, which the tracer serves.

use crate::error::{Context, Error, failure};
use crate::kernel::arch::{self, VDSO_FUNCTIONS, VDSO_PREFIX};
use crate::kernel::trace::{self, Registers, Tracee};
use nix::errno::Errno;
use object::read::elf::ElfFile64;
use object::{Endianness, Object, ObjectSection, ObjectSegment, ObjectSymbol};
use std::fs::File;
use std::os::unix::fs::FileExt;

/// The first word of the code, and the first argument of the system call in step 2.
pub const MARKER: u64 = u64::from_le_bytes(*b"harness!");

// Offsets in the clock code.
const PAGE_ADDRESS: u64 = 8;
const KERNEL_CLOCK_GETTIME: u64 = 16;
const KERNEL_GETTIMEOFDAY: u64 = 24;
const PATH: usize = 32;
const START: u64 = 72;

/// The size of the smallest pages. A vDSO begins at a multiple of it.
const ALIGNMENT: u64 = 4096;

const STACK_BLOCK_BYTES: usize = 2048;

// Keys of the auxiliary vector.
pub const AT_NULL: u64 = 0;
const AT_IGNORE: u64 = 1;
pub const AT_RANDOM: u64 = 25;
const AT_SYSINFO_EHDR: u64 = 33;

/// The changes to a vDSO. All 64-bit programs have the same vDSO as the harness. Offsets are from its start.
#[derive(Debug, Clone)]
pub struct Redirection {
    code: Vec<u8>,
    code_offset: u64,
    clock_gettime: u64,
    gettimeofday: u64,
    /// The offset of each symbol's value, and its new value.
    symbols: Vec<(u64, u64)>,
    /// The offsets of the symbols of `getrandom`.
    random_symbols: Vec<u64>,
}

impl Redirection {
    /// Examines this process's vDSO.
    pub fn new() -> Result<Redirection, Error> {
        let code = arch::clock_code().ok_or_else(|| failure!("this machine is neither x86-64 nor arm64"))?;
        let image = own_vdso().context("cannot read the vDSO")?;
        let elf = ElfFile64::<Endianness>::parse(&*image).context("cannot parse the vDSO")?;
        let code_offset = (image.len() - code.len()) as u64;
        // The section headers follow the segments. Only debuggers read them, so the code may overlap them.
        let is_before_code =
            |segment: &dyn ObjectSegment<'_>| segment.address() + segment.size() <= code_offset;
        let table = elf.section_by_name(".dynsym");
        let Some(table) = table.filter(|_| elf.segments().all(|segment| is_before_code(&segment))) else {
            return Err(failure!("the vDSO of this kernel has an unknown layout"));
        };
        let symbols = elf.dynamic_symbols().filter_map(|symbol| {
            let name = symbol.name().ok()?.trim_start_matches(VDSO_PREFIX);
            let (_, function) = VDSO_FUNCTIONS.iter().find(|(known, _)| *known == name)?;
            // An `Elf64_Sym` has 24 bytes, and its value is the second word.
            Some((
                table.address() + 24 * symbol.index().0 as u64 + 8,
                code_offset + function,
            ))
        });
        let random_symbols = elf
            .dynamic_symbols()
            .filter(|symbol| symbol.name().is_ok_and(|name| name.ends_with("getrandom")))
            .map(|symbol| table.address() + 24 * symbol.index().0 as u64);
        let function = |name: &str| {
            let name = &*format!("{VDSO_PREFIX}{name}");
            let found = elf.dynamic_symbols().find(|symbol| symbol.name() == Ok(name));
            found
                .map(|symbol| symbol.address())
                .ok_or_else(|| failure!("the vDSO lacks {name}"))
        };
        Ok(Redirection {
            code: code.to_vec(),
            code_offset,
            clock_gettime: function("clock_gettime")?,
            gettimeofday: function("gettimeofday")?,
            symbols: symbols.collect(),
            random_symbols: random_symbols.collect(),
        })
    }

    /// Also removes `getrandom` from the vDSO, so that programs make the system call.
    pub fn without_getrandom(mut self) -> Redirection {
        // The first word of a symbol has its name and its section.
        let erased = self.random_symbols.drain(..).map(|offset| (offset, 0));
        self.symbols.extend(erased);
        self
    }

    /// A copy for programs that find their page at this path.
    pub fn with_page(&self, path: &str) -> Redirection {
        assert!(PATH + path.len() < START as usize, "the path is short: {path}");
        let mut copy = self.clone();
        copy.code[PATH..][..path.len()].copy_from_slice(path.as_bytes());
        copy
    }

    /// Step 1.
    pub fn begin(&self, tracee: Tracee) -> Result<(), Errno> {
        let mut registers = tracee.registers()?;
        let code = tracee.read(auxiliary_key(tracee, &registers, AT_SYSINFO_EHDR)? + 8)? + self.code_offset;
        for (word, address) in self.code.as_chunks().0.iter().zip((code..).step_by(8)) {
            tracee.write(address, u64::from_ne_bytes(*word))?;
        }
        registers.entry_point = registers.instruction;
        registers.instruction = code + START;
        tracee.set_registers(registers)
    }

    /// Step 3.
    pub fn finish(&self, tracee: Tracee, registers: &Registers) -> Result<(), Errno> {
        let vdso = self.calling_vdso(tracee, registers).ok_or(Errno::EFAULT)?;
        let page = registers.arguments()[1];
        if (page as i64) < 0 {
            return tracee.write(auxiliary_key(tracee, registers, AT_SYSINFO_EHDR)?, AT_IGNORE);
        }
        let code = vdso + self.code_offset;
        tracee.write(code + PAGE_ADDRESS, page)?;
        tracee.write(code + KERNEL_CLOCK_GETTIME, vdso + self.clock_gettime)?;
        tracee.write(code + KERNEL_GETTIMEOFDAY, vdso + self.gettimeofday)?;
        let mut symbols = self.symbols.iter();
        symbols.try_for_each(|(offset, value)| tracee.write(vdso + offset, *value))
    }

    /// The address of the redirected vDSO, if the current system call comes from there.
    pub fn calling_vdso(&self, tracee: Tracee, registers: &Registers) -> Option<u64> {
        let page = registers.instruction / ALIGNMENT;
        let starts = (0..=self.code_offset / ALIGNMENT).map(|before| page.saturating_sub(before) * ALIGNMENT);
        starts
            .into_iter()
            .find(|start| tracee.read(start.wrapping_add(self.code_offset)) == Ok(MARKER))
    }
}

/// The address of a key on the stack of a new program. The stack holds the number of arguments, the
/// arguments and the environment, each ending with a null pointer, and then the auxiliary vector.
pub fn auxiliary_key(tracee: Tracee, registers: &Registers, key: u64) -> Result<u64, Errno> {
    let mut stack = Stack {
        tracee,
        start: None,
        block: [0; STACK_BLOCK_BYTES],
    };
    let mut address = registers.stack + 8 * (stack.word(registers.stack)? + 2);
    while stack.word(address)? != 0 {
        address += 8;
    }
    address += 8;
    loop {
        match stack.word(address)? {
            found if found == key => return Ok(address),
            AT_NULL => return Err(Errno::ENOENT),
            _ => address += 16,
        }
    }
}

/// Reads a stack in aligned blocks, which never reach into an unmapped page. A system call for each word would make up
/// much of a start.
struct Stack {
    tracee: Tracee,
    start: Option<u64>,
    block: [u8; STACK_BLOCK_BYTES],
}

impl Stack {
    fn word(&mut self, address: u64) -> Result<u64, Errno> {
        let offset = address as usize % STACK_BLOCK_BYTES;
        let start = address - offset as u64;
        if self.start != Some(start) {
            self.block = self.tracee.read_bytes(start)?;
            self.start = Some(start);
        }
        Ok(u64::from_ne_bytes(self.block.as_chunks().0[offset / 8]))
    }
}

fn own_vdso() -> std::io::Result<Vec<u8>> {
    let start = trace::vdso_address();
    let maps = std::fs::read_to_string("/proc/self/maps")?;
    let end = maps.lines().find_map(|line| {
        let (from, rest) = line.split_once('-')?;
        let end = u64::from_str_radix(rest.split(' ').next()?, 16).ok()?;
        (u64::from_str_radix(from, 16) == Ok(start)).then_some(end)
    });
    let end = end.ok_or_else(|| std::io::Error::other("the kernel provides none"))?;
    let mut image = vec![0; (end - start) as usize];
    File::open("/proc/self/mem")?.read_exact_at(&mut image, start)?;
    Ok(image)
}
