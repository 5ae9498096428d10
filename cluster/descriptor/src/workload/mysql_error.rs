//! MySQL errors that are certain failures unless a descriptor says otherwise: the transaction had no
//! effect, and never will have one.
//!
//! Most errors share the SQLSTATE HY000, so their numbers matter. The client rolls a transaction back
//! after any error. For this reason, it makes no difference that a lock wait timeout only undoes the
//! last statement.
//!
//! Galera replicates and certifies a transaction when it commits. A conflict (1213) is decided there,
//! equally on all nodes. Not certain is 1180, "got error during COMMIT": its causes include a node
//! that lost the cluster while the transaction was on its way. The same holds for 3101 (40000): a member
//! of MySQL's Group Replication that loses the majority rolls back the transactions that await their
//! certification, but the others may commit them. Further errors that are not certain: shutdowns (1053),
//! interrupted statements (1317, 1927) and lost connections (class 08).

/// Errors with a general SQLSTATE.
const NUMBERS: [u16; 9] = [
    1020, // the record has changed since the transaction read it
    1047, // WSREP has not yet prepared the node: it is not part of the cluster
    1205, // lock wait timeout, or a read of Galera that waited too long for the cluster
    1206, // too many locks
    1213, // deadlock, or a conflict in the cluster
    1290, // not allowed with an option of the server, such as --read-only
    1364, // a column has no default value
    1366, // a value does not fit its column
    1836, // InnoDB only reads
];

/// Codes and classes of SQLSTATE that only errors from before a commit have.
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
