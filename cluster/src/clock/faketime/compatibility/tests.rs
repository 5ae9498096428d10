//! Compatibility tests for each kind of program. Unusual programs are assembled byte by byte, with headers
//! only, because they are never run.

use super::*;
use std::fs::{Permissions, set_permissions, write};

const X86_64: u16 = 62;
const AARCH64: u16 = 183;
const GLIBC_LINKER: &str = "/lib64/ld-linux-x86-64.so.2";

fn glibc_library() -> LibraryTraits {
    LibraryTraits {
        machine: elf::Machine(X86_64),
        is_64: true,
        glibc: true,
        breaks_absolute_sleeps: true,
    }
}

/// Builds an ELF file for an architecture, with an optional dynamic linker and the given sections.
fn program(machine: u16, linker: Option<&str>, sections: &[(&str, &[u8])]) -> Vec<u8> {
    let mut names = vec![0];
    let mut body = Vec::new();
    let segments = u16::from(linker.is_some());
    let body_from = 64 + 56 * u64::from(segments);
    let mut headers = vec![0; 64];
    let mut add = |names: &mut Vec<u8>, body: &mut Vec<u8>, name: &str, kind: u32, bytes: &[u8]| {
        let (name_at, at) = (names.len() as u32, body_from + body.len() as u64);
        names.extend(name.bytes().chain([0]));
        body.extend(bytes);
        let argv = [0, 0, at, bytes.len() as u64];
        let mut header = [name_at, kind].map(u32::to_le_bytes).concat();
        header.extend(argv.map(u64::to_le_bytes).concat());
        header.extend([0; 8]);
        header.extend([1u64, 0].map(u64::to_le_bytes).concat());
        headers.extend(header);
    };
    let linker = linker.map(|linker| [linker.as_bytes(), b"\0"].concat());
    body.extend(linker.iter().flatten());
    for (name, bytes) in sections {
        add(&mut names, &mut body, name, 1, bytes);
    }
    let mut all_names = names.clone();
    all_names.extend(b".shstrtab\0");
    add(&mut names, &mut body, ".shstrtab", 3, &all_names);
    let section_count = sections.len() as u16 + 2;
    let mut file = vec![0x7f, b'E', b'L', b'F', 2, 1, 1, 0, 0, 0, 0, 0, 0, 0, 0, 0];
    file.extend([2, machine].map(u16::to_le_bytes).concat());
    file.extend(1u32.to_le_bytes());
    file.extend(
        [0, 64, body_from + body.len() as u64]
            .map(u64::to_le_bytes)
            .concat(),
    );
    file.extend(0u32.to_le_bytes());
    file.extend(
        [64, 56, segments, 64, section_count, section_count - 1]
            .map(u16::to_le_bytes)
            .concat(),
    );
    if let Some(linker) = &linker {
        file.extend([3u32, 4].map(u32::to_le_bytes).concat());
        let size = linker.len() as u64;
        file.extend([body_from, 0, 0, size, size, 1].map(u64::to_le_bytes).concat());
    }
    file.extend(body);
    file.extend(headers);
    file
}

/// Runs the compatibility check on a program file with this content.
fn check(content: &[u8], library: &LibraryTraits) -> Result<(), String> {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("server");
    write(&file, content).unwrap();
    set_permissions(&file, Permissions::from_mode(0o755)).unwrap();
    let argv = [file.to_str().unwrap().to_owned()];
    let own = std::env::var_os("PATH").unwrap();
    check_program(&argv, Programs::on(&own), library).map_err(|missing| {
        assert!(!missing.fix.is_empty());
        missing.reason.replace(dir.path().to_str().unwrap(), "")
    })
}

#[test]
fn a_dynamic_program_with_the_same_c_library_is_accepted() {
    let content = program(X86_64, Some(GLIBC_LINKER), &[(".dynstr", b"\0libc.so.6\0")]);
    assert_eq!(check(&content, &glibc_library()), Ok(()));
}

#[test]
fn a_static_program_is_refused() {
    let reason = check(&program(X86_64, None, &[]), &glibc_library()).unwrap_err();
    assert_eq!(
        reason,
        "/server is statically linked, and libfaketime is loaded by the dynamic linker"
    );
}

#[test]
fn a_go_program_is_refused_even_if_it_is_dynamic() {
    for section in [".go.buildinfo", ".note.go.buildid", ".gopclntab"] {
        let content = program(X86_64, Some(GLIBC_LINKER), &[(section, b"go1.22")]);
        let reason = check(&content, &glibc_library()).unwrap_err();
        assert_eq!(
            reason,
            "/server is a Go program, which does not ask the C library for the time"
        );
    }
}

#[test]
fn another_architecture_or_c_library_is_refused() {
    let refusal = |content: &[u8]| check(content, &glibc_library()).unwrap_err();
    let arm = program(AARCH64, Some("/lib/ld-linux-aarch64.so.1"), &[]);
    assert!(refusal(&arm).contains("different architecture"));
    let musl = program(X86_64, Some("/lib/ld-musl-x86_64.so.1"), &[]);
    assert!(refusal(&musl).contains("different C library"));
    let of_musl = LibraryTraits {
        glibc: false,
        ..glibc_library()
    };
    assert_eq!(check(&musl, &of_musl), Ok(()));
    let glibc = program(X86_64, Some(GLIBC_LINKER), &[]);
    assert!(
        check(&glibc, &of_musl)
            .unwrap_err()
            .contains("different C library")
    );
}

#[test]
fn a_program_with_monotonic_timed_waits_is_refused() {
    for name in ["pthread_condattr_setclock", "JLI_Launch", "Py_BytesMain"] {
        let names = format!("\0libc.so.6\0{name}\0");
        let content = program(X86_64, Some(GLIBC_LINKER), &[(".dynstr", names.as_bytes())]);
        let reason = check(&content, &glibc_library()).unwrap_err();
        assert!(
            reason.starts_with("/server has timed waits on the monotonic clock"),
            "{reason}"
        );
    }
}

#[test]
fn shared_jemalloc_is_detected_and_accepted() {
    let uses_shared = |content: &[u8]| {
        let dir = tempfile::tempdir().unwrap();
        let file = dir.path().join("server");
        write(&file, content).unwrap();
        set_permissions(&file, Permissions::from_mode(0o755)).unwrap();
        uses_shared_jemalloc(&[file.to_str().unwrap().to_owned()], Programs::on(OsStr::new("")))
    };
    let linked = |names: &[u8]| program(X86_64, Some(GLIBC_LINKER), &[(".dynstr", names)]);
    let shared = linked(b"\0malloc\0libjemalloc.so.2\0libc.so.6\0");
    assert!(uses_shared(&shared));
    assert_eq!(check(&shared, &glibc_library()), Ok(()));
    assert!(!uses_shared(&linked(b"\0malloc\0libc.so.6\0")));
}

#[test]
fn a_program_with_built_in_jemalloc_is_refused() {
    let dir = tempfile::tempdir().unwrap();
    let refusal = |malloc: &str| {
        let (source, file) = (dir.path().join("server.c"), dir.path().join("server"));
        let code = format!(
            "#include <stdlib.h>\n#include <stdio.h>\nstatic char memory[1 << 20];\nstatic size_t used;\n\
             void *{malloc}(size_t size) {{ void *at = memory + used; used += (size + 15) & ~15; return at; }}\n\
             int main(void) {{ puts(\"<jemalloc>: out of memory\"); return malloc(1) == {malloc}(1); }}\n"
        );
        write(&source, code).unwrap();
        let built = std::process::Command::new("cc")
            .args(["-fno-builtin", "-o"])
            .args([&file, &source])
            .status();
        assert!(built.unwrap().success());
        let info = read_elf(&file).unwrap();
        let library = LibraryTraits {
            machine: info.machine,
            is_64: info.is_64,
            glibc: !info.linker.contains("ld-musl"),
            breaks_absolute_sleeps: true,
        };
        check_program(
            &[file.to_str().unwrap().to_owned()],
            Programs::on(OsStr::new("")),
            &library,
        )
        .map_err(|missing| missing.reason)
    };
    let reason = refusal("malloc").unwrap_err();
    assert!(reason.contains("contains the allocator jemalloc"), "{reason}");
    // Prefixed symbols, as in Redis.
    assert_eq!(refusal("je_malloc"), Ok(()));
}

#[test]
fn a_script_is_checked_through_its_interpreter() {
    // This machine's shell, whichever it is, and a matching library.
    let shell = read_elf(Path::new("/bin/sh")).unwrap();
    let fitting = LibraryTraits {
        machine: shell.machine,
        is_64: shell.is_64,
        glibc: !shell.linker.contains("ld-musl"),
        breaks_absolute_sleeps: false,
    };
    assert_eq!(check(b"#!/bin/sh\nexec server\n", &fitting), Ok(()));
    assert_eq!(check(b"#! /usr/bin/env -S A=b sh -e\n", &fitting), Ok(()));
    let unfit = LibraryTraits {
        glibc: !fitting.glibc,
        ..fitting.clone()
    };
    let reason = check(b"#!/bin/sh\n", &unfit).unwrap_err();
    assert!(
        reason.starts_with("/bin/sh uses a different C library"),
        "{reason}"
    );
    let reason = check(b"#!/usr/bin/env no-such-program\n", &fitting).unwrap_err();
    assert_eq!(reason, "there is no program no-such-program");
    assert!(
        check(b"#!\n", &fitting)
            .unwrap_err()
            .contains("without an interpreter")
    );
    assert!(
        check(b"#!/usr/bin/env\n", &fitting)
            .unwrap_err()
            .contains("without a program")
    );
}

#[test]
fn a_cycle_of_script_interpreters_is_refused() {
    let dir = tempfile::tempdir().unwrap();
    let file = dir.path().join("ring");
    let name = file.to_str().unwrap().to_owned();
    write(&file, format!("#!{name}\n")).unwrap();
    set_permissions(&file, Permissions::from_mode(0o755)).unwrap();
    let missing = check_program(&[name], Programs::on(OsStr::new("")), &glibc_library()).unwrap_err();
    assert!(missing.reason.contains("nested script interpreters"));
}

#[test]
fn a_malformed_program_is_refused_without_a_panic() {
    let reason = check(b"hello", &glibc_library()).unwrap_err();
    assert_eq!(
        reason,
        "cannot read /server: it is neither an ELF program nor a script"
    );
    let whole = program(X86_64, Some(GLIBC_LINKER), &[(".dynstr", b"\0libc.so.6\0")]);
    for length in 0..whole.len() {
        // A truncated file may be refused or accepted, but must not cause a panic.
        let _ = check(&whole[..length], &glibc_library());
    }
    let mut sizes = whole;
    for at in (16..sizes.len()).step_by(3) {
        sizes[at] = 0xff;
        let _ = check(&sizes, &glibc_library());
    }
}

#[test]
fn programs_are_found_as_exec_finds_them() {
    let dir = tempfile::tempdir().unwrap();
    let path = dir.path().as_os_str();
    write(dir.path().join("server"), "").unwrap();
    assert_eq!(
        find_program("server", Programs::on(path)),
        None,
        "it is not executable"
    );
    set_permissions(dir.path().join("server"), Permissions::from_mode(0o755)).unwrap();
    assert_eq!(
        find_program("server", Programs::on(path)),
        Some(dir.path().join("server"))
    );
    assert_eq!(find_program("", Programs::on(path)), None);
    assert_eq!(find_program("/no/such/server", Programs::on(path)), None);
}
