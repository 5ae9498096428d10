//! `harness schema`: JSON Schemas of the file formats.

use super::{json, print_text};
use crate::cli::SchemaFormat;
use std::process::ExitCode;

pub fn schema(format: SchemaFormat) -> ExitCode {
    let schema = match format {
        SchemaFormat::Results => results::schema(),
        SchemaFormat::History => history::schema(),
        SchemaFormat::Events => crate::ui::events::schema(),
        SchemaFormat::Descriptor => descriptor::schema(),
        SchemaFormat::Campaign => crate::batch::campaign::document::schema(),
        SchemaFormat::Shrink => crate::batch::shrink::document::schema(),
        SchemaFormat::Schedule => nemesis::schedule::schema(),
        SchemaFormat::Config => crate::cli::config_schema(),
    };
    print_text(&json(&schema))
}
