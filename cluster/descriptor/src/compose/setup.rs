//! Converts the service that initializes the cluster to a `setup` command, which runs in a node with the same
//! image.

use super::choice::options;
use super::file::at;
use super::mounts::add_file;
use super::program::{self, Program};
use super::quote::PEERS;
use super::references::{Place, restore_words};
use super::roles::Role;
use super::service::{Condition, Service};
use anyhow::{Result, anyhow, bail};
use regex::Regex;

pub struct Setup {
    /// The index of a role. The command runs in the role's first node.
    pub role: usize,
    pub command: Vec<String>,
}

/// Converts the setup job, if any, and adds its files to the node that runs it.
///
/// # Errors
/// If the jobs cannot be expressed as one `setup` command.
pub fn convert(jobs: &[Service], roles: &mut [Role]) -> Result<Option<Setup>> {
    let Some(job) = jobs.first() else { return Ok(None) };
    let nodes = options(roles.iter().flat_map(|role| &role.nodes));
    let setup = match jobs {
        [_, other, ..] => Err(anyhow!(
            "so does {}, and there is only one `setup`; join them with `sh -c`",
            other.name
        )),
        _ => convert_job(job, roles),
    };
    setup.map(Some).map_err(|reason| {
        let name = &job.name;
        at(
            job.line,
            format!(
                "{name} seems to set up the cluster, but {reason}. To convert the file without \
            it, use {nodes}"
            ),
        )
    })
}

fn convert_job(job: &Service, roles: &mut [Role]) -> Result<Setup> {
    let waits = |node: &&Service| {
        node.depends_on
            .get(&job.name)
            .is_some_and(|condition| *condition != Condition::Started)
    };
    if let Some(node) = roles.iter().flat_map(|role| &role.nodes).find(waits) {
        bail!(
            "{} waits for it, and `setup` runs after the nodes have started; mount its results as files, \
             and remove it from `depends_on`",
            node.name
        );
    }
    let Some(role) = roles
        .iter()
        .position(|role| role.nodes[0].image.is_like(&job.image))
    else {
        bail!("`setup` runs in a node, and no node has its image; give it the image of a node");
    };
    let command = with_peer_addresses(command(job)?, job, &roles[role])?;
    let mut command = restore_words(&mut job.clone(), &[Place::Entrypoint, Place::Command], &command)?;
    let mut conditions = roles
        .iter()
        .flat_map(|role| &role.nodes)
        .flat_map(|node| node.depends_on.values());
    let is_delayed = conditions.any(|condition| *condition == Condition::Healthy);
    let node = &mut roles[role].nodes[0];
    let directory = job.settings.get("working_dir");
    if let Some(directory) = directory.filter(|_| directory != node.settings.get("working_dir")) {
        command.splice(
            ..0,
            ["sh", "-c", "cd \"$0\" && exec \"$@\"", directory].map(str::to_owned),
        );
    }
    let env = job
        .env
        .iter()
        .filter(|(name, value)| node.env.get(*name) != Some(value));
    let env: Vec<String> = env.map(|(name, value)| format!("{name}={value}")).collect();
    if !env.is_empty() {
        command.splice(..0, ["env".to_owned()].into_iter().chain(env));
    }
    for (path, text) in &job.files {
        if node.files.get(path).is_some_and(|own| own != text) || path.starts_with("/docker-entrypoint") {
            bail!(
                "its file {path} would change {}, in which `setup` runs; mount it at another path",
                node.name
            );
        }
        add_file(node, path, text.clone())?;
    }
    if job
        .settings
        .get("user")
        .is_some_and(|user| node.settings.get("user") != Some(user))
    {
        node.remark(
            job.line_of("user"),
            format!("{} runs as the user of {}", job.name, node.name),
        );
    }
    if is_delayed {
        node.remark(
            job.line,
            format!(
                "{} runs only when all nodes have been started, so health checks in `after` must not need it",
                job.name
            ),
        );
    }
    Ok(Setup { role, command })
}

/// The complete command of the job, because `setup` does not use the image's entrypoint.
fn command(job: &Service) -> Result<Vec<String>> {
    let mut words: Vec<String> = job.words().cloned().collect();
    let is_complete = job.entrypoint.is_some()
        || program::script(job).is_some()
        || matches!(job.program, Program::Client(_) | Program::Tool)
        || words.first().is_some_and(|word| {
            word.contains('/') && !word.starts_with('-') || word == job.image.short_name()
        });
    if !is_complete && !words.is_empty() && job.image.short_name() == "cockroach" {
        words.insert(0, "/cockroach/cockroach".to_owned());
    } else if !is_complete {
        bail!(
            "its program is the image's entrypoint, which the file does not show; add `entrypoint` to the service"
        );
    }
    let script = program::script(job).cloned().unwrap_or_else(|| words.join(" "));
    let is_loop = script.contains("while true") && !script.contains("break") && !script.contains("exit");
    if is_loop || ["tail -f", "sleep inf"].iter().any(|idle| script.contains(idle)) {
        bail!("it never exits, and `setup` has to; remove the endless command");
    }
    Ok(words)
}

/// Replaces the former static addresses with `{peers}`, because `redis-cli --cluster create` does not accept
/// host names before Redis 7.
fn with_peer_addresses(mut words: Vec<String>, job: &Service, role: &Role) -> Result<Vec<String>> {
    let has_addresses = role.nodes.iter().any(|node| !node.addresses.is_empty());
    let script = program::script(job).cloned().unwrap_or_else(|| words.join(" "));
    if !has_addresses || !script.contains("--cluster create") {
        return Ok(words);
    }
    let address = |node: &Service| format!("{}:{}", node.node, node.ports.first().unwrap_or(&0));
    let list: Vec<String> = role.nodes.iter().map(address).collect();
    let pattern = Regex::new(&list.join(r"[\s\\]+"))?;
    if let Some(start) = words.windows(list.len()).position(|window| window == list) {
        words.splice(start..start + list.len(), [PEERS.to_owned()]);
    } else if let Some(word) = words.iter_mut().find(|word| pattern.is_match(word)) {
        *word = pattern.replace_all(word, PEERS).into_owned();
    } else {
        bail!("nodes have no fixed addresses; list all nodes in its command, in the order of the file");
    }
    Ok(words)
}
