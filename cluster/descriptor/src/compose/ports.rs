//! `ports` and `expose` of a service: the container ports, and the host ports that map to them.

use super::file::{Yaml, at};
use super::service::Service;
use anyhow::Result;
use std::ops::RangeInclusive;

/// Maximum number of ports to read from a service. A descriptor's limit is lower.
const PORTS_MAX: usize = 20;

/// A range of container ports that is published on the Docker host.
#[derive(Clone, Debug)]
pub struct Published {
    /// The host port that maps to the first container port.
    machine: u16,
    container: RangeInclusive<u16>,
}

impl Published {
    pub fn contains(&self, container_port: u16) -> bool {
        self.container.contains(&container_port)
    }

    /// The container port that the host port `port` maps to.
    pub fn target(&self, port: u16) -> Option<u16> {
        let place = port.checked_sub(self.machine)?;
        let target = self.container.start().checked_add(place)?;
        self.container.contains(&target).then_some(target)
    }
}

/// Adds ports, in forms such as `80`, `8080:80` and `127.0.0.1:8000-8001:80-81/tcp`.
///
/// # Errors
/// If a value is not a port.
pub fn read(service: &mut Service, yaml: &Yaml) -> Result<()> {
    for port in yaml.elements() {
        let text = port
            .text()
            .or_else(|| port.get_text("target"))
            .unwrap_or_default();
        let (text, protocol) = text.split_once('/').unwrap_or((text, "tcp"));
        if protocol != "tcp" || port.get_text("protocol") == Some("udp") {
            continue;
        }
        let mut parts = text.rsplit(':');
        let range = parts.next().unwrap_or_default();
        let (first, last) = range.split_once('-').unwrap_or((range, range));
        let (Ok(first), Ok(last)) = (first.parse::<u16>(), last.parse::<u16>()) else {
            return Err(at(port.line, format!("{text:?} is not a port")));
        };
        let published = port.get_text("published").or(parts.next()).unwrap_or_default();
        let machine = published.split('-').next().unwrap_or_default();
        if let Ok(machine) = machine.parse() {
            service.published.push(Published {
                machine,
                container: first..=last,
            });
        }
        for port in (first..=last).filter(|port| *port > 0) {
            if service.ports.len() == PORTS_MAX {
                break;
            }
            if !service.ports.contains(&port) {
                service.ports.push(port);
            }
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::super::file::parse;
    use super::*;

    #[test]
    fn host_ports_map_to_container_ports() {
        let text = "['1-65535', '127.0.0.1:8000-8002:80-82', { target: 90, published: 9000 }, '53:53/udp']";
        let mut service = Service::default();
        read(&mut service, &parse(text).unwrap()).unwrap();
        assert_eq!(service.ports.len(), PORTS_MAX);
        let target = |port: u16| {
            service
                .published
                .iter()
                .find_map(|published| published.target(port))
        };
        assert_eq!(
            [8000, 8002, 8003, 9000, 53, 1].map(target),
            [Some(80), Some(82), None, Some(90), None, None]
        );
    }
}
