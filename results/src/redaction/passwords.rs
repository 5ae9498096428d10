//! Finds passwords in URLs. They are redacted even without `--redact`.

use super::REDACTED;
use regex::Regex;
use std::ops::Range;
use std::sync::LazyLock;

/// A shorter password would match unrelated text, so it is redacted only inside URLs.
const LITERAL_BYTES_MIN: usize = 6;

/// The first capture group of each expression is the password.
static URLS: LazyLock<[Regex; 3]> = LazyLock::new(|| {
    [
        r#"[\w+.-]*://[^\s"/?#:]*:([^\s"/?#]+)@"#,
        // The SQL clients also accept `/`, `?` and `#` in a password.
        r#"(?:postgres(?:ql)?|mysql|mariadb)://[^\s"@:]*:([^\s"@]+)@"#,
        r#"[\w+.-]*://[^\s"]*?[?&]password=([^\s"&]*[^\s"&'])"#,
    ]
    .map(compile)
});
/// A descriptor placeholder or shell variable, such as `{settings.password}`.
static VARIABLE: LazyLock<Regex> = LazyLock::new(|| compile(r"^\$?\{[\w.]+\}$"));
static PERCENT_ENCODED_ASCII: LazyLock<Regex> = LazyLock::new(|| compile("%([0-7][0-9a-fA-F])"));

fn compile(expression: &str) -> Regex {
    Regex::new(expression).expect("the expression is valid")
}

/// Each password with its position, and the part of its URL before it.
fn find(text: &str) -> impl Iterator<Item = (regex::Match<'_>, &str)> {
    // Fast path: most strings have no URL, and a history has millions of strings.
    let expressions: &[Regex] = if text.contains("://") { &*URLS } else { &[] };
    let urls = expressions.iter().flat_map(move |url| url.captures_iter(text));
    urls.filter_map(move |url| {
        let password = url.get(1)?;
        let is_secret = password.as_str() != REDACTED && !VARIABLE.is_match(password.as_str());
        is_secret.then_some((password, &text[url.get(0)?.start()..password.start()]))
    })
}

/// The positions of the passwords. They may overlap.
pub fn ranges(text: &str) -> impl Iterator<Item = Range<usize>> {
    find(text).map(|(password, _)| password.range())
}

/// Expressions that match the passwords anywhere, with or without percent-encoding. Skips passwords that
/// repeat the scheme or the user, as in `postgres://postgres:postgres@db`.
pub fn literals(text: &str) -> impl Iterator<Item = Regex> {
    let distinctive = find(text).filter(|(password, before)| {
        password.len() >= LITERAL_BYTES_MIN && !before.contains(password.as_str())
    });
    distinctive.filter_map(|(password, _)| {
        let literal = regex::escape(password.as_str());
        // This fails only for a password that is megabytes long, which is still redacted inside its URL.
        Regex::new(&PERCENT_ENCODED_ASCII.replace_all(&literal, r"(?:${0}|\x${1})")).ok()
    })
}

#[cfg(test)]
mod tests {
    use crate::Redaction;

    #[test]
    fn the_password_of_a_url_is_hidden_by_default() {
        for (text, hidden) in [
            (
                "postgres://app:pw@{ip}:5432/db",
                "postgres://app:███@{ip}:5432/db",
            ),
            ("mysql://app:a/b?c#d@db/test", "mysql://app:███@db/test"),
            ("redis://:p@ss@db", "redis://:███@db"),
            ("nats://a:x@n1,nats://a:y@n2", "nats://a:███@n1,nats://a:███@n2"),
            (
                "'postgres://db/x?user=a&password=pw'",
                "'postgres://db/x?user=a&password=███'",
            ),
            (
                r#"{"url":"http://a:pw@db","mail":"a@b"}"#,
                r#"{"url":"http://a:███@db","mail":"a@b"}"#,
            ),
        ] {
            assert_eq!(Redaction::default().apply(text), hidden);
        }
    }

    #[test]
    fn a_url_without_a_password_is_unchanged() {
        for text in [
            "postgres://app@10.0.0.1:5432/db",
            "postgres://app:{settings.password}@{ip}/db",
            "http://db:8080/users/a@b",
            "http://db:8080 a@b",
            "docker://registry:5000/db@sha256:00",
        ] {
            assert_eq!(Redaction::default().apply(text), text);
        }
    }

    #[test]
    fn a_known_password_is_also_hidden_outside_its_url() {
        let urls = "postgres://app:s3cret%2Fword@db postgres://postgres:postgres@db http://a:id@db";
        let redaction = Redaction::default().with_passwords_in(urls);
        assert_eq!(
            redaction.apply("PASSWORD=s3cret/word postgres --id s3cret%2Fword"),
            "PASSWORD=███ postgres --id ███"
        );
    }
}
