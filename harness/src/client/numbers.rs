//! Numbers that come back as text: a client writes 106, and the system returns `"106"`.
//!
//! Most built-in workloads write only integers, so such a text can only mean the number. The history records the
//! number, and the checker still finds a wrong one.

use checker::Model;
use descriptor::Encoding;
use serde_json::Value;
use std::sync::Once;

/// Whether a text in a result of this model is never a value itself. Decrees may have texts as values, and
/// `workload::decree` converts their results.
pub(super) fn are_expected(model: Model) -> bool {
    let with_texts = [Model::Decree, Model::UniqueIds, Model::Echo, Model::Kafka];
    !with_texts.contains(&model) && !crate::model_program::is_custom(model)
}

/// Replaces each text that encodes an integer by that integer. Prints a note the first time.
pub(super) fn decode(result: &mut Value) {
    static NOTE: Once = Once::new();
    if result.is_null() || result.is_number() {
        return;
    }
    let mut pending = vec![result];
    while let Some(value) = pending.pop() {
        match value {
            Value::Array(elements) => pending.extend(elements),
            Value::Object(fields) => pending.extend(fields.values_mut()),
            Value::String(_) => {
                let Some(number) = integer(value) else {
                    continue;
                };
                NOTE.call_once(|| {
                    crate::ui::log::println(&format!(
                        "note: the system returned the text {value}, which counts as the number {number}"
                    ));
                });
                *value = number.into();
            }
            _ => {}
        }
    }
}

fn integer(text: &Value) -> Option<i64> {
    [Encoding::Text, Encoding::Base64]
        .into_iter()
        .find_map(|encoding| encoding.decode(text, "").ok()?.as_i64())
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn only_texts_that_encode_integers_change() {
        let mut result = json!([["read", "x", ["7", "MTA2"]], {"1": "-2"}, "007", "7a", "", "null"]);
        decode(&mut result);
        assert_eq!(
            result,
            json!([["read", "x", [7, 106]], {"1": -2}, "007", "7a", "", "null"])
        );
    }
}
