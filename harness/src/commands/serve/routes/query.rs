//! The query string of a URL, and the filter for runs in it.

use results::{RunFilter, VerdictFilter};
use std::collections::HashMap;

/// The fields of a query string, in order.
pub struct Query(Vec<(String, String)>);

impl Query {
    /// Parses a query string. An invalid one has no fields.
    pub fn parse(text: &str) -> Query {
        let parsed: Result<axum::extract::Query<Vec<(String, String)>>, _> =
            axum::extract::Query::try_from_uri(&format!("/?{text}").parse().unwrap_or_default());
        Query(parsed.map(|query| query.0).unwrap_or_default())
    }

    pub fn all(&self, name: &str) -> Vec<&str> {
        let fields = self.0.iter().filter(|(field, _)| field == name);
        fields.map(|(_, value)| value.as_str()).collect()
    }

    /// A field as a number, or 0 if it is missing or not a number.
    pub fn number(&self, name: &str) -> usize {
        self.all(name)
            .first()
            .and_then(|value| value.parse().ok())
            .unwrap_or(0)
    }

    /// The filter for runs, and error messages for the fields that it ignores.
    pub fn filter(&self) -> (RunFilter, String) {
        let fields: HashMap<&str, &str> = self
            .0
            .iter()
            .map(|(name, value)| (name.as_str(), value.trim()))
            .filter(|(_, value)| !value.is_empty())
            .collect();
        let mut errors = Vec::new();
        let verdict = fields.get("verdict").and_then(|name| {
            let verdict = VerdictFilter::from_name(name);
            if verdict.is_none() {
                errors.push(format!(
                    "Unknown verdict {name}: expected {}.",
                    VerdictFilter::expected()
                ));
            }
            verdict
        });
        let seed = fields.get("seed").and_then(|digits| {
            let seed = digits.parse().ok();
            if seed.is_none() {
                errors.push(format!("Invalid seed {digits}: expected a number."));
            }
            seed
        });
        let text = |name| fields.get(name).map(|value: &&str| (*value).to_owned());
        let filter = RunFilter {
            system: text("system"),
            verdict,
            seed,
            nemesis: text("nemesis"),
        };
        (filter, errors.join(" "))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn empty_fields_are_ignored_and_invalid_ones_are_reported() {
        let (filter, errors) = Query::parse("verdict=&system=paxos&seed=&nemesis=kill").filter();
        assert_eq!(
            (filter.system.as_deref(), filter.nemesis.as_deref()),
            (Some("paxos"), Some("kill"))
        );
        assert_eq!((filter.verdict, filter.seed, errors.as_str()), (None, None, ""));
        let (filter, errors) = Query::parse("verdict=bad&seed=x").filter();
        assert_eq!(filter, RunFilter::default());
        assert!(
            errors.contains("Unknown verdict bad") && errors.contains("Invalid seed x"),
            "{errors}"
        );
        assert_eq!(Query::parse("run=a%2Fb&run=c+d").all("run"), ["a/b", "c d"]);
        assert_eq!(Query::parse("page=-3").number("page"), 0);
    }
}
