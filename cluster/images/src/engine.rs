//! Images from a local Docker or Podman engine.

use std::fs::File;
use std::io::Read;
use std::path::{Path, PathBuf};
use std::process::{Command, Stdio};
use std::time::Duration;

use crate::Platform;
use crate::digest::Digest;
use crate::error::Problem;
use crate::program;
use crate::source::Name;
use history::text::visible;

/// An engine that does not respond within this time counts as missing.
const INSPECT_TIMEOUT: Duration = Duration::from_secs(5);

/// Prints the ID, platform and registry digests. Both engines support these fields.
const FORMAT: &str = "{{.Id}} {{.Os}}/{{.Architecture}}{{range .RepoDigests}} {{.}}{{end}}";

/// An image in a local engine.
#[derive(Debug)]
pub struct Local {
    program: PathBuf,
    /// The image's name in the engine.
    name: String,
    /// The engine's image ID: the digest of the config, or of the manifest if the engine uses containerd.
    pub id: Digest,
    /// The image's registry digest, or the ID if it has none.
    pub digest: Digest,
}

/// Looks for an image in each engine in turn. Engines that are not installed or not running are skipped.
pub fn find(engines: &[PathBuf], name: &Name, wanted: &Platform) -> Option<Local> {
    let typed = name.to_string();
    // An image that was never in a registry is pinned by its ID, so also try the digest as an ID.
    let texts = [Some(typed), name.digest.as_ref().map(Digest::to_string)];
    let asked = engines
        .iter()
        .flat_map(|program| texts.iter().flatten().map(move |text| (program, text)));
    asked.into_iter().find_map(|(program, text)| {
        let arguments = ["image", "inspect", "--format", FORMAT, text];
        let output = program::capture_output(program, &arguments, "", INSPECT_TIMEOUT)?;
        let (id, digest) = read(&output, name, wanted)?;
        Some(Local {
            program: program.clone(),
            name: text.clone(),
            id,
            digest,
        })
    })
}

/// Parses the output of `image inspect`. Returns `None` if the image is for another platform.
fn read(output: &str, name: &Name, wanted: &Platform) -> Option<(Digest, Digest)> {
    let mut words = output.split_whitespace();
    let id = words.next()?;
    // Podman omits the `sha256:` prefix.
    let id = Digest::try_from(format!("sha256:{}", id.trim_start_matches("sha256:"))).ok()?;
    if !wanted.accepts(&words.next()?.parse().ok()?) {
        return None;
    }
    let mut digests = words.filter_map(|word| word.parse::<Name>().ok());
    let same =
        digests.find(|other| (&other.registry, &other.repository) == (&name.registry, &name.repository));
    let digest = same.and_then(|same| same.digest).unwrap_or_else(|| id.clone());
    Some((id, digest))
}

impl Local {
    /// Runs the engine's `save` command and passes the archive stream to `read`.
    pub fn save<T>(&self, read: impl FnOnce(&mut dyn Read) -> Result<T, Problem>) -> Result<T, Problem> {
        let failed = |message: &str| {
            let program = self.program.file_name().unwrap_or_default().to_string_lossy();
            let message = visible(message.trim(), 200);
            Problem::Other(format!("`{program} save` failed: {message}"))
        };
        let errors = tempfile::tempfile().map_err(Problem::at(Path::new("/tmp")))?;
        let stderr = errors.try_clone().map_err(Problem::at(Path::new("/tmp")))?;
        let mut command = Command::new(&self.program);
        command
            .args(["save", &self.name])
            .stdin(Stdio::null())
            .stdout(Stdio::piped())
            .stderr(stderr);
        let mut child = command.spawn().map_err(|error| failed(&error.to_string()))?;
        let result = match &mut child.stdout {
            Some(content) => read(content),
            None => Err(failed("no output")),
        };
        // Closing the pipe makes the engine exit even if it has more output.
        drop(child.stdout.take());
        let status = child.wait().map_err(|error| failed(&error.to_string()))?;
        match result {
            // If the engine failed, the archive is empty, so report the engine's error instead.
            Ok(_) | Err(Problem::NotAnImage { .. }) if !status.success() => Err(failed(&text(errors))),
            result => result,
        }
    }
}

fn text(mut file: File) -> String {
    use std::io::{Seek, SeekFrom};
    let mut text = Vec::new();
    let _ = file
        .seek(SeekFrom::Start(0))
        .and_then(|_| file.take(10_000).read_to_end(&mut text));
    String::from_utf8_lossy(&text).into_owned()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_digest_of_the_same_repository_is_used() {
        let [id, other, own] = [b"a", b"b", b"c"].map(|text| Digest::of(text));
        let wanted = "linux/amd64".parse().unwrap();
        let read = |output: String| read(&output, &"redis:7".parse().unwrap(), &wanted);
        let pushed = format!("{id} linux/amd64 quay.io/x/redis@{other} redis@{own}\n");
        assert_eq!(read(pushed), Some((id.clone(), own)));
        let built = format!("{} linux/amd64\n", id.hex());
        assert_eq!(read(built), Some((id.clone(), id.clone())));
        assert_eq!(read(format!("{id} linux/arm64\n")), None);
        assert_eq!(read("Usage: …".to_owned()), None);
    }
}
