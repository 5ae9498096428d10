//! Time until elements are visible everywhere: Jepsen's *stable latency* (`set-full`).

use super::with_set_functions;
use crate::models::set::Set;
use crate::verdict::elements::Latencies;
use crate::{Model, Settings};
use history::History;

/// Statistics over all stable elements: the time from when an element became known to the invocation of the
/// last read that missed it, or 0 if no read did. `None` if there is no stable element.
pub fn stable_latencies(history: &History) -> Option<Latencies> {
    let history = with_set_functions(history);
    let is_set = Model::Set.accepts(&history);
    is_set.then(|| Set::new(&history, &Settings::default()).ok()?.stable_latencies())?
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_last_read_that_missed_an_element_determines_its_latency() {
        let lines = r#"{"process":0,"type":"invoke","f":"add","value":1,"time":0}
{"process":0,"type":"ok","f":"add","value":1,"time":10}
{"process":0,"type":"invoke","f":"add","value":2,"time":20}
{"process":0,"type":"ok","f":"add","value":2,"time":30}
{"process":0,"type":"invoke","f":"read","time":40}
{"process":0,"type":"ok","f":"read","value":[1],"time":41}
{"process":0,"type":"invoke","f":"read","time":50}
{"process":0,"type":"ok","f":"read","value":[2],"time":51}
{"process":0,"type":"invoke","f":"read","time":60}
{"process":0,"type":"ok","f":"read","value":[2,1],"time":61}
"#;
        let history = history::read_bytes(lines.as_bytes()).unwrap();
        let latencies = stable_latencies(&history).unwrap();
        // 1 was missing at 50, 40 ns after it was known; 2 at 40, 10 ns after.
        assert_eq!((latencies.median_ns, latencies.max_ns), (10, 40));
    }
}
