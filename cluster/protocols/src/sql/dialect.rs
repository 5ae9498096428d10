//! The differences between the SQL of PostgreSQL and that of MySQL, as far as the harness writes SQL
//! itself.

/// The SQL and the protocol of a server.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Dialect {
    /// PostgreSQL, and others with its protocol, such as CockroachDB.
    #[default]
    Postgres,
    /// MySQL, and others with its protocol, such as MariaDB.
    MySql,
}

impl Dialect {
    /// Quotes a text as an SQL literal. Its type is that of its context, as for a bound parameter.
    pub fn quote(self, text: &str) -> String {
        // Whether a backslash is special in a plain literal depends on a setting of either server.
        match self {
            _ if !text.contains('\\') => format!("'{}'", text.replace('\'', "''")),
            Dialect::Postgres => format!(" E'{}'", text.replace('\'', "''").replace('\\', "\\\\")),
            Dialect::MySql => {
                let hexadecimal: String = text.bytes().map(|byte| format!("{byte:02x}")).collect();
                format!(" _utf8mb4 X'{hexadecimal}'")
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_literal_cannot_be_left() {
        for (text, postgres, mysql) in [
            ("17", "'17'", "'17'"),
            ("it's", "'it''s'", "'it''s'"),
            (
                "'; DROP TABLE t; --",
                "'''; DROP TABLE t; --'",
                "'''; DROP TABLE t; --'",
            ),
            (
                r"\'; DROP TABLE t; --",
                r" E'\\''; DROP TABLE t; --'",
                " _utf8mb4 X'5c273b2044524f50205441424c4520743b202d2d'",
            ),
        ] {
            assert_eq!(Dialect::Postgres.quote(text), postgres);
            assert_eq!(Dialect::MySql.quote(text), mysql);
        }
    }
}
