//! Finds the Kubernetes pods of a label selector with `kubectl`, which is also their transport.

use crate::error::{Context, Error, failure};
use descriptor::check_node_name;
use history::text::visible;
use serde::Deserialize;
use std::io::{self, Read};
use std::net::Ipv4Addr;
use std::os::fd::OwnedFd;
use std::os::unix::net::UnixStream;
use std::process::{Command, Stdio};
use std::time::Duration;

const KUBECTL: &str = "kubectl";
/// Maximum time that `kubectl` may stay silent. Its own `--request-timeout` would make it ignore the service
/// account of a pod.
const SILENCE_MAX: Duration = Duration::from_secs(20);
const OUTPUT_BYTES_MAX: u64 = 64 << 20;

/// The table `[pods]` of a hosts file. Omitted keys have the defaults of `kubectl`.
#[derive(Default, Deserialize)]
#[serde(deny_unknown_fields, expecting = "a table")]
pub struct Selection {
    pub selector: String,
    pub namespace: Option<String>,
    pub context: Option<String>,
    pub container: Option<String>,
}

/// A running pod.
#[derive(Debug, PartialEq, Eq)]
pub struct PodHost {
    pub name: String,
    pub node: String,
    pub address: Ipv4Addr,
}

/// The pods of a selection.
pub struct Found {
    /// The command that runs a program in the pod `{host}`. It names the context and the namespace, so that
    /// the confirmation prompt shows them.
    pub transport: Vec<String>,
    pub pods: Vec<PodHost>,
}

#[derive(Deserialize)]
struct PodList {
    items: Vec<Pod>,
}

#[derive(Deserialize)]
struct Pod {
    metadata: Metadata,
    status: Status,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Metadata {
    name: String,
    namespace: String,
    generate_name: Option<String>,
    deletion_timestamp: Option<String>,
    #[serde(default)]
    owner_references: Vec<Owner>,
}

#[derive(Deserialize)]
struct Owner {
    kind: String,
}

#[derive(Deserialize)]
struct Status {
    phase: String,
    #[serde(default, rename = "podIPs")]
    addresses: Vec<Address>,
}

#[derive(Deserialize)]
struct Address {
    ip: String,
}

impl Selection {
    /// Asks the API server for the pods. Starts no thread.
    ///
    /// # Errors
    /// If `kubectl` fails, no pod matches, or a pod is not running yet.
    pub fn find(&self) -> Result<Found, Error> {
        if self.selector.trim().is_empty() {
            return Err(failure!(
                "an empty selector would match every pod; name a label, such as app=mydb"
            ));
        }
        // In a pod, `kubectl` uses the service account and has no context.
        let current = || Some(kubectl(&["config", "current-context"]).ok()?.trim().to_owned());
        let context = option("context", self.context.clone().or_else(current).as_deref());
        let mut get = vec!["get".to_owned(), "pods".to_owned(), "--output=json".to_owned()];
        get.extend(context.clone());
        get.extend(option("namespace", self.namespace.as_deref()));
        get.extend(option("selector", Some(&self.selector)));
        let list: PodList = serde_json::from_str(&kubectl(&get)?).context("invalid output of kubectl")?;
        let Some(namespace) = list.items.first().map(|pod| pod.metadata.namespace.clone()) else {
            let place = self.namespace.as_ref().map_or_else(
                || "the current namespace".to_owned(),
                |namespace| format!("the namespace {namespace}"),
            );
            return Err(failure!(
                "no pod in {place} matches {}; see `kubectl get pods --all-namespaces --show-labels`",
                visible(&self.selector, 200)
            ));
        };
        let mut transport = vec![KUBECTL.to_owned(), "exec".to_owned(), "-i".to_owned()];
        transport.extend(context);
        transport.extend(option("namespace", Some(&namespace)));
        transport.extend(option("container", self.container.as_deref()));
        transport.extend(["{host}", "--"].map(str::to_owned));
        Ok(Found {
            transport,
            pods: hosts(list.items)?,
        })
    }
}

/// An option as a single word, so that its value cannot be taken for another option.
fn option(name: &str, value: Option<&str>) -> Option<String> {
    value.map(|value| format!("--{name}={value}"))
}

/// Omits the pods that have ended or are being deleted, and names the nodes.
fn hosts(mut pods: Vec<Pod>) -> Result<Vec<PodHost>, Error> {
    pods.retain(|pod| {
        pod.metadata.deletion_timestamp.is_none() && !["Succeeded", "Failed"].contains(&&*pod.status.phase)
    });
    if pods.is_empty() {
        return Err(failure!("all matching pods have ended or are being deleted"));
    }
    // db-9 precedes db-10.
    pods.sort_by_key(|pod| (pod.metadata.name.len(), pod.metadata.name.clone()));
    // Campaigns and replays store node names, which must therefore outlive a pod.
    let keeps_names = pods
        .iter()
        .all(|pod| pod.metadata.has_stable_name() && check_node_name(&pod.metadata.name).is_ok());
    let hosts = (1..).zip(pods).map(|(number, Pod { metadata, status })| {
        let name = visible(&metadata.name, 253);
        // Without this pod, the test would silently cover only a part of the cluster.
        if status.phase != "Running" {
            return Err(failure!(
                "the pod {name} is {}; wait until it runs, or see `kubectl describe pod {name}`",
                visible(&status.phase, 30)
            ));
        }
        let address = status.addresses.iter().find_map(|it| it.ip.parse().ok());
        Ok(PodHost {
            address: address
                .ok_or_else(|| failure!("the pod {name} has no IPv4 address, which hosts need"))?,
            node: if keeps_names { name } else { format!("n{number}") },
            name: metadata.name,
        })
    });
    hosts.collect()
}

impl Metadata {
    /// Whether a replacement of this pod gets the same name.
    fn has_stable_name(&self) -> bool {
        let mut owners = self.owner_references.iter();
        self.generate_name.is_none() || owners.any(|owner| owner.kind == "StatefulSet")
    }
}

/// Runs `kubectl`, and returns its output. The error quotes its last line on stderr.
fn kubectl(arguments: &[impl AsRef<std::ffi::OsStr>]) -> Result<String, Error> {
    // Unlike a pipe, a socket has a read timeout.
    let ((stdout, stdout_end), (stderr, stderr_end)) = (UnixStream::pair()?, UnixStream::pair()?);
    let child = Command::new(KUBECTL)
        .args(arguments)
        .stdin(Stdio::null())
        .stdout(OwnedFd::from(stdout_end))
        .stderr(OwnedFd::from(stderr_end))
        .spawn();
    let mut child = child.map_err(|error| match error.kind() {
        io::ErrorKind::NotFound => failure!("kubectl is not on the PATH; install it"),
        _ => Error::caused_by("cannot run kubectl", error),
    })?;
    let (output, is_whole) = read(&stdout, SILENCE_MAX);
    if !is_whole {
        // Fails only if the process has already exited.
        let _ = child.kill();
    }
    let status = child.wait()?;
    if is_whole && status.success() {
        return Ok(output);
    }
    let (errors, _) = read(&stderr, Duration::from_millis(100));
    Err(match errors.lines().rfind(|line| !line.trim().is_empty()) {
        Some(line) => failure!("kubectl: {}", visible(line.trim(), 300)),
        None if is_whole => failure!("kubectl failed: {status}"),
        None => failure!(
            "kubectl did not finish within {} s; try `kubectl get pods`",
            SILENCE_MAX.as_secs()
        ),
    })
}

/// Reads a stream, and also returns whether its end was reached.
fn read(stream: &UnixStream, silence_max: Duration) -> (String, bool) {
    let mut bytes = Vec::new();
    let result = stream
        .set_read_timeout(Some(silence_max))
        .and_then(|()| stream.take(OUTPUT_BYTES_MAX).read_to_end(&mut bytes));
    let is_whole = result.is_ok_and(|count| (count as u64) < OUTPUT_BYTES_MAX);
    (String::from_utf8_lossy(&bytes).into_owned(), is_whole)
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::{Value, json};

    fn pod(name: &str, owner: &str, phase: &str) -> Value {
        json!({
            "metadata": {"name": name, "namespace": "a", "generateName": "db-", "ownerReferences": [{"kind": owner}]},
            "status": {"phase": phase, "podIPs": [{"ip": "fd00::1"}, {"ip": "10.0.0.1"}]},
        })
    }

    fn nodes(pods: &[Value]) -> Result<Vec<String>, Error> {
        let hosts = hosts(serde_json::from_value(json!(pods)).unwrap())?;
        let describe = |host: &PodHost| format!("{} {}", host.node, host.name);
        Ok(hosts.iter().map(describe).collect())
    }

    #[test]
    fn a_node_has_the_name_of_its_pod_only_if_that_is_stable_and_short() {
        let of = |owner, names: [&str; 2]| nodes(&names.map(|name| pod(name, owner, "Running"))).unwrap();
        assert_eq!(of("StatefulSet", ["db-10", "db-9"]), ["db-9 db-9", "db-10 db-10"]);
        assert_eq!(of("ReplicaSet", ["db-x7", "db-b2"]), ["n1 db-b2", "n2 db-x7"]);
        assert_eq!(of("StatefulSet", [&"a".repeat(31), "db-0"])[0], "n1 db-0");
    }

    #[test]
    fn ended_pods_are_omitted_and_unusable_pods_are_errors() {
        let of = |name, phase| pod(name, "StatefulSet", phase);
        let (running, failed) = (of("db-0", "Running"), of("db-1", "Failed"));
        let mut deleted = of("db-2", "Running");
        deleted["metadata"]["deletionTimestamp"] = json!("2026-01-01T00:00:00Z");
        assert_eq!(
            nodes(&[running.clone(), failed.clone(), deleted]).unwrap(),
            ["db-0 db-0"]
        );
        let mut only_ipv6 = running.clone();
        only_ipv6["status"]["podIPs"] = json!([{"ip": "fd00::1"}]);
        for (pods, expected) in [
            (vec![failed], "all matching pods have ended"),
            (vec![running, of("db-3", "Pending")], "the pod db-3 is Pending"),
            (vec![only_ipv6], "db-0 has no IPv4 address"),
        ] {
            let error = nodes(&pods).unwrap_err().to_string();
            assert!(error.contains(expected), "{error}");
        }
    }
}
