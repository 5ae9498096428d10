//! `harness init --own-model`: an example service with its own workload and model. The templates are in
//! `templates/model/`.

use super::lang::{descriptor_path, write_files};
use crate::cli::{InitOptions, Language};
use anyhow::{Result, bail};
use results::text::command;

const DESCRIPTOR: &str = include_str!("../../../templates/model/system.toml");
const SERVER: &str = include_str!("../../../templates/model/server.py");
const PYTHON: &str = include_str!("../../../templates/model/model.py");
const GO: &str = include_str!("../../../templates/model/model.go");

/// Writes the files, and returns the next steps for the user. With `--print`, returns the model instead.
pub fn create(options: &InitOptions) -> Result<String> {
    let (file, model, program) = match options.lang {
        Some(Language::Python) | None => ("model.py", PYTHON, r#"["python3", "{dir}/model.py"]"#),
        Some(Language::Go) => ("model.go", GO, r#"["{dir}/model"]"#),
        Some(_) => bail!("--own-model has examples for --lang python and --lang go"),
    };
    if options.print {
        return Ok(model.to_owned());
    }
    let files = [
        ("system.toml", DESCRIPTOR.replace("MODEL", program)),
        (file, model.to_owned()),
        ("server.py", SERVER.to_owned()),
    ];
    write_files(options, &files)?;
    let path = |name: &str| options.directory.join(name).display().to_string();
    let mut text = format!(
        "Wrote {} (the workload), {} (the model) and {} (an example service).\n\nNext:\n",
        path("system.toml"),
        path(file),
        path("server.py")
    );
    if options.lang == Some(Language::Go) {
        text += &format!("  go build -o {}\n", command(&[path("model"), path(file)]));
    }
    let descriptor = command(&[descriptor_path(options).display().to_string()]);
    for (verb, flags) in [
        ("doctor", ""),
        ("test", ""),
        ("test", " --set bug=double-booking"),
    ] {
        text += &format!("  harness {verb} {descriptor}{flags}\n");
    }
    Ok(text)
}
