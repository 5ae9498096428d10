//! The container image in which the nodes of a system run: taken from the cache of earlier runs, or fetched.
//!
//! The crate `images` fetches and unpacks images, and the crate `cluster` runs nodes in them.

use anyhow::{Result, anyhow};
use descriptor::{HealthCheck, Image, ImageUser, NodeRecipe, StopSignal, System};
use images::{Config, FetchStep, ImageError, Options, Progress, Source, Store};
use indicatif::{ProgressBar, ProgressStyle};
use results::ProgramFile;
use results::observations::Storage;
use std::collections::BTreeMap;
use std::path::Path;
use std::time::Duration;

/// Makes the nodes run in the image that the user names, or else in the descriptor's image. Does nothing if
/// there is neither. Returns the pinned name of the image, for replays.
///
/// # Errors
/// If the image cannot be fetched, or its configuration is insufficient to start a node.
pub fn provide(system: &mut System, requested: Option<&str>) -> Result<Option<String>> {
    let client_ports = system.client_ports();
    provide_in(&mut system.node, &system.dir, &client_ports, requested)
}

/// Like `provide`, for a descriptor in the directory `dir` whose clients connect to `client_ports`.
pub fn provide_in(
    node: &mut NodeRecipe,
    dir: &str,
    client_ports: &[u16],
    requested: Option<&str>,
) -> Result<Option<String>> {
    let name = node.image_name.clone();
    for other in node.differing_mut() {
        // The user's image replaces only the image of the nodes that serve clients.
        let requested = requested.filter(|_| other.image_name == name);
        provide_in(other, dir, client_ports, requested)?;
    }
    let source = match (requested, &node.image_name) {
        (Some(name), _) => Source::in_directory(name, Path::new("")),
        (None, Some(name)) => Source::in_directory(name, Path::new(dir)),
        (None, None) => return Ok(None),
    }?;
    let image = find_or_fetch(&source)?;
    let user = user(&image, node.user.as_deref())?;
    let pinned = image.pinned.clone();
    // Leak a handle, so that other commands do not delete the image while this process runs.
    std::mem::forget(image.clone());
    let image = convert(image, user, client_ports);
    node.run_in(image).map_err(|error| anyhow!("{source}: {error}"))?;
    Ok(Some(pinned))
}

/// Fetches an image, even if an earlier image of this name is cached. Tries a registry before the local
/// container engines, which may have an older image.
pub fn fetch_newest(name: &str) -> Result<images::Image> {
    let without_engines = Options {
        engines: Vec::new(),
        ..Options::default()
    };
    let source = Source::in_directory(name, Path::new(""))?;
    match fetch(&source, without_engines) {
        Err(error) if error.problem.is_missing() => Ok(fetch(&source, Options::default())?),
        fetched => Ok(fetched?),
    }
}

fn fetch(source: &Source, options: Options) -> Result<images::Image, ImageError> {
    let bar = FetchBar::new(source);
    let fetched = Store::of_user()?.with(options).fetch(source, None, &bar);
    bar.0.finish_and_clear();
    fetched
}

/// The image of the nodes for `options.json`, if they have one.
pub fn identity(system: &System) -> Option<ProgramFile> {
    let image = system.node.image.as_ref()?;
    Some(ProgramFile {
        path: image.pinned.clone(),
        bytes: 0,
        sha256: image.sha256.clone(),
        version: Some(results::text::visible(&image.name, 120)),
        files: Default::default(),
    })
}

/// Where the nodes have to keep their data.
pub fn storage(system: &System) -> Storage {
    match system.node.image {
        Some(_) => Storage::Volumes,
        None => Storage::DataDirectory,
    }
}

fn find_or_fetch(source: &Source) -> Result<images::Image> {
    match Store::of_user()?.find(source)? {
        Some(image) => Ok(image),
        None => Ok(fetch(source, Options::default())?),
    }
}

/// The user that runs the nodes: the requested user, or else the image's. An image that starts as root
/// usually switches to the owner of its data, which needs privileges that most users lack. The nodes
/// therefore run as that owner from the start.
fn user(image: &images::Image, requested: Option<&str>) -> Result<ImageUser> {
    let config = &image.config;
    let mut user = image.user(requested.unwrap_or(&config.user))?;
    let owner = config.volumes.iter().find(|volume| volume.user != 0);
    if let Some(owner) = owner.filter(|_| user.uid == 0 && requested.is_none()) {
        user = image.user(&format!("{}:{}", owner.user, owner.group))?;
    }
    Ok(ImageUser {
        user: user.uid,
        group: user.gid,
        home: user.home,
    })
}

/// The exposed ports that show that a node is ready. Images also expose ports that are closed by default, or that open
/// before the server is ready, so the clients' ports take precedence.
fn readiness_ports(mut exposed: Vec<u16>, client_ports: &[u16]) -> Vec<u16> {
    if exposed.iter().any(|port| client_ports.contains(port)) {
        exposed.retain(|port| client_ports.contains(port));
    }
    exposed.sort_unstable();
    exposed
}

fn convert(image: images::Image, user: ImageUser, client_ports: &[u16]) -> Image {
    let Config {
        entrypoint,
        command,
        env,
        working_dir,
        volumes,
        stop_signal,
        health,
        ports,
        ..
    } = image.config;
    Image {
        name: image.name,
        pinned: image.pinned,
        sha256: image.id.trim_start_matches("sha256:").to_owned(),
        root: image.root,
        entrypoint,
        command,
        env: env.into_iter().collect::<BTreeMap<_, _>>(),
        user,
        working_dir: working_dir.into(),
        volumes: volumes.into_iter().map(|volume| volume.path).collect(),
        stop_signal: stop_signal.as_deref().and_then(StopSignal::parse),
        health: health.map(|health| HealthCheck {
            command: health.test,
            timeout: health.timeout,
            start_period: health.start_period,
        }),
        ports: readiness_ports(ports, client_ports),
    }
}

/// The progress of a download, on a terminal.
struct FetchBar(ProgressBar);

impl FetchBar {
    fn new(source: &Source) -> FetchBar {
        let bar = ProgressBar::no_length();
        bar.set_prefix(results::text::visible(&source.to_string(), 80));
        FetchBar(bar)
    }
}

impl Progress for FetchBar {
    fn begin(&self, step: FetchStep, bytes: Option<u64>) {
        let step = match step {
            FetchStep::Waiting => "waiting for another process that is fetching it",
            FetchStep::Reading => "reading",
            FetchStep::Downloading => "downloading",
            FetchStep::Unpacking => "unpacking",
        };
        let template = match bytes {
            Some(_) => "{prefix}: {msg}  {bar:30}  {bytes} of {total_bytes}",
            None => "{prefix}: {msg}  {bytes}",
        };
        self.0
            .set_style(ProgressStyle::with_template(template).expect("the template is valid"));
        self.0.set_position(0);
        self.0.set_message(step);
        if let Some(bytes) = bytes {
            self.0.set_length(bytes);
        }
    }

    fn advance(&self, bytes: u64) {
        self.0.inc(bytes);
    }

    fn pause(&self, reason: &str, pause: Duration) {
        self.0
            .set_message(format!("{reason}; next try in {} s", pause.as_secs().max(1)));
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::systems::find;

    #[test]
    fn the_ports_of_the_clients_take_precedence_over_other_exposed_ports() {
        let exposed = [15691, 2379, 2380, 5432, 6379];
        for (system, expected) in [
            ("etcd", &[2379][..]),
            ("postgres", &[5432]),
            ("redis", &[6379]),
            // The port of a client program is unknown.
            ("rabbitmq", &[2379, 2380, 5432, 6379, 15691]),
        ] {
            let client_ports = find(system).unwrap().client_ports();
            assert_eq!(
                readiness_ports(exposed.to_vec(), &client_ports),
                expected,
                "{system}"
            );
        }
    }
}
