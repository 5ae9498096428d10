//! Reads the files of a schema as they lie in a repository, without the set-up of the project's build.
//!
//! A build downloads some imports, and maps a module's prefix to a directory. Most downloaded imports only define
//! options, which do not change a message. So all custom options are removed, and a missing import counts as an empty
//! file. Compilation then fails only if a message needs a type from that import.

use prost_reflect::prost_types::{EnumDescriptorProto, FileDescriptorProto, UninterpretedOption};
use protox::file::{File, FileResolver, GoogleFileResolver};
use regex::Regex;
use std::cell::RefCell;
use std::path::{Path, PathBuf};
use std::rc::Rc;

const EDITIONS: &str = "uses Protobuf editions, which the harness cannot read; in a copy of the source, replace the line \
     with `edition` by `syntax = \"proto3\";` and remove the `features` options, or use a client program";

/// The files that a compilation has asked for.
#[derive(Default)]
pub struct Usage {
    pub paths: Vec<PathBuf>,
    pub missing: Vec<MissingImport>,
}

pub struct MissingImport {
    pub importer: String,
    pub name: String,
}

/// A source file is named by its path, relative to `dir` if possible. A file that is imported under two names is
/// therefore compiled once.
pub struct Sources {
    pub dir: PathBuf,
    /// The directories to which imports are relative, in the order of the search.
    pub roots: Vec<PathBuf>,
    /// The files of a descriptor set.
    pub compiled: Vec<FileDescriptorProto>,
    pub usage: Rc<RefCell<Usage>>,
}

/// A message for users. protox prints the debug form of other errors.
#[derive(thiserror::Error)]
#[error("{0}")]
struct Unreadable(String);

impl std::fmt::Debug for Unreadable {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(&self.0)
    }
}

fn unreadable(reason: String) -> protox::Error {
    protox::Error::new(Unreadable(reason))
}

impl Sources {
    fn name_of(&self, path: &Path) -> String {
        let name = path.strip_prefix(&self.dir).unwrap_or(path);
        name.to_string_lossy().into_owned()
    }

    /// The name under which an import can be opened.
    fn locate(&self, import: &str, importer: &str) -> Option<String> {
        let is_built_in = GoogleFileResolver::new().open_file(import).is_ok();
        if is_built_in || self.compiled.iter().any(|file| file.name() == import) {
            return Some(import.to_owned());
        }
        // `etcd/api/kv.proto` may be `api/kv.proto` in the module `etcd`. Google's files belong to no such module.
        let shortened = import
            .match_indices('/')
            .map(|(slash, _)| &import[slash + 1..])
            .filter(|_| !import.starts_with("google/"));
        let importer = self.dir.join(importer);
        let roots = || self.roots.iter().map(PathBuf::as_path).chain(importer.parent());
        [import]
            .into_iter()
            .chain(shortened)
            .flat_map(|name| roots().map(move |root| root.join(name)))
            .find(|path| path.is_file() && *path != importer)
            .map(|path| self.name_of(&path))
    }

    /// Like `protoc`, this accepts a byte order mark, and comments in other encodings than UTF-8.
    fn parse(&self, name: &str) -> Result<FileDescriptorProto, protox::Error> {
        let path = self.dir.join(name);
        let bytes =
            std::fs::read(&path).map_err(|error| unreadable(format!("cannot read {name}: {error}")))?;
        self.usage.borrow_mut().paths.push(path);
        let source = String::from_utf8_lossy(&bytes);
        let source = source.trim_start_matches('\u{feff}');
        File::from_source(name, source).map(Into::into).map_err(|error| {
            let edition = Regex::new(r#"(?m)^\s*edition\s*=\s*["']"#).expect("the pattern is valid");
            if edition.is_match(source) {
                unreadable(format!("{name} {EDITIONS}"))
            } else {
                error
            }
        })
    }
}

impl FileResolver for Sources {
    fn resolve_path(&self, path: &Path) -> Option<String> {
        Some(self.name_of(path))
    }

    fn open_file(&self, name: &str) -> Result<File, protox::Error> {
        if let Ok(built_in) = GoogleFileResolver::new().open_file(name) {
            return Ok(built_in);
        }
        if self.usage.borrow().missing.iter().any(|it| it.name == name) {
            return File::from_source(name, "");
        }
        let mut file = match self.compiled.iter().find(|file| file.name() == name) {
            Some(file) => file.clone(),
            None => self.parse(name)?,
        };
        // prost-reflect panics on any other syntax.
        match file.syntax.as_deref() {
            None | Some("proto2" | "proto3") => {}
            Some("editions") => return Err(unreadable(format!("{name} {EDITIONS}"))),
            Some(other) => return Err(unreadable(format!("{name} has the unknown syntax `{other}`"))),
        }
        for import in &mut file.dependency {
            match self.locate(import, name) {
                Some(found) => *import = found,
                None => self.usage.borrow_mut().missing.push(MissingImport {
                    importer: name.to_owned(),
                    name: import.clone(),
                }),
            }
        }
        remove_options(&mut file);
        Ok(file.into())
    }
}

/// Keeps only the options that affect the encoding or the validity of a definition.
fn remove_options(file: &mut FileDescriptorProto) {
    file.options = None;
    for service in &mut file.service {
        service.options = None;
        service.method.iter_mut().for_each(|method| method.options = None);
    }
    let mut enums: Vec<&mut EnumDescriptorProto> = Vec::from_iter(&mut file.enum_type);
    let mut fields = Vec::from_iter(&mut file.extension);
    let mut messages = Vec::from_iter(&mut file.message_type);
    while let Some(message) = messages.pop() {
        if let Some(options) = &mut message.options {
            keep_only(&mut options.uninterpreted_option, "map_entry");
        }
        message.oneof_decl.iter_mut().for_each(|it| it.options = None);
        message
            .extension_range
            .iter_mut()
            .for_each(|it| it.options = None);
        fields.extend(message.field.iter_mut().chain(&mut message.extension));
        enums.extend(&mut message.enum_type);
        messages.extend(&mut message.nested_type);
    }
    for options in fields.into_iter().filter_map(|field| field.options.as_mut()) {
        keep_only(&mut options.uninterpreted_option, "packed");
    }
    for definition in enums {
        definition.value.iter_mut().for_each(|value| value.options = None);
        if let Some(options) = &mut definition.options {
            keep_only(&mut options.uninterpreted_option, "allow_alias");
        }
    }
}

fn keep_only(options: &mut Vec<UninterpretedOption>, name: &str) {
    options
        .retain(|option| matches!(&option.name[..], [part] if !part.is_extension && part.name_part == name));
}
