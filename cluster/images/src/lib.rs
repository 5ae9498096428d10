//! Finds, verifies and unpacks container images, without Docker and without root.
//!
//! ```no_run
//! # fn main() -> Result<(), images::ImageError> {
//! let store = images::Store::of_user()?;
//! let source: images::Source = "redis:7".parse()?;
//! let image = match store.find(&source)? {
//!     Some(image) => image,
//!     None => store.fetch(&source, None, &())?,
//! };
//! println!("{} is in {}", image.pinned, image.root.display());
//! # Ok(())
//! # }
//! ```
//!
//! [`Store::fetch`] is the main entry point. It gets an image's config and layers from a registry, a local
//! engine or an archive, and `unpack` merges the layers into one directory. This crate never executes
//! anything from an image.

// On other operating systems, `harness/build.rs` fails the build.
#![cfg(target_os = "linux")]

mod archive;
mod config;
mod digest;
mod engine;
mod error;
mod image;
mod manifest;
mod platform;
mod program;
mod progress;
mod source;
mod store;
mod unpack;
mod user;

pub use config::{Config, HealthCheck, Volume};
pub use error::{ImageError, Problem};
pub use image::Image;
pub use platform::Platform;
pub use progress::{FetchStep, Progress};
pub use source::{ImagePath, Name, Source};
pub use store::registry::RegistryFiles;
pub use store::{Options, Store, Stored};
pub use unpack::Limits;
pub use user::User;
