//! Inspects program files to decide whether libfaketime can change a program's clock.
//!
//! The dynamic linker loads libfaketime, which then replaces functions of the C library. This has no effect
//! on programs that are statically linked or make system calls directly. Such programs are refused, because a
//! fault would not reach them.
//!
//! Programs that libfaketime would break are refused too. All versions so far break condition variable waits
//! with a deadline on the monotonic clock: while the time of day is wrong, these waits end immediately or
//! much too late.
//!
//! Only the started program is checked, or the interpreter of a script. Programs that a shell script starts
//! are covered by the evidence of the run ([`crate::ClockReading`]). Shared libraries are not checked.

use crate::error::{Error, Missing, failure};
use crate::sandbox;
use memchr::memmem;
use object::read::elf::{ElfFile, FileHeader, ProgramHeader};
use object::read::{FileKind, ReadCache, ReadRef};
use object::{Endianness, Object, ObjectKind, ObjectSection, ObjectSymbol, elf};
use std::ffi::OsStr;
use std::fs::File;
use std::io::Read;
use std::os::unix::fs::{MetadataExt, PermissionsExt};
use std::path::{Path, PathBuf};

/// Maximum nesting depth of script interpreters, as in the kernel.
const SCRIPTS_MAX: usize = 5;

/// Maximum size of an ELF section that is searched for strings. Larger sections are skipped.
const NAMES_BYTES_MAX: u64 = 64 << 20;

/// Where to look for programs: a search path in the format of `PATH`, optionally inside a container image.
#[derive(Debug, Clone, Copy)]
pub struct Programs<'a> {
    pub path: &'a OsStr,
    pub image: Option<&'a Path>,
}

impl<'a> Programs<'a> {
    /// Looks for programs on this machine, not in an image.
    pub fn on(path: &'a OsStr) -> Programs<'a> {
        Programs { path, image: None }
    }
}

/// Checks that libfaketime works for this program.
///
/// # Errors
/// Names the incompatibility and the remedy.
pub fn check_program(
    argv: &[String],
    programs: Programs<'_>,
    library: &LibraryTraits,
) -> Result<(), Missing> {
    check_file(&program_file(argv, programs)?, library)
}

/// Whether a program links jemalloc as a shared library. jemalloc reads the time before libfaketime is
/// initialised, so the program never starts unless another allocator is preloaded.
pub fn uses_shared_jemalloc(argv: &[String], programs: Programs<'_>) -> bool {
    let file = program_file(argv, programs).ok();
    let info = file.and_then(|file| read_elf(&file).ok());
    info.is_some_and(|info| info.jemalloc == Some(Jemalloc::Shared))
}

/// Resolves the executable that actually runs: the program itself, or the interpreter of a script.
fn program_file(argv: &[String], programs: Programs<'_>) -> Result<PathBuf, Missing> {
    let mut argv = argv.to_vec();
    for _ in 0..SCRIPTS_MAX {
        let program = argv.first().cloned().unwrap_or_default();
        let file = find_program(&program, programs)
            .ok_or_else(|| Missing::new(format!("there is no program {program}"), "see [node] command"))?;
        match interpreter(&file).map_err(|error| unreadable(&file, &error))? {
            Some(interpreter) => argv = interpreter,
            None => return Ok(file),
        }
    }
    Err(Missing::new(
        format!(
            "{} has more than {SCRIPTS_MAX} nested script interpreters",
            argv[0]
        ),
        "name the program itself in [node] command",
    ))
}

/// Properties of a libfaketime build that decide which programs can load it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct LibraryTraits {
    machine: elf::Machine,
    is_64: bool,
    glibc: bool,
    /// Whether this build breaks sleeps with an absolute deadline on the monotonic clock, as versions before
    /// 0.9.11 do.
    breaks_absolute_sleeps: bool,
}

impl LibraryTraits {
    /// Reads the traits of a libfaketime file.
    ///
    /// # Errors
    /// When the file cannot be read as ELF.
    pub fn read_from(file: &Path) -> Result<LibraryTraits, Error> {
        let info = read_elf(file)?;
        Ok(LibraryTraits {
            machine: info.machine,
            is_64: info.is_64,
            glibc: info.glibc,
            // This variable appeared in the same version as the fix.
            breaks_absolute_sleeps: !info.knows_disable_shm,
        })
    }

    /// A warning about known problems of this version, to append to the library's name. Usually empty.
    pub fn caution(&self) -> &'static str {
        if self.breaks_absolute_sleeps {
            ", older than 0.9.11: it breaks absolute sleeps on the monotonic clock"
        } else {
            ""
        }
    }

    /// Whether the library was built for the same architecture as the harness.
    pub fn is_native(&self) -> bool {
        read_elf(Path::new("/proc/self/exe"))
            .is_ok_and(|own| (own.machine, own.is_64) == (self.machine, self.is_64))
    }
}

fn check_file(file: &Path, library: &LibraryTraits) -> Result<(), Missing> {
    let info = read_elf(file).map_err(|error| unreadable(file, &error))?;
    let refuse = |what: &str, fix: &str| Err(Missing::new(format!("{} {what}", file.display()), fix));
    const OTHER_BUILD: &str = "test it without clock faults, or use a build that links glibc dynamically";
    if info.go {
        // Go reads the time directly from the kernel, even if it links the C library for other purposes.
        return refuse(
            "is a Go program, which does not ask the C library for the time",
            "test it without clock faults",
        );
    }
    if info.linker.is_empty() {
        return refuse(
            "is statically linked, and libfaketime is loaded by the dynamic linker",
            OTHER_BUILD,
        );
    }
    if (info.machine, info.is_64) != (library.machine, library.is_64) {
        return refuse(
            "is built for a different architecture than libfaketime",
            "install libfaketime for the program's architecture and set HARNESS_LIBFAKETIME to it",
        );
    }
    if info.linker.contains("ld-musl") == library.glibc {
        return refuse("uses a different C library than libfaketime", OTHER_BUILD);
    }
    if info.jemalloc == Some(Jemalloc::BuiltIn) {
        return refuse(
            "contains the allocator jemalloc, which asks for the time before libfaketime is ready",
            "test it without clock faults, or use a build that links jemalloc dynamically",
        );
    }
    if info.waits_by_monotonic_clock {
        // libfaketime treats the deadline as a time of day. If the clock is an hour behind, a one-second wait
        // takes an hour.
        return refuse(
            "has timed waits on the monotonic clock (as Java, Python and Node.js do), which libfaketime \
             breaks while the time of day is off",
            "test it without clock faults",
        );
    }
    let metadata = file
        .metadata()
        .map_err(|error| unreadable(file, &error.to_string()))?;
    let is_setuid = metadata.permissions().mode() & 0o6000 != 0;
    if is_setuid && metadata.uid() != nix::unistd::geteuid().as_raw() {
        return refuse(
            "is setuid, so no library can be preloaded",
            "start it without setuid",
        );
    }
    Ok(())
}

fn unreadable(file: &Path, error: &dyn std::fmt::Display) -> Missing {
    Missing::new(
        format!("cannot read {}: {error}", file.display()),
        "test it without clock faults",
    )
}

/// Finds the file of a program like `execvp`.
pub fn find_program(program: &str, programs: Programs<'_>) -> Option<PathBuf> {
    let on_machine = |file: PathBuf| match programs.image {
        Some(image) => sandbox::path_in_image(image, &file),
        None => Some(file),
    };
    let is_executable = |file: &Path| {
        let metadata = file.metadata();
        metadata.is_ok_and(|metadata| metadata.is_file() && metadata.permissions().mode() & 0o111 != 0)
    };
    if program.contains('/') {
        return on_machine(PathBuf::from(program)).filter(|file| is_executable(file));
    }
    std::env::split_paths(programs.path)
        .filter_map(|dir| on_machine(dir.join(program)))
        .find(|file| !program.is_empty() && is_executable(file))
}

/// Reads the interpreter from a script's `#!` line, skipping `env` and its options. Returns `None` if the
/// file is not a script.
fn interpreter(file: &Path) -> Result<Option<Vec<String>>, Error> {
    let mut start = Vec::new();
    let opened = File::open(file)?;
    opened.take(256).read_to_end(&mut start)?;
    let Some(line) = start.strip_prefix(b"#!") else {
        return Ok(None);
    };
    let line = line.split(|byte| *byte == b'\n').next().unwrap_or_default();
    let line = String::from_utf8_lossy(line);
    let mut argv: Vec<String> = line.split_whitespace().map(str::to_owned).collect();
    if argv.first().is_some_and(|word| word.ends_with("/env")) {
        let program = argv
            .iter()
            .skip(1)
            .position(|word| !word.starts_with('-') && !word.contains('='))
            .ok_or_else(|| failure!("its first line starts env without a program"))?;
        argv.drain(..=program);
    }
    if argv.is_empty() {
        return Err(failure!("its first line is #! without an interpreter"));
    }
    Ok(Some(argv))
}

/// Properties of an ELF file.
#[derive(Debug, Default)]
struct ElfInfo {
    machine: elf::Machine,
    is_64: bool,
    /// Path of the dynamic linker; empty for a static program.
    linker: String,
    go: bool,
    glibc: bool,
    waits_by_monotonic_clock: bool,
    knows_disable_shm: bool,
    jemalloc: Option<Jemalloc>,
}

/// How a program links the jemalloc that replaces its `malloc`.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Jemalloc {
    Shared,
    BuiltIn,
}

fn read_elf(file: &Path) -> Result<ElfInfo, Error> {
    let opened = File::open(file)?;
    let data = ReadCache::new(opened);
    match FileKind::parse(&data) {
        Ok(FileKind::Elf64) => parse_elf::<elf::FileHeader64<Endianness>, _>(&data),
        Ok(FileKind::Elf32) => parse_elf::<elf::FileHeader32<Endianness>, _>(&data),
        _ => Err(failure!("it is neither an ELF program nor a script")),
    }
}

fn parse_elf<'data, Elf, R>(data: R) -> Result<ElfInfo, Error>
where
    Elf: FileHeader<Endian = Endianness>,
    R: ReadRef<'data>,
{
    let broken = |error: object::Error| Error::caused_by("its ELF headers are broken", error);
    let file = ElfFile::<Elf, R>::parse(data).map_err(broken)?;
    let endian = file.endian();
    let mut info = ElfInfo {
        machine: file.elf_header().e_machine(endian),
        is_64: file.is_64(),
        ..ElfInfo::default()
    };
    for segment in file.elf_program_headers() {
        if let Some(linker) = segment.interpreter(endian, data).map_err(broken)? {
            info.linker = String::from_utf8_lossy(linker).into_owned();
        }
    }
    let mut has_jemalloc_messages = false;
    for section in file.sections() {
        let name = section.name_bytes().unwrap_or_default();
        info.go |= matches!(name, b".go.buildinfo" | b".note.go.buildid" | b".gopclntab");
        let wanted = name == b".dynstr" || (name == b".rodata" && file.kind() == ObjectKind::Dynamic);
        if !wanted || section.size() > NAMES_BYTES_MAX {
            continue;
        }
        let bytes = section.data().map_err(broken)?;
        let contains = |text: &[u8]| memmem::find(bytes, text).is_some();
        if name == b".dynstr" {
            info.glibc = contains(b"GLIBC_2");
            // Java and Python may call `pthread_condattr_setclock` from their own libraries, so also look for
            // their entry points.
            let signs: [&[u8]; 3] = [
                b"\0pthread_condattr_setclock\0",
                b"\0JLI_Launch\0",
                b"\0Py_BytesMain\0",
            ];
            info.waits_by_monotonic_clock = signs.iter().any(|name| contains(name));
            if contains(b"\0libjemalloc.so") {
                info.jemalloc = Some(Jemalloc::Shared);
            }
        } else {
            info.knows_disable_shm = contains(b"FAKETIME_DISABLE_SHM");
            // The prefix of jemalloc's error messages.
            has_jemalloc_messages = contains(b"<jemalloc>");
        }
    }
    // Redis bundles jemalloc with prefixed symbols, which do not replace `malloc`.
    let defines_malloc = || {
        let mut symbols = file.dynamic_symbols();
        symbols.any(|symbol| symbol.is_definition() && symbol.name_bytes() == Ok(b"malloc"))
    };
    if has_jemalloc_messages && defines_malloc() {
        info.jemalloc = Some(Jemalloc::BuiltIn);
    }
    Ok(info)
}

#[cfg(test)]
mod tests;
