//! Choice of the network between the nodes: what the user requested, and what this machine
//! supports.

use anyhow::{Result, anyhow};
use clap::ValueEnum;
use cluster::network::{HOSTS_CANNOT, MESSAGES_CANNOT, PROXY_CANNOT};
use cluster::probe::Capability;
use cluster::{Backend, Missing};
use std::fmt;

/// The requested network.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum NetworkChoice {
    /// The switch if this machine supports it, otherwise the proxy
    Auto,
    /// A network namespace for each node, with every packet through the harness; supports all
    /// faults
    Switch,
    /// A TCP proxy for each link on loopback, without namespaces; supports fewer faults
    Proxy,
    /// Stdin and stdout of the nodes; always and only used for Maelstrom's protocol
    #[value(skip)]
    Messages,
    /// That between the machines of `--hosts`
    #[value(skip)]
    Hosts,
}

impl NetworkChoice {
    /// The backend. [`NetworkChoice::Auto`] counts as the switch until [`decide`] has run.
    pub fn backend(self) -> Backend {
        match self {
            NetworkChoice::Auto | NetworkChoice::Switch => Backend::Switch,
            NetworkChoice::Proxy => Backend::Proxy,
            NetworkChoice::Messages => Backend::Messages,
            NetworkChoice::Hosts => Backend::Hosts,
        }
    }
}

impl From<Backend> for NetworkChoice {
    fn from(backend: Backend) -> NetworkChoice {
        match backend {
            Backend::Switch => NetworkChoice::Switch,
            Backend::Proxy => NetworkChoice::Proxy,
            Backend::Messages => NetworkChoice::Messages,
            Backend::Hosts => NetworkChoice::Hosts,
        }
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Decision {
    pub backend: Backend,
    /// What the switch lacks, if `auto` therefore chose the proxy.
    pub fallback: Option<Missing>,
}

impl Decision {
    /// Chooses the switch if this machine has everything that it requires, otherwise the proxy.
    pub fn from_capabilities(capabilities: &[Capability]) -> Decision {
        let mut required = capabilities.iter().filter(|capability| capability.required);
        let fallback = required.find_map(|capability| capability.ok.as_ref().err().cloned());
        let backend = match fallback {
            Some(_) => Backend::Proxy,
            None => Backend::Switch,
        };
        Decision { backend, fallback }
    }
}

impl fmt::Display for Decision {
    /// `network: proxy, because /dev/net/tun is missing (..); it supports no loss, ..; fix: ..`
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "network: {}", self.backend)?;
        if let Some(missing) = &self.fallback {
            write!(f, ", because {}", missing.reason)?;
        }
        match self.backend {
            Backend::Switch => {}
            Backend::Proxy => write!(f, "; it supports {PROXY_CANNOT}")?,
            Backend::Messages => write!(f, "; it supports {MESSAGES_CANNOT}")?,
            Backend::Hosts => write!(f, "; it supports {HOSTS_CANNOT}")?,
        }
        match &self.fallback {
            Some(missing) => write!(f, "; fix: {}", missing.fix),
            None => Ok(()),
        }
    }
}

/// Decides which network to use. Only `auto` probes this machine. Must be called before the process
/// starts a thread.
pub fn decide(choice: NetworkChoice) -> Result<Decision> {
    if choice != NetworkChoice::Auto {
        return Ok(Decision {
            backend: choice.backend(),
            fallback: None,
        });
    }
    let capabilities = cluster::probe::required().map_err(|error| anyhow!(error))?;
    Ok(Decision::from_capabilities(&capabilities))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_decision_explains_itself_and_its_limits_in_one_line() {
        let decision = Decision {
            backend: Backend::Proxy,
            fallback: Some(Missing {
                reason: "/dev/net/tun is missing".to_owned(),
                fix: "`sudo modprobe tun`".to_owned(),
            }),
        };
        let line = decision.to_string();
        assert!(
            line.starts_with("network: proxy, because /dev/net/tun is missing; it supports no loss"),
            "{line}"
        );
        assert!(line.ends_with("; fix: `sudo modprobe tun`"), "{line}");
        assert!(!line.contains('\n'));
    }

    #[test]
    fn an_explicit_choice_is_not_probed() {
        for backend in [Backend::Switch, Backend::Proxy] {
            let decision = decide(backend.into()).unwrap();
            assert_eq!((decision.backend, decision.fallback), (backend, None));
        }
    }
}
