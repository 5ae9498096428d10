//! The rule that every confirmed message came out of its queue.
//!
//! A dequeue with an unknown outcome may have taken a missing message, so the history can be legal. But the
//! queue may equally have lost the message, and the history cannot distinguish the two cases. Only an
//! at-most-once queue may lose a message together with the response to its dequeue.

use crate::{Failure, Rule, recorded, table};
use checker::Analysis;
use history::History;
use history::text::counted;

pub(crate) const NAME: &str = table::ELEMENTS_ACCOUNTED_FOR;

/// Checks that no element is missing. `None` for models without removal.
pub(crate) fn accounted_for(history: &History, analysis: &Analysis) -> Option<Rule> {
    let (message, _) = analysis.model.removal_nouns()?;
    let summary = analysis.census.as_ref()?;
    let missing = missing(analysis);
    let may_lose = history.promises.at_most_once == Some(true) && summary.lost.count == 0;
    if let (Some(missing), false) = (&missing, may_lose) {
        return Some(Rule::of_system(Failure::Suspected, NAME, false, missing.clone()));
    }
    // A run drains its queues at the end. Other histories may stop with elements still queued.
    let was_drained = recorded::final_ops_ns(history).is_some();
    match summary.never_read.count {
        unread if unread > 0 && was_drained => {
            let confirmed = counted(unread, &format!("confirmed {message}"));
            let value = format!("{confirmed} never came out, and their queues were never seen to be empty");
            Some(Rule::of_system(Failure::Suspected, NAME, false, value))
        }
        _ => Some(Rule::new(
            NAME,
            true,
            missing.unwrap_or_else(|| format!("no confirmed {message} is missing")),
        )),
    }
}

/// Describes the missing elements, and the operations that may have taken some of them: `3 confirmed messages
/// never came out; 2 dequeues of unknown outcome may have taken two of them`. `None` if no element is
/// missing.
pub fn missing(analysis: &Analysis) -> Option<String> {
    let (message, dequeue) = analysis.model.removal_nouns()?;
    let summary = analysis.census.as_ref()?;
    let missing = summary.lost.count + summary.unaccounted.count;
    if missing == 0 {
        return None;
    }
    let confirmed = counted(missing, &format!("confirmed {message}"));
    let unknown = summary.unknown_removals;
    let taken = match unknown.min(missing) {
        0 => return Some(format!("{confirmed} never came out")),
        _ if missing == 1 => "it".to_owned(),
        taken if taken == missing => "them".to_owned(),
        taken => format!("{} of them", number_word(taken)),
    };
    let dequeues = counted(unknown, dequeue);
    Some(format!(
        "{confirmed} never came out; {dequeues} of unknown outcome may have taken {taken}"
    ))
}

/// Spells out small numbers, so that readers do not mistake a count for the value of a message.
fn number_word(number: usize) -> String {
    const WORDS: [&str; 10] = [
        "none", "one", "two", "three", "four", "five", "six", "seven", "eight", "nine",
    ];
    let word = WORDS.get(number).map(|word| (*word).to_owned());
    word.unwrap_or_else(|| history::text::count(number))
}

#[cfg(test)]
mod tests {
    use super::*;
    use checker::Model;

    /// Checks a sequential queue history, given as one `f value type` line per operation.
    fn analysis(script: &str) -> (History, Analysis) {
        let history = history(script);
        let analysis = checker::check(&history, Model::Queue).unwrap();
        (history, analysis)
    }

    fn history(script: &str) -> History {
        let event = |(process, line): (usize, &str)| {
            let [f, value, kind] = line.split(' ').collect::<Vec<_>>()[..] else {
                panic!("{line}")
            };
            let input = if f == "enqueue" { value } else { "null" };
            let event = |kind: &str, value: &str| {
                format!(r#"{{"process":{process},"type":"{kind}","f":"{f}","value":{value}}}"#)
            };
            [event("invoke", input), event(kind, value)].join("\n")
        };
        let lines: Vec<String> = script.lines().enumerate().map(event).collect();
        history::read_bytes(lines.join("\n").as_bytes()).unwrap()
    }

    #[test]
    fn a_message_that_may_be_lost_or_taken_is_counted() {
        let script = "enqueue 1 ok\nenqueue 2 ok\nenqueue 3 ok\ndequeue null info";
        let end = "dequeue 3 ok\ndequeue null ok";
        let (history, taken) = analysis(&format!("{script}\ndequeue null info\n{end}"));
        assert_eq!(taken.verdict, checker::Verdict::Valid);
        assert_eq!(
            missing(&taken).unwrap(),
            "2 confirmed messages never came out; 2 dequeues of unknown outcome may have taken them"
        );
        assert!(!accounted_for(&history, &taken).unwrap().ok);
        let (_, lost) = analysis(&format!("{script}\n{end}"));
        assert_eq!(lost.verdict, checker::Verdict::Invalid);
        assert_eq!(
            missing(&lost).unwrap(),
            "2 confirmed messages never came out; 1 dequeue of unknown outcome may have taken one of them"
        );
    }

    #[test]
    fn messages_that_are_still_in_the_queue_are_not_missing() {
        let (history, rest) = analysis("enqueue 1 ok\nenqueue 2 ok\ndequeue 1 ok\ndequeue null info");
        assert_eq!(missing(&rest), None);
        assert!(accounted_for(&history, &rest).unwrap().ok);
    }

    /// Whether a queue whose only fault is lost responses could have produced this script. Tries every
    /// element that the dequeues with an unknown outcome could have taken, at any time.
    fn is_possible(script: &[String], queue: &[u64], unknown: usize, is_fifo: bool) -> bool {
        if unknown > 0 {
            let candidates = if is_fifo { queue.len().min(1) } else { queue.len() };
            for taken in 0..candidates {
                let mut rest = queue.to_vec();
                rest.remove(taken);
                if is_possible(script, &rest, unknown - 1, is_fifo) {
                    return true;
                }
            }
        }
        let Some((operation, later)) = script.split_first() else {
            return true;
        };
        let words: Vec<&str> = operation.split(' ').collect();
        let mut rest = queue.to_vec();
        match (words[0], words[1].parse::<u64>(), words[2]) {
            ("enqueue", Ok(value), _) => rest.push(value),
            (_, _, "info") => return is_possible(later, queue, unknown + 1, is_fifo),
            (_, Ok(value), _) => match queue.iter().position(|element| *element == value) {
                Some(position) if position == 0 || !is_fifo => _ = rest.remove(position),
                _ => return false,
            },
            (_, Err(_), _) if !queue.is_empty() => return false,
            _ => {}
        }
        is_possible(later, &rest, unknown, is_fifo)
    }

    /// The operations of a queue that loses responses, and with `drops` also loses messages that were never
    /// dequeued. The queue is drained at the end.
    fn random_script(random: &mut impl FnMut(u64) -> u64, drops: bool) -> Vec<String> {
        let (mut queue, mut script) = (Vec::new(), Vec::new());
        for value in 1..=7 {
            match random(8) {
                0..4 => {
                    queue.push(value);
                    script.push(format!("enqueue {value} ok"));
                }
                // The request or the response was lost.
                4 => script.push("dequeue null info".to_owned()),
                5 if !queue.is_empty() => {
                    queue.remove(0);
                    script.push("dequeue null info".to_owned());
                }
                6 if drops && !queue.is_empty() => _ = queue.remove(random(queue.len() as u64) as usize),
                _ if !queue.is_empty() => script.push(format!("dequeue {} ok", queue.remove(0))),
                _ => {}
            }
        }
        script.extend(queue.iter().map(|value| format!("dequeue {value} ok")));
        script.push("dequeue null ok".to_owned());
        script
    }

    #[test]
    fn an_at_most_once_queue_may_lose_only_dequeued_messages() {
        let mut state = 7u64;
        let mut random = |bound: u64| {
            // Knuth's linear congruential generator.
            state = state.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1);
            (state >> 33) % bound
        };
        let mut counts = [0, 0];
        for number in 0..3_000 {
            let drops = number % 2 == 1;
            let script = random_script(&mut random, drops);
            let mut history = history(&script.join("\n"));
            history.promises.at_most_once = Some(true);
            for (model, is_fifo) in [(Model::Queue, true), (Model::TotalQueue, false)] {
                let settings = checker::Settings {
                    promises: history.promises.clone(),
                    ..checker::Settings::default()
                };
                let analysis = model.check(&history, &settings).unwrap();
                let is_valid = analysis.verdict == checker::Verdict::Valid;
                let expected = is_possible(&script, &[], 0, is_fifo);
                assert_eq!(is_valid, expected, "{model:?}: {script:#?}");
                assert!(drops || expected, "the queue is correct: {script:#?}");
                let rule = accounted_for(&history, &analysis).unwrap();
                assert!(rule.ok || !is_valid, "{model:?}, {}: {script:#?}", rule.value);
                let lost = analysis.census.as_ref().unwrap().lost.count;
                assert_eq!(rule.ok, lost == 0, "{model:?}, {}: {script:#?}", rule.value);
                counts[usize::from(is_valid)] += 1;
            }
        }
        assert!(counts.iter().all(|count| *count > 300), "{counts:?}");
    }
}
