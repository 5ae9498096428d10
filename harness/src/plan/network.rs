//! Chooses the network backend, from the user's request and this machine's capabilities.

use super::config::RunConfig;
use super::systems;
use anyhow::Result;

use cluster::probe::Capability;
use cluster::{Backend, Missing};
use std::fmt;

#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Decision {
    pub backend: Backend,
    /// The capability that the switch lacks, if `auto` fell back to the proxy.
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

    /// Why this machine lacks the switch, and how to get it.
    pub fn explanation(&self) -> Option<String> {
        let missing = self.fallback.as_ref()?;
        Some(format!(
            "network: proxy, because {}; for the switch: {}",
            missing.reason, missing.fix
        ))
    }
}

impl fmt::Display for Decision {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "network: {}", self.backend)?;
        self.backend
            .info()
            .limits
            .map_or(Ok(()), |limits| write!(f, " ({limits})"))
    }
}

/// Decides which network to use. Without a request, this probes the machine, so it must be called before the
/// process starts a thread.
pub fn decide(config: &RunConfig) -> Result<Decision> {
    decide_for(config.network, &config.system, &config.set)
}

/// Like [`decide`], for a system with its settings.
pub fn decide_for(requested: Option<Backend>, system: &str, set: &[String]) -> Result<Decision> {
    if let Some(backend) = requested {
        return Ok(Decision {
            backend,
            fallback: None,
        });
    }
    let mut capabilities = cluster::probe::required()?;
    // The plan reports the errors of a descriptor.
    if systems::find_configured(system, None, set).is_ok_and(|it| it.node.is_on_localhost) {
        capabilities.push(Capability {
            required: true,
            ..cluster::probe::localhost()?
        });
    }
    Ok(Decision::from_capabilities(&capabilities))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_decision_is_one_short_line_and_has_its_reason_on_request() {
        let decision = Decision {
            backend: Backend::Proxy,
            fallback: Some(Missing {
                reason: "/dev/net/tun is missing".to_owned(),
                fix: "`sudo modprobe tun`".to_owned(),
            }),
        };
        let line = decision.to_string();
        assert!(line.starts_with("network: proxy (") && line.len() <= 80, "{line}");
        assert_eq!(
            decision.explanation().unwrap(),
            "network: proxy, because /dev/net/tun is missing; for the switch: `sudo modprobe tun`"
        );
    }

    #[test]
    fn an_explicit_choice_is_not_probed() {
        for backend in [Backend::Switch, Backend::Proxy] {
            let decision = decide_for(Some(backend), "paxos", &[]).unwrap();
            assert_eq!((decision.backend, decision.fallback), (backend, None));
        }
    }
}
