//! The `.proto` files of a system: finds them in a project, and compiles them with protox.
//!
//! Read next: `sources` for imports and options.

mod sources;

use crate::error::invalid;
use crate::{Invalid, suggest};
use history::text::visible;
use prost_reflect::prost::Message;
use prost_reflect::prost_types::FileDescriptorSet;
use prost_reflect::{DescriptorPool, Kind, MessageDescriptor, MethodDescriptor};
use protocols::connector::grpc_path;
use sources::{MissingImport, Sources, Usage};
use std::cell::RefCell;
use std::collections::{BTreeSet, VecDeque};
use std::path::{Path, PathBuf};
use std::rc::Rc;

/// The most directory entries that a search examines.
const ENTRIES_MAX: usize = 20_000;
/// Directories with builds, runs and the files of other projects.
const FOREIGN_DIRECTORIES: [&str; 5] = ["node_modules", "site-packages", "target", "vendor", "build"];

/// The compiled files of `proto`.
#[derive(Debug, Clone, Default)]
pub struct ProtoSchema {
    /// The methods of all services. Each path occurs once.
    pub methods: Vec<MethodDescriptor>,
    /// The types of all messages. Each full name occurs once.
    messages: Vec<MessageDescriptor>,
    /// The files and imports below the descriptor's directory, relative to it.
    pub(crate) files: BTreeSet<String>,
}

/// Why a file cannot be compiled.
#[derive(Debug, thiserror::Error)]
#[error("{reason}")]
pub struct ProtoError {
    pub(crate) reason: Invalid,
    /// The directory of the project that has a missing import.
    pub import_path: Option<String>,
}

impl From<Invalid> for ProtoError {
    fn from(reason: Invalid) -> ProtoError {
        ProtoError {
            reason,
            import_path: None,
        }
    }
}

impl ProtoSchema {
    /// Adds a `.proto` file or a descriptor set. Paths are relative to `dir`. Imports are searched in `import_paths`,
    /// in the file's directory, in its ancestors up to `dir`, and in `vendor`; then again without their first directories.
    ///
    /// Each file is compiled alone, because files of one project can import each other under different names.
    ///
    /// # Errors
    /// If the file or an import is invalid, or a type is missing.
    pub fn add(&mut self, dir: &Path, file: &str, import_paths: &[&str]) -> Result<(), ProtoError> {
        let dir = std::path::absolute(dir.join(".")).map_err(|error| invalid!("{file}: {error}"))?;
        let path = dir.join(file);
        if !path.is_file() {
            return Err(invalid!("{file} is not a file{}", similar_file(&dir, file)).into());
        }
        let (pool, paths) = compile(&dir, file, import_paths)?;
        self.files
            .extend(paths.iter().filter_map(|path| relative(&dir, path)));
        for message in pool.all_messages() {
            if self
                .messages
                .iter()
                .all(|known| known.full_name() != message.full_name())
            {
                self.messages.push(message);
            }
        }
        for service in pool.services() {
            for method in service.methods() {
                if self
                    .methods
                    .iter()
                    .all(|known| known.full_name() != method.full_name())
                {
                    self.methods.push(method);
                }
            }
        }
        Ok(())
    }

    /// The type with a name such as `raft.Message`. A unique name needs no package.
    ///
    /// # Errors
    /// If there is no such type, or several. The error has a suggestion.
    pub fn message(&self, name: &str) -> Result<&MessageDescriptor, Invalid> {
        if let Some(message) = self.messages.iter().find(|it| it.full_name() == name) {
            return Ok(message);
        }
        match Vec::from_iter(self.messages.iter().filter(|it| it.name() == name))[..] {
            [only] => Ok(only),
            [first, second, ..] => Err(invalid!(
                "`{name}` is ambiguous: write `{}` or `{}`",
                first.full_name(),
                second.full_name()
            )),
            [] if self.messages.is_empty() => Err(invalid!(
                "{name} needs the file that defines it; add proto = [\"{{dir}}/FILE.proto\"] at the top of the descriptor"
            )),
            [] => {
                let distance = |it: &&MessageDescriptor| {
                    strsim::levenshtein(name, it.name()).min(strsim::levenshtein(name, it.full_name()))
                };
                let nearest = self
                    .messages
                    .iter()
                    .min_by_key(distance)
                    .expect("there are types");
                Err(invalid!(
                    "unknown message type `{name}`: did you mean `{}`?",
                    nearest.full_name()
                ))
            }
        }
    }

    /// The unary method with a name such as `kv.Store/Put`.
    ///
    /// # Errors
    /// If there is no such method. The error has a suggestion.
    pub fn unary_method(&self, name: &str) -> Result<&MethodDescriptor, Invalid> {
        let name = name.trim_start_matches('/');
        match self.methods.iter().find(|method| method_name(method) == name) {
            Some(method) if is_unary(method) => return Ok(method),
            Some(_) => {
                return Err(invalid!(
                    "{name} is a streaming method; call a unary method, or use a client program"
                ));
            }
            None if self.methods.is_empty() => {
                return Err(invalid!(
                    "{name} needs the file with its service; add proto = [\"{{dir}}/FILE.proto\"] at the top of the descriptor"
                ));
            }
            None => {}
        }
        // The long common prefix of whole names would outweigh the method.
        let last = name.rsplit(['/', '.']).next().unwrap_or(name);
        let short_names = || self.methods.iter().map(MethodDescriptor::name);
        let similar = suggest::typo_of(last, short_names()).or_else(|| suggest::nearest(last, short_names()));
        let meant = self
            .methods
            .iter()
            .filter(|method| Some(method.name()) == similar)
            .map(method_name);
        Err(match meant.min_by_key(|known| strsim::levenshtein(name, known)) {
            Some(meant) => invalid!("unknown method `{name}`: did you mean `{meant}`?"),
            None => {
                let known = Vec::from_iter(self.unary_methods().map(method_name));
                invalid!("unknown method `{name}`: expected one of {}", known.join(", "))
            }
        })
    }

    /// The methods that a descriptor can call.
    pub fn unary_methods(&self) -> impl Iterator<Item = &MethodDescriptor> {
        self.methods.iter().filter(|method| is_unary(method))
    }
}

/// The name of a method in a descriptor: `kv.Store/Put`.
pub fn method_name(method: &MethodDescriptor) -> String {
    grpc_path(method).split_off(1)
}

fn is_unary(method: &MethodDescriptor) -> bool {
    !method.is_client_streaming() && !method.is_server_streaming()
}

/// Returns the definitions, and the paths of all files that were read.
fn compile(
    dir: &Path,
    file: &str,
    import_paths: &[&str],
) -> Result<(DescriptorPool, Vec<PathBuf>), ProtoError> {
    let path = dir.join(file);
    let usage = Rc::new(RefCell::new(Usage::default()));
    let mut compiled = Vec::new();
    let mut names = vec![path.clone()];
    if !file.ends_with(".proto") {
        let bytes = std::fs::read(&path).map_err(|error| invalid!("cannot read {file}: {error}"))?;
        compiled = FileDescriptorSet::decode(&*bytes)
            .map_err(|error| invalid!("{file} is neither a .proto file nor a descriptor set: {error}"))?
            .file;
        names = Vec::from_iter(compiled.iter().map(|file| file.name().into()));
        usage.borrow_mut().paths.push(path.clone());
    }
    let ancestors = path.ancestors().skip(2).take_while(|it| it.starts_with(dir));
    let around = path.parent().into_iter().chain(ancestors).map(Path::to_owned);
    let roots = import_paths.iter().map(|it| dir.join(it)).chain(around);
    let mut compiler = protox::Compiler::with_file_resolver(Sources {
        dir: dir.to_owned(),
        roots: roots.chain([dir.join("vendor")]).collect(),
        compiled,
        usage: Rc::clone(&usage),
    });
    if let Err(error) = compiler.open_files(names) {
        return Err(explain(&error, dir, &usage.borrow().missing));
    }
    let pool = compiler.descriptor_pool();
    if let Some(entry) = pool.all_messages().find(is_damaged_map) {
        let name = visible(entry.full_name(), 200);
        return Err(invalid!("{file}: the map {name} has no valid key and value").into());
    }
    Ok((pool, usage.take().paths))
}

/// prost-reflect accepts such a definition, and panics when it is used.
fn is_damaged_map(message: &MessageDescriptor) -> bool {
    let is_key = |kind| {
        !matches!(
            kind,
            Kind::Message(_) | Kind::Enum(_) | Kind::Float | Kind::Double | Kind::Bytes
        )
    };
    let has_key = message.get_field(1).is_some_and(|key| is_key(key.kind()));
    message.is_map_entry() && !(has_key && message.get_field(2).is_some())
}

fn explain(error: &protox::Error, dir: &Path, missing: &[MissingImport]) -> ProtoError {
    // Only the debug form has the file, the line and the column.
    let cause = visible(&format!("{error:?}"), 400);
    if missing.is_empty() || !cause.contains("is not defined") {
        return Invalid(cause).into();
    }
    // A type can also come through the `import public` of another file.
    let is_direct = |import: &MissingImport| Some(&*import.importer) == error.file();
    let has_direct = missing.iter().any(is_direct);
    let suspects = missing.iter().filter(|import| is_direct(import) || !has_direct);
    let suspects = Vec::from_iter(suspects.map(|import| import.name.as_str()));
    let files = files_below(dir);
    let found = suspects.iter().find_map(|import| {
        let mut paths = files
            .iter()
            .filter_map(|file| file.strip_suffix(import)?.strip_suffix('/'));
        Some((import, paths.next()?))
    });
    let remedy = match found {
        Some((import, path)) => {
            format!("import '{import}' not found; add \"{{dir}}/{path}\" to `proto_paths`")
        }
        None => format!(
            "import '{}' not found; add its directory to `proto_paths`, or name a descriptor set with all imports{}",
            suspects.join("' or '"),
            similar_file(dir, suspects[0])
        ),
    };
    ProtoError {
        reason: invalid!("{cause}: {}", visible(&remedy, 600)),
        import_path: found.map(|(_, path)| path.to_owned()),
    }
}

/// A suggestion that can end a message, or nothing.
fn similar_file(dir: &Path, missing: &str) -> String {
    fn stem(path: &str) -> &str {
        path.rsplit('/').next().unwrap_or(path).trim_end_matches(".proto")
    }
    let files = files_below(dir);
    let similar = suggest::typo_of(stem(missing), files.iter().map(|file| stem(file)));
    let meant = files.iter().find(|file| Some(stem(file)) == similar);
    meant.map_or_default(|file| format!("; did you mean {}?", visible(file, 200)))
}

fn relative(dir: &Path, path: &Path) -> Option<String> {
    Some(path.strip_prefix(dir).ok()?.to_str()?.to_owned())
}

/// The `.proto` files of a project, relative to its directory, the outermost first. Links to directories are not followed.
pub fn files_below(dir: &Path) -> Vec<String> {
    let mut files = Vec::new();
    let mut directories = VecDeque::from([dir.to_owned()]);
    let mut entries_left = ENTRIES_MAX;
    while let Some(directory) = directories.pop_front() {
        let entries = std::fs::read_dir(directory).into_iter().flatten();
        let mut entries = Vec::from_iter(entries.take(entries_left).flatten());
        entries_left -= entries.len();
        entries.sort_by_key(std::fs::DirEntry::file_name);
        for entry in entries {
            let name = entry.file_name().to_string_lossy().into_owned();
            let path = entry.path();
            if entry.file_type().is_ok_and(|it| it.is_dir()) {
                // A stored run has copies of the files.
                let is_run = path.join("system/descriptor.toml").exists();
                if !is_run && !name.starts_with('.') && !FOREIGN_DIRECTORIES.contains(&name.as_str()) {
                    directories.push_back(path);
                }
            } else if name.ends_with(".proto") {
                files.extend(relative(dir, &path));
            }
        }
    }
    files
}
