//! History files, stored runs, and the documents about them.

mod bug_reports;
mod consistency;
mod decree_fields;
mod decree_logs;
mod decrees;
mod documents;
mod earlier;
mod earlier_steps;
mod explanations;
mod exports;
pub mod file_explanations;
mod file_reports;
mod file_verdicts;
mod findings;
mod foreign_files;
mod imports;
mod losses;
mod maelstrom_stores;
mod recorded;
mod records;
mod redaction;
mod several_files;
mod shrinking;
mod store;
pub mod stored;
mod streamed;
mod unused_fields;
