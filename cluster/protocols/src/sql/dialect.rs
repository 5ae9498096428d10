//! The differences between PostgreSQL and MySQL that affect the SQL that the harness generates.

/// The SQL dialect and wire protocol of a server.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Dialect {
    /// PostgreSQL, and compatible servers such as CockroachDB.
    #[default]
    Postgres,
    /// MySQL, and compatible servers such as MariaDB.
    MySql,
}

impl Dialect {
    /// Quotes text as an SQL literal. As with a bound parameter, the server infers the type from the context.
    pub fn quote(self, text: &str) -> String {
        // On both servers, a setting determines whether a backslash is special in a plain literal.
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
    fn quoting_prevents_sql_injection() {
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
