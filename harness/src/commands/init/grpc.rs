//! The gRPC services of a project, and a workload that calls them. `request` guesses each request, and `response` its rules.

mod request;
mod response;
#[cfg(test)]
mod tests;
mod words;

use crate::cli::InitOptions;
use crate::plan::workload::{self, Kind};
use anyhow::{Context, Result, bail};
use descriptor::proto::{self, ProtoSchema, method_name};
use prost_reflect::{MessageDescriptor, MethodDescriptor};
use request::Body;
use response::Rules;
use results::text::visible;
use std::cmp::Reverse;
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

/// The workload of a descriptor.
pub struct Draft {
    pub text: String,
    /// Sentences about the gaps and the guesses that the user has to look at.
    pub notes: Vec<String>,
}

/// The `.proto` files of a project.
#[derive(Default)]
pub struct Project {
    /// The files that add a method.
    files: Vec<String>,
    import_paths: Vec<String>,
    pub schema: ProtoSchema,
    /// Why other files cannot be used.
    problems: Vec<String>,
    has_files: bool,
}

impl Project {
    pub fn find(directory: &Path) -> Project {
        let mut project = Project::default();
        for file in proto::files_below(directory).into_iter().take(FILES_MAX) {
            project.has_files = true;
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

    /// A paragraph for each file that cannot be used.
    pub fn warnings(&self) -> String {
        self.problems
            .iter()
            .map(|problem| format!("\nWarning: {problem}\n"))
            .collect()
    }

    /// Why there is no method to call, if there are files and each of them compiles.
    pub fn lack_of_methods(&self) -> Option<&'static str> {
        (self.has_files && self.problems.is_empty() && !self.has_methods())
            .then_some("the .proto files define no service with a unary method")
    }

    /// The paragraph about the services in the output of `init`.
    pub fn offer(&self, is_used: bool) -> String {
        let problems = self.warnings();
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

    /// The likeliest method for a function, if any fits.
    ///
    /// # Errors
    /// If the project has no unary method.
    pub fn guess(&self, function: &str) -> Result<Option<&MethodDescriptor>> {
        match self.problems.first() {
            _ if self.has_methods() => {}
            None => bail!(
                "--lang grpc needs a .proto file with a unary method in or below the directory; name the directory of your project"
            ),
            Some(problem) => bail!("{problem}"),
        }
        let fitting = self
            .schema
            .unary_methods()
            .filter_map(|it| Some((it, request::fitness(it, function)?)));
        // Of two equal updates, take the one beside the likeliest read: services may run on different ports.
        let read_fitness = |method: &MethodDescriptor| {
            let siblings = method.parent_service().methods();
            siblings.filter_map(|it| request::fitness(&it, "read")).max()
        };
        Ok(fitting
            .min_by_key(|(method, fitness)| Reverse((*fitness, read_fitness(method))))
            .map(|(method, _)| method))
    }

    /// A request for each function of the workload. A request with a gap is a comment.
    pub fn draft(&self, options: &InitOptions) -> Result<Draft> {
        let kind = Project::kind(options)?;
        let mut draft = Draft {
            text: format!("{HEADER}{}", self.methods("#   ")),
            notes: Vec::new(),
        };
        for function in kind.functions {
            let method = match options.methods.get(function) {
                Some(name) => Some(self.schema.unary_method(name)?),
                None => self.guess(function)?,
            };
            draft.add(kind, function, method);
        }
        Ok(draft)
    }

    pub fn kind(options: &InitOptions) -> Result<&'static Kind> {
        let name = options.clients_do.as_deref().unwrap_or("register");
        workload::ALL.iter().find(|kind| kind.name == name && name != "watch")
            .with_context(|| format!("unary gRPC requests cannot serve the workload {name}; use a client program (--lang python)"))
    }
}

impl Draft {
    fn add(&mut self, kind: &Kind, function: &str, method: Option<&MethodDescriptor>) {
        let mut table = format!("[workload.{}.{function}]\n", kind.name);
        let mut notes = Vec::new();
        let gap = if let Some(method) = method {
            let body = Body::draft(&method.input(), function).json;
            let rules = Rules::draft(&method.output(), function, kind.returning.contains(&function));
            table += &format!(
                "grpc = \"{}\"\nbody = '{body}'\n{}",
                method_name(method),
                rules.to_toml()
            );
            let list = |fields: Vec<&str>| (!fields.is_empty()).then(|| format!("`{}`", fields.join("`, `")));
            notes.extend(list(rules.guarded_fields()).map(|it| {
                format!("{function}: {it} may report a refusal. The outcome is unknown unless the response fits `where`.")
            }));
            let has_argument = body.contains("{value}") || body.contains("{new}");
            if !has_argument && !history::functions::has_no_argument(function) {
                notes.push(format!(
                    "{function}: `body` lacks the argument. Add {{value}} to the right field."
                ));
            }
            if rules.lacks_result && function != "propose" {
                notes.push(format!(
                    "{function}: no field seems to hold the result. Add value = \"/FIELD\" to the last rule."
                ));
            }
            list(rules.undecided_fields())
                .map(|it| format!("the value of {it} that means success is unknown"))
        } else {
            table += "grpc = ?\n";
            Some("no method fits".to_owned())
        };
        if let Some(gap) = gap {
            notes.insert(
                0,
                format!("{function} is commented out, because {gap}. Replace each ? to use it."),
            );
            table = table.lines().map(|line| format!("# {line}\n")).collect();
        }
        self.text += &format!(
            "\n{}{table}",
            String::from_iter(notes.iter().map(|it| format!("# {it}\n")))
        );
        self.notes.extend(notes);
    }
}
