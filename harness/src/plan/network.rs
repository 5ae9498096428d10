//! Chooses the network backend, from the user's request and this machine's capabilities.

use anyhow::{Result, anyhow};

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
}

impl fmt::Display for Decision {
    /// `network: proxy, because /dev/net/tun is missing (..); it supports no loss, ..; fix: ..`
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "network: {}", self.backend)?;
        if let Some(missing) = &self.fallback {
            write!(f, ", because {}", missing.reason)?;
        }
        if let Some(limits) = self.backend.info().limits {
            write!(f, "; it supports {limits}")?;
        }
        match &self.fallback {
            Some(missing) => write!(f, "; fix: {}", missing.fix),
            None => Ok(()),
        }
    }
}

/// Decides which network to use. Without a request, this probes the machine, so it must be called before the
/// process starts a thread.
pub fn decide(requested: Option<Backend>) -> Result<Decision> {
    if let Some(backend) = requested {
        return Ok(Decision {
            backend,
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
    fn a_decision_prints_its_reason_and_limits_in_one_line() {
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
            let decision = decide(Some(backend)).unwrap();
            assert_eq!((decision.backend, decision.fallback), (backend, None));
        }
    }
}
