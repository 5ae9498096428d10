//! The gRPC services of a project, and a workload that calls them. `request` guesses each request.

mod request;

use crate::cli::InitOptions;
use crate::plan::workload::{self, Kind};
use anyhow::{Context, Result, bail};
use descriptor::proto::{self, ProtoSchema, method_name};
use prost_reflect::{MessageDescriptor, MethodDescriptor};
use results::text::visible;
use std::path::Path;

/// The most files that are compiled.
const FILES_MAX: usize = 100;

pub const NEEDS_START: &str = "for a descriptor with the gRPC methods of this project, name the command of a node, as in \
     --start 'python3 server.py {index}' --port '5005{index}'";

const HEADER: &str = "\
# The methods, bodies and rules below are guesses from the names in `proto`: compare them with your code. A response
# that matches no rule has an unknown outcome. Add \"fail\" only if an update had no effect and never will, as in
# { status = \"FAILED_PRECONDITION\", match = \"not the leader\", outcome = \"fail\" }. No status alone proves that.
# If only the leader serves clients, add served_by = \"primary\" to the workload.
#
# The unary methods:
";

/// The `.proto` files of a project.
#[derive(Default)]
pub struct Project {
    /// The files that add a method.
    files: Vec<String>,
    import_paths: Vec<String>,
    pub schema: ProtoSchema,
    /// Why other files cannot be used.
    problems: Vec<String>,
}

impl Project {
    pub fn find(directory: &Path) -> Project {
        let mut project = Project::default();
        for file in proto::files_below(directory).into_iter().take(FILES_MAX) {
            let known = project.schema.methods.len();
            match project.add(directory, &file) {
                Ok(()) if project.schema.methods.len() > known => project.files.push(file),
                Ok(()) => {}
                Err(error) => project
                    .problems
                    .push(visible(&format!("cannot use {file}: {error}"), 600)),
            }
        }
        project
    }

    /// Compiles a file, with as many further import paths as it needs.
    fn add(&mut self, directory: &Path, file: &str) -> Result<(), proto::ProtoError> {
        loop {
            let import_paths = Vec::from_iter(self.import_paths.iter().map(String::as_str));
            let Err(mut error) = self.schema.add(directory, file, &import_paths) else {
                return Ok(());
            };
            match error.import_path.take() {
                Some(path) if !self.import_paths.contains(&path) => self.import_paths.push(path),
                _ => return Err(error),
            }
        }
    }

    pub fn has_methods(&self) -> bool {
        self.schema.unary_methods().next().is_some()
    }

    /// The top-level keys that name the files. Empty if there is no service.
    pub fn keys(&self) -> String {
        let key = |name: &str, paths: &[String]| {
            let paths = Vec::from_iter(
                paths
                    .iter()
                    .map(|path| serde_json::Value::from(format!("{{dir}}/{path}")).to_string()),
            );
            if paths.is_empty() || self.files.is_empty() {
                String::new()
            } else {
                format!("\n{name} = [{}]", paths.join(", "))
            }
        };
        key("proto", &self.files) + &key("proto_paths", &self.import_paths)
    }

    /// A line for each unary method: `kv.Store/Get(key) -> (found, value)`.
    pub fn methods(&self, indent: &str) -> String {
        let fields = |message: MessageDescriptor| {
            Vec::from_iter(message.fields().map(|it| it.name().to_owned())).join(", ")
        };
        let line = |it: &MethodDescriptor| {
            format!(
                "{indent}{}({}) -> ({})\n",
                method_name(it),
                fields(it.input()),
                fields(it.output())
            )
        };
        self.schema.unary_methods().map(line).collect()
    }

    /// The paragraph about the services in the output of `init`.
    pub fn offer(&self, is_used: bool) -> String {
        let problems = String::from_iter(
            self.problems
                .iter()
                .map(|problem| format!("\nWarning: {problem}\n")),
        );
        if !self.has_methods() {
            return problems;
        }
        let caller = if is_used {
            "The descriptor"
        } else {
            "With --lang grpc, a descriptor alone"
        };
        format!(
            "{problems}\n{caller} can call these gRPC methods:\n{}",
            self.methods("  ")
        )
    }

    /// The likeliest method for a function.
    ///
    /// # Errors
    /// If the project has no unary method.
    pub fn guess(&self, function: &str) -> Result<&MethodDescriptor> {
        match self
            .schema
            .unary_methods()
            .min_by_key(|method| -request::fitness(method, function))
        {
            Some(method) => Ok(method),
            None if self.problems.is_empty() => bail!(
                "--lang grpc needs a .proto file with a unary method in or below the directory; name the directory of your project"
            ),
            None => bail!("{}", self.problems[0]),
        }
    }

    /// A request for each function of the workload.
    pub fn workload(&self, options: &InitOptions) -> Result<String> {
        let kind = Project::kind(options)?;
        let mut text = format!("{HEADER}{}", self.methods("#   "));
        for function in kind.functions {
            let method = match options.methods.get(function) {
                Some(name) => self.schema.unary_method(name)?,
                None => self.guess(function)?,
            };
            let request = request::table(method, function, kind.returning.contains(function));
            text += &format!("\n[workload.{}.{function}]\n{request}", kind.name);
        }
        Ok(text)
    }

    pub fn kind(options: &InitOptions) -> Result<&'static Kind> {
        let name = options.clients_do.as_deref().unwrap_or("register");
        workload::ALL.iter().find(|kind| kind.name == name && name != "watch")
            .with_context(|| format!("unary gRPC requests cannot serve the workload {name}; use a client program (--lang python)"))
    }
}
