//! Look-ups across all built-in models: by name, by variant, by history, and of kinds by code.

pub mod inference;
pub mod kinds;

use crate::{Analysis, AnyAnalysis, AnyModel, Model, models};

impl AnyModel {
    /// All built-in models.
    pub fn all() -> impl Iterator<Item = AnyModel> + Clone {
        models::ALL.iter().copied().map(AnyModel)
    }

    /// Finds a built-in model by its name or an alias.
    pub fn from_name(name: &str) -> Option<AnyModel> {
        AnyModel::all().find(|model| model.names().contains(&name))
    }

    /// The variant of the frozen enum, if the model has one.
    pub fn variant(self) -> Option<Model> {
        Model::ALL.into_iter().find(|variant| self == *variant)
    }
}

impl PartialEq<Model> for AnyModel {
    fn eq(&self, variant: &Model) -> bool {
        *self == variant.any()
    }
}

impl Model {
    /// The same model as an [`AnyModel`].
    pub const fn any(self) -> AnyModel {
        // The table starts with the variants, in their order.
        AnyModel(models::ALL[self as usize])
    }
}

impl From<Model> for AnyModel {
    fn from(model: Model) -> AnyModel {
        model.any()
    }
}

impl From<Analysis> for AnyAnalysis {
    fn from(analysis: Analysis) -> AnyAnalysis {
        let model = analysis.model.any();
        analysis.with_model(model)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_variant_and_each_name_has_its_model() {
        for model in Model::ALL {
            assert_eq!(model.any().variant(), Some(model));
            assert_eq!(serde_json::json!(model), model.name());
        }
        for model in AnyModel::all() {
            model
                .names()
                .iter()
                .for_each(|name| assert_eq!(AnyModel::from_name(name), Some(model)));
        }
    }
}
