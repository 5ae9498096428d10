//! The capabilities of remote machines: general limits, limits of attached services, and the abilities that
//! the agents report.

use crate::capabilities::{Capabilities, Need};
use crate::error::{Error, failure};
use crate::hosts::{Ability, AbilityKind, Hosts};
use descriptor::NodeRecipe;
use history::fault::PacketEffect;
use history::text::visible;

/// Rejects a descriptor that needs a feature that remote machines lack.
///
/// # Errors
/// Names the feature and the remedy.
pub fn check_descriptor(recipe: &NodeRecipe) -> Result<(), Error> {
    if recipe.image.is_some() {
        return Err(failure!(
            "container images are for nodes on this machine; start the containers there, and reach them with the \
             transport \"docker exec -i {{host}}\""
        ));
    }
    if let Some(user) = &recipe.user {
        return Err(failure!(
            "the descriptor runs nodes as {user}, and on a host they run as the user that `transport` logs in as; log in \
             as {user} and omit `user` of [node], or attach to a running service"
        ));
    }
    let program = recipe.command_words().into_iter().next().unwrap_or_default();
    if program.contains('/') && !program.starts_with(['/', '{']) {
        return Err(failure!(
            "{program} is relative to a directory of this machine; write {{dir}}/… in `command` of the descriptor to copy \
             the program to the hosts, or its absolute path there"
        ));
    }
    Ok(())
}

/// The capabilities of a service that the harness did not start (`attach` in the file for `--hosts`).
///
/// The harness controls neither the service's data directory nor its command line, so it cannot restore a
/// removed member or an old version. This is an allowlist, so a new kind of fault is refused by default.
pub struct AttachedService;

impl Capabilities for AttachedService {
    fn obstacle(&self, need: Need) -> Option<String> {
        let reason = match need {
            // Undone by removing a packet rule, sending a signal or running `start`.
            Need::PacketEffect(_) | Need::PacketMatch | Need::Kill | Need::Pause | Need::ClientControl => {
                return None;
            }
            Need::EmptyCluster => "an attached service may already contain data",
            _ => "the harness can undo it only for a node that it starts itself",
        };
        Some(reason.to_owned())
    }

    fn scope(&self) -> &'static str {
        "with `attach`"
    }

    fn alternative(&self) -> Option<&'static str> {
        Some("omit `attach` in the file for --hosts")
    }
}

/// The abilities that the agent of each node reports.
pub struct RemoteCapabilities(pub Vec<(String, Vec<Ability>)>);

impl RemoteCapabilities {
    /// Asks each host which faults it supports.
    ///
    /// # Errors
    /// If a host does not respond.
    pub fn examine(hosts: &Hosts) -> Result<RemoteCapabilities, Error> {
        hosts.examine().map(RemoteCapabilities)
    }

    /// The reason from the first host that lacks this ability, if any.
    pub fn lacks(&self, kind: AbilityKind) -> Option<String> {
        self.0.iter().find_map(|(node, abilities)| {
            let ability = abilities.iter().find(|ability| ability.kind == kind)?;
            Some(format!(
                "{node}: {}",
                visible(ability.result.as_ref().err()?, 400)
            ))
        })
    }
}

impl Capabilities for RemoteCapabilities {
    fn obstacle(&self, need: Need) -> Option<String> {
        let abilities: &[AbilityKind] = match need {
            Need::PacketEffect(PacketEffect::Drop | PacketEffect::Loss { .. }) => &[AbilityKind::Packets],
            Need::PacketEffect(_) | Need::PacketMatch => &[AbilityKind::Packets, AbilityKind::Delay],
            Need::Kill => &[AbilityKind::Kill],
            Need::Pause => &[AbilityKind::Pause],
            Need::Disk => &[AbilityKind::Disk],
            Need::VirtualTime => return Some("the clocks of remote hosts cannot be stopped".to_owned()),
            Need::Clock => &[AbilityKind::Clock],
            _ => &[],
        };
        abilities.iter().find_map(|kind| self.lacks(*kind))
    }

    fn scope(&self) -> &'static str {
        "on these hosts"
    }
}
