//! Rollout strategies for upgrading a cluster to its next version.

/// The order and method of a version change. The generator draws one rollout per version change.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Rollout {
    /// One node after another, in a random order.
    Rolling,
    /// One node after another, the primary first.
    PrimaryFirst,
    /// One node after another, the primary last.
    PrimaryLast,
    /// Upgrade some nodes, roll them back, then upgrade all nodes.
    Retreat,
    /// One node after another. Each is killed during its first start with the new version.
    Killed,
    /// All nodes at once.
    AtOnce,
    /// New members with empty disks replace one node after another.
    Replace,
}

impl Rollout {
    /// Every rollout, in documentation order.
    pub const ALL: [Rollout; 7] = [
        Rollout::Rolling,
        Rollout::PrimaryFirst,
        Rollout::PrimaryLast,
        Rollout::Retreat,
        Rollout::Killed,
        Rollout::AtOnce,
        Rollout::Replace,
    ];

    /// The name, as in `--nemesis upgrade:at-once`.
    pub fn name(self) -> &'static str {
        match self {
            Rollout::Rolling => "rolling",
            Rollout::PrimaryFirst => "primary-first",
            Rollout::PrimaryLast => "primary-last",
            Rollout::Retreat => "retreat",
            Rollout::Killed => "killed",
            Rollout::AtOnce => "at-once",
            Rollout::Replace => "replace",
        }
    }

    /// A one-line description.
    pub fn summary(self) -> &'static str {
        match self {
            Rollout::Rolling => {
                "one node after another; if the primary is known, it is sometimes the first or the last"
            }
            Rollout::PrimaryFirst => "one node after another, the primary first; opt-in",
            Rollout::PrimaryLast => "one node after another, the primary last; opt-in",
            Rollout::Retreat => "upgrades some nodes, rolls them back, then upgrades all; opt-in",
            Rollout::Killed => "one node after another; SIGKILL interrupts the first start of each; opt-in",
            Rollout::AtOnce => "all nodes at the same time; opt-in",
            Rollout::Replace => "new members with empty disks replace one node after another; opt-in",
        }
    }

    /// Whether the order depends on the primary.
    pub fn names_primary(self) -> bool {
        matches!(self, Rollout::PrimaryFirst | Rollout::PrimaryLast)
    }
}
