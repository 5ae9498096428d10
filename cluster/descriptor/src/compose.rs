//! Converts the Compose file of a system to a descriptor. Everything that cannot be converted gets a remark with
//! its line.
//!
//! Read next: `file` and `interpolate` for the file, `choice` for the services that become nodes, `service` for
//! the keys of a service, `recipe` for what the nodes have in common, `output` for the result.

mod choice;
mod clients;
mod command;
mod companion;
mod env_file;
mod environment;
mod file;
mod files;
mod health;
mod hosts;
mod image;
mod interpolate;
mod merge;
mod mounts;
mod order;
mod output;
mod own_names;
mod part;
mod ports;
mod program;
mod recipe;
mod remarks;
mod same_image;
mod service;
mod setup;
mod template;
mod unsupported;
mod words;

pub use clients::Guess;
pub use remarks::Remarks;

use crate::System;
use crate::text_file::read_text;
use anyhow::Result;
use env_file::Variables;
use history::text::visible;
use image::Image;
use recipe::Recipe;
use service::Reader;
use std::path::Path;

/// The maximum size of the file in bytes.
const BYTES_MAX: u64 = 1 << 20;

/// Protocols that need no client program.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Protocol {
    /// HTTP.
    Http,
    /// RESP, the protocol of Redis.
    Resp,
    /// SQL over the protocol of PostgreSQL.
    Sql,
    /// SQL over the protocol of MySQL.
    MySql,
}

/// The parts of a descriptor that a Compose file does not have, as TOML.
pub struct ClientSections {
    /// `[node.database]`, or nothing.
    pub database: String,
    /// The `[workload]` tables.
    pub workloads: String,
}

/// The nodes that a Compose file describes.
pub struct Conversion {
    file_name: String,
    image: Image,
    recipe: Recipe,
}

impl Conversion {
    /// Reads a Compose file. `services` are the nodes, or empty for a guess. `directory` is where the descriptor
    /// will be.
    ///
    /// # Errors
    /// If the file is invalid or has no system that can be tested.
    pub fn read(
        path: &Path,
        services: &[String],
        directory: &Path,
        remarks: &mut Remarks,
    ) -> Result<Conversion> {
        let text = read_text(path, BYTES_MAX)?;
        let folder = path.parent().unwrap_or(Path::new(""));
        let mut file = file::parse(&text)?;
        let variables = Variables::of_folder(folder)?;
        variables.fill(&mut file, remarks)?;
        unsupported::remark_top_level(&file, remarks);
        let mut reader = Reader {
            folder,
            variables: &variables,
            remarks,
        };
        let cluster = choice::choose(choice::services(&file)?, services, &mut reader)?;
        let image = Image::new(&cluster.yaml, &cluster.nodes[0].name, folder, directory, remarks);
        Ok(Conversion {
            file_name: path
                .file_name()
                .unwrap_or_default()
                .to_string_lossy()
                .into_owned(),
            recipe: Recipe::new(cluster, &image.name, remarks)?,
            image,
        })
    }

    /// The first port on which the nodes listen.
    pub fn first_port(&self) -> Option<u16> {
        self.recipe.ports.first().copied()
    }

    /// The protocol that fits the image or a port, unless it is HTTP.
    pub fn guess_protocol(&self) -> Option<Guess> {
        Guess::new(&self.image.name, &self.recipe.ports)
    }

    /// The URL of a node's database, as a TOML string.
    pub fn database_url(&self, guess: Guess) -> String {
        output::string(&guess.url(&self.recipe, &self.image.name))
    }

    /// The text of the descriptor of a system with this name.
    ///
    /// # Errors
    /// If the result is not a valid descriptor.
    pub fn descriptor(&self, name: &str, clients: &ClientSections) -> Result<String> {
        let description = format!("{} as in {}", self.recipe.nodes.join(", "), self.file_name);
        let text = output::write(
            name,
            &visible(&description, 200),
            &self.image,
            &self.recipe,
            clients,
        );
        System::parse(&text, "the new descriptor")?;
        Ok(text)
    }
}
