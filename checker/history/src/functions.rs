//! The functions that the built-in models know: their names and aliases, effects, arguments and results.
//!
//! A history may use any name. A name that is not in this table has none of these properties, and each model
//! decides which functions it accepts. [`crate::transaction`] has the steps within a `txn`.
//!
//! ```
//! use history::functions;
//!
//! assert!(functions::is_read("get") && !functions::is_read("dequeue"));
//! assert_eq!(functions::canonical("put"), "write");
//! ```

/// The update of a decree.
pub(crate) const PROPOSE: &str = "propose";

/// How a function affects its object.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Effect {
    /// Returns the whole state.
    Read,
    /// Returns a fact about the state.
    Query,
    /// Removes an element and returns it.
    Take,
    /// Changes the state.
    Update,
    /// Changes the state if a condition holds, so `fail` is an ordinary response.
    Conditional,
    /// The argument is a list of steps, which decide the effect.
    Steps,
    /// Concerns the client or the service, and not the data.
    Control,
}

/// Whether an invocation has an argument.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Argument {
    /// The function takes no argument.
    None,
    /// A history may omit the argument.
    Optional,
    /// The operation means nothing without its argument.
    Required,
}

/// The value of an `ok`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Returns {
    /// The `ok` only acknowledges the operation, in every model.
    Nothing,
    /// The `ok` repeats the argument, unless the system reports more.
    Argument,
    /// The model or the system decides whether there is a result.
    Optional,
    /// The `ok` means nothing without its result.
    Required,
}

/// A row of the table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Function {
    /// The usual name.
    pub name: &'static str,
    /// Other names with the same meaning.
    pub aliases: &'static [&'static str],
    /// How the function affects its object.
    pub effect: Effect,
    /// Whether an invocation has an argument.
    pub argument: Argument,
    /// The value of an `ok`.
    pub returns: Returns,
}

/// Defines [`ALL`] and [`find`]. A `match` is fast enough to be called for every operation.
macro_rules! table {
    ($($name:literal $(| $alias:literal)* => $effect:ident, $argument:ident, $returns:ident;)*) => {
        /// All known functions. Later versions may add rows.
        pub const ALL: &[Function] = &[$(table!(@row $name [$($alias)*] $effect $argument $returns)),*];

        /// The function with this name or alias.
        #[inline]
        pub fn find(name: &str) -> Option<&'static Function> {
            match name {
                $($name $(| $alias)* => Some(&table!(@row $name [$($alias)*] $effect $argument $returns)),)*
                _ => None,
            }
        }
    };
    (@row $name:literal [$($alias:literal)*] $effect:ident $argument:ident $returns:ident) => {
        Function {
            name: $name,
            aliases: &[$($alias),*],
            effect: Effect::$effect,
            argument: Argument::$argument,
            returns: Returns::$returns,
        }
    };
}

table! {
    // name             effect       argument  returns
    "read" | "get"   => Read,        None,     Required;
    "contains"       => Query,       Required, Required;
    "write" | "put"  => Update,      Required, Nothing;
    "delete"         => Update,      None,     Nothing;
    "cas"            => Conditional, Required, Nothing;
    "append"         => Update,      Required, Nothing;
    "get-and-put"    => Update,      Required, Optional;
    "get-and-append" => Update,      Required, Optional;
    "propose"        => Update,      Required, Required;
    "add"            => Update,      Required, Argument;
    "remove"         => Update,      Required, Argument;
    "broadcast"      => Update,      Required, Argument;
    "inc"            => Update,      Optional, Optional;
    "dec"            => Update,      Optional, Optional;
    "enqueue"        => Update,      Required, Nothing;
    "push"           => Update,      Required, Nothing;
    "insert"         => Update,      Required, Nothing;
    "dequeue"        => Take,        None,     Required;
    "pop"            => Take,        None,     Required;
    "delete-min"     => Take,        None,     Required;
    "drain"          => Update,      None,     Optional;
    "acquire"        => Conditional, Optional, Optional;
    "release"        => Conditional, Optional, Optional;
    "generate"       => Update,      None,     Required;
    "transfer"       => Update,      Required, Optional;
    "txn"            => Steps,       Optional, Required;
    "send"           => Steps,       Optional, Optional;
    "poll"           => Steps,       Optional, Optional;
    "assign"         => Control,     Optional, Optional;
    "subscribe"      => Control,     Optional, Optional;
    "compact"        => Control,     Optional, Optional;
    "echo"           => Control,     Optional, Optional;
}

/// The usual name for an alias. Every other name stays unchanged.
#[inline]
pub fn canonical(name: &str) -> &str {
    find(name).map_or(name, |function| function.name)
}

/// The effect of a known function.
#[inline]
pub fn effect(name: &str) -> Option<Effect> {
    find(name).map(|function| function.effect)
}

/// Whether a function returns the whole state: `read` or `get`.
#[inline]
pub fn is_read(name: &str) -> bool {
    effect(name) == Some(Effect::Read)
}

/// Whether a function only observes the state: a read, or `contains`.
#[inline]
pub fn is_read_only(name: &str) -> bool {
    matches!(effect(name), Some(Effect::Read | Effect::Query))
}

/// Whether a function returns stored data, or null if there is none: a read, or the removal of an element.
#[inline]
pub fn retrieves(name: &str) -> bool {
    matches!(effect(name), Some(Effect::Read | Effect::Take))
}

/// Whether a function is known to take no argument.
#[inline]
pub fn has_no_argument(name: &str) -> bool {
    find(name).is_some_and(|function| function.argument == Argument::None)
}

/// The value of an `ok`. [`Returns::Optional`] for an unknown function.
#[inline]
pub fn returns(name: &str) -> Returns {
    find(name).map_or(Returns::Optional, |function| function.returns)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn every_name_and_alias_finds_its_row() {
        for function in ALL {
            for name in function.aliases.iter().chain([&function.name]) {
                assert_eq!((find(name), canonical(name)), (Some(function), function.name));
            }
        }
        assert_eq!((find("Read"), canonical("frob")), (None, "frob"));
    }

    #[test]
    fn functions_that_retrieve_data_have_a_result_and_no_argument() {
        let names: Vec<&str> = ALL
            .iter()
            .map(|it| it.name)
            .filter(|name| retrieves(name))
            .collect();
        assert_eq!(names, ["read", "dequeue", "pop", "delete-min"]);
        assert!(
            names
                .iter()
                .all(|name| has_no_argument(name) && returns(name) == Returns::Required)
        );
    }
}
