//! Compose keys that a descriptor cannot express. Harmless keys produce a remark, and all others are errors.

use super::file::{Key, Value, Yaml, at};
use super::remarks::Remarks;
use super::service::Service;
use anyhow::Result;

const RESOLVE: &str = "is not supported; convert the output of `docker compose config` instead";

/// Space-separated harmless keys, each group with the remark to print after the key name.
const HARMLESS: [(&str, &str); 5] = [
    (
        "restart deploy.restart_policy",
        "has no counterpart: a node that exits by itself has crashed and stays down",
    ),
    (
        "mem_limit mem_reservation memswap_limit mem_swappiness cpus cpu_count cpu_percent cpu_shares cpu_period \
         cpu_quota cpuset ulimits shm_size pids_limit blkio_config deploy.resources oom_kill_disable oom_score_adj",
        "is left out: nodes share the limits of this machine",
    ),
    (
        "privileged cap_add security_opt sysctls group_add cgroup userns_mode",
        "is left out: nodes get no rights on this machine",
    ),
    (
        "dns dns_search dns_opt domainname",
        "is left out: there is no name server, but nodes find each other by name",
    ),
    ("tmpfs", "is left out: files in the directory survive restarts"),
];

/// Keys without any effect on a test.
const WITHOUT_EFFECT: &str = "annotations attach cap_drop deploy.endpoint_mode deploy.labels deploy.mode \
    deploy.placement deploy.rollback_config deploy.update_config develop init labels logging platform pre_stop \
    pull_policy read_only stdin_open stop_grace_period tty";

/// Handles a key that the converter does not copy.
///
/// # Errors
/// If the node would behave differently without the key.
pub fn check(service: &mut Service, key: &str, line: usize, value: &Yaml) -> Result<()> {
    let is_in = |keys: &str| keys.split(' ').any(|known| known == key);
    let is_off = match &value.value {
        Value::Null => true,
        Value::Text(text) => ["", "no", "false"].contains(&text.as_str()),
        Value::List(elements) => elements.is_empty(),
        Value::Map(entries) => entries.is_empty(),
    };
    if is_off || key.starts_with("x-") || is_in(WITHOUT_EFFECT) {
        return Ok(());
    }
    if let Some((_, remark)) = HARMLESS.iter().find(|(keys, _)| is_in(keys)) {
        service.remark(line, format!("{key} {remark}"));
        return Ok(());
    }
    let reason = match key {
        "network_mode" if matches!(value.text(), Some("bridge" | "default")) => return Ok(()),
        "network_mode" => {
            "is not supported, because each node has its own network; remove it, and let the services use \
             each other's names"
        }
        "extends" => RESOLVE,
        "volumes_from" => "is not supported, because nodes share no files; list the files in `volumes`",
        "external_links" => {
            "is not supported, because nodes reach only each other; add the service to this file"
        }
        "post_start" => "is not supported; move the command to the entrypoint or to a setup service",
        _ if is_in("devices device_cgroup_rules gpus runtime pid ipc uts") => {
            "is not supported, because nodes share no devices or namespaces; remove it if the service works without it"
        }
        _ => "is an unknown key; correct or remove it",
    };
    Err(at(line, format!("{key} {reason}")))
}

/// Checks a top-level key other than `services`.
///
/// # Errors
/// If the key may add services.
pub fn check_top_level(key: &Key, value: &Yaml, remarks: &mut Remarks) -> Result<()> {
    match key.text.as_str() {
        "include" => return Err(at(key.line, format!("include {RESOLVE}"))),
        "networks" if value.entries().len() > 1 => {
            remarks.add(key.line, "networks are left out: all nodes are in one")
        }
        "volumes" => {
            let is_external = |volume: &Yaml| volume.get("external").or(volume.get("driver_opts")).is_some();
            for (name, _) in value.entries().iter().filter(|(_, volume)| is_external(volume)) {
                remarks.add(
                    name.line,
                    format!("the volume {} is empty at the start of a test", name.text),
                );
            }
        }
        _ => {}
    }
    Ok(())
}
