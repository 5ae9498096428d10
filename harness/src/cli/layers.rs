//! The sources of option values: the flag, else the environment variable, else the test that
//! `--schedule` has recorded, else the configuration file, else the default.
//!
//! All names come from the flag: `--time-limit` is also the variable `HARNESS_TIME_LIMIT` and the
//! key `time-limit`. If two options exclude each other, the one from the stronger source wins:
//! `--schedule` on the command line disables `nemesis` in the file. Hidden commands and flags,
//! which only the harness itself uses, have no other sources.
//!
//! Read next: `names` for the variables and keys, `validation` for their values, `config_file` for the format
//! of the file, `print_config` for `--print-config`.

mod names;
mod validation;

pub use names::{commands, configurable_args, key, variable, variables_set};

use super::config_file::{ConfigFile, Entry};
use super::maelstrom;
use crate::plan::config::{Origin, Origins};
use crate::plan::recorded_test::{NODE_OPTIONS, RecordedTest};
use crate::plan::systems::scenarios;
use anyhow::{Result, anyhow, bail};
use clap::error::ErrorKind;
use clap::parser::ValueSource;
use clap::{Arg, ArgAction, ArgMatches, Command};
use names::misspelt_variables;
use std::borrow::Cow;
use std::ffi::OsString;
use std::path::{Path, PathBuf};
use validation::{check_file, check_values};

/// The configuration file that is read if it exists.
pub const DEFAULT_FILE: &str = "harness.toml";

/// A command line completed from the other sources.
#[derive(Default)]
pub struct Layered {
    pub matches: ArgMatches,
    pub origins: Origins,
    /// The defaults that the scenario of a test changes, by option id.
    pub of_scenario: &'static [(&'static str, &'static str)],
    /// Hints for the user, such as a variable that looks misspelt.
    pub notes: Vec<String>,
}

/// Completes a command line, which starts with the program name, from the environment and the
/// configuration file.
///
/// # Errors
/// clap's errors for the command line, and the same for the other sources with the variable, or the
/// file and its line.
pub fn resolve(base: &Command, typed: &[OsString]) -> Result<Layered, clap::Error> {
    let plain = base.clone().try_get_matches_from(typed)?;
    let name = plain.subcommand_name();
    let command = commands(base).find(|command| Some(command.get_name()) == name);
    let (Some(command), Some((_, matches))) = (command, plain.subcommand()) else {
        return Ok(Layered {
            matches: plain,
            ..Layered::default()
        });
    };
    let invalid = |message: anyhow::Error| base.clone().error(ErrorKind::ValueValidation, message);
    let mut sources = Sources::read(base, command, matches).map_err(invalid)?;
    let (mut merged, mut origins) = sources.merge().map_err(invalid)?;
    let mut matches = match &merged {
        Cow::Borrowed(_) => plain.clone(),
        Cow::Owned(merged) => merged.clone().try_get_matches_from(typed)?,
    };
    if let Some(path) = schedule(&matches)
        && let Some(test) = RecordedTest::read(path).map_err(|error| invalid(anyhow!("{error:#}")))?
    {
        (sources.schedule, sources.recorded) = (path.display().to_string(), test);
        (merged, origins) = sources.merge().map_err(invalid)?;
        matches = merged.as_ref().clone().try_get_matches_from(typed)?;
    }
    let of_scenario = scenario_options(&matches).unwrap_or_default();
    if !of_scenario.is_empty() {
        let merged = sources.with_defaults(merged.into_owned(), &origins, of_scenario);
        matches = merged.try_get_matches_from(typed)?;
    }
    Ok(Layered {
        matches,
        origins,
        of_scenario,
        notes: misspelt_variables(base),
    })
}

/// The defaults that the scenario of a test changes.
fn scenario_options(matches: &ArgMatches) -> Option<&'static [(&'static str, &'static str)]> {
    let scenario = scenarios::find(scenarios::name(schedule(matches)?)?)?;
    Some(&scenario.options)
}

fn schedule(matches: &ArgMatches) -> Option<&PathBuf> {
    matches.subcommand_matches("test")?.get_one("schedule")
}

struct Sources<'a> {
    base: &'a Command,
    command: &'a Command,
    /// The command line alone.
    typed: &'a ArgMatches,
    file: ConfigFile,
    /// The path of `--schedule`, and its test.
    schedule: String,
    recorded: RecordedTest,
    args: Vec<&'a Arg>,
}

impl<'a> Sources<'a> {
    fn read(base: &'a Command, command: &'a Command, typed: &'a ArgMatches) -> Result<Sources<'a>> {
        let file = read_file(typed)?;
        check_file(base, &file)?;
        Ok(Sources {
            base,
            command,
            typed,
            file,
            schedule: String::new(),
            recorded: RecordedTest::default(),
            args: configurable_args(base, command).collect(),
        })
    }

    /// Returns the command with the configured values as its defaults, and the origin of each
    /// option. Copying the command takes as long as checking a short history, so it is copied only if needed.
    fn merge(&self) -> Result<(Cow<'a, Command>, Origins)> {
        let name = self.command.get_name();
        let mut merged = Cow::Borrowed(self.base);
        let mut origins = Origins::new();
        for &arg in &self.args {
            let origin = if self.is_typed(arg) {
                Origin::CommandLine
            } else if self.is_in_environment(arg) && !self.is_overridden(arg, |other| self.is_typed(other)) {
                let variable = variable(arg);
                let value =
                    std::env::var(&variable).map_err(|_| anyhow!("{variable}: the value is not UTF-8"))?;
                check_values(self.base, name, arg, std::slice::from_ref(&value))
                    .map_err(|error| anyhow!("{variable}: {error}"))?;
                merged = Cow::Owned(with_default(merged.into_owned(), name, arg, vec![value]));
                Origin::Environment(variable)
            } else if let Some(value) = self.recorded_value(arg) {
                check_values(self.base, name, arg, std::slice::from_ref(value)).map_err(|error| {
                    anyhow!("--schedule {}: \"test\": {}: {error}", self.schedule, key(arg))
                })?;
                merged = Cow::Owned(with_default(merged.into_owned(), name, arg, vec![value.clone()]));
                Origin::File(self.schedule.clone())
            } else if let Some(entry) = find_entry(&self.file, name, arg)
                && !self.is_overridden(arg, |other| self.is_explicit(other))
                && !self.is_replaced(arg, |other| self.recorded_value(other).is_some())
            {
                merged = Cow::Owned(with_default(merged.into_owned(), name, arg, entry.values.clone()));
                Origin::File(format!("{}:{}", self.file.name, entry.line))
            } else {
                Origin::Default
            };
            origins.insert(arg.get_id().to_string(), origin);
        }
        if name == "test" && origins["maelstrom"] != Origin::Default {
            merged = Cow::Owned(self.with_defaults(merged.into_owned(), &origins, &maelstrom::DEFAULTS));
        }
        self.check_conflicts(&origins)?;
        Ok((merged, origins))
    }

    /// Changes the defaults of options that no source sets. A value with spaces stands for several.
    fn with_defaults(&self, mut merged: Command, origins: &Origins, defaults: &[(&str, &str)]) -> Command {
        for (id, value) in defaults {
            let arg = self.args.iter().find(|arg| arg.get_id() == id);
            if let Some(arg) = arg.filter(|_| origins[*id] == Origin::Default) {
                let values = value.split(' ').map(str::to_owned).collect();
                merged = with_default(merged, self.command.get_name(), arg, values);
            }
        }
        merged
    }

    /// Rejects options from the environment and the file that exclude each other. Where one source
    /// is stronger, [`Sources::merge`] has dropped the weaker option already.
    fn check_conflicts(&self, origins: &Origins) -> Result<()> {
        let origin = |arg: &Arg| &origins[arg.get_id().as_str()];
        let is_configured = |arg: &Arg| !matches!(origin(arg), Origin::Default | Origin::CommandLine);
        let describe = |arg: &Arg| format!("{} ({})", key(arg), origin(arg));
        for &arg in self.args.iter().filter(|arg| is_configured(arg)) {
            for &other in &self.args {
                if is_configured(other) && self.excludes(arg, other) {
                    let (one, other) = (describe(arg), describe(other));
                    bail!("{one} cannot be used with {other}");
                }
            }
        }
        Ok(())
    }

    /// The value in the schedule, unless an explicit option replaces it.
    fn recorded_value(&self, arg: &Arg) -> Option<&String> {
        let value = self.recorded.options.get(&key(arg))?;
        let is_replaced = self.is_explicit(arg) || self.is_replaced(arg, |other| self.is_explicit(other));
        (!is_replaced).then_some(value)
    }

    /// Like [`Sources::is_overridden`], but the names of nodes also replace each other instead of adding up.
    fn is_replaced(&self, arg: &Arg, is_stronger: impl Fn(&Arg) -> bool) -> bool {
        let is_of_nodes = |arg: &Arg| NODE_OPTIONS.contains(&key(arg).as_str());
        is_of_nodes(arg)
            && self
                .args
                .iter()
                .any(|other| is_of_nodes(other) && is_stronger(other))
            || self.is_overridden(arg, is_stronger)
    }

    fn is_explicit(&self, arg: &Arg) -> bool {
        self.is_typed(arg) || self.is_in_environment(arg)
    }

    fn is_typed(&self, arg: &Arg) -> bool {
        self.typed.value_source(arg.get_id().as_str()) == Some(ValueSource::CommandLine)
    }

    fn is_in_environment(&self, arg: &Arg) -> bool {
        !self.is_typed(arg) && std::env::var_os(variable(arg)).is_some()
    }

    /// Whether an option is a switch that the environment, or else the file, sets to false.
    fn is_off(&self, arg: &Arg) -> bool {
        if !is_switch(arg) || self.is_typed(arg) {
            return false;
        }
        match std::env::var_os(variable(arg)) {
            Some(value) => value == "false",
            None => find_entry(&self.file, self.command.get_name(), arg)
                .is_some_and(|entry| entry.values == ["false"]),
        }
    }

    /// Whether an option conflicts with another one from a stronger source.
    fn is_overridden(&self, arg: &Arg, is_stronger: impl Fn(&Arg) -> bool) -> bool {
        self.args
            .iter()
            .copied()
            .any(|other| is_stronger(other) && (self.excludes(arg, other) || self.excludes(other, arg)))
    }

    /// Whether the definition of `arg` excludes `other`. The reverse may be undeclared. A switch that
    /// is off excludes nothing, and nothing excludes it.
    fn excludes(&self, arg: &Arg, other: &Arg) -> bool {
        !arg.is_global_set()
            && self
                .command
                .get_arg_conflicts_with(arg)
                .iter()
                .any(|conflict| conflict.get_id() == other.get_id())
            && ![arg, other].into_iter().any(|arg| self.is_off(arg))
    }
}

/// Reads the file of `--config` or `HARNESS_CONFIG`, else `harness.toml` if it exists. An empty
/// path means no file.
fn read_file(typed: &ArgMatches) -> Result<ConfigFile> {
    let path = typed.get_one::<OsString>("config").cloned();
    let path = path.or_else(|| std::env::var_os("HARNESS_CONFIG"));
    match path {
        Some(path) if path.is_empty() => Ok(ConfigFile::default()),
        Some(path) => ConfigFile::read(Path::new(&path)),
        None if Path::new(DEFAULT_FILE).is_file() => ConfigFile::read(Path::new(DEFAULT_FILE)),
        None => Ok(ConfigFile::default()),
    }
}

/// Finds an argument in the file: in the command's table, else at the top.
fn find_entry<'a>(file: &'a ConfigFile, command: &str, arg: &Arg) -> Option<&'a Entry> {
    let find_in = |table: Option<&str>| {
        file.entries
            .iter()
            .find(|entry| entry.key == key(arg) && entry.table.as_deref() == table)
    };
    // The report of a file has to show the same verdict as its check.
    let follows_check = command == "report" && !arg.is_global_set() && arg.get_id() != "store";
    let of_check = || find_in(Some("check")).filter(|_| follows_check);
    find_in(Some(command)).or_else(of_check).or_else(|| find_in(None))
}

fn is_switch(arg: &Arg) -> bool {
    matches!(arg.get_action(), ArgAction::SetTrue)
}

/// Sets the default values of an argument.
fn with_default(base: Command, command: &str, arg: &Arg, values: Vec<String>) -> Command {
    let id = arg.get_id().clone();
    // clap does not split default values at the delimiter.
    let values: Vec<String> = match arg.get_value_delimiter() {
        Some(delimiter) => values
            .iter()
            .flat_map(|value| value.split(delimiter))
            .map(str::to_owned)
            .collect(),
        None => values,
    };
    let set_default = |arg: Arg| {
        if is_switch(&arg) {
            arg.default_values(values)
        } else {
            arg.hide_default_value(false).default_values(values)
        }
    };
    if arg.is_global_set() {
        base.mut_arg(id, set_default)
    } else {
        base.mut_subcommand(command, |subcommand| subcommand.mut_arg(id, set_default))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::cli::Cli;
    use clap::CommandFactory;
    use std::fs;

    /// A directory with the configuration file `h.toml`.
    struct Directory(tempfile::TempDir);

    impl Directory {
        fn new(text: &str) -> Directory {
            let directory = tempfile::tempdir().unwrap();
            fs::write(directory.path().join("h.toml"), text).unwrap();
            Directory(directory)
        }

        fn resolve(&self, typed: &[&str]) -> Result<Layered, String> {
            let mut words: Vec<OsString> = vec!["harness".into()];
            words.extend(typed.iter().map(OsString::from));
            words.extend(["--config".into(), self.0.path().join("h.toml").into()]);
            super::resolve(&Cli::command(), &words).map_err(|error| error.to_string())
        }
    }

    fn raw(layered: &Layered, id: &str) -> String {
        let (_, sub) = layered.matches.subcommand().unwrap();
        let values = sub.get_raw(id).into_iter().flatten();
        values
            .map(|value| value.to_string_lossy().into_owned())
            .collect::<Vec<_>>()
            .join(",")
    }

    #[test]
    fn a_flag_overrides_the_file_and_a_table_overrides_the_top() {
        let directory = Directory::new(
            "rate = 10\nstore = \"a\"\n[test]\nrate = 20\nfail-fast = true\nnodes = [\"x\", \"y\"]\n",
        );
        let test = directory.resolve(&["test"]).unwrap();
        assert_eq!(raw(&test, "rate"), "20");
        assert_eq!(raw(&test, "store"), "a");
        assert_eq!(raw(&test, "nodes"), "x,y");
        assert!(test.matches.subcommand().unwrap().1.get_flag("fail_fast"));
        assert!(test.origins["rate"].to_string().ends_with("h.toml:4"));
        assert_eq!(test.origins["seed"], Origin::Default);
        let typed = directory
            .resolve(&["test", "--rate", "30", "--nodes", "z"])
            .unwrap();
        assert_eq!(
            (raw(&typed, "rate"), raw(&typed, "nodes")),
            ("30".into(), "z".into())
        );
        assert_eq!(typed.origins["rate"], Origin::CommandLine);
    }

    #[test]
    fn a_flag_disables_conflicting_keys() {
        let directory = Directory::new("[test]\nnemesis = \"kill\"\nnode-count = 3\n");
        let typed = directory
            .resolve(&["test", "--schedule", "s.json", "--nodes", "a,b"])
            .unwrap();
        assert_eq!(typed.origins["nemesis"], Origin::Default);
        assert_eq!(typed.origins["node_count"], Origin::Default);
        let both = Directory::new("[test]\nnemesis = \"kill\"\nschedule = \"s.json\"\n");
        let error = both.resolve(&["test"]).err().unwrap();
        assert!(
            error.contains("h.toml:2") && error.contains("h.toml:3"),
            "{error}"
        );
    }

    #[test]
    fn a_switch_that_is_off_conflicts_with_nothing() {
        let off = Directory::new("[test]\nno-shrink = false\nshrink-budget = \"7s\"\n");
        let file = off.resolve(&["test"]).unwrap();
        assert_eq!(raw(&file, "shrink_budget"), "7s");
        let typed = off.resolve(&["test", "--shrink-budget", "8s"]).unwrap();
        assert_eq!(raw(&typed, "shrink_budget"), "8s");
        assert!(typed.origins["no_shrink"].to_string().ends_with("h.toml:2"));
        let on = Directory::new("[test]\nno-shrink = true\nshrink-budget = \"7s\"\n");
        assert!(on.resolve(&["test"]).is_err());
    }

    #[test]
    fn a_scenario_changes_defaults_and_nothing_that_was_set() {
        let directory = Directory::new("[test]\nnode-count = 5\n");
        let options = ["test", "etcd", "--schedule", "etcd-20418"];
        let scenario = directory.resolve(&options).unwrap();
        assert_eq!(
            (raw(&scenario, "rate"), raw(&scenario, "node_count")),
            ("300".into(), "5".into())
        );
        assert_eq!(scenario.origins["rate"], Origin::Default);
        let typed = directory
            .resolve(&[&options[..], &["--rate", "7"]].concat())
            .unwrap();
        assert_eq!(raw(&typed, "rate"), "7");
        let guarded = directory
            .resolve(&["test", "etcd", "--schedule", "etcd-13766"])
            .unwrap();
        assert_eq!(raw(&guarded, "workload"), "guarded");
        let file = directory
            .resolve(&["test", "--schedule", "etcd-20418.json"])
            .unwrap();
        assert_eq!(raw(&file, "rate"), "5000");
    }

    #[test]
    fn the_test_of_a_schedule_overrides_the_file_but_no_flag() {
        let directory = Directory::new("[test]\nnode-count = 5\nrate = 10\nkey-count = 2\n");
        let path = directory.0.path().join("s.json");
        let resolve = |options: &str, typed: &[&str]| {
            fs::write(
                &path,
                format!(r#"{{"faults": [], "test": {{"options": {{{options}}}}}}}"#),
            )
            .unwrap();
            directory.resolve(&[&["test", "--schedule", path.to_str().unwrap()], typed].concat())
        };
        let options = r#""nodes": "a,b", "rate": "20""#;
        let values = |layered: &Layered| ["nodes", "rate", "key_count"].map(|id| raw(layered, id));
        let recorded = resolve(options, &[]).unwrap();
        assert_eq!(values(&recorded), ["a,b", "20", "2"]);
        assert_eq!(recorded.origins["node_count"], Origin::Default);
        assert_eq!(
            values(&resolve(options, &["--node", "c", "--rate", "30"]).unwrap()),
            ["", "30", "2"]
        );
        for (options, error) in [
            (r#""program": "sh""#, "cannot set `program`"),
            (r#""rate": "x""#, "\"test\": rate: "),
        ] {
            assert!(resolve(options, &[]).err().unwrap().contains(error), "{options}");
        }
    }

    #[test]
    fn unknown_keys_and_invalid_values_are_refused_with_line_and_suggestion() {
        let refused = |text: &str| Directory::new(text).resolve(&["list"]).err().unwrap();
        let error = refused("# all\nstoer = \"a\"\n");
        assert!(
            error.contains("h.toml:2: unknown key `stoer`: did you mean `store`?"),
            "{error}"
        );
        let error = refused("[test]\ntime_limit = 5\n");
        assert!(
            error.contains("h.toml:2: unknown key of [test] `time_limit`: did you mean `time-limit`?"),
            "{error}"
        );
        let error = refused("[tset]\nrate = 5\n");
        assert!(
            error.contains("unknown command `tset`: did you mean `test`?"),
            "{error}"
        );
        let error = refused("[test]\n\nnemesis = \"partiton\"\n");
        assert!(
            error.contains("h.toml:3: nemesis: ") && error.contains("did you mean `partition`?"),
            "{error}"
        );
        let error = refused("[test]\nfail-fast = \"perhaps\"\n");
        assert!(error.contains("expected true or false"), "{error}");
        let error = refused("[test]\nrate = [1, 2]\n");
        assert!(error.contains("expected a single value"), "{error}");
        let error = refused("[paxos-node]\nid = \"n1\"\n");
        assert!(error.contains("unknown command"), "{error}");
    }

    #[test]
    fn hidden_commands_ignore_the_file() {
        let directory = Directory::new("nonsense = 1\n");
        let words = ["harness", "agent", "--directory", "/tmp"].map(OsString::from);
        assert!(super::resolve(&Cli::command(), &words).is_ok());
        assert!(directory.resolve(&["list"]).is_err());
    }
}
