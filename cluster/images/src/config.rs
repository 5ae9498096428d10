//! The image config, which defines how the image's program is started.
//!
//! Follows the [image specification](https://github.com/opencontainers/image-spec/blob/main/config.md), plus
//! Docker's `Healthcheck` extension. The `oci-spec` crate lacks `Healthcheck` and `Shell`, and rejects a
//! `null` list of layers, so the few fields that are needed are declared here.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::digest::Digest;
use crate::{Platform, error::Problem};

/// The command, environment and directories of an image.
///
/// The strings come from the image and are untrusted: escape them before printing. They contain no NUL bytes.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Config {
    /// The start of the command, regardless of the user's arguments.
    pub entrypoint: Vec<String>,
    /// The default arguments, or the whole command if there is no entrypoint.
    pub command: Vec<String>,
    /// Environment variables, in the order of the image.
    pub env: Vec<(String, String)>,
    /// For [`Image::user`](crate::Image::user). Empty means root.
    pub user: String,
    /// Absolute path, `/` by default.
    pub working_dir: String,
    /// Data directories. They exist in the image's root file system.
    pub volumes: Vec<Volume>,
    /// The signal that requests a graceful shutdown, such as `SIGINT`.
    pub stop_signal: Option<String>,
    /// The check that reports whether the program is ready.
    pub health: Option<HealthCheck>,
    /// TCP ports on which the program listens.
    pub ports: Vec<u16>,
}

/// A directory whose content outlives a container.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Volume {
    /// Absolute path in the image.
    pub path: String,
    /// The owner's user ID as recorded in the layers, or 0 if none is recorded.
    pub user: u32,
    /// The group ID as recorded in the layers, or 0 if none is recorded.
    pub group: u32,
}

/// A command that succeeds once the program is healthy.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct HealthCheck {
    /// Program and arguments.
    pub test: Vec<String>,
    /// Time limit of one check.
    pub timeout: Duration,
    /// Failures during this initial period do not count.
    pub start_period: Duration,
}

/// A parsed config file: the config, plus the platform and the layer digests.
pub(crate) struct ConfigFile {
    pub platform: Platform,
    /// Digests of the layers before compression.
    pub layers: Vec<Digest>,
    pub config: Config,
}

/// The JSON structure of the config file. Every optional part may be `null`.
#[derive(Deserialize)]
struct Raw {
    architecture: String,
    os: String,
    variant: Option<String>,
    config: Option<RawConfig>,
    rootfs: RawLayers,
}

#[derive(Deserialize)]
struct RawLayers {
    diff_ids: Option<Vec<Digest>>,
}

#[derive(Deserialize, Default)]
#[serde(default, rename_all = "PascalCase")]
struct RawConfig {
    entrypoint: Option<Vec<String>>,
    cmd: Option<Vec<String>>,
    env: Option<Vec<String>>,
    user: Option<String>,
    working_dir: Option<String>,
    volumes: Option<BTreeMap<String, serde_json::Value>>,
    stop_signal: Option<String>,
    healthcheck: Option<RawHealth>,
    exposed_ports: Option<BTreeMap<String, serde_json::Value>>,
    shell: Option<Vec<String>>,
}

#[derive(Deserialize, Default)]
#[serde(default, rename_all = "PascalCase")]
struct RawHealth {
    test: Option<Vec<String>>,
    /// Nanoseconds, like the other times. 0 means the default.
    timeout: u64,
    start_period: u64,
}

impl ConfigFile {
    pub fn parse(file: &[u8]) -> Result<ConfigFile, Problem> {
        let raw: Raw = serde_json::from_slice(file).map_err(Problem::damaged)?;
        let config = raw.config.unwrap_or_default().read();
        if config.texts().any(|text| text.contains('\0')) {
            return Err(Problem::damaged("its config has a NUL byte"));
        }
        Ok(ConfigFile {
            platform: Platform {
                os: raw.os,
                architecture: raw.architecture,
                variant: raw.variant.filter(|variant| !variant.is_empty()),
            },
            layers: raw.rootfs.diff_ids.unwrap_or_default(),
            config,
        })
    }
}

impl Config {
    fn texts(&self) -> impl Iterator<Item = &String> {
        let health = self.health.iter().flat_map(|health| &health.test);
        let env = self.env.iter().flat_map(|(name, value)| [name, value]);
        let directories = self.volumes.iter().map(|volume| &volume.path);
        let single = [&self.user, &self.working_dir]
            .into_iter()
            .chain(&self.stop_signal);
        let commands = self.entrypoint.iter().chain(&self.command);
        commands.chain(health).chain(env).chain(directories).chain(single)
    }
}

impl RawConfig {
    fn read(self) -> Config {
        let shell = self
            .shell
            .unwrap_or_else(|| vec!["/bin/sh".to_owned(), "-c".to_owned()]);
        let volume = |path| Volume {
            path,
            user: 0,
            group: 0,
        };
        Config {
            entrypoint: self.entrypoint.unwrap_or_default(),
            command: self.cmd.unwrap_or_default(),
            env: self
                .env
                .iter()
                .flatten()
                .filter_map(|variable| pair(variable))
                .collect(),
            user: self.user.unwrap_or_default(),
            working_dir: self
                .working_dir
                .filter(|directory| !directory.is_empty())
                .unwrap_or_else(|| "/".to_owned()),
            volumes: self.volumes.unwrap_or_default().into_keys().map(volume).collect(),
            stop_signal: self.stop_signal.filter(|signal| !signal.is_empty()),
            health: self.healthcheck.and_then(|health| health.read(shell)),
            ports: self
                .exposed_ports
                .unwrap_or_default()
                .keys()
                .filter_map(|port| tcp(port))
                .collect(),
        }
    }
}

impl RawHealth {
    fn read(self, shell: Vec<String>) -> Option<HealthCheck> {
        let mut words = self.test?.into_iter();
        let test = match words.next()?.as_str() {
            "CMD" => words.collect(),
            "CMD-SHELL" => shell.into_iter().chain(words).collect(),
            _ => return None,
        };
        let or = |nanoseconds, default| match nanoseconds {
            0 => Duration::from_secs(default),
            nanoseconds => Duration::from_nanos(nanoseconds),
        };
        Some(HealthCheck {
            test,
            timeout: or(self.timeout, 30),
            start_period: or(self.start_period, 0),
        })
    }
}

fn pair(variable: &str) -> Option<(String, String)> {
    let (name, value) = variable.split_once('=')?;
    Some((name.to_owned(), value.to_owned()))
}

/// Reads `6379/tcp` or `6379`.
fn tcp(port: &str) -> Option<u16> {
    port.strip_suffix("/tcp").unwrap_or(port).parse().ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn parse(config: &str) -> Result<Config, Problem> {
        let file = format!(
            r#"{{"architecture":"amd64","os":"linux","config":{config},"rootfs":{{"type":"layers","diff_ids":null}}}}"#
        );
        ConfigFile::parse(file.as_bytes()).map(|file| file.config)
    }

    #[test]
    fn a_config_is_read_with_the_defaults_of_docker() {
        let config = parse(
            r#"{"Env":["PATH=/bin:/sbin","A=b=c"],"Cmd":["redis-server"],"Entrypoint":null,"ExposedPorts":{"6379/tcp":{},
            "53/udp":{}},"Volumes":{"/data":{}},"Healthcheck":{"Test":["CMD-SHELL","redis-cli ping"],"Interval":1000000000}}"#,
        )
        .unwrap();
        assert_eq!(config.env[1], ("A".to_owned(), "b=c".to_owned()));
        assert_eq!(
            (config.entrypoint.len(), &config.command[..]),
            (0, &["redis-server".to_owned()][..])
        );
        assert_eq!(
            (&config.ports[..], config.working_dir.as_str()),
            (&[6379][..], "/")
        );
        assert_eq!(config.volumes[0].path, "/data");
        let health = config.health.unwrap();
        assert_eq!(health.test, ["/bin/sh", "-c", "redis-cli ping"]);
        assert_eq!(health.timeout.as_secs(), 30);
    }

    #[test]
    fn a_health_check_can_be_switched_off() {
        assert_eq!(
            parse(r#"{"Healthcheck":{"Test":["NONE"]}}"#).unwrap().health,
            None
        );
        assert_eq!(parse("null").unwrap().health, None);
    }

    #[test]
    fn a_config_with_a_nul_byte_is_rejected() {
        assert!(parse(r#"{"Cmd":["a\u0000b"]}"#).is_err());
    }
}
