//! Renames fields, event types and functions of other programs' files.

use super::vocabulary::{self, Role};
use crate::subscription::WATCH;
use crate::syntax::json::{self, Member};
use crate::time::{DateOrder, Unit};
use crate::{EventType, Outcome};

/// The type of the events that a subscription receives.
const WATCH_EVENT: &str = "event";

/// The target that skips the lines of a function or an event type.
const SKIP: &str = "skip";

/// In `--map FIELD:*=OUTCOME`, every content other than a zero value.
pub const ANY_CONTENT: &str = "*";

/// Pairs of a name in the file and its replacement, from `--map THEIRS=OURS`.
///
/// `OURS` determines the kind of name: a field (`cmd=f`), an event type (`call=invoke`), or otherwise a
/// function (`write-set=add`). The name `none` ignores a field, and `time=ms` sets the unit of all
/// timestamps: `ns`, `us`, `ms` or `s`. `write.result=previous`, `cas.result=applied`, `add.result=none` and
/// `read.argument=none` say how to interpret the results or arguments of a function.
///
/// In JSON and CSV, `THEIRS` may be the path of a nested field (`Input.Key=key`), and `OURS` may be a field of
/// a record (`t0=start`), also for one function only (`Input.Old=cas.input`). `compact=skip` skips the lines
/// of a function or an event type.
///
/// `state:lost=info` and `state:rejected=fail` set the outcome of the completions whose field `state` has that
/// content. `message:*=info` matches every content other than a zero value. `read.result:timeout=info` does the
/// same for one result of a function. `time=dmy` and `time=mdy` say whether dates begin with the day or the month.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Mapping {
    pairs: Vec<(String, String)>,
    /// Whether the names of functions mean nothing to the reader; see [`crate::Import::has_own_model`].
    pub(crate) has_own_model: bool,
    /// See [`crate::Import::is_for_decree`].
    pub(crate) is_for_decree: bool,
}

impl Mapping {
    /// Reads the name `theirs` as `ours`.
    ///
    /// # Errors
    /// When `theirs` is renamed already, unless one of the new names is for one function only.
    pub fn add(&mut self, theirs: &str, ours: &str) -> Result<(), String> {
        if let Some(previous) = self.get(theirs).filter(|_| function_and_role(ours).is_none()) {
            return Err(format!("`{theirs}` cannot be both `{previous}` and `{ours}`"));
        }
        let field = theirs.rsplit_once(':').map_or(theirs, |(field, _)| field);
        let is_outcome = field != theirs && EventType::from_name(ours).is_some();
        if is_outcome && self.get(field) == Some("none")
            || ours == "none" && self.outcomes(theirs).next().is_some()
        {
            return Err(format!("`{field}` cannot be both ignored and the outcome"));
        }
        if !self.pairs().any(|pair| pair == (theirs, ours)) {
            self.pairs.push((theirs.to_owned(), ours.to_owned()));
        }
        Ok(())
    }

    /// Adds the functions of a write-once register and of a learner, unless an option gives them another meaning.
    pub(crate) fn add_decree_names(&mut self) {
        self.is_for_decree = true;
        for (names, ours) in [
            (&["write", "put", "set"][..], "propose"),
            (&["get", "learn"], "read"),
        ] {
            for theirs in names {
                if self.get(theirs).is_none() {
                    self.pairs.push(((*theirs).to_owned(), ours.to_owned()));
                }
            }
        }
    }

    /// Whether nothing is renamed.
    pub fn is_empty(&self) -> bool {
        self.pairs.is_empty()
    }

    fn get(&self, theirs: &str) -> Option<&str> {
        let pair = self
            .pairs()
            .find(|(name, ours)| *name == theirs && function_and_role(ours).is_none());
        pair.map(|(_, ours)| ours)
    }

    /// All pairs, in the order in which they were added.
    pub(crate) fn pairs(&self) -> impl Iterator<Item = (&str, &str)> {
        self.pairs
            .iter()
            .map(|(theirs, ours)| (theirs.as_str(), ours.as_str()))
    }

    /// Whether the lines of this function or event type are skipped.
    pub(crate) fn skips(&self, name: &str) -> bool {
        let mut skipped = self.pairs().filter(|(_, ours)| *ours == SKIP);
        skipped.any(|(theirs, _)| theirs.eq_ignore_ascii_case(name))
    }

    /// Whether an option needs more than standard events have: skipped lines, nested fields, or other roles.
    pub(crate) fn needs_rows(&self) -> bool {
        self.pairs().any(|(theirs, ours)| {
            let is_nested = theirs.contains('.') && self.field(theirs) == ours && ours != "none";
            let is_other_role = Role::from_name(ours).is_some_and(|role| role > Role::Ignored);
            ours == SKIP || is_nested || is_other_role || function_and_role(ours).is_some()
        })
    }

    /// The options `--map FIELD:CONTENT=OUTCOME` for a field, as contents and outcomes.
    pub(crate) fn outcomes(&self, path: &str) -> impl Iterator<Item = (&str, Outcome)> {
        self.pairs().filter_map(move |(theirs, ours)| {
            let content = theirs.strip_prefix(path)?.strip_prefix(':')?;
            let mut outcomes = [Outcome::Ok, Outcome::Fail, Outcome::Info].into_iter();
            Some((content, outcomes.find(|outcome| outcome.name() == ours)?))
        })
    }

    /// The outcome that the options give to a completion with these fields. The least certain outcome counts.
    pub(crate) fn outcome(&self, fields: &[Member<'_>]) -> Option<Outcome> {
        let matching = fields.iter().flat_map(|(path, text)| {
            self.outcomes(path).filter(|(content, _)| match *content {
                ANY_CONTENT => !json::is_zero(text),
                content => content == json::text(text),
            })
        });
        matching
            .map(|(_, outcome)| outcome)
            .max_by_key(|outcome| *outcome as u8)
    }

    /// Whether an option ignores a field, or takes outcomes from it.
    pub(crate) fn mentions(&self, path: &str) -> bool {
        self.get(path) == Some("none") || self.outcomes(path).next().is_some()
    }

    /// The unit from `--map duration=ms`.
    pub(crate) fn duration_unit(&self) -> Option<Unit> {
        Unit::from_name(self.get("duration")?)
    }

    /// Whether the mapping renames a standard field or event type, or renames some function to `watch`.
    pub(crate) fn renames_standard_names(&self) -> bool {
        self.pairs.iter().any(|(theirs, ours)| {
            let is_type = |name: &str| EventType::from_name(name).is_some();
            self.field(theirs) != theirs && is_field(theirs)
                || is_type(theirs) && is_type(ours)
                || ours == WATCH
        })
    }

    pub(crate) fn time_unit(&self) -> Option<Unit> {
        let mut pairs = self.pairs.iter();
        pairs.find_map(|(theirs, ours)| unit_of_time(theirs, ours))
    }

    pub(crate) fn date_order(&self) -> Option<DateOrder> {
        DateOrder::from_name(self.get("time")?)
    }

    pub(crate) fn ignores_time(&self) -> bool {
        self.get("time") == Some("none")
    }

    pub(crate) fn field<'a>(&'a self, name: &'a str) -> &'a str {
        self.get(name).filter(|ours| is_field(ours)).unwrap_or(name)
    }

    /// The event type with this name, ignoring case.
    pub(crate) fn event_type(&self, name: &str) -> Option<EventType> {
        let name = self.get(name).unwrap_or(name);
        EventType::from_name(&name.trim().to_lowercase())
    }

    /// Whether an event type, ignoring case, denotes a subscription event.
    pub(crate) fn is_watch_event(&self, name: &str) -> bool {
        let name = self.get(name).unwrap_or(name);
        name.trim().eq_ignore_ascii_case(WATCH_EVENT)
    }

    /// The meaning of the `result` or the `argument` of a function.
    pub(crate) fn meaning(&self, function: &str, part: &str) -> Option<&str> {
        self.get(&format!("{function}.{part}"))
    }

    /// The name under which the reader knows a function: its new name, or none for a model of the user.
    pub(crate) fn built_in<'a>(&'a self, name: &'a str) -> &'a str {
        if self.has_own_model {
            ""
        } else {
            self.function(name)
        }
    }

    /// The new name of a function.
    pub fn function<'a>(&'a self, name: &'a str) -> &'a str {
        let is_function = |ours: &&str| {
            unit_of_time(name, ours).is_none()
                && !is_field(ours)
                && *ours != WATCH_EVENT
                && EventType::from_name(ours).is_none()
        };
        self.get(name).filter(is_function).unwrap_or(name)
    }
}

fn is_field(ours: &str) -> bool {
    Role::of_event(ours).is_some()
}

/// Splits a target such as `cas.input`, which is a field of one function's records.
pub fn function_and_role(ours: &str) -> Option<(&str, Role)> {
    let (function, role) = ours.rsplit_once('.')?;
    Some((function, Role::from_name(role)?))
}

/// The option `--map THEIRS=OURS`, quoted for a shell if necessary.
pub fn map_option(theirs: &str, ours: &str) -> String {
    let pair = crate::text::visible(&format!("{theirs}={ours}"), 200);
    crate::text::command(&["--map".to_owned(), pair])
}

fn unit_of_time(theirs: &str, ours: &str) -> Option<Unit> {
    Unit::from_name(ours).filter(|_| vocabulary::is_time(theirs))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_target_name_selects_field_type_or_function() {
        let mut mapping = Mapping::default();
        for (theirs, ours) in [
            ("op", "f"),
            ("call", "invoke"),
            ("write-set", "add"),
            ("note", "none"),
        ] {
            mapping.add(theirs, ours).unwrap();
        }
        assert_eq!((mapping.field("op"), mapping.function("op")), ("f", "op"));
        assert_eq!(mapping.event_type("call"), Some(EventType::Invoke));
        assert_eq!(mapping.event_type(" OK"), Some(EventType::Ok));
        assert_eq!(mapping.event_type("return"), None);
        assert_eq!(
            (mapping.function("write-set"), mapping.field("write-set")),
            ("add", "write-set")
        );
        assert_eq!(mapping.field("note"), "none");
        assert_eq!(
            (mapping.time_unit(), mapping.renames_standard_names()),
            (None, false)
        );
        mapping.add("ts", "ms").unwrap();
        assert_eq!(
            (mapping.time_unit(), mapping.function("ts")),
            (Some(Unit::Milliseconds), "ts")
        );
        assert!(mapping.add("op", "type").is_err());
        mapping.add("time", "none").unwrap();
        assert!(mapping.ignores_time() && mapping.renames_standard_names());
    }
}
