//! Remedies for a process in a Kubernetes pod. Its user cannot log in as root, use `sudo` or pass options to
//! a container engine, so the remedies name fields of the pod's manifest instead.

use nix::unistd::geteuid;

/// The pod in which this process runs.
#[derive(Debug, Clone, Copy)]
pub(crate) struct Pod {
    is_root: bool,
}

impl Pod {
    /// `None` outside Kubernetes. The kubelet sets the variable in every container.
    pub fn current() -> Option<Pod> {
        std::env::var_os("KUBERNETES_SERVICE_HOST").map(|_| Pod {
            is_root: geteuid().is_root(),
        })
    }

    /// How to get a capability, such as `NET_ADMIN`.
    pub fn capability_fix(self, capability: &str) -> String {
        let added = format!("`capabilities: {{add: [{capability}]}}`");
        if self.is_root {
            setting(&added)
        } else {
            // Kubernetes sets no ambient capabilities, so other users lose the added ones at the first exec.
            setting(&format!("{added} and `runAsUser: 0`"))
        }
    }
}

/// Replaces the remedy for missing namespaces or devices if this process runs in a pod. `on_node` is the
/// requirement that remains for the machine of a privileged pod.
pub(crate) fn privileged_fix_or(fix: &str, on_node: &str) -> String {
    match Pod::current() {
        Some(_) => format!(
            "{}; the Kubernetes node needs {on_node}",
            setting("`privileged: true`")
        ),
        None => fix.to_owned(),
    }
}

fn setting(fields: &str) -> String {
    format!("set {fields} in the securityContext of the pod's container (see `harness docs hosts`)")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_added_capability_also_needs_user_0() {
        let fix = |is_root| Pod { is_root }.capability_fix("NET_ADMIN");
        assert!(fix(true).starts_with("set `capabilities: {add: [NET_ADMIN]}` in the securityContext"));
        assert!(fix(false).contains("[NET_ADMIN]}` and `runAsUser: 0` in"));
    }
}
