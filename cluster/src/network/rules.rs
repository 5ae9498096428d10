//! Numbers the rules of a network, and creates their counters. `pipeline`
//! applies them to packets.

use super::EndpointId;
use super::counters::RuleStats;
use super::effect::LinkEffect;
use super::link_rule::LinkRule;
use super::matching::Matcher;
use super::pipeline::ActiveRule;
use super::queue::Link;
use crate::error::{Context, Error, failure};
use crate::threads::lock;
use history::fault::PacketEffect;
use std::collections::HashSet;
use std::fmt;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};

/// Handle of an installed rule. It cannot be copied, and healing consumes it, so that no rule is healed
/// twice.
#[derive(Debug)]
pub struct RuleId {
    network: u64,
    number: u64,
    stats: Arc<RuleStats>,
}

impl fmt::Display for RuleId {
    /// The number of the rule, as in the comments of a capture: `3`.
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.number.fmt(f)
    }
}

impl RuleId {
    /// Number of the rule. Rules are numbered from 0, in order of installation.
    pub fn number(&self) -> u64 {
        self.number
    }
}

/// All rules of a network.
#[derive(Debug)]
pub struct Rules {
    /// Number of the network, unique in this process.
    network: u64,
    names: Arc<[String]>,
    seed: u64,
    next_number: Mutex<u64>,
}

impl Rules {
    pub fn new(names: Arc<[String]>, seed: u64) -> Rules {
        static NETWORKS: AtomicU64 = AtomicU64::new(0);
        Rules {
            network: NETWORKS.fetch_add(1, Ordering::Relaxed),
            names,
            seed,
            next_number: Mutex::default(),
        }
    }

    /// Number of this network, unique in this process.
    pub fn network(&self) -> u64 {
        self.network
    }

    /// Numbers a rule and passes it to `install`. Calls to `install` are serialised, in the order of the
    /// rule numbers.
    ///
    /// # Errors
    /// When the rule is invalid in this network. It then gets no number.
    pub fn add<T>(
        &self,
        rule: &LinkRule,
        install: impl FnOnce(Box<ActiveRule>) -> T,
    ) -> Result<(RuleId, T), Error> {
        let links = self.find_links(&rule.links)?;
        let matcher = Matcher::new(rule.matching.as_ref())
            .context("cannot install the rule: invalid regular expression")?;
        let mut next_number = lock(&self.next_number);
        let number = *next_number;
        *next_number += 1;
        // One random stream per rule and link. There are fewer than 2^16 links.
        let stream = |link: &Link| number << 16 | (link.from * self.names.len() + link.to) as u64;
        let effects = links
            .iter()
            .map(|link| LinkEffect::new(&rule.effect, self.seed, stream(link)))
            .collect();
        let stats = Arc::new(RuleStats::new(Arc::clone(&self.names), links));
        let id = RuleId {
            network: self.network,
            number,
            stats: Arc::clone(&stats),
        };
        let is_cut = rule.effect == PacketEffect::Drop.into();
        // Still locked, because rules must be installed in the order of their numbers.
        let installed = install(Box::new(ActiveRule::new(number, is_cut, stats, matcher, effects)));
        Ok((id, installed))
    }

    /// Live counters of a rule.
    ///
    /// # Panics
    /// When the rule belongs to another network.
    pub fn stats(&self, rule: &RuleId) -> Arc<RuleStats> {
        assert!(
            rule.network == self.network,
            "the rule belongs to another network"
        );
        Arc::clone(&rule.stats)
    }

    fn find_links(&self, names: &[(String, String)]) -> Result<Vec<Link>, Error> {
        let (mut links, mut seen) = (Vec::new(), HashSet::new());
        for (from, to) in names {
            let link = Link::new(self.find_endpoint(from)?, self.find_endpoint(to)?);
            if link.from == link.to {
                return Err(failure!(
                    "{from} has no link to itself: such packets do not leave the endpoint"
                ));
            }
            if seen.insert((link.from, link.to)) {
                links.push(link);
            }
        }
        Ok(links)
    }

    fn find_endpoint(&self, name: &str) -> Result<EndpointId, Error> {
        let endpoint = self.names.iter().position(|known| known == name);
        endpoint.ok_or_else(|| {
            failure!(
                "unknown endpoint {name:?}; the endpoints are {}",
                self.names.join(", ")
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn rules() -> Rules {
        Rules::new(["n1", "n2", "n3"].map(str::to_owned).into(), 1)
    }

    fn cut(links: &[(&str, &str)]) -> LinkRule {
        let links = links
            .iter()
            .map(|(from, to)| ((*from).to_owned(), (*to).to_owned()));
        LinkRule {
            links: links.collect(),
            matching: None,
            effect: PacketEffect::Drop.into(),
        }
    }

    #[test]
    fn rules_are_numbered_in_order_and_duplicate_links_ignored() {
        let rules = rules();
        let duplicate = cut(&[("n1", "n2"), ("n3", "n1"), ("n1", "n2")]);
        let (first, ()) = rules.add(&duplicate, |_| ()).unwrap();
        let (second, ()) = rules.add(&cut(&[("n1", "n2")]), |_| ()).unwrap();
        assert_eq!((first.number(), second.number()), (0, 1));
        let counters = rules.stats(&first).snapshot();
        let ends: Vec<_> = counters
            .links
            .iter()
            .map(|link| (link.from.as_str(), link.to.as_str()))
            .collect();
        assert_eq!(ends, [("n1", "n2"), ("n3", "n1")]);
    }

    #[test]
    fn a_refused_rule_is_not_installed() {
        let rules = rules();
        for bad in [cut(&[("n1", "n9")]), cut(&[("n1", "n1")])] {
            assert!(rules.add(&bad, |_| unreachable!()).is_err());
        }
        let (first, ()) = rules.add(&cut(&[("n1", "n2")]), |_| ()).unwrap();
        assert_eq!(first.number(), 0);
    }

    #[test]
    #[should_panic(expected = "belongs to another network")]
    fn a_rule_of_another_network_is_refused() {
        let (ours, theirs) = (rules(), rules());
        ours.add(&cut(&[("n1", "n2")]), |_| ()).unwrap();
        let (rule, ()) = theirs.add(&cut(&[("n1", "n2")]), |_| ()).unwrap();
        ours.stats(&rule);
    }
}
