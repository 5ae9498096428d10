//! Metadata of each built-in [`Model`]. The models themselves are in `objects`.

use crate::history_check::HistoryCheck;
use crate::{CheckError, Model, Settings, isolation_levels};
use history::History;

/// One entry of the model table in `objects`.
pub(crate) struct Row {
    /// Name on the command line and in files, followed by its aliases.
    pub names: &'static [&'static str],
    /// One-line description, which names the operations.
    pub about: &'static str,
    /// See [`Model::noun`].
    pub noun: &'static str,
    /// See [`Model::null_meaning`].
    pub null_meaning: &'static str,
    /// See [`Model::property`].
    pub property: &'static str,
    pub recognition: Recognition,
    pub check: Check,
}

/// How a model is inferred from a history if the user does not specify one.
pub(crate) enum Recognition {
    /// The model is never inferred, because it shares its operations with another model.
    Never,
    /// The model accepts the functions, inputs and outputs of all operations.
    ByOperations,
    /// The history calls one of these functions, which no other model has.
    ByFunction(&'static [&'static str]),
    /// The history has subscriptions.
    Subscriptions,
    /// The history has the functions of a register, and the store returns or compares versions.
    Versions,
}

/// The criterion for a valid history.
pub(crate) enum Check {
    LegalOrder(NewCheck),
    /// The final reads show all acknowledged updates; see [`crate::eventual`].
    FinalReads(NewCheck),
    /// The history has none of the anomalies that the model forbids; see [`crate::anomalies`].
    Anomalies,
}

/// Creates the check of a history against an object; see `check_of!`.
pub(crate) type NewCheck =
    for<'h> fn(&'h History, Model, &Settings) -> Result<Box<dyn HistoryCheck<'h> + 'h>, CheckError>;

impl Row {
    /// Defaults for most models. A model is not inferred unless its row sets `recognition`.
    pub const DEFAULT: Row = Row {
        names: &[],
        about: "",
        noun: "object",
        null_meaning: "null",
        property: "linearizable",
        recognition: Recognition::Never,
        check: Check::Anomalies,
    };
}

/// Defines the enum [`Model`] and the row of each variant.
macro_rules! models {
    ($($(#[$attribute:meta])* $model:ident { $($field:ident: $value:expr,)* })*) => {
        /// A model that histories can be checked against.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, serde::Serialize, serde::Deserialize)]
        #[serde(rename_all = "kebab-case")]
        pub enum Model {
            $($(#[$attribute])* $model,)*
        }

        impl Model {
            /// All models.
            pub const ALL: [Model; [$(Model::$model),*].len()] = [$(Model::$model),*];

            pub(crate) fn row(self) -> &'static Row {
                match self {
                    $(Model::$model => {
                        const ROW: &Row = &Row { $($field: $value,)* ..Row::DEFAULT };
                        ROW
                    })*
                }
            }
        }
    };
}
pub(crate) use models;

impl Model {
    /// Name on the command line and in files.
    pub fn name(self) -> &'static str {
        self.names()[0]
    }

    /// The name, followed by its aliases.
    pub fn names(self) -> &'static [&'static str] {
        self.row().names
    }

    /// Noun for one object in a sentence: "1 decree", "3 decrees".
    pub fn noun(self) -> &'static str {
        self.row().noun
    }

    /// Meaning of the response null: "empty" for a queue.
    pub fn null_meaning(self) -> &'static str {
        self.row().null_meaning
    }

    /// One-line description.
    pub fn about(self) -> &'static str {
        self.row().about
    }

    /// Property of a valid object, such as "linearizable". Results use it as the name of the check.
    pub fn property(self) -> &'static str {
        self.row().property
    }

    /// Whether only the final state has to be correct; see [`crate::eventual`].
    pub fn is_eventual(self) -> bool {
        matches!(self.row().check, Check::FinalReads(_))
    }

    /// Whether the model is defined by the anomalies that it forbids, rather than by a legal order;
    /// see [`crate::anomalies`].
    pub fn has_anomalies(self) -> bool {
        matches!(self.row().check, Check::Anomalies)
    }

    /// Whether the verdict depends on reads at the end, so that the system needs time to converge
    /// before them.
    pub fn needs_final_reads(self) -> bool {
        self.is_eventual() || self == Model::Kafka
    }

    /// The model to use for a history: `ListAppend` becomes `Append` if the history has no transactions.
    pub fn for_history(self, history: &History) -> Model {
        match self {
            Model::ListAppend if !isolation_levels::has_transactions(history) => Model::Append,
            model => model,
        }
    }

    /// Finds a model by its name or an alias.
    pub fn from_name(name: &str) -> Option<Model> {
        Model::ALL.into_iter().find(|model| model.names().contains(&name))
    }
}
