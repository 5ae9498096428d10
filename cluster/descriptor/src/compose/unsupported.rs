//! Keys that a descriptor cannot express, and why that matters or does not.

use super::file::{Value, Yaml};
use super::remarks::Remarks;

/// Keys with their remark, which follows the name of the key.
const KEYS: [(&[&str], &str); 11] = [
    (
        &["deploy.restart_policy"],
        "has no counterpart: a node that exits by itself has crashed and stays down",
    ),
    (
        &[
            "mem_limit",
            "mem_reservation",
            "memswap_limit",
            "mem_swappiness",
            "cpus",
            "cpu_count",
            "cpu_percent",
            "cpu_shares",
            "cpu_period",
            "cpu_quota",
            "cpuset",
            "ulimits",
            "shm_size",
            "pids_limit",
            "blkio_config",
            "deploy.resources",
            "oom_kill_disable",
            "oom_score_adj",
        ],
        "is left out: nodes share the limits of this machine",
    ),
    (
        &[
            "privileged",
            "cap_add",
            "security_opt",
            "sysctls",
            "group_add",
            "pid",
            "ipc",
            "cgroup",
            "userns_mode",
        ],
        "is left out: nodes get no rights on this machine",
    ),
    (
        &["devices", "device_cgroup_rules", "gpus", "runtime"],
        "is left out: nodes have no devices",
    ),
    (
        &["network_mode"],
        "is left out: each node has a network of its own",
    ),
    (
        &["dns", "dns_search", "dns_opt"],
        "is left out: there is no name server, but nodes find each other by name",
    ),
    (
        &["extra_hosts", "links", "external_links"],
        "is left out: nodes only know the names of each other",
    ),
    (
        &["tmpfs"],
        "is left out: the folder is one of the image, whose changes survive restarts",
    ),
    (
        &["configs", "secrets"],
        "is left out; mount the file with `volumes` instead",
    ),
    (
        &["volumes_from"],
        "is left out; write the volumes into the service",
    ),
    (
        &["extends"],
        "is not resolved; `docker compose config > full.yml` writes a file without it, which you can use instead",
    ),
];

/// Keys without any effect on a test.
const WITHOUT_EFFECT: [&str; 20] = [
    "annotations",
    "attach",
    "cap_drop",
    "deploy.endpoint_mode",
    "deploy.labels",
    "deploy.mode",
    "deploy.placement",
    "deploy.rollback_config",
    "deploy.update_config",
    "develop",
    "domainname",
    "init",
    "labels",
    "logging",
    "platform",
    "pull_policy",
    "read_only",
    "stdin_open",
    "stop_grace_period",
    "tty",
];

/// Says that a key is not carried over, unless its value means nothing.
pub fn remark(key: &str, value: &Yaml, line: usize, remarks: &mut Remarks) {
    let is_off = match &value.value {
        Value::Null => true,
        Value::Text(text) => ["no", "false"].contains(&text.as_str()),
        Value::List(elements) => elements.is_empty(),
        Value::Map(entries) => entries.is_empty(),
    };
    let reason = match KEYS.iter().find(|(keys, _)| keys.contains(&key)) {
        _ if key.starts_with("x-") => return,
        Some(_) if is_off => return,
        Some((_, reason)) => reason,
        None if !WITHOUT_EFFECT.contains(&key) => "is unknown and left out",
        None if is_off => return,
        None => "is left out: it has no effect on a test",
    };
    remarks.add(line, format!("{key} {reason}"));
}

/// Says which keys beside `services` are not carried over.
pub fn remark_top_level(file: &Yaml, remarks: &mut Remarks) {
    for (key, value) in file.entries() {
        let remark = match key.text.as_str() {
            // Services say which of the last two they use.
            "services" | "version" | "name" | "volumes" | "configs" | "secrets" => continue,
            name if name.starts_with("x-") => continue,
            "networks" if value.entries().len() < 2 => continue,
            "networks" => "networks are left out: all nodes are in one".to_owned(),
            "include" => "include is not resolved; `docker compose config > full.yml` writes a file without it, which you \
                          can use instead"
                .to_owned(),
            name => format!("{name} is unknown and left out"),
        };
        remarks.add(key.line, remark);
    }
}
