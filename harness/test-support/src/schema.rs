//! Validates documents with a JSON Schema.

use boon::{Compiler, SchemaIndex, Schemas};
use serde_json::Value;

/// A compiled JSON Schema.
pub struct Validator {
    schemas: Schemas,
    root: SchemaIndex,
}

impl Validator {
    /// # Panics
    /// If the schema itself is invalid.
    pub fn new(schema: &Value) -> Validator {
        const NAME: &str = "urn:harness:schema";
        let (mut compiler, mut schemas) = (Compiler::new(), Schemas::new());
        compiler
            .add_resource(NAME, schema.clone())
            .expect("the name is a URL");
        let root = compiler
            .compile(NAME, &mut schemas)
            .unwrap_or_else(|error| panic!("{error:#}"));
        Validator { schemas, root }
    }

    /// Whether the document has no errors.
    pub fn is_valid(&self, document: &Value) -> bool {
        self.schemas.validate(document, self.root).is_ok()
    }

    /// Returns a message for each error, with its place in the document.
    pub fn iter_errors(&self, document: &Value) -> impl Iterator<Item = String> + use<> {
        let messages = match self.schemas.validate(document, self.root) {
            Ok(()) => Vec::new(),
            Err(error) if error.causes.is_empty() => vec![format!("{error:#}")],
            Err(error) => error.causes.iter().map(|cause| format!("{cause:#}")).collect(),
        };
        messages.into_iter()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn each_error_names_its_place() {
        let number = json!({"$ref": "#/$defs/number"});
        let schema =
            json!({"properties": {"a": number, "b": number}, "$defs": {"number": {"type": "integer"}}});
        let validator = Validator::new(&schema);
        assert!(validator.is_valid(&json!({"a": 1})));
        let wrong = json!({"a": "1", "b": 1.5});
        let errors: Vec<String> = validator.iter_errors(&wrong).collect();
        assert!(!validator.is_valid(&wrong));
        assert!(errors[0].contains("/a") && errors[1].contains("/b"), "{errors:?}");
    }

    #[test]
    #[should_panic(expected = "metaschema")]
    fn an_invalid_schema_is_refused() {
        Validator::new(&json!({"type": "word"}));
    }
}
