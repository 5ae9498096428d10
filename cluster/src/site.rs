//! The one place that chooses the machines and the network backend of a run.
//!
//! A [`Placement`] is the choice as plain data, for plans. A [`Site`] is the same choice with its connections.

use crate::capabilities::Capabilities;
use crate::clock::{self, ClockScope};
use crate::error::{Context, Error, Missing, failure};
use crate::hosts::{AbilityKind, HostList, HostRules, Hosts};
use crate::machine::container::Container;
use crate::machine::local::{Local, LocalCapabilities, Unsandboxed};
use crate::machine::remote::Remote;
use crate::machine::remote::capabilities::{AttachedService, RemoteCapabilities, check_descriptor};
use crate::machine::{Machine, MachineSpec, Sandboxed};
use crate::network::{Addressing, Backend, Network};
use crate::process::reaper;
use crate::sandbox::Ids;
use crate::threads::run_blocking;
use descriptor::{NodeInfo, NodeRecipe, System, all_ports};
use std::path::Path;
use std::sync::Arc;
use std::time::Duration;

/// Where the nodes of a run will be.
#[derive(Debug, Clone)]
pub enum Placement {
    /// On this machine, connected by a backend other than [`Backend::Hosts`].
    Local(Backend),
    /// Each node on a different remote host.
    Hosts(HostList),
}

impl Placement {
    /// The network between the nodes.
    pub fn backend(&self) -> Backend {
        match self {
            Placement::Local(backend) => *backend,
            Placement::Hosts(_) => Backend::Hosts,
        }
    }

    /// The limits of the machines that are known without connecting, if any. [`Site::probe`] finds the
    /// remaining limits.
    pub fn known_limits(&self) -> Option<&'static dyn Capabilities> {
        match self {
            Placement::Hosts(list) if list.has_service() => Some(&AttachedService),
            _ => None,
        }
    }

    /// Checks that the nodes of a system can run with this placement and these names, and returns their
    /// layout.
    ///
    /// # Errors
    /// Says what to change in the descriptor or the options.
    pub fn check(&self, system: &System, nodes: &[String]) -> Result<Vec<NodeInfo>, Error> {
        let layout = system
            .layout(nodes)
            .map_err(|reason| failure!("{}: {reason}", system.name))?;
        if system.node.is_on_localhost && self.backend() == Backend::Hosts {
            return Err(failure!(
                "`localhost = true` needs all nodes on this machine; omit --hosts"
            ));
        }
        (self.backend().info().check)(nodes, &all_ports(&layout))?;
        let is_attached = matches!(self, Placement::Hosts(list) if list.has_service());
        crate::access::check(system, is_attached)?;
        if let Placement::Hosts(_) = self {
            system.node.all().try_for_each(check_descriptor)?;
        }
        Ok(layout)
    }

    /// The addresses of the proxy network. They are translated where the machine allows a tracer. Other networks have real addresses.
    ///
    /// # Errors
    /// If the system needs translated addresses, and cannot have them.
    pub fn addressing(
        &self,
        system: &System,
        layout: &[NodeInfo],
        uses_udp: bool,
    ) -> Result<Addressing, Error> {
        let need = Placement::need_for_translation(system, layout, uses_udp);
        if self.backend() != Backend::Proxy {
            return Ok(Addressing::Real);
        }
        let tracer = if crate::procfs::has_own_numbers() {
            crate::probe::tracer().ok
        } else {
            Err(Missing::new(
                "/proc belongs to another PID namespace",
                "mount a new /proc",
            ))
        };
        match (tracer, need) {
            (Ok(_), _) if system.node.is_on_localhost => Ok(Addressing::Localhost),
            (Ok(_), _) => Ok(Addressing::Translated),
            (Err(_), None) => Ok(Addressing::Real),
            (Err(missing), Some(need)) => Err(failure!(
                "{need} needs --network switch or a tracer, but {missing}; see `harness doctor`"
            )),
        }
    }

    /// The part of a descriptor that rules out real addresses on the proxy network.
    pub fn need_for_translation(
        system: &System,
        layout: &[NodeInfo],
        uses_udp: bool,
    ) -> Option<&'static str> {
        let needs = [
            (system.node.is_on_localhost, "`localhost = true`"),
            (uses_udp, "`transport = \"udp\"`"),
            (
                all_ports(layout).is_empty(),
                "a descriptor without a list such as [node] ports = [7000, 7001]",
            ),
        ];
        needs
            .into_iter()
            .find_map(|(applies, need)| applies.then_some(need))
    }

    /// Whether the commands of the nodes name programs that are installed on this machine.
    pub fn runs_installed_programs(&self, recipe: &NodeRecipe) -> bool {
        matches!(self, Placement::Local(_)) && recipe.image.is_none()
    }

    /// Prepares the site: starts the reaper unless the nodes run in the sandbox, and connects to remote
    /// hosts. The arguments are as for [`Hosts::connect`].
    ///
    /// # Errors
    /// If a thread already exists, or a host is unusable.
    pub fn open(
        &self,
        nodes: &[String],
        ports: &[u16],
        program: &Path,
        has_devices: bool,
    ) -> Result<Site, Error> {
        match self {
            Placement::Local(backend) => {
                if !backend.info().needs_sandbox {
                    reaper::start().context("cannot start the reaper")?;
                }
                Ok(Site::Local(*backend))
            }
            Placement::Hosts(list) => Ok(Site::Hosts(Arc::new(Hosts::connect(
                list,
                nodes,
                ports,
                program,
                has_devices,
            )?))),
        }
    }

    /// The site, if it can be probed without opening it.
    pub fn unopened_site(&self) -> Option<Site> {
        match self {
            Placement::Local(backend) => Some(Site::Local(*backend)),
            Placement::Hosts(_) => None,
        }
    }
}

/// Where the nodes of a run are.
#[derive(Debug, Clone)]
pub enum Site {
    /// As [`Placement::Local`].
    Local(Backend),
    /// Other machines, with an agent on each.
    Hosts(Arc<Hosts>),
}

/// Creates the machine of a node.
pub(crate) type MachineFactory<'a> =
    Box<dyn Fn(&MachineSpec<'_>, &Network) -> Result<Box<dyn Machine>, Error> + 'a>;

impl Site {
    /// The network between the nodes.
    pub fn backend(&self) -> Backend {
        match self {
            Site::Local(backend) => *backend,
            Site::Hosts(_) => Backend::Hosts,
        }
    }

    /// The user IDs for the sandbox, or `None` if the nodes run without it. An image that starts as root gets
    /// subordinate IDs, because its programs may change to other users.
    pub fn sandbox_ids(&self, recipe: &NodeRecipe) -> Option<Ids> {
        let mut images = recipe.all().filter_map(|recipe| recipe.image.as_ref());
        let ids = if images.any(|image| image.user.user == 0) {
            Ids::Subordinate
        } else {
            Ids::Own
        };
        self.backend().info().needs_sandbox.then_some(ids)
    }

    /// Probes the capabilities of the machines. Local probes are lazy, so query the result before entering the sandbox.
    ///
    /// # Errors
    /// If the nodes cannot run there at all.
    pub fn probe(&self) -> Result<Box<dyn Capabilities>, Error> {
        Ok(match self {
            Site::Local(_) => Box::new(LocalCapabilities::default()),
            Site::Hosts(hosts) => {
                let capabilities = RemoteCapabilities::examine(hosts)?;
                if let Some(reason) = capabilities.lacks(AbilityKind::Node) {
                    return Err(failure!("cannot test the services of the hosts: {reason}"));
                }
                Box::new(capabilities)
            }
        })
    }

    /// Checks that machines with these devices can be created, and returns a factory for them.
    pub(crate) fn machines(
        &self,
        recipe: &NodeRecipe,
        has_disks: bool,
        clocks: Option<ClockScope>,
    ) -> Result<MachineFactory<'_>, Error> {
        if let Site::Hosts(hosts) = self {
            recipe.all().try_for_each(check_descriptor)?;
            return Ok(Box::new(move |spec, _| {
                let host = hosts.connection(spec.node).expect("every node has a host");
                Ok(Box::new(Remote::new(spec, host, clocks)))
            }));
        }
        if !self.backend().info().needs_sandbox {
            let features = [
                ("container images", recipe.all().any(|it| it.image.is_some())),
                ("adjustable clocks", clocks.is_some()),
                ("disks that can fail", has_disks),
            ];
            if let Some((feature, _)) = features.into_iter().find(|(_, is_needed)| *is_needed) {
                return Err(failure!(
                    "{feature} need the sandbox; use --network switch, or do without them"
                ));
            }
            reaper::require()?;
            return Ok(Box::new(|spec, network| {
                Ok(Box::new(Unsandboxed::new(spec, network)?))
            }));
        }
        let prepare = |scope| clock::prepare().map(|redirection| (Arc::new(redirection), scope));
        let clocks = clocks.map(prepare).transpose().map_err(clock::unavailable)?;
        Ok(Box::new(move |spec, network| {
            let sandboxed = Sandboxed {
                network: network
                    .shared_namespace(spec.node)
                    .expect("the sandbox has network namespaces"),
                clocks: clocks.clone(),
            };
            Ok(match spec.recipe.image {
                Some(_) => Box::new(Container::new(spec, sandboxed)?),
                None => Box::new(Local::new(spec, sandboxed)?),
            })
        }))
    }

    pub(crate) fn start_network(
        &self,
        system: &System,
        layout: &[NodeInfo],
        addressing: Addressing,
        seed: u64,
    ) -> Result<Network, Error> {
        let nodes: &[String] = &layout.iter().map(|node| node.name.clone()).collect::<Vec<_>>();
        let ports: Vec<Vec<u16>> = layout.iter().map(|node| node.ports.clone()).collect();
        match self {
            Site::Local(Backend::Switch) if system.node.is_on_localhost => {
                Network::start_on_localhost(nodes, &ports, seed)
            }
            Site::Local(Backend::Switch) => Network::start(nodes, seed),
            Site::Local(Backend::Proxy) => Network::start_proxies(nodes, &ports, addressing, seed),
            Site::Local(Backend::Messages) => Network::start_messages(nodes, seed),
            Site::Local(Backend::Hosts) => Err(failure!("the network between hosts needs Site::Hosts")),
            Site::Hosts(hosts) => Network::new(nodes, seed, |names, counters| {
                Ok(HostRules::new(
                    Arc::clone(hosts),
                    Arc::clone(names),
                    seed,
                    counters,
                ))
            }),
        }
    }

    fn hosts(&self) -> Option<&Arc<Hosts>> {
        match self {
            Site::Local(_) => None,
            Site::Hosts(hosts) => Some(hosts),
        }
    }

    /// The largest error of the nodes' timestamps on the run's clock. `None` if they use that clock.
    pub fn clock_error(&self) -> Option<Duration> {
        self.hosts().map(|hosts| hosts.clock_error_max())
    }

    /// Checks that no connection to a host is lost, which would make the verdict unreliable.
    ///
    /// # Errors
    /// Names the lost connection and the reason.
    pub fn check_connections(&self) -> Result<(), Error> {
        match self.hosts().and_then(|hosts| hosts.lost_now()) {
            Some(reason) => Err(failure!("{reason}; the host undoes all faults by itself")),
            None => Ok(()),
        }
    }

    /// Waits until the connection to a host is lost, possibly forever, and then lets all other hosts undo
    /// their faults.
    pub async fn wait_for_loss(&self) {
        let Some(hosts) = self.hosts() else {
            return std::future::pending().await;
        };
        hosts.lost().await;
        hosts.close();
    }

    /// Undoes all effects of the run on the machines. Returns the nodes that may not be fully cleaned up,
    /// each with a description.
    pub async fn leave(&self) -> Vec<(String, String)> {
        let Some(hosts) = self.hosts().cloned() else {
            return Vec::new();
        };
        let healed = run_blocking(move || hosts.leave()).await.into_iter();
        let left = healed.filter_map(|(node, healed)| match healed {
            Ok(healed) if healed.left.is_empty() => None,
            Ok(healed) => Some((node, healed.left.join("; "))),
            // The agent undoes everything when its connection ends.
            Err(error) => Some((node, error.to_string())),
        });
        left.collect()
    }
}
