//! `--consistency-models`: a list of Elle's model names, as for `maelstrom test`.

use super::parse_isolation;
use anyhow::{Result, anyhow};
use isolation::Level;

/// Elle's models that have no equivalent level here, each with the strongest level that it implies. Where
/// Elle forbids more, such as lost updates in `cursor-stability`, the results list the anomalies found.
/// Unlike the levels of the same names, Elle's `read-atomic` and `causal` do not order sessions.
const WEAKER: [(Level, &[&str]); 3] = [
    (
        Level::ReadCommitted,
        &[
            "cursor-stability",
            "pl-cs",
            "monotonic-view",
            "pl-2l",
            "monotonic-snapshot-read",
            "pl-msr",
            "monotonic-atomic-view",
            "consistent-view",
            "pl-2+",
            "forward-consistent-view",
            "pl-fcv",
            "update-serializable",
            "pl-3u",
            "read-atomic",
            "causal-cerone",
            "prefix",
            "parallel-snapshot-isolation",
            "rola",
        ],
    ),
    // These models require only an order that explains every response.
    (Level::Serializable, &["view-serializable", "1sr"]),
    // Models of single objects. Elle has no rule for them.
    (
        Level::ReadUncommitted,
        &[
            "linearizable",
            "sequential",
            "causal",
            "pram",
            "writes-follow-reads",
            "monotonic-reads",
            "monotonic-writes",
            "read-your-writes",
        ],
    ),
];

/// Parses a list of models, and returns the level that satisfies all of them.
pub fn parse_consistency_models(text: &str) -> Result<Level> {
    // A single name may contain spaces and commas, as for --isolation.
    if let Ok(level) = parse_isolation(text)
        && weaker(&text.trim().to_lowercase()).is_none()
    {
        return Ok(level);
    }
    let names = text.split(|c: char| c == ',' || c.is_whitespace());
    let names = names.filter(|name| !name.is_empty());
    let required: Vec<Level> = names.map(find).collect::<Result<_, _>>()?;
    let levels = Level::ALL.into_iter().filter(|level| required.contains(level));
    match isolation::strongest(&levels.collect::<Vec<_>>())[..] {
        [] => Err(anyhow!("expected a model, such as read-committed")),
        [level] => Ok(level),
        // Together, these two forbid everything that serializability forbids.
        [Level::SnapshotIsolation, Level::RepeatableRead] => Ok(Level::Serializable),
        [one, other, ..] => Err(anyhow!(
            "{one} and {other} do not include each other; run a test for each"
        )),
    }
}

fn weaker(name: &str) -> Option<Level> {
    let mut levels = WEAKER.iter().filter(|(_, names)| names.contains(&name));
    levels.next().map(|(level, _)| *level)
}

fn find(name: &str) -> Result<Level> {
    let lower = name.to_lowercase();
    let with_order = |prefix: &str| {
        let level = weaker(lower.strip_prefix(prefix)?)?;
        Level::from_name(&format!("{prefix}{level}"))
    };
    let level = weaker(&lower).or_else(|| with_order("strong-session-"));
    match level.or_else(|| with_order("strong-")) {
        Some(level) => Ok(level),
        None => parse_isolation(name),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `elle.consistency-model/all-models`.
    const ELLE: &str = "1SR PL-1 PL-2 PL-2+ PL-2.99 PL-2L PL-3 PL-3U PL-CS PL-FCV PL-MSR PL-SI PL-SS PRAM ROLA causal \
                        causal-cerone conflict-serializable consistent-view cursor-stability forward-consistent-view \
                        linearizable monotonic-atomic-view monotonic-reads monotonic-snapshot-read monotonic-view \
                        monotonic-writes parallel-snapshot-isolation prefix read-atomic read-committed read-uncommitted \
                        read-your-writes repeatable-read sequential serializable session-serializable snapshot-isolation \
                        strict-serializable strong-PL-1 strong-PL-2 strong-read-committed strong-read-uncommitted \
                        strong-serializable strong-session-PL-1 strong-session-PL-2 strong-session-read-committed \
                        strong-session-read-uncommitted strong-session-serializable strong-session-snapshot-isolation \
                        strong-snapshot-isolation update-serializable view-serializable writes-follow-reads";

    #[test]
    fn every_model_of_elle_is_known_alone_and_in_a_list() {
        for name in ELLE.split_whitespace() {
            assert!(parse_consistency_models(name).is_ok(), "{name}");
        }
        assert_eq!(parse_consistency_models(ELLE).unwrap(), Level::StrictSerializable);
    }

    #[test]
    fn a_list_requires_all_of_its_models() {
        for (models, level) in [
            ("read-uncommitted,read-committed", Level::ReadCommitted),
            ("read-atomic", Level::ReadCommitted),
            ("PL-2 , cursor-stability", Level::ReadCommitted),
            ("repeatable-read, snapshot-isolation", Level::Serializable),
            ("strong-session-consistent-view", Level::SessionReadCommitted),
        ] {
            assert_eq!(parse_consistency_models(models).unwrap(), level, "{models}");
        }
        for wrong in [
            "",
            ",",
            "read-comitted",
            "read-committed,x",
            "serializable,strong-pl-2",
        ] {
            assert!(parse_consistency_models(wrong).is_err(), "{wrong}");
        }
    }
}
