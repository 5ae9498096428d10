//! The lines that are not about clients: the header, and notes.

use super::{Decoded, Decoder, malformed};
use crate::error::{Problem, printable};
use crate::fields::Fields;
use crate::fields::vocabulary::Role;
use crate::note::values::{ClientEnd, Exit, ExtraAnswer, InvalidOutput, Primary, PrimaryLog};
use crate::syntax::json::{self, Members, parse};
use crate::{ExtensionNote, Header, Note, Promises, SCHEMA, Setup};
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
        if schema != SCHEMA {
            return Err(Problem::semantic(format!(
                "unsupported schema `{}`; this version reads {SCHEMA}",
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
        history.setup.has_own_model = self.builder.mapping.has_own_model;
        Ok(None)
    }

    pub(super) fn note(&mut self, source: &str, fields: &Fields<'_>) -> Decoded {
        if let Some(note) = self.known_note(source, fields)? {
            let time_ns = self.time(fields)?;
            self.builder.history.notes.push((time_ns, note));
        }
        self.builder.skip_event().map(|()| None)
    }

    /// `None` for extension notes, and for the events of another tool's nemesis.
    fn known_note(&mut self, source: &str, fields: &Fields<'_>) -> Result<Option<Note>, Problem> {
        let f = fields
            .get(Role::Function)
            .and_then(json::string)
            .unwrap_or_default();
        let value = fields.get(Role::Value).unwrap_or("null");
        let note = match (source, &*f) {
            ("harness", "phase") => from_str(value).map(Note::Phase),
            // A later version may have more reasons.
            ("harness", "stop") => return Ok(parse(value).map(Note::Stop)),
            ("harness", "client-end") => {
                from_str(value).map(|ClientEnd { process }| Note::ClientEnd { process })
            }
            ("harness", "extra-answer") => {
                from_str(value).map(|ExtraAnswer { client, since_ns }| Note::ExtraAnswer { client, since_ns })
            }
            ("cluster", "exit") => from_str(value).map(|Exit { node, status }| Note::Exit { node, status }),
            ("cluster", "invalid-output") => {
                from_str(value).map(|InvalidOutput { node, problem }| Note::InvalidOutput { node, problem })
            }
            ("cluster", "primary") => {
                from_str(value).map(|Primary { nodes, primary }| Note::Primary { nodes, primary })
            }
            ("cluster", "primary-log") => {
                from_str(value).map(|PrimaryLog { node, line }| Note::PrimaryLog { node, line })
            }
            ("nemesis", _) => from_str(value).map(Note::Fault),
            ("harness", _) => {
                self.builder.history.setup.extension_notes.push(ExtensionNote {
                    time_ns: fields.get(Role::Time).and_then(parse).unwrap_or(0),
                    kind: f.into_owned(),
                    json: value.to_owned(),
                    line: self.builder.line,
                });
                return Ok(None);
            }
            _ => return Ok(None),
        };
        match note {
            Ok(note) => Ok(Some(note)),
            Err(_) if !self.has_header() && source == "nemesis" => {
                // The verdict does not depend on this event, so an unreadable time is no error.
                let time = fields.non_null(Role::Time).and_then(|_| self.time(fields).ok());
                self.builder
                    .nemesis_event(&f, parse(value).unwrap_or_default(), time);
                Ok(None)
            }
            Err(_) if !self.has_header() && f.starts_with("primary") => Ok(None),
            Err(error) => {
                let error = crate::text::visible(&error.to_string(), 200);
                Err(Problem::semantic(format!(
                    "invalid event of the {source}: {error}"
                )))
            }
        }
    }
}
