//! History files in all formats, through the public API.

mod formats;
mod histories;
mod hostile;
mod notations;
mod records;
mod subscriptions;
mod vocabulary;
