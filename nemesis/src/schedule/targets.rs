//! Fault kinds that are restricted to some nodes: `--nemesis kill@acceptor`.

use super::{Request, Schedule};
use crate::{Error, Package};

impl Schedule {
    /// Generates a schedule in which each kind in `targets` hits only the nodes listed for it, as if they
    /// were the whole cluster.
    ///
    /// # Errors
    /// Any error from `generate`.
    pub fn generate_for(
        request: &Request<'_>,
        targets: &[(&str, Vec<String>)],
        generate: fn(&Request<'_>) -> Result<Schedule, Error>,
    ) -> Result<Schedule, Error> {
        let part = |request: &Request<'_>, has_kind: &dyn Fn(&str) -> bool| {
            // Always keep `disk`, because it turns kills into power failures on any node.
            let is_needed = |package: &&Package| has_kind(package.kind()) || package.kind() == "disk";
            let packages: Vec<Package> = request.packages.iter().filter(is_needed).cloned().collect();
            let mut faults = generate(&Request {
                packages: &packages,
                ..request.clone()
            })?
            .faults;
            faults.retain(|planned| has_kind(planned.fault.kind()));
            Ok::<_, Error>(faults)
        };
        let mut faults = part(request, &|kind| targets.iter().all(|(other, _)| *other != kind))?;
        for (target, nodes) in targets {
            let of_role = Request {
                nodes,
                failover: None,
                ..request.clone()
            };
            faults.extend(part(&of_role, &|kind| kind == *target)?);
        }
        Ok(Schedule::numbered(request.seed, faults))
    }
}
