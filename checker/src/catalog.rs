//! Look-ups across all built-in models: by name, by history, and of kinds by code.

pub mod inference;
pub mod kinds;

use crate::Model;

impl Model {
    /// Finds a built-in model by its name or an alias.
    pub fn from_name(name: &str) -> Option<Model> {
        Model::ALL.into_iter().find(|model| model.names().contains(&name))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_name_has_its_model() {
        for model in Model::ALL {
            model
                .names()
                .iter()
                .for_each(|name| assert_eq!(Model::from_name(name), Some(model)));
        }
    }
}
