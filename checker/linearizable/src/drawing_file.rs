//! Writes the drawing of a violation to a file, if `LINEARIZABLE_SVG` is set.
//!
//! A race that fails in CI may never recur, so the drawing has to be made in that run. Each test has one file
//! in cargo's target directory, with the last violation that the test found.

use crate::Violation;
use std::path::Path;
use std::{env, fs, io, thread};

/// Environment variable that enables drawings, unless it is `0` or empty.
const VARIABLE: &str = "LINEARIZABLE_SVG";

pub(crate) fn write_if_requested(violation: &Violation) -> Option<Box<Path>> {
    if !is_requested() {
        return None;
    }
    let path = write(violation);
    path.inspect_err(|error| eprintln!("linearizable: cannot write the drawing: {error}"))
        .ok()
}

fn is_requested() -> bool {
    env::var_os(VARIABLE).is_some_and(|value| !value.is_empty() && value != "0")
}

fn write(violation: &Violation) -> io::Result<Box<Path>> {
    let program = env::current_exe()?;
    let outside = || io::Error::other(format!("{} is not in a target directory", program.display()));
    let directory = target_directory(&program)
        .ok_or_else(outside)?
        .join("linearizable");
    let path = directory.join(file_name(&program, thread::current().name()));
    fs::create_dir_all(&directory)?;
    fs::write(&path, violation.svg())?;
    Ok(path.into())
}

/// Cargo's target directory, given a test program in it: `target/debug/build/PACKAGE/HASH/out/PROGRAM`.
fn target_directory(program: &Path) -> Option<&Path> {
    let is_tagged = |directory: &&Path| directory.join("CACHEDIR.TAG").is_file();
    // Cargo does not tag a directory that already existed.
    let above_build = || {
        let build = program.ancestors().nth(4).filter(|it| it.ends_with("build"))?;
        build.ancestors().nth(2)
    };
    program.ancestors().skip(1).find(is_tagged).or_else(above_build)
}

/// Name of the file for a test: `queue.tests.two_clients.svg`. Test threads are named after tests.
fn file_name(program: &Path, test: Option<&str>) -> String {
    let program = program.file_stem().unwrap_or_default().to_string_lossy();
    // Cargo appends a hash.
    let program = program.rsplit_once('-').map_or(&*program, |(name, _)| name);
    let name = format!("{program}.{}.svg", test.unwrap_or("unnamed").replace("::", "."));
    name.replace(|c: char| !c.is_alphanumeric() && !"._".contains(c), "-")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Failure, Read, Recorder, Register};
    use std::process::Command;

    fn violation() -> Violation {
        let record = Recorder::new(Register::new(0));
        record.client().call(Read, || 1);
        match record.check() {
            Err(Failure::Violation(violation)) => violation,
            result => panic!("no violation: {result:?}"),
        }
    }

    #[test]
    fn a_violation_leaves_a_drawing_only_on_request() {
        if !is_requested() {
            assert_eq!(violation().drawing, None);
            // All tests share this process's environment, so set the variable in a child process.
            let this_test = "drawing_file::tests::a_violation_leaves_a_drawing_only_on_request";
            let mut again = Command::new(env::current_exe().unwrap());
            let output = again
                .args(["--exact", this_test])
                .env(VARIABLE, "1")
                .output()
                .unwrap();
            assert!(output.status.success(), "{output:?}");
            return;
        }
        let violation = violation();
        let path = violation.drawing.as_deref().unwrap();
        assert_eq!(fs::read_to_string(path).unwrap(), violation.svg());
        let last_line = format!("\nDrawing: {}", path.display());
        assert!(violation.to_string().ends_with(&last_line), "{violation}");
    }

    #[test]
    fn each_test_has_a_separate_file() {
        let program = Path::new("/project/target/debug/build/queues/0123abcd/out/my_queue-0123abcd");
        assert_eq!(target_directory(program), Some(Path::new("/project/target")));
        assert_eq!(target_directory(Path::new("/project/my_queue")), None);
        let name = file_name(program, Some("tests::case_1::<../a b>"));
        assert_eq!(name, "my_queue.tests.case_1.-..-a-b-.svg");
    }
}
