//! The lines that are not about clients: the header, and notes.

use super::{Decoded, Decoder, malformed};
use crate::error::{Problem, printable};
use crate::fields::Fields;
use crate::fields::vocabulary::Role;
use crate::syntax::json::{self, Members, parse};
use crate::{Header, Note, Promises, SCHEMA, Setup, migration};
use serde::Deserialize;
use serde_json::{from_slice, from_str};
use std::borrow::Cow;

/// The `schema` field, if an object is a header.
pub fn schema<'a>(members: &Members<'a>) -> Option<Cow<'a, str>> {
    json::string(members.iter().find(|(name, _)| name == "schema")?.1)
}

/// In a header, the name of a model that the user has written begins with this prefix.
const OWN_MODEL_PREFIX: &str = "custom:";

/// The source of a note, if a process is the name of one.
pub fn source(process: &str) -> Option<&'static str> {
    let name = json::string(process)?;
    ["nemesis", "harness", "cluster"]
        .into_iter()
        .find(|source| *source == name)
}

impl Decoder {
    pub(super) fn header(&mut self, line: &[u8], schema: &str) -> Decoded {
        #[derive(Deserialize)]
        struct OtherFields {
            #[serde(default)]
            promises: Promises,
            #[serde(default)]
            setup: Setup,
        }
        if ![SCHEMA, migration::SCHEMA_V1].contains(&schema) {
            return Err(Problem::semantic(format!(
                "unsupported schema `{}`; this version reads {SCHEMA} and earlier versions, so install a newer one",
                printable(schema)
            )));
        }
        let syntax = |error: serde_json::Error| malformed(line, 0, &error);
        let OtherFields { promises, setup } = from_slice(line).map_err(syntax)?;
        let header: Header = from_slice(line).map_err(syntax)?;
        self.builder.mapping.has_own_model |= header.model.starts_with(OWN_MODEL_PREFIX);
        let history = &mut self.builder.history;
        history.nodes.clone_from(&header.nodes);
        (history.header, history.promises, history.setup) = (Some(header), promises, setup);
        history.has_own_model = self.builder.mapping.has_own_model;
        Ok(None)
    }

    pub(super) fn note(&mut self, source: &str, fields: &Fields<'_>) -> Decoded {
        if let Some(note) = self.known_note(source, fields)? {
            let time_ns = self.time(fields)?;
            self.builder.history.notes.push((time_ns, note));
        }
        self.builder.skip_event().map(|()| None)
    }

    /// `None` for notes of unknown kinds, and for the events of another tool's nemesis.
    fn known_note(&mut self, source: &str, fields: &Fields<'_>) -> Result<Option<Note>, Problem> {
        let f = fields
            .get(Role::Function)
            .and_then(json::string)
            .unwrap_or_default();
        let value = fields.get(Role::Value).unwrap_or("null");
        let problem = match source {
            "nemesis" => match from_str(value) {
                Ok(note) => return Ok(Some(Note::Fault(note))),
                Err(error) if self.has_header() => error.to_string(),
                Err(_) => {
                    // The verdict does not depend on this event, so an unreadable time is no error.
                    let time = fields.non_null(Role::Time).and_then(|_| self.time(fields).ok());
                    self.builder
                        .nemesis_event(&f, parse(value).unwrap_or_default(), time);
                    return Ok(None);
                }
            },
            _ if Note::KINDS.contains(&(source, &f)) => match parse_note(&f, value) {
                Ok(note) => return Ok(Some(note)),
                // A later version may have more reasons to stop, and another tool may have a process with this name.
                Err(_) if f == "stop" || !self.has_header() && f.starts_with("primary") => return Ok(None),
                Err(problem) => problem,
            },
            "harness" if f.is_empty() => "it has no field `f`".to_owned(),
            "harness" if let Some(kind) = intended_kind(&f, value) => {
                format!("its name and its value resemble `{kind}`")
            }
            _ => {
                self.builder
                    .former_notes
                    .extend(migration::FormerNote::parse(&f, value));
                return Ok(None);
            }
        };
        // Skipping a damaged note could turn a finding into a weaker verdict.
        Err(Problem::semantic(format!(
            "cannot read the note `{}`: {}; restore the line, or use the version of the harness that wrote it",
            printable(&f),
            crate::text::visible(&problem, 200)
        )))
    }
}

/// `kind` is one of [`Note::KINDS`].
fn parse_note(kind: &str, value: &str) -> Result<Note, String> {
    let note =
        from_str(&format!(r#"{{"f":"{kind}","value":{value}}}"#)).map_err(|error| json::message(&error))?;
    // The other fields of these notes have defaults.
    let required: &[&str] = match note {
        Note::Search(_) => &["rounds"],
        Note::Stall(_) => &["nodes", "function", "elapsed_ms"],
        _ => return Ok(note),
    };
    let fields = json::object(value).unwrap_or_default();
    match required
        .iter()
        .find(|name| fields.iter().all(|(field, _)| field != *name))
    {
        Some(name) => Err(format!("missing field `{name}`")),
        None => Ok(note),
    }
}

/// The known kind whose name and value an unknown note resembles. Another program may write any other note.
fn intended_kind(name: &str, value: &str) -> Option<&'static str> {
    let mut kinds = Note::KINDS
        .iter()
        .filter(|(source, _)| *source == "harness")
        .map(|(_, kind)| *kind);
    kinds.find(|kind| strsim::osa_distance(kind, name) <= 2 && parse_note(kind, value).is_ok())
}
