//! Identifies the program or the image under test by its name, its SHA-256 and its version, for
//! `options.json`.
//!
//! Anything that cannot be determined is omitted. If the program is missing, starting the nodes reports the
//! error.

use crate::plan::Plan;
use crate::plan::systems::{checksums, image};
use crate::process;
use cluster::digest;
use descriptor::{CommandLine, System};
use results::ProgramFile;
use results::text::visible;
use std::ffi::OsString;
use std::fs::File;
use std::path::{Path, PathBuf};
use std::process::Stdio;
use std::time::Duration;
use tokio::io::AsyncReadExt;
use tokio::process::Command;
use tokio::task::JoinHandle;

/// Time limit of the command that prints the version.
const VERSION_TIMEOUT: Duration = Duration::from_secs(5);
/// Maximum length of that command's output, in bytes. The rest is ignored.
const OUTPUT_BYTES_MAX: u64 = 64 << 10;
const VERSION_CHARS_MAX: usize = 120;

/// Identifies the program of the nodes in the background, because hashing a large program takes longer than
/// starting it.
pub fn identify(plan: &Plan) -> JoinHandle<Option<ProgramFile>> {
    if let Some(identity) = image::identity(&plan.system) {
        return tokio::spawn(async { Some(identity) });
    }
    let commands = plan.sample_commands().unwrap_or_default();
    let own = process::program().ok();
    // Remote hosts have their own programs, which cannot be identified here. The exception is the harness,
    // which is copied there.
    let is_here = |command: &CommandLine| {
        plan.placement.runs_installed_programs(&plan.system.node)
            || own
                .as_ref()
                .is_some_and(|own| *own == Path::new(&command.argv[0]))
    };
    let command = commands.into_iter().next().filter(is_here);
    let system = plan.system.clone();
    tokio::spawn(async move { identify_command(command?, &system).await })
}

async fn identify_command(command: CommandLine, system: &System) -> Option<ProgramFile> {
    let program = find_program(&command)?;
    let path = program.canonicalize().ok()?;
    let file = File::open(&path).ok()?;
    let digest = tokio::task::spawn_blocking(|| digest(file));
    let (own_system, arguments) = (system.clone(), command.argv[1..].join(" "));
    let files = tokio::task::spawn_blocking(move || checksums(&own_system, &arguments));
    let version = if system.version_args.is_empty() {
        None
    } else {
        // The name of a link can matter: Python finds its virtual environment by it.
        version(&program, system, &command).await
    };
    let (bytes, sha256) = digest.await.ok()?.ok()?;
    Some(ProgramFile {
        path: path.display().to_string(),
        bytes,
        sha256,
        version,
        files: files.await.ok()?,
    })
}

/// Finds the program file of a command. Relative paths are not supported: the node's directory does
/// not exist yet.
fn find_program(command: &CommandLine) -> Option<PathBuf> {
    let program = Path::new(command.argv.first()?);
    let file = if program.is_absolute() {
        program.to_owned()
    } else if program.components().count() == 1 {
        let path = match command.env.get("PATH") {
            Some(path) => OsString::from(path),
            None => std::env::var_os("PATH")?,
        };
        crate::plan::systems::find_in_directories(program, &path)?
    } else {
        return None;
    };
    file.is_file().then_some(file)
}

/// Runs a program with its version arguments, and returns the first line of its output that is not
/// blank. `None` if the program fails without printing a version number. Some programs, such as Mosquitto, only
/// print their version in a usage text, and then exit with an error.
async fn version(program: &Path, system: &System, command: &CommandLine) -> Option<String> {
    let mut isolated = std::process::Command::new(program);
    cluster::sandbox::leave_network(&mut isolated);
    let _guard = if system.real_files {
        None
    } else {
        Some(cluster::cluster::forbid_changes(&mut isolated)?)
    };
    let mut child = Command::from(isolated)
        .args(&system.version_args)
        .envs(&command.env)
        .stdin(Stdio::null())
        .stdout(Stdio::piped())
        .stderr(Stdio::null())
        .kill_on_drop(true)
        .spawn()
        .ok()?;
    let stdout = child.stdout.take()?;
    let mut output = Vec::new();
    let exit = async {
        stdout
            .take(OUTPUT_BYTES_MAX)
            .read_to_end(&mut output)
            .await
            .ok()?;
        child.wait().await.ok()
    };
    let status = tokio::time::timeout(VERSION_TIMEOUT, exit).await.ok()??;
    let text = String::from_utf8_lossy(&output);
    let line = text.lines().map(str::trim).find(|line| !line.is_empty())?;
    let has_number = line
        .as_bytes()
        .windows(3)
        .any(|it| matches!(it, [b'0'..=b'9', b'.', b'0'..=b'9']));
    (status.success() || has_number).then(|| visible(line, VERSION_CHARS_MAX))
}

#[cfg(test)]
mod tests {
    use super::*;
    use std::collections::BTreeMap;

    fn command(program: &str, path: &str) -> CommandLine {
        CommandLine {
            argv: vec![program.to_owned()],
            env: BTreeMap::from([("PATH".to_owned(), path.to_owned())]),
            inherits: true,
            working_dir: None,
        }
    }

    #[test]
    fn a_program_is_found_on_the_path_of_its_node_and_identified_by_its_checksum() {
        let directory = tempfile::tempdir().unwrap();
        let [first, second] = ["first", "second"].map(|name| directory.path().join(name));
        std::fs::create_dir_all(&first).unwrap();
        std::fs::create_dir_all(second.join("db")).unwrap();
        std::fs::write(first.join("db"), "abc").unwrap();
        std::os::unix::fs::symlink(first.join("db"), second.join("linked")).unwrap();
        let path = format!("{}:{}", second.display(), first.display());
        assert_eq!(find_program(&command("db", &path)), None, "it is not executable");
        let executable = std::os::unix::fs::PermissionsExt::from_mode(0o755);
        std::fs::set_permissions(first.join("db"), executable).unwrap();
        let file = find_program(&command("db", &path)).unwrap();
        assert_eq!(file, first.join("db"), "a directory is not a program");
        assert_eq!(find_program(&command("first/db", &path)), None);
        assert_eq!(find_program(&command("nowhere", &path)), None);
        // Example in FIPS 180-2.
        let (bytes, sha256) = digest(File::open(&file).unwrap()).unwrap();
        assert_eq!(bytes, 3);
        assert_eq!(
            sha256,
            "ba7816bf8f01cfea414140de5dae2223b00361a396177a9cb410ff61f20015ad"
        );
    }

    #[tokio::test]
    async fn a_link_prints_the_version_and_its_target_is_identified() {
        let directory = tempfile::tempdir().unwrap();
        let link = directory.path().join("sh");
        std::os::unix::fs::symlink("/bin/sh", &link).unwrap();
        let mut system = crate::plan::systems::find("paxos").unwrap();
        system.version_args = ["-c", "echo $0"].map(str::to_owned).into();
        let command = command("sh", directory.path().to_str().unwrap());
        let program = identify_command(command, &system).await.unwrap();
        assert_eq!(program.version.as_deref(), link.to_str());
        assert_eq!(Path::new(&program.path), link.canonicalize().unwrap());
    }

    #[tokio::test]
    async fn a_version_is_a_printable_line_from_a_program_that_succeeds() {
        let version_of = async |script: &str| {
            let mut system = crate::plan::systems::find("paxos").unwrap();
            system.version_args = ["-c", script].map(str::to_owned).into();
            version(Path::new("/bin/sh"), &system, &command("sh", "/bin:/usr/bin")).await
        };
        assert_eq!(
            version_of(r"printf '\n mydb \033[31m3.1 \nmore'")
                .await
                .as_deref(),
            Some("mydb \\u{1b}[31m3.1")
        );
        assert_eq!(version_of("echo usage: mydb; exit 2").await, None);
        assert_eq!(version_of("true").await, None);
        let long = version_of("yes x | head -n 60 | tr -d '\\n'; yes y | head -c 300 | tr -d '\\n'")
            .await
            .unwrap();
        assert_eq!(long.chars().count(), VERSION_CHARS_MAX + 1, "{long}");
    }
}
