//! MySQL errors that count as definite failures unless the descriptor overrides them: the transaction had no
//! effect and never will.
//!
//! Most errors share the SQLSTATE HY000, so they are classified by error number. The client rolls back the
//! transaction after any error, so it does not matter that a lock wait timeout undoes only the last
//! statement.
//!
//! Galera replicates and certifies a transaction at commit, and all nodes decide a conflict (1213) the same
//! way. Error 1180, "got error during COMMIT", is indefinite: one cause is that the node lost the cluster
//! while the transaction was in flight. Error 3101 (40000) is also indefinite: a MySQL Group Replication
//! member that loses the majority rolls back the transactions that await certification, but the other members
//! may commit them. Shutdowns (1053), interrupted statements (1317, 1927) and lost connections (class 08) are
//! indefinite too.

/// Definite failures, by error number, because the SQLSTATE is usually too general.
const NUMBERS: [u16; 9] = [
    1020, // the record has changed since the transaction read it
    1047, // WSREP has not yet prepared the node: it is not part of the cluster
    1205, // lock wait timeout, or a Galera read that waited too long for the cluster
    1206, // too many locks
    1213, // deadlock, or a conflict in the cluster
    1290, // prevented by a server option, such as --read-only
    1364, // a column has no default value
    1366, // a value does not fit its column
    1836, // InnoDB is in read-only mode
];

/// SQLSTATE codes and classes that only occur before a commit.
const CLASSES: [&str; 9] = [
    "0A",    // feature not supported
    "21",    // wrong number of columns or rows
    "22",    // invalid data
    "23",    // constraint violation
    "25",    // wrong state of the transaction, such as read-only
    "28",    // invalid authorization
    "3D",    // no database selected
    "40001", // deadlock
    "42",    // syntax error, no such table, insufficient privilege
];

/// Whether a transaction that ended with this error had no effect and never will have one.
pub(crate) fn is_certain_failure(number: u16, sqlstate: &str) -> bool {
    NUMBERS.contains(&number) || CLASSES.iter().any(|class| sqlstate.starts_with(class))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_errors_from_before_a_commit_are_certain_failures() {
        for (number, sqlstate) in [
            (1213, "40001"),
            (1205, "HY000"),
            (1062, "23000"),
            (1047, "08S01"),
            (1146, "42S02"),
            (1264, "22003"),
        ] {
            assert!(is_certain_failure(number, sqlstate), "{number}");
        }
        for (number, sqlstate) in [
            (1180, "HY000"),
            (1053, "08S01"),
            (1317, "70100"),
            (1105, "HY000"),
            (3100, "HY000"),
            (3101, "40000"),
        ] {
            assert!(!is_certain_failure(number, sqlstate), "{number}");
        }
    }
}
