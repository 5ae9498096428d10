//! The rule that subscribers received events. Without events, no guarantee about events can be violated.

use crate::{Rule, table};
use checker::{Capability, Model};
use history::History;
use history::text::{count, counted};

const NAME: &str = table::EVENTS_RECEIVED;
/// Minimum number of events. Fewer events are too few to test a stream.
const EVENTS_MIN: usize = 10;

/// Counts the events of subscriptions; `None` for other models.
pub(crate) fn events_received(history: &History, model: Model) -> Option<Rule> {
    if !model.has(Capability::Subscriptions) {
        return None;
    }
    let events = history.watch_events.iter().filter(|event| event.kind.is_change());
    let events = events.count();
    let subscriptions = counted(history.subscriptions.len(), "subscription");
    let value = match events {
        0 => format!("no event reached {subscriptions}"),
        _ => format!("{} events reached {subscriptions}", count(events)),
    };
    Some(
        Rule::new(NAME, events >= EVENTS_MIN, value)
            .suspecting_system_if(events == 0 && !history.subscriptions.is_empty()),
    )
}

#[cfg(test)]
mod tests {
    use super::*;
    use checker::Model;

    #[test]
    fn a_run_with_too_few_events_fails_the_rule() {
        let history = |events: usize| {
            let mut lines = vec![r#"{"process":0,"type":"invoke","f":"watch","value":null}"#.to_owned()];
            lines.extend((0..events).map(|revision| {
                format!(
                    r#"{{"process":0,"type":"event","f":"delete","key":1,"revision":{}}}"#,
                    revision + 1
                )
            }));
            history::read_bytes(lines.join("\n").as_bytes()).unwrap()
        };
        let rule = |events| events_received(&history(events), Model::Watch).unwrap();
        assert_eq!(
            (rule(0).ok, rule(0).value.as_str()),
            (false, "no event reached 1 subscription")
        );
        assert!(rule(EVENTS_MIN).ok && !rule(EVENTS_MIN - 1).ok);
        assert_eq!(events_received(&history(0), Model::CasRegister), None);
    }
}
