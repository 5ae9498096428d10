//! The isolation levels: their names, and which of them forbids more than another.
//!
//! A level combines the dependencies that may not form a cycle ([`Base`]) with the order in which
//! transactions must seem to have run ([`Order`]). Names are those of Elle.

/// An isolation level.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Hash)]
pub enum Level {
    /// No transaction overwrites another one halfway.
    ReadUncommitted,
    /// The same, and writes of a session keep their order.
    SessionReadUncommitted,
    /// The same, and writes keep the order of real time.
    StrongReadUncommitted,
    /// Reads return only what was committed.
    ReadCommitted,
    /// The same within a session.
    SessionReadCommitted,
    /// The same in real time.
    StrongReadCommitted,
    /// Reads see the state at one moment, and no update is lost.
    SnapshotIsolation,
    /// The same, and a session sees its own writes.
    SessionSnapshotIsolation,
    /// The same, and a snapshot is never older than the transaction.
    StrongSnapshotIsolation,
    /// Values that a transaction has read do not change until it commits.
    RepeatableRead,
    /// All results are those of running the transactions one at a time.
    Serializable,
    /// The same, in an order that respects sessions.
    SessionSerializable,
    /// The same, in an order that respects real time.
    #[default]
    StrictSerializable,
}

/// The dependencies that may not form a cycle at a level.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Base {
    Writes,
    /// The same, and reads of what was written.
    Reads,
    /// The same, and reads of what was overwritten later, unless two of these follow each other.
    Snapshots,
    /// The same without the exception.
    Everything,
}

/// The order in which transactions must seem to have run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Order {
    Any,
    Process,
    RealTime,
}

/// Names of a product, and its levels by their names there.
type ProductLevels = (&'static [&'static str], &'static [(&'static str, Level)]);

/// What products call a level, and the level that they promise by it. PostgreSQL's repeatable read
/// is snapshot isolation; that of InnoDB allows lost updates and read skew, unless
/// `innodb_snapshot_isolation` is on, as by default since MariaDB 11.6.2.
///
/// Galera detects conflicts between the writes of different nodes, not between reads and writes. So
/// Codership promises `serializable` only for transactions of the same node, and for others no more than
/// InnoDB's repeatable read.
///
/// A variable of the server that is on may follow the product. Those that are off are left out.
static PRODUCTS: [ProductLevels; 11] = [
    (
        &["postgres", "postgresql", "pg"],
        &[
            ("read-uncommitted", Level::ReadCommitted),
            ("read-committed", Level::ReadCommitted),
            ("repeatable-read", Level::SnapshotIsolation),
            ("serializable", Level::Serializable),
        ],
    ),
    (
        &["mysql", "mariadb", "innodb"],
        &[
            ("read-uncommitted", Level::ReadUncommitted),
            ("read-committed", Level::ReadCommitted),
            ("repeatable-read", Level::ReadCommitted),
            ("serializable", Level::Serializable),
        ],
    ),
    (
        &["mariadb-11.6.2", "mariadb,innodb-snapshot-isolation=on"],
        &[
            ("read-uncommitted", Level::ReadUncommitted),
            ("read-committed", Level::ReadCommitted),
            ("repeatable-read", Level::SnapshotIsolation),
            ("serializable", Level::Serializable),
        ],
    ),
    (
        &[
            "galera",
            "mariadb,wsrep-on=on",
            "mariadb,wsrep-on=on,innodb-snapshot-isolation=on",
        ],
        &[
            ("read-uncommitted", Level::ReadUncommitted),
            ("read-committed", Level::ReadCommitted),
            ("repeatable-read", Level::ReadCommitted),
            ("serializable", Level::ReadCommitted),
        ],
    ),
    (
        &["oracle"],
        &[
            ("read-committed", Level::ReadCommitted),
            ("serializable", Level::SnapshotIsolation),
        ],
    ),
    (
        &["sqlserver", "mssql"],
        &[
            ("read-uncommitted", Level::ReadUncommitted),
            ("read-committed", Level::ReadCommitted),
            ("repeatable-read", Level::RepeatableRead),
            ("snapshot", Level::SnapshotIsolation),
            ("serializable", Level::Serializable),
        ],
    ),
    (
        &["cockroachdb", "cockroach"],
        &[
            ("read-committed", Level::ReadCommitted),
            ("serializable", Level::Serializable),
        ],
    ),
    (&["sqlite"], &[("serializable", Level::Serializable)]),
    (&["etcd"], &[("serializable", Level::StrictSerializable)]),
    (&["spanner"], &[("serializable", Level::StrictSerializable)]),
    (&["foundationdb"], &[("serializable", Level::StrictSerializable)]),
];

impl Level {
    /// All levels. A level that forbids more comes later.
    pub const ALL: [Level; 13] = [
        Level::ReadUncommitted,
        Level::SessionReadUncommitted,
        Level::StrongReadUncommitted,
        Level::ReadCommitted,
        Level::SessionReadCommitted,
        Level::StrongReadCommitted,
        Level::SnapshotIsolation,
        Level::SessionSnapshotIsolation,
        Level::StrongSnapshotIsolation,
        Level::RepeatableRead,
        Level::Serializable,
        Level::SessionSerializable,
        Level::StrictSerializable,
    ];

    /// Name of the level, as in Elle.
    pub fn name(self) -> &'static str {
        self.names()[0]
    }

    /// The name in Elle, followed by others.
    fn names(self) -> &'static [&'static str] {
        match self {
            Level::ReadUncommitted => &["read-uncommitted", "ru", "pl-1"],
            Level::SessionReadUncommitted => &["strong-session-read-uncommitted", "strong-session-pl-1"],
            Level::StrongReadUncommitted => &["strong-read-uncommitted", "strong-pl-1"],
            Level::ReadCommitted => &["read-committed", "rc", "pl-2"],
            Level::SessionReadCommitted => &["strong-session-read-committed", "strong-session-pl-2"],
            Level::StrongReadCommitted => &["strong-read-committed", "strong-pl-2"],
            Level::SnapshotIsolation => &["snapshot-isolation", "si", "snapshot", "pl-si"],
            Level::SessionSnapshotIsolation => &["strong-session-snapshot-isolation", "strong-session-si"],
            Level::StrongSnapshotIsolation => &["strong-snapshot-isolation", "strong-si"],
            Level::RepeatableRead => &["repeatable-read", "rr", "pl-2.99"],
            Level::Serializable => &["serializable", "ser", "pl-3", "conflict-serializable"],
            Level::SessionSerializable => &["strong-session-serializable", "session-serializable"],
            Level::StrictSerializable => &["strict-serializable", "strong-serializable", "strict", "pl-ss"],
        }
    }

    /// Names that products have for levels: `postgres:repeatable-read`, with the level that each
    /// stands for.
    pub fn product_names() -> impl Iterator<Item = (String, Level)> {
        PRODUCTS.iter().flat_map(|(products, levels)| {
            let names = levels.iter();
            names.map(move |(name, level)| (format!("{}:{name}", products[0]), *level))
        })
    }

    /// Finds a level by its name, a short name, or that of a product: `serializable`, `si`,
    /// `postgres:repeatable-read`, `mariadb,wsrep_on=ON:serializable`. Case, spaces and underscores make
    /// no difference.
    pub fn from_name(name: &str) -> Option<Level> {
        let name = name.trim().to_lowercase().replace([' ', '_'], "-");
        if let Some((product, name)) = name.split_once(':') {
            let parts = product.split(',').filter(|part| !part.ends_with("=off"));
            let product = parts.collect::<Vec<_>>().join(",");
            let (_, levels) = PRODUCTS
                .iter()
                .find(|(products, _)| products.contains(&product.as_str()))?;
            return levels
                .iter()
                .find(|(known, _)| *known == name)
                .map(|(_, level)| *level);
        }
        let has_name = |level: &Level| level.names().contains(&name.as_str());
        Level::ALL.into_iter().find(has_name)
    }

    /// Whether a transaction sees everything that had been committed before it began.
    pub fn respects_real_time(self) -> bool {
        self.order() == Order::RealTime
    }

    fn definition(self) -> (Base, Order) {
        match self {
            Level::ReadUncommitted => (Base::Writes, Order::Any),
            Level::SessionReadUncommitted => (Base::Writes, Order::Process),
            Level::StrongReadUncommitted => (Base::Writes, Order::RealTime),
            Level::ReadCommitted => (Base::Reads, Order::Any),
            Level::SessionReadCommitted => (Base::Reads, Order::Process),
            Level::StrongReadCommitted => (Base::Reads, Order::RealTime),
            Level::SnapshotIsolation => (Base::Snapshots, Order::Any),
            Level::SessionSnapshotIsolation => (Base::Snapshots, Order::Process),
            Level::StrongSnapshotIsolation => (Base::Snapshots, Order::RealTime),
            Level::RepeatableRead | Level::Serializable => (Base::Everything, Order::Any),
            Level::SessionSerializable => (Base::Everything, Order::Process),
            Level::StrictSerializable => (Base::Everything, Order::RealTime),
        }
    }

    pub(crate) fn base(self) -> Base {
        self.definition().0
    }

    pub(crate) fn order(self) -> Order {
        self.definition().1
    }

    /// Whether every history that satisfies this level also satisfies `other`.
    ///
    /// Snapshot isolation and repeatable read do not imply each other: one allows write skew, the
    /// other reads that differ from the transaction's own writes.
    pub fn implies(self, other: Level) -> bool {
        let implies_base = match (self, other) {
            (Level::RepeatableRead, _) => matches!(
                other,
                Level::RepeatableRead | Level::ReadCommitted | Level::ReadUncommitted
            ),
            (_, Level::RepeatableRead) => self.base() == Base::Everything,
            _ => true,
        };
        implies_base && self.forbids_cycles_of(other)
    }

    /// Whether this level forbids every cycle of dependencies that `other` forbids.
    pub(crate) fn forbids_cycles_of(self, other: Level) -> bool {
        self.base() as u8 >= other.base() as u8 && self.order() >= other.order()
    }
}

impl std::fmt::Display for Level {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.name())
    }
}

/// The levels that forbid least among `levels`: each other one implies one of them.
pub fn weakest(levels: &[Level]) -> Vec<Level> {
    let is_weakest = |level: &Level| {
        let mut others = levels.iter().filter(|other| *other != level);
        !others.any(|other| level.implies(*other))
    };
    levels.iter().copied().filter(is_weakest).collect()
}

/// The levels that forbid most among `levels`: each other one is implied by one of them.
pub fn strongest(levels: &[Level]) -> Vec<Level> {
    let is_strongest = |level: &Level| {
        let mut others = levels.iter().filter(|other| *other != level);
        !others.any(|other| other.implies(*level))
    };
    levels.iter().copied().filter(is_strongest).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_level_is_found_by_all_its_names() {
        for (index, level) in Level::ALL.into_iter().enumerate() {
            assert_eq!(level as usize, index);
            for name in level.names() {
                assert_eq!(Level::from_name(name), Some(level), "{name}");
            }
        }
        assert_eq!(Level::from_name("Repeatable Read"), Some(Level::RepeatableRead));
        assert_eq!(Level::from_name("linearizable"), None);
    }

    #[test]
    fn products_mean_what_they_promise() {
        for (name, level) in Level::product_names() {
            assert_eq!(Level::from_name(&name), Some(level), "{name}");
        }
        let repeatable_read = |product: &str| Level::from_name(&format!("{product}:repeatable-read"));
        assert_eq!(repeatable_read("pg"), Some(Level::SnapshotIsolation));
        assert_eq!(repeatable_read("mysql"), Some(Level::ReadCommitted));
        assert_eq!(repeatable_read("oracle"), None, "Oracle has no such level");
        let snapshots = Some(Level::SnapshotIsolation);
        let variables = "mariadb,wsrep_on=OFF,innodb_snapshot_isolation";
        assert_eq!(repeatable_read(&format!("{variables}=ON")), snapshots);
        assert_eq!(
            repeatable_read(&format!("{variables}=OFF")),
            repeatable_read("mariadb")
        );
        assert_eq!(repeatable_read(&format!("{variables}=maybe")), None);
        let of_cluster = Level::from_name("mariadb,wsrep_on=ON,innodb_snapshot_isolation=ON:serializable");
        assert_eq!(
            of_cluster,
            Some(Level::ReadCommitted),
            "read sets are not replicated"
        );
    }

    #[test]
    fn strict_serializability_implies_every_level_and_read_uncommitted_none() {
        for level in Level::ALL {
            assert!(Level::StrictSerializable.implies(level) && level.implies(Level::ReadUncommitted));
        }
        assert!(!Level::RepeatableRead.implies(Level::SnapshotIsolation));
        assert!(!Level::SnapshotIsolation.implies(Level::RepeatableRead));
        assert!(!Level::StrongSnapshotIsolation.implies(Level::RepeatableRead));
        assert!(Level::SessionSerializable.implies(Level::RepeatableRead));
        assert!(!Level::Serializable.implies(Level::SessionReadUncommitted));
    }

    #[test]
    fn of_comparable_levels_only_the_extreme_ones_are_named() {
        let broken = [
            Level::SnapshotIsolation,
            Level::StrongSnapshotIsolation,
            Level::RepeatableRead,
            Level::Serializable,
        ];
        assert_eq!(
            weakest(&broken),
            [Level::SnapshotIsolation, Level::RepeatableRead]
        );
        assert_eq!(
            strongest(&Level::ALL[..4]),
            [Level::StrongReadUncommitted, Level::ReadCommitted]
        );
    }
}
