//! The names and addresses of a network's endpoints.

use super::EndpointId;
use crate::error::{Error, failure};
use std::net::Ipv4Addr;
use std::sync::Arc;

/// Name of the endpoint that the harness's clients use.
pub const CLIENT: &str = "client";

/// Maximum number of nodes. The nodes and the client each need an address in 10.0.0.0/24.
pub const NODES_MAX: usize = 250;

/// The endpoint names: the nodes in order, then the client.
pub fn endpoint_names(nodes: &[String]) -> Arc<[String]> {
    nodes.iter().cloned().chain([CLIENT.to_owned()]).collect()
}

/// 10.0.0.1 for the first node and so on; 10.0.0.254 for the client, which comes after the nodes.
pub fn address(endpoint: EndpointId, nodes: usize) -> Ipv4Addr {
    let last = if endpoint == nodes { 254 } else { endpoint + 1 };
    Ipv4Addr::new(
        10,
        0,
        0,
        u8::try_from(last).expect("there are at most NODES_MAX nodes"),
    )
}

/// A /16 network of further addresses of the client, on the switch.
#[derive(Clone, Copy, Debug)]
pub struct SpareAddresses(Ipv4Addr);

impl SpareAddresses {
    pub(super) const USUAL: SpareAddresses = SpareAddresses(Ipv4Addr::new(10, 254, 0, 0));
    pub(super) const ON_LOCALHOST: SpareAddresses = SpareAddresses(Ipv4Addr::new(127, 254, 0, 0));

    /// The address with this number. Addresses repeat after 65,536 numbers.
    pub fn nth(self, number: usize) -> Ipv4Addr {
        self.0 | Ipv4Addr::from_bits((number as u16).into())
    }

    pub(super) fn contains(self, address: Ipv4Addr) -> bool {
        address.octets()[..2] == self.0.octets()[..2]
    }

    /// The first address and the length of the prefix.
    pub(super) fn network(self) -> (Ipv4Addr, u8) {
        (self.0, 16)
    }
}

/// Validates node names, which are used as directory names, in commands and in log lines.
pub fn check_names(nodes: &[String]) -> Result<(), Error> {
    if nodes.len() > NODES_MAX {
        return Err(failure!(
            "too many nodes: {}, and at most {NODES_MAX} fit into 10.0.0.0/24",
            nodes.len()
        ));
    }
    let is_plain = |c: char| c.is_ascii_alphanumeric() || c == '-' || c == '_';
    for (i, name) in nodes.iter().enumerate() {
        let reason = match name.as_str() {
            "" => "it is empty",
            CLIENT => "the harness's own clients have this name",
            long if long.len() > 63 => "it is longer than 63 bytes",
            odd if !odd.chars().all(is_plain) => "only letters, digits, - and _ are allowed",
            twice if nodes[..i].iter().any(|earlier| earlier == twice) => "another node has this name",
            _ => continue,
        };
        return Err(failure!("invalid node name {name:?}: {reason}"));
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn names(list: &[&str]) -> Vec<String> {
        list.iter().map(|name| (*name).to_owned()).collect()
    }

    #[test]
    fn unsafe_reserved_and_duplicate_names_are_refused() {
        for bad in [
            &["../n1"][..],
            &["n1", "n1"],
            &["client"],
            &[""],
            &["n 1"],
            &["n\u{1b}"],
            &["é"],
        ] {
            let refused = check_names(&names(bad)).unwrap_err().to_string();
            assert!(refused.starts_with("invalid node name "), "{refused}");
        }
        check_names(&names(&["n1", "n2", "db-1_a"])).unwrap();
        let many: Vec<String> = (0..=NODES_MAX).map(|i| format!("n{i}")).collect();
        let refused = check_names(&many).unwrap_err().to_string();
        assert!(refused.starts_with("too many nodes: 251"), "{refused}");
    }

    #[test]
    fn every_endpoint_has_a_unique_address() {
        let all: std::collections::BTreeSet<_> = (0..=NODES_MAX)
            .map(|endpoint| address(endpoint, NODES_MAX))
            .collect();
        assert_eq!(all.len(), NODES_MAX + 1);
        assert_eq!(address(0, 5), Ipv4Addr::new(10, 0, 0, 1));
        assert_eq!(address(5, 5), Ipv4Addr::new(10, 0, 0, 254));
    }
}
