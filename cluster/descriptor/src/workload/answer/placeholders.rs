//! Placeholders in response rules, such as `{key}` in a JSON pointer. Each request fills them in.

use super::{AnswerRule, AnswerRules};
use crate::pattern::Pattern;
use crate::placeholders::RequestVariable;
use crate::workload::condition::Pointer;
use crate::workload::http_operation::RequestVariables;
use crate::workload::result_location::ResultLocation;
use crate::{KeyPlace, plain_text};
use protocols::CompletionKind;

impl AnswerRules {
    /// The rules for the response to one request. `None` if they have no placeholders.
    pub(crate) fn for_request(&self, variables: &RequestVariables<'_>) -> Option<AnswerRules> {
        self.0.iter().flat_map(AnswerRule::variables).next()?;
        let variables = RequestVariables {
            has_bare_strings: true,
            ..*variables
        };
        let text = |variable| variables.text(variable);
        let pointer = |pointer: &Option<Pointer>| pointer.as_ref().map(|it| it.filled(text));
        let location = |location: &Option<ResultLocation>| location.as_ref().map(|it| it.filled(text));
        let rules = self.0.iter().map(|rule| AnswerRule {
            matches: rule.matches.clone(),
            pattern: rule.pattern.as_ref().map(|pattern| pattern.filled(text)),
            each: rule.each.as_ref().map(|each| each.filled(text)),
            conditions: rule.conditions.filled(text),
            value: location(&rule.value),
            error: pointer(&rule.error),
            redelivered: pointer(&rule.redelivered),
            revision: location(&rule.revision),
            ..*rule
        });
        Some(AnswerRules(rules.collect()))
    }

    /// Whether each rule applies only to a response that has the number of its request.
    pub(crate) fn name_request(&self) -> bool {
        let has_number = |rule: &AnswerRule| rule.variables().any(|it| it == RequestVariable::Request);
        self.0.iter().all(has_number)
    }

    /// Whether each rule with a result applies only to a response that names the key of the request.
    pub(crate) fn name_key(&self) -> bool {
        let is_key = |variable| KeyPlace::Operation.variables().contains(&variable);
        let has_result = |rule: &&AnswerRule| rule.outcome == CompletionKind::Ok && rule.has_result();
        self.0
            .iter()
            .filter(has_result)
            .all(|rule| rule.variables().any(is_key))
    }
}

impl AnswerRule {
    fn variables(&self) -> impl Iterator<Item = RequestVariable> {
        let locations = self.value.iter().chain(&self.revision);
        let pointers = locations.flat_map(ResultLocation::pointers);
        let pointers = pointers.chain(&self.error).chain(&self.redelivered);
        let texts = pointers.map(|pointer| pointer.0.as_str());
        let texts = texts.chain(self.pattern.iter().chain(&self.each).map(Pattern::source));
        texts
            .chain(self.conditions.texts())
            .flat_map(plain_text::variables)
    }
}
