//! Expands the variables in a node's commands.

use super::{CommandLine, CommandTemplate, CommandVariable, NodeRecipe, NodeVariables};
use crate::NodeInfo;
use crate::node::image;
use crate::peer_list::{PeerList, joins_of};
use std::collections::BTreeMap;

/// The value of `{peers}`, `{others}` or `{role.NAME}`.
struct NodeList {
    parts: Vec<String>,
    format: PeerList,
}

impl NodeList {
    fn joined(&self) -> String {
        self.parts.join(&self.format.separator)
    }
}

impl NodeRecipe {
    /// Expands the variables in arguments, with paths as the program sees them.
    pub(super) fn fill_arguments<'a>(
        &self,
        arguments: impl IntoIterator<Item = &'a CommandTemplate>,
        variables: &NodeVariables<'_>,
    ) -> Vec<String> {
        let image = self.image.as_deref();
        let variables = image.map_or(*variables, |image| image.variables(variables));
        let words = |template: &CommandTemplate| match self.whole_list(template, &variables) {
            Some(list) if list.format.split => list.parts,
            _ => vec![self.fill(template, &variables)],
        };
        arguments.into_iter().flat_map(words).collect()
    }

    /// Expands the variables in a complete command: the program and its arguments.
    pub(super) fn fill_command<'a>(
        &self,
        command: impl IntoIterator<Item = &'a CommandTemplate>,
        env: &BTreeMap<String, CommandTemplate>,
        variables: &NodeVariables<'_>,
    ) -> CommandLine {
        let mut argv = self.fill_arguments(command, variables);
        let image = self.image.as_deref();
        let variables = image.map_or(*variables, |image| image.variables(variables));
        let of_image = image.map(|image| image.environment(&variables.node.name));
        let own = env
            .iter()
            .map(|(name, value)| (name.clone(), self.fill(value, &variables)));
        if let (Some(image), Some(program)) = (image, argv.first_mut())
            && program.contains('/')
        {
            // Absolute paths stay as they are.
            *program = image.working_dir.join(&*program).display().to_string();
        }
        // In an image, the container setup sets the working directory.
        let working_dir = self.working_dir.as_ref().filter(|_| image.is_none());
        CommandLine {
            argv,
            env: of_image.unwrap_or_default().into_iter().chain(own).collect(),
            inherits: image.is_none(),
            working_dir: working_dir.map(|dir| self.fill(dir, &variables).into()),
        }
    }

    pub(super) fn fill(&self, template: &CommandTemplate, variables: &NodeVariables<'_>) -> String {
        let node = variables.node;
        let of_role = || {
            variables
                .hosts
                .iter()
                .filter(|(other, _)| other.role == node.role)
        };
        let template = template.with_roles(&|role| Some(self.role_list(role, variables)?.joined()));
        template.fill(|variable| match variable {
            CommandVariable::Node => node.name.clone(),
            CommandVariable::Index => node.index.to_string(),
            CommandVariable::Index0 => (node.index - 1).to_string(),
            CommandVariable::Count => of_role().count().to_string(),
            CommandVariable::Ip => variables.ip.to_string(),
            CommandVariable::Port => node.port().to_string(),
            CommandVariable::Data => variables.data.to_owned(),
            CommandVariable::Dir => variables.dir.to_owned(),
            CommandVariable::Harness => variables.harness.to_owned(),
            CommandVariable::First => of_role().next().map_or(variables.ip, |(_, ip)| *ip).to_string(),
            CommandVariable::Peers | CommandVariable::Others => self.peer_list(variable, variables).joined(),
            CommandVariable::Joins => joins_of(variables.joins, &node.name).to_string(),
            CommandVariable::Tls => image::tls_directory(self.image.is_some(), variables),
            // Escapes text that would otherwise be a variable: {brace}name}.
            CommandVariable::Brace => "{".to_owned(),
        })
    }

    /// The node list, if the template consists of a single list variable.
    fn whole_list(&self, template: &CommandTemplate, variables: &NodeVariables<'_>) -> Option<NodeList> {
        if !template.is_one_variable() {
            return None;
        }
        match (&template.variables()[..], &template.roles()[..]) {
            ([list @ (CommandVariable::Peers | CommandVariable::Others)], _) => {
                Some(self.peer_list(*list, variables))
            }
            (_, [role]) => self.role_list(role, variables),
            _ => None,
        }
    }

    fn peer_list(&self, list: CommandVariable, variables: &NodeVariables<'_>) -> NodeList {
        let own = variables.node;
        let is_listed =
            |node: &NodeInfo| node.role == own.role && (list == CommandVariable::Peers || node != own);
        self.node_list(variables, is_listed)
    }

    /// `None` if no node has the role.
    fn role_list(&self, role: &str, variables: &NodeVariables<'_>) -> Option<NodeList> {
        let list = self.node_list(variables, |node| node.role.as_deref() == Some(role));
        (!list.parts.is_empty()).then_some(list)
    }

    fn node_list(&self, variables: &NodeVariables<'_>, is_listed: impl Fn(&NodeInfo) -> bool) -> NodeList {
        let format = self.peers.clone().unwrap_or_default();
        let nodes = variables.hosts.iter().filter(|(node, _)| is_listed(node));
        NodeList {
            parts: nodes
                .map(|(node, ip)| format.part(node, &ip.to_string(), variables.joins))
                .collect(),
            format,
        }
    }
}
