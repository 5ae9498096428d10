//! Faults on the packets of a host, as rules of nftables in a table of their own.
//!
//! The table only sees packets between the listed hosts on the ports of the nodes, and never those of
//! SSH. All of its rules depend on a *lease*: a set whose elements the kernel removes after
//! [`LEASE`], unless the agent renews them. So every packet passes again by itself, even if nobody is
//! left to remove the table.
//!
//! The kernel cuts links and loses packets. For other faults, the rules send packets on a
//! [detour](crate::network::detour) first.

use crate::error::{Error, failure};
use crate::hosts::protocol::{Membership, PacketCounts, PacketFault};
use crate::network::Traffic;
use crate::network::detour::{Detour, RETURNED};
use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::net::Ipv4Addr;
use std::process::Command;
use std::time::Duration;

/// Prefix of the names of all tables. The run's number follows.
pub const TABLE_PREFIX: &str = "harness_";
/// Time after which the kernel lets all packets pass.
pub const LEASE: Duration = Duration::from_secs(5);
/// Port of SSH, unless the agent's own connection has another one.
const SSH_PORT: u16 = 22;
/// Mark of the originals of packets that took the detour on their way out.
const DISCARDED: u32 = RETURNED + 1;

/// The table of a run.
#[derive(Debug)]
pub struct Firewall {
    table: String,
    host: Membership,
    faults: Vec<PacketFault>,
    /// Started when a fault first needs it.
    detour: Option<Detour>,
}

impl Firewall {
    /// Creates the table. No packet is dropped yet.
    ///
    /// # Errors
    /// Why not, with a way out.
    pub fn create(table: &str, host: &Membership) -> Result<Firewall, Error> {
        nft(&table_rules(table, host, ssh_port()), &["-f", "-"])?;
        let firewall = Firewall {
            table: table.to_owned(),
            host: host.clone(),
            faults: Vec::new(),
            detour: None,
        };
        firewall.renew_lease()?;
        Ok(firewall)
    }

    /// Has the kernel check the table without creating it.
    ///
    /// # Errors
    /// As [`Firewall::create`].
    pub fn examine(host: &Membership) -> Result<(), Error> {
        let table = format!("{TABLE_PREFIX}check");
        nft(&table_rules(&table, host, ssh_port()), &["--check", "-f", "-"]).map(drop)
    }

    /// Checks that packets can take the detour. None does.
    ///
    /// # Errors
    /// Why they cannot, with a way out.
    pub fn examine_detour(host: &Membership) -> Result<(), Error> {
        let table = format!("{TABLE_PREFIX}check");
        let rules = table_rules(&table, host, ssh_port());
        let rule = format!(
            "add rule ip {table} leaving {}
",
            to_detour(0, Some(host.address))
        );
        nft(&(rules + &rule), &["--check", "-f", "-"])?;
        start_detour(host, 0).map(drop)
    }

    /// Lets the faults stay in force for another [`LEASE`].
    ///
    /// # Errors
    /// Why the kernel does not renew it.
    pub fn renew_lease(&self) -> Result<(), Error> {
        // An element that exists keeps its time, so it is replaced, in one transaction.
        let (table, seconds) = (&self.table, LEASE.as_secs());
        let add =
            format!("add element ip {table} lease {{ tcp timeout {seconds}s, udp timeout {seconds}s }}\n");
        let replace = format!("{add}delete element ip {table} lease {{ tcp, udp }}\n{add}");
        nft(&replace, &["-f", "-"]).map(drop)
    }

    /// Replaces all faults, and returns the counters, also those of the faults that have ended.
    ///
    /// # Errors
    /// If the kernel refuses. The caller has to name the earlier faults again.
    pub fn disturb(&mut self, faults: Vec<PacketFault>, seed: u64) -> Result<PacketCounts, Error> {
        if let Some(fault) = faults
            .iter()
            .find(|fault| !self.host.others.contains_key(&fault.other))
        {
            return Err(failure!("{} is no other host of this run", fault.other));
        }
        let is_new = |fault: &&PacketFault| fault.plain_loss().is_none() && !self.faults.contains(fault);
        for fault in faults.iter().filter(is_new) {
            let detour = match &mut self.detour {
                Some(detour) => detour,
                none => none.insert(start_detour(&self.host, seed)?),
            };
            detour.install(fault.number, &fault.rule(&self.host.node))?;
        }
        nft(&self.rules(&faults), &["-f", "-"])?;
        let mut counts = self.count()?;
        if let Some(detour) = &mut self.detour {
            // Also those of a call that failed.
            for (number, counted) in &mut counts.faults {
                if faults.iter().all(|fault| fault.number != *number)
                    && let Some(last) = detour.heal(*number)
                {
                    *counted = last;
                }
            }
        }
        let ended = self.faults.iter().filter(|fault| !faults.contains(fault));
        let forgotten: String = ended
            .filter(|fault| fault.plain_loss().is_some())
            .map(|PacketFault { number, .. }| {
                format!(
                    "delete counter ip {0} m{number}\ndelete counter ip {0} d{number}\n",
                    self.table
                )
            })
            .collect();
        if !forgotten.is_empty() {
            nft(&forgotten, &["-f", "-"])?;
        }
        self.faults = faults;
        Ok(counts)
    }

    /// Reads the counters.
    ///
    /// # Errors
    /// If the table is gone.
    pub fn count(&self) -> Result<PacketCounts, Error> {
        let text = nft("", &["list", "counters", "table", "ip", &self.table])?;
        let mut counts = parse_counters(&text, &self.host.others);
        counts
            .faults
            .extend(self.detour.iter().flat_map(Detour::counters));
        Ok(counts)
    }

    /// The commands that replace the old faults by new ones.
    fn rules(&self, faults: &[PacketFault]) -> String {
        let (table, mut text) = (&self.table, String::new());
        let is_new = |fault: &&PacketFault| fault.plain_loss().is_some() && !self.faults.contains(fault);
        for fault in faults.iter().filter(is_new) {
            let number = fault.number;
            let _ = writeln!(
                text,
                "add counter ip {table} m{number}\nadd counter ip {table} d{number}"
            );
        }
        for (index, other) in self.host.others.keys().enumerate() {
            for (chain, is_outgoing) in [("from", false), ("to", true)] {
                let _ = writeln!(text, "flush chain ip {table} {chain}{index}");
                let of_chain =
                    |fault: &&PacketFault| fault.other == *other && fault.is_outgoing == is_outgoing;
                let of_chain = || faults.iter().filter(of_chain);
                // First, so that a packet that returns is lost if its link was cut meanwhile.
                if let Some(detour) = &self.detour
                    && of_chain().any(|fault| fault.plain_loss().is_none())
                {
                    let rule = to_detour(detour.group(), is_outgoing.then_some(self.host.address));
                    let _ = writeln!(text, "add rule ip {table} {chain}{index} {rule}");
                }
                for (number, loss) in of_chain().filter_map(|fault| Some((fault.number, fault.plain_loss()?)))
                {
                    let selection = selection(loss);
                    let _ = writeln!(
                        text,
                        "add rule ip {table} {chain}{index} counter name m{number}\n\
                         add rule ip {table} {chain}{index} {selection}counter name d{number} drop"
                    );
                }
                let _ = writeln!(
                    text,
                    "add rule ip {table} {chain}{index} counter name {chain}{index}"
                );
            }
        }
        text
    }
}

fn start_detour(host: &Membership, seed: u64) -> Result<Detour, Error> {
    Detour::start(&host.node, host.address, &host.others, seed).map_err(|error| {
        failure!(
            "the agent cannot take packets from the kernel ({error}); it needs the module nfnetlink_log, and the \
             capabilities NET_ADMIN and NET_RAW"
        )
    })
}

/// The rule that passes a copy of a packet to the detour, and removes the original. `sender` is the address
/// of the host if the packet leaves it.
fn to_detour(group: u16, sender: Option<Ipv4Addr>) -> String {
    let removal = match sender {
        None => "drop".to_owned(),
        // TCP would learn of a drop, and take the packet for unsent. So the host drops it on its arrival.
        Some(own) => format!("ip daddr set {own} meta mark set {DISCARDED} accept"),
    };
    format!("meta mark != {RETURNED} log group {group} {removal}")
}

/// The expression that selects the packets to drop.
fn selection((percent, burst): (u8, u16)) -> String {
    let (percent, burst) = (u32::from(percent.clamp(1, 100)), u32::from(burst));
    match (percent, burst) {
        (100, _) => String::new(),
        (_, 0 | 1) => format!("numgen random mod 100 < {percent} "),
        // The kernel has no memory between packets but a count.
        _ => format!(
            "numgen inc mod {} < {burst} ",
            (burst * 100).div_ceil(percent).max(burst + 1)
        ),
    }
}

/// The commands that create the table.
fn table_rules(table: &str, host: &Membership, ssh_port: u16) -> String {
    let ports = host
        .ports
        .iter()
        .filter(|port| **port != ssh_port)
        .map(u16::to_string);
    let ports = ports.collect::<Vec<_>>().join(", ");
    let mut text =
        format!("add table ip {table}\nadd set ip {table} lease {{ type inet_proto; flags timeout; }}\n");
    for (chain, hook) in [
        ("arriving", "filter hook input"),
        ("leaving", "route hook output"),
    ] {
        let _ = writeln!(
            text,
            "add chain ip {table} {chain} {{ type {hook} priority -150; policy accept; }}\n\
             add rule ip {table} {chain} meta l4proto != @lease return\n\
             add rule ip {table} {chain} th dport {ssh_port} return\n\
             add rule ip {table} {chain} th sport {ssh_port} return"
        );
    }
    let own = host.address;
    let _ = writeln!(
        text,
        "add rule ip {table} arriving ip saddr {own} ip daddr {own} meta mark {DISCARDED} drop"
    );
    for (index, address) in host.others.values().enumerate() {
        let _ = writeln!(
            text,
            "add chain ip {table} from{index}\nadd chain ip {table} to{index}\n\
             add counter ip {table} from{index}\nadd counter ip {table} to{index}\n\
             add rule ip {table} from{index} counter name from{index}\n\
             add rule ip {table} to{index} counter name to{index}"
        );
        if ports.is_empty() {
            continue;
        }
        for port in ["dport", "sport"] {
            let _ = writeln!(
                text,
                "add rule ip {table} arriving ip saddr {address} th {port} {{ {ports} }} goto from{index}\n\
                 add rule ip {table} leaving ip daddr {address} th {port} {{ {ports} }} goto to{index}"
            );
        }
    }
    text
}

/// The port of this host's SSH server, from the variable that the server sets.
fn ssh_port() -> u16 {
    let connection = std::env::var("SSH_CONNECTION").unwrap_or_default();
    let port = connection.split_ascii_whitespace().nth(3);
    port.and_then(|port| port.parse().ok()).unwrap_or(SSH_PORT)
}

/// Parses `counter m7 { packets 3 bytes 180 }`, in any number of lines.
fn parse_counters(text: &str, others: &BTreeMap<String, Ipv4Addr>) -> PacketCounts {
    let mut counts = PacketCounts::default();
    let words: Vec<&str> = text.split_ascii_whitespace().collect();
    for window in words.windows(7) {
        let ["counter", name, "{", "packets", packets, "bytes", bytes] = window else {
            continue;
        };
        let (Ok(packets), Ok(bytes)) = (packets.parse(), bytes.parse()) else {
            continue;
        };
        let number = |prefix: &str| name.strip_prefix(prefix)?.parse::<usize>().ok();
        let traffic = Traffic { packets, bytes };
        if let Some(fault) = number("m") {
            counts.faults.entry(fault as u64).or_default().matched = traffic;
        } else if let Some(fault) = number("d") {
            counts.faults.entry(fault as u64).or_default().dropped = traffic;
        } else if let Some(other) = number("from").and_then(|index| others.keys().nth(index)) {
            counts.arrived.insert(other.clone(), traffic);
        } else if let Some(other) = number("to").and_then(|index| others.keys().nth(index)) {
            counts.sent.insert(other.clone(), traffic);
        }
    }
    counts
}

/// Deletes a table. It is no error if there is none.
pub fn delete(table: &str) {
    // Declared first, so that deleting it succeeds in any case.
    let _ = nft(
        &format!("add table ip {table}\ndelete table ip {table}\n"),
        &["-f", "-"],
    );
}

/// The tables of all runs, of which none is left on a healed host.
///
/// # Errors
/// If they cannot be listed.
pub fn tables() -> Result<Vec<String>, Error> {
    let text = nft("", &["list", "tables", "ip"])?;
    let names = text
        .lines()
        .filter_map(|line| line.trim().strip_prefix("table ip "));
    Ok(names
        .filter(|name| name.starts_with(TABLE_PREFIX))
        .map(str::to_owned)
        .collect())
}

/// Runs `nft` with this input, and returns its output.
fn nft(input: &str, arguments: &[&str]) -> Result<String, Error> {
    // Shells over SSH often have no folders for administrators on their PATH.
    let path = std::env::var("PATH").unwrap_or_default() + ":/usr/sbin:/sbin";
    let output = super::run_with_input(
        Command::new("nft").args(arguments).env("PATH", path),
        input.as_bytes(),
    );
    let output = output.map_err(|error| match error.kind() {
        std::io::ErrorKind::NotFound => failure!("nft is missing; install the package nftables there"),
        _ => Error::caused_by("cannot run nft", error),
    })?;
    if output.status.success() {
        return Ok(String::from_utf8_lossy(&output.stdout).into_owned());
    }
    let error = String::from_utf8_lossy(&output.stderr);
    let line = history::text::visible(error.lines().next().unwrap_or("no reason given"), 200);
    Err(match line.contains("not permitted") {
        true => failure!(
            "the kernel lets only root change the firewall; log in as root, or end `transport` with sudo"
        ),
        false => failure!("nft: {line}"),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn host(ports: &[u16]) -> Membership {
        Membership {
            node: "n1".to_owned(),
            address: Ipv4Addr::new(10, 99, 0, 1),
            others: [("client", 9), ("n2", 2)]
                .map(|(name, last)| (name.to_owned(), Ipv4Addr::new(10, 99, 0, last)))
                .into(),
            ports: ports.to_vec(),
            service: None,
        }
    }

    #[test]
    fn only_packets_of_listed_hosts_on_listed_ports_meet_faults_and_never_those_of_ssh() {
        let rules = table_rules("t", &host(&[7000, 22]), 22);
        let gotos: Vec<&str> = rules.lines().filter(|line| line.contains("goto")).collect();
        assert_eq!(gotos.len(), 8);
        assert!(
            gotos
                .iter()
                .all(|line| line.contains("{ 7000 }") && line.contains("addr 10.99.0.")),
            "{gotos:#?}"
        );
        let position = |text: &str| rules.find(text).unwrap();
        assert!(position("arriving th dport 22 return") < position("arriving ip saddr"));
        let without_ports = table_rules("t", &host(&[22]), 22);
        assert!(!without_ports.contains("goto"), "{without_ports}");
    }

    #[test]
    fn a_loss_in_bursts_has_the_requested_share() {
        for (percent, burst, expected) in [
            (100, 1, ""),
            (20, 1, "numgen random mod 100 < 20 "),
            (20, 4, "numgen inc mod 20 < 4 "),
            (99, 20, "numgen inc mod 21 < 20 "),
        ] {
            assert_eq!(selection((percent, burst)), expected);
        }
    }

    #[test]
    fn counters_are_assigned_to_hosts_and_faults() {
        let text = "table ip t {\n\tcounter from1 {\n\t\tpackets 10 bytes 1677\n\t}\n\tcounter d5 {\n\t\tpackets 4 bytes 224\n\t}\n\
                    \tcounter to0 {\n\t\tpackets 1 bytes 40\n\t}\n\tcounter from9 {\n\t\tpackets 1 bytes 40\n\t}\n}\n";
        let counts = parse_counters(text, &host(&[]).others);
        let traffic = |packets, bytes| Traffic { packets, bytes };
        assert_eq!(counts.arrived, [("n2".to_owned(), traffic(10, 1677))].into());
        assert_eq!(counts.sent, [("client".to_owned(), traffic(1, 40))].into());
        assert_eq!(
            (counts.faults[&5].dropped, counts.faults.len()),
            (traffic(4, 224), 1)
        );
    }
}
