//! Redaction of text from nodes and clients in everything that readers see: `--redact`.
//!
//! The verdict is derived from the original values. Documents and the report are then made from
//! redacted copies of the history and its analysis. Files that are the record itself are never
//! redacted: `history.jsonl`, `counterexample.jsonl` and the logs of the nodes.

use crate::document::Results;
use checker::{Analysis, Span};
use history::{History, Note, Values};
use regex::Regex;
use serde_json::{Map, Value as Json};
use std::borrow::Cow;
use std::collections::{HashMap, HashSet};

/// Replacement for redacted text.
const BLACK: &str = "███";

/// The text to redact, as a regular expression. By default there is none.
#[derive(Clone, Debug, Default)]
pub struct Redaction(Option<Regex>);

impl Redaction {
    /// Parses a regular expression.
    pub fn parse(expression: &str) -> Result<Redaction, String> {
        let regex = Regex::new(expression).map_err(|error| error.to_string())?;
        Ok(Redaction(Some(regex)))
    }

    /// Redacts all text. This is the safe choice if the requested expression is invalid.
    pub fn everything() -> Redaction {
        Redaction::parse("(?s).+").unwrap_or_else(|_| unreachable!("the expression is valid"))
    }

    /// Whether there is nothing to redact.
    pub fn is_empty(&self) -> bool {
        self.0.is_none()
    }

    /// Redacts a text.
    pub fn apply<'t>(&self, text: &'t str) -> Cow<'t, str> {
        match &self.0 {
            Some(regex) => regex.replace_all(text, regex::NoExpand(BLACK)),
            None => Cow::Borrowed(text),
        }
    }
}

/// Sections of the document without text from nodes or clients. `run` has the command line, with
/// the expression itself.
const KEPT_SECTIONS: [&str; 12] = [
    "schema",
    "verdict",
    "run",
    "system",
    "stopped",
    "phases",
    "ops",
    "model",
    "isolation",
    "witness",
    "replays",
    "files",
];

/// Fields of the other sections that are never redacted: names of nodes, functions and files, and
/// identifiers of this harness.
const KEPT_FIELDS: [&str; 26] = [
    "algorithm",
    "beginning",
    "code",
    "ended_early",
    "ending",
    "event",
    "f",
    "fails_at",
    "file",
    "from",
    "hit",
    "kind",
    "label",
    "limit",
    "name",
    "node",
    "nodes",
    "not_exercised",
    "order",
    "rule",
    "shape",
    "sides",
    "signal",
    "to",
    "type",
    "verdict",
];

impl Redaction {
    /// Redacts the document: every string, except in [`KEPT_SECTIONS`] and [`KEPT_FIELDS`].
    pub(crate) fn results(&self, results: &mut Results) {
        if self.is_empty() {
            return;
        }
        let mut document = serde_json::to_value(&*results).expect("the document is JSON");
        let sections = document.as_object_mut().into_iter().flatten();
        for (_, section) in sections.filter(|(name, _)| !KEPT_SECTIONS.contains(&name.as_str())) {
            self.json(section);
        }
        *results = serde_json::from_value(document).expect("fields that are not free text are kept");
    }

    /// Returns a redacted copy of a history. Different values stay different.
    pub(crate) fn history<'h>(&self, history: &'h History) -> Cow<'h, History> {
        if self.is_empty() {
            return Cow::Borrowed(history);
        }
        let mut redacted = history.clone();
        redacted.values = self.values(&history.values);
        for error in redacted.errors.values_mut() {
            *error = self.apply(error).into();
        }
        for (_, note) in &mut redacted.notes {
            match note {
                Note::Fault(fault) => fault.evidence.iter_mut().for_each(|text| self.text(text)),
                Note::Exit { status, .. } => self.text(status),
                Note::PrimaryLog { line, .. } => self.text(line),
                Note::InvalidOutput { problem, .. } => self.text(problem),
                Note::Phase(_)
                | Note::Stop(_)
                | Note::Primary { .. }
                | Note::ClientEnd { .. }
                | Note::ExtraAnswer { .. } => {}
            }
        }
        Cow::Owned(redacted)
    }

    /// Returns a redacted copy of an analysis.
    pub(crate) fn analysis<'a>(&self, analysis: &'a Analysis) -> Cow<'a, Analysis> {
        if self.is_empty() {
            return Cow::Borrowed(analysis);
        }
        let mut redacted = analysis.clone();
        for violation in &mut redacted.violations {
            self.sentence(&mut violation.sentence, &mut violation.spans);
            violation.detail.iter_mut().for_each(|text| self.text(text));
            for reason in &mut violation.reasons {
                self.sentence(&mut reason.sentence, &mut reason.spans);
                self.text(&mut reason.short);
            }
            if let Some(possible) = &mut violation.possible {
                possible.states.iter_mut().for_each(|text| self.text(text));
            }
            let mut orders: Vec<_> = violation.orders.iter_mut().collect();
            if let Some(frontier) = &mut violation.frontier {
                frontier
                    .states
                    .iter_mut()
                    .flatten()
                    .for_each(|text| self.text(text));
                orders.extend(&mut frontier.next);
            }
            for order in orders {
                self.sentence(&mut order.sentence, &mut order.spans);
                order.must.iter_mut().for_each(|text| self.text(text));
                order.was.iter_mut().for_each(|text| self.text(text));
            }
        }
        Cow::Owned(redacted)
    }

    fn text(&self, text: &mut String) {
        if let Cow::Owned(redacted) = self.apply(text) {
            *text = redacted;
        }
    }

    /// Redacts a sentence. Its parts repeat the original text, so they are dropped if it changes.
    fn sentence(&self, sentence: &mut String, spans: &mut Vec<Span>) {
        if let Cow::Owned(redacted) = self.apply(sentence) {
            *sentence = redacted;
            spans.clear();
        }
    }

    fn json(&self, json: &mut Json) {
        match json {
            Json::String(text) => self.text(text),
            Json::Array(elements) => elements.iter_mut().for_each(|element| self.json(element)),
            Json::Object(fields) => self.fields(fields),
            Json::Null | Json::Bool(_) | Json::Number(_) => {}
        }
    }

    fn fields(&self, fields: &mut Map<String, Json>) {
        let is_changed = |sentence: &Json| {
            let text = sentence.as_str().unwrap_or_default();
            matches!(self.apply(text), Cow::Owned(_))
        };
        // As in `sentence`. Parts of an unchanged sentence stay as they are.
        if fields.get("sentence").is_some_and(is_changed) {
            fields.remove("spans");
        }
        for (name, field) in fields.iter_mut() {
            if name != "spans" && !KEPT_FIELDS.contains(&name.as_str()) {
                self.json(field);
            }
        }
    }

    fn values(&self, values: &Values) -> Values {
        let mut replacements = Replacements {
            redaction: self,
            by_text: HashMap::new(),
            used: HashSet::new(),
        };
        values.rewritten(|json| replacements.json(json))
    }
}

/// Replacements for texts in values. Different texts get different ones: `███`, `███ 2`.
struct Replacements<'r> {
    redaction: &'r Redaction,
    by_text: HashMap<String, String>,
    used: HashSet<String>,
}

impl Replacements<'_> {
    fn json(&mut self, json: &Json) -> Json {
        match json {
            Json::String(text) => self.text(text).into(),
            Json::Array(elements) => elements.iter().map(|element| self.json(element)).collect(),
            Json::Object(fields) => {
                let fields = fields
                    .iter()
                    .map(|(name, field)| (self.text(name), self.json(field)));
                Json::Object(fields.collect())
            }
            other => other.clone(),
        }
    }

    fn text(&mut self, text: &str) -> String {
        let Cow::Owned(redacted) = self.redaction.apply(text) else {
            return text.to_owned();
        };
        if let Some(known) = self.by_text.get(text) {
            return known.clone();
        }
        let replacement = match self.used.contains(&redacted) {
            true => format!("{redacted} {}", self.used.len() + 1),
            false => redacted,
        };
        self.used.insert(replacement.clone());
        self.by_text.insert(text.to_owned(), replacement.clone());
        replacement
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_matching_text_is_redacted() {
        let redaction = Redaction::parse(r"token=\w+|\d+\.\d+\.\d+\.\d+").unwrap();
        assert_eq!(
            redaction.apply("login token=s3cret from 10.0.0.1 ok"),
            "login ███ from ███ ok"
        );
        assert_eq!(redaction.apply("nothing here"), "nothing here");
        assert_eq!(Redaction::default().apply("token=s3cret"), "token=s3cret");
        assert!(Redaction::parse("(").unwrap_err().contains("unclosed group"));
    }

    #[test]
    fn different_values_stay_different_and_equal_ones_equal() {
        let mut values = Values::default();
        let mut parse = |json: &str| values.parse(json).unwrap();
        let [one, other, list, plain] =
            ["\"pin 1\"", "\"pin 2\"", "[\"pin 2\",{\"pin 1\":3}]", "\"x\""].map(&mut parse);
        let redacted = Redaction::parse(r"pin \d").unwrap().values(&values);
        assert_eq!(redacted.json(one), "\"███\"");
        assert_eq!(redacted.json(other), "\"███ 2\"");
        assert_eq!(redacted.json(list), "[\"███ 2\",{\"███\":3}]");
        assert_eq!(redacted.json(plain), "\"x\"");
    }

    fn stale_read() -> History {
        let lines = [
            (0, "invoke", "write", "\"pin 7\""),
            (0, "ok", "write", "\"pin 7\""),
            (0, "invoke", "read", "null"),
            (0, "ok", "read", "\"pin 9\""),
        ];
        let lines = (0..).zip(lines).map(|(index, (process, kind, f, value))| {
            format!(
                r#"{{"index":{index},"time":{index},"process":{process},"type":"{kind}","f":"{f}","key":"x","value":{value}}}"#
            ) + "\n"
        });
        history::read_bytes(lines.collect::<String>().as_bytes()).unwrap()
    }

    #[test]
    fn an_analysis_is_redacted_in_all_its_texts() {
        let history = stale_read();
        let analysis = checker::check(&history, checker::Model::CasRegister).unwrap();
        assert!(format!("{analysis:?}").contains("pin"), "there is text to redact");
        let redaction = Redaction::parse(r"pin \d").unwrap();
        let redacted = format!(
            "{:?} {:?}",
            redaction.analysis(&analysis),
            redaction.history(&history)
        );
        assert!(!redacted.contains("pin"), "{redacted}");
    }

    #[test]
    fn a_document_keeps_only_its_identifiers_if_everything_is_redacted() {
        let history = stale_read();
        let analysis = checker::check(&history, checker::Model::CasRegister).unwrap();
        let coverage = evidence::Coverage::new(&history);
        let mut results = Results::new(None, &history, &analysis, &coverage);
        let original = results.clone();
        Redaction::everything().results(&mut results);
        assert_eq!(results.reason.sentence, BLACK);
        assert_eq!(results.reason.spans, []);
        assert_eq!(results.reason.code, original.reason.code);
        let (violation, known) = (&results.violations[0], &original.violations[0]);
        assert_eq!(violation.key, BLACK);
        assert_eq!(violation.code, known.code);
        assert_eq!(violation.core[0].label, known.core[0].label);
        assert_eq!(results.checks[0].name, original.checks[0].name);
        assert_eq!(results.ops, original.ops);
    }
}
