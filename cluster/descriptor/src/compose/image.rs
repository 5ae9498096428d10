//! The image of the nodes. One that is built from source has to be built by the user, who learns how.

use super::file::Yaml;
use super::remarks::Remarks;
use super::same_image::short_name;
use history::text::command;
use std::path::{Path, PathBuf};

pub struct Image {
    pub name: String,
    /// What the descriptor says: the name, or the path of an archive.
    pub reference: String,
    /// Whether the user has to build it.
    pub is_built: bool,
}

impl Image {
    /// Finds the image of a service, and says how to build it. `folder` is that of the Compose file, `directory` that of
    /// the descriptor, where the archive belongs.
    pub fn new(
        service: &Yaml,
        service_name: &str,
        folder: &Path,
        directory: &Path,
        remarks: &mut Remarks,
    ) -> Image {
        let name = service.get_text("image").unwrap_or(service_name).to_owned();
        let build = service.get("build");
        let archive = build.map(|build| archive(build, &name, folder, directory, remarks));
        Image {
            is_built: archive.is_some(),
            reference: archive.unwrap_or_else(|| name.clone()),
            name,
        }
    }
}

/// Says how to build an image, and returns the path of the archive with it.
fn archive(build: &Yaml, image: &str, folder: &Path, directory: &Path, remarks: &mut Remarks) -> String {
    let name = short_name(image).to_lowercase();
    let context = build.text().or_else(|| build.get_text("context")).unwrap_or(".");
    let is_remote = context.contains("://") || context.starts_with("git@");
    let context = match context {
        "." if folder != Path::new("") => folder.to_owned(),
        _ if is_remote => PathBuf::from(context),
        _ => folder.join(context),
    };
    let mut words = ["docker", "build", "-t", &name].map(str::to_owned).to_vec();
    if let Some(dockerfile) = build.get_text("dockerfile") {
        words.extend(["-f".to_owned(), context.join(dockerfile).display().to_string()]);
    }
    if let Some(target) = build.get_text("target") {
        words.extend(["--target".to_owned(), target.to_owned()]);
    }
    if let Some(arguments) = build.get("args") {
        for argument in arguments.elements().iter().filter_map(Yaml::text) {
            words.extend(["--build-arg".to_owned(), argument.to_owned()]);
        }
        for (name, value) in arguments.entries() {
            let value = value.text().unwrap_or_default();
            words.extend(["--build-arg".to_owned(), format!("{}={value}", name.text)]);
        }
    }
    words.push(context.display().to_string());
    let archive = format!("{name}.tar");
    let path = directory.join(&archive).display().to_string();
    let save = ["docker", "save", &name, "-o", &path].map(str::to_owned);
    let remark = format!(
        "the image has to be built first: {} && {}",
        command(&words),
        command(&save)
    );
    remarks.add(build.line, remark);
    format!("./{archive}")
}
