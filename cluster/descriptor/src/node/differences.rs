//! The recipes of nodes that differ from the others, by a role or an override.
//!
//! The recipe of the system contains them. So a change of the program, the image or the version reaches all nodes
//! that share it.

use super::{CommandVariable, NodeRecipe};
use crate::error::invalid;
use crate::{Invalid, NodeInfo, suggest};

impl NodeRecipe {
    /// The recipe of one node: its override, else its role, else this one.
    pub fn of(&self, node: &NodeInfo) -> &NodeRecipe {
        let of_role = || self.of_roles.get(node.role.as_ref()?);
        self.of_nodes.get(&node.name).or_else(of_role).unwrap_or(self)
    }

    /// The recipes of all roles and overrides.
    pub fn differing(&self) -> impl Iterator<Item = &NodeRecipe> {
        self.of_roles.values().chain(self.of_nodes.values())
    }

    /// The recipes of all roles and overrides, in the same order.
    pub fn differing_mut(&mut self) -> impl Iterator<Item = &mut NodeRecipe> {
        self.of_roles.values_mut().chain(self.of_nodes.values_mut())
    }

    /// This recipe, and those of all roles and overrides.
    pub fn all(&self) -> impl Iterator<Item = &NodeRecipe> {
        std::iter::once(self).chain(self.differing())
    }

    /// The recipes with the same image as this one, or without an image the same program.
    pub(super) fn like_this_mut(&mut self) -> impl Iterator<Item = &mut NodeRecipe> {
        let (image, program) = (self.image_name.clone(), self.command.first().cloned());
        self.differing_mut().filter(move |other| {
            other.image_name == image && (image.is_some() || other.command.first() == program.as_ref())
        })
    }

    /// The `ports` of one node.
    pub(crate) fn ports(&self, node: &NodeInfo) -> Result<Vec<u16>, Invalid> {
        let invalid = |port| invalid!("ports: {port} is not a port from 1 to 65535 for {}", node.name);
        self.ports
            .iter()
            .map(|port| port.of(node).ok_or_else(|| invalid(port)))
            .collect()
    }

    /// Whether the descriptor lists ports for these nodes.
    pub(crate) fn has_ports(&self) -> bool {
        !self.ports.is_empty()
    }

    /// Checks that each `{role.NAME}` names a role whose nodes have the ports that the list needs.
    pub(crate) fn check_references(&self) -> Result<(), Invalid> {
        for recipe in self.differing().filter(|_| !self.of_roles.is_empty()) {
            for name in recipe.templates().flat_map(|template| template.roles()) {
                let unknown = || {
                    invalid!(
                        "{{role.{name}}}: {}",
                        suggest::unknown("role", name, self.of_roles.keys())
                    )
                };
                let role = self.of_roles.get(name).ok_or_else(unknown)?;
                if recipe.peers.clone().unwrap_or_default().needs_port() && !role.has_ports() {
                    return Err(invalid!(
                        "{{role.{name}}} lists {{ip}}:{{port}}, but the role has no `ports`; add them, or set `each` \
                         in [node.peers]"
                    ));
                }
            }
        }
        Ok(())
    }

    /// Checks that the variables which need other keys have them.
    pub(super) fn check_variables(&self) -> Result<(), Invalid> {
        let uses = |variable| self.templates().any(|template| template.uses(variable));
        let lists_ports = self.peers.clone().unwrap_or_default().needs_port();
        for (name, list) in [
            ("peers", CommandVariable::Peers),
            ("others", CommandVariable::Others),
        ] {
            if uses(list) && lists_ports && !self.has_ports() {
                return Err(invalid!(
                    "{{{name}}} is used but not defined; add [node.peers], or `ports` to [node]"
                ));
            }
        }
        match (uses(CommandVariable::Port) || self.ready.needs_port()) && !self.has_ports() {
            true => Err(invalid!("{{port}} is the first of `ports`, which is missing")),
            false => Ok(()),
        }
    }

    fn templates(&self) -> impl Iterator<Item = &super::CommandTemplate> {
        self.commands().chain(self.files.iter().map(|file| &file.text))
    }
}
