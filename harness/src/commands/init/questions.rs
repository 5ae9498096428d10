//! The interactive prompts of `harness init`, which ask for missing options. After an invalid answer the
//! question is repeated, up to a limit.

use super::grpc::Project;
use super::ports::Ports;
use crate::cli::{InitOptions, Language, parse_workload};
use crate::plan::workload;
use anyhow::{Result, anyhow, bail};
use clap::ValueEnum;
use descriptor::proto::method_name;
use descriptor::suggest;
use std::io::{BufRead, Read, Write};

/// How often a question is asked before giving up.
const ATTEMPTS_MAX: usize = 5;
/// The maximum length of an answer in bytes.
const ANSWER_BYTES_MAX: u64 = 4096;

/// Returns the options, completed by the user's answers.
///
/// # Errors
/// When an answer is missing, or invalid too often.
pub fn ask_missing(
    options: &InitOptions,
    answers: &mut impl BufRead,
    screen: &mut impl Write,
) -> Result<InitOptions> {
    let mut options = options.clone();
    let languages: Vec<String> = Language::value_variants()
        .iter()
        .filter_map(|language| Some(language.to_possible_value()?.get_name().to_owned()))
        .collect();
    let question = format!(
        "Language of the client program, or the interface of your nodes if they need none? {}",
        languages.join(", ")
    );
    let project = Project::find(&options.directory);
    let default = if project.has_methods() { "grpc" } else { "python" };
    options.lang = Some(ask(&question, default, answers, screen, |answer| {
        Language::from_str(answer, true).map_err(|_| suggest::unknown("language", answer, &languages).into())
    })?);
    let question = "Command that starts a node of your system? {ip} is its address, {data} its data directory,\n  {node} its \
                    name, {first} the address of the first node";
    let is_grpc = options.lang == Some(Language::Grpc);
    let default = options
        .start
        .as_deref()
        .unwrap_or(if is_grpc { "" } else { EXAMPLE });
    let start = ask(question, default, answers, screen, |answer| {
        super::start::words(answer, &options.directory).map(|_| answer.to_owned())
    })?;
    if start == EXAMPLE {
        return Ok(options);
    }
    options.start = Some(start);
    if matches!(
        options.lang,
        Some(Language::Grpc | Language::Text | Language::Command | Language::Terminal)
    ) {
        let question = "Port on which a node listens? {index} is the number of the node";
        let start = options.start.as_deref().unwrap_or_default();
        let drafted = Ports::draft(start, "", options.port.as_deref());
        options.port = Some(ask(question, &drafted.all[0], answers, screen, |answer| {
            Ok(answer.to_owned())
        })?);
    } else if options.ready.is_none() && options.port.is_none() {
        options.ready = Some(ask_ready_url(options.lang, answers, screen)?);
    }
    let known = workload::ALL.map(|kind| kind.name);
    let question = format!("Workload? {}", known.join(", "));
    let workload = ask(
        &question,
        options.clients_do.as_deref().unwrap_or("register"),
        answers,
        screen,
        parse_workload,
    )?;
    options.clients_do = Some(workload);
    if is_grpc {
        write!(screen, "{}", project.offer(true))?;
        for function in Project::kind(&options)?.functions {
            let guess = project.guess(function)?.map_or(NO_METHOD.to_owned(), method_name);
            let method = ask(
                &format!("Method for {function}?"),
                &guess,
                answers,
                screen,
                |answer| match answer {
                    NO_METHOD if guess == NO_METHOD => Ok(None),
                    _ => Ok(Some(method_name(project.schema.unary_method(answer)?))),
                },
            )?;
            options.methods.extend(method.map(|it| (*function, it)));
        }
    }
    Ok(options)
}

fn ask_ready_url(
    language: Option<Language>,
    answers: &mut impl BufRead,
    screen: &mut impl Write,
) -> Result<String> {
    let (question, default, schemes) = match language {
        Some(Language::Resp) => (
            "Address that answers PING when a node is ready?",
            "resp://{ip}:6379",
            &["resp://", "http://"][..],
        ),
        Some(Language::Sql) => (
            "URL of a node's database?",
            "postgres://postgres@{ip}:5432/postgres",
            &["postgres://", "mysql://"][..],
        ),
        _ => (
            "URL that returns 2xx when a node is ready?",
            "http://{ip}:8000/health",
            &["http://"][..],
        ),
    };
    ask(question, default, answers, screen, |answer| {
        if schemes.iter().any(|scheme| answer.starts_with(scheme)) {
            Ok(answer.to_owned())
        } else {
            Err(anyhow!(
                "expected a URL that begins with {}",
                schemes.join(" or ")
            ))
        }
    })
}

/// Returns the address of the harness's repository, quoted for a shell, or `None` if the user sets it later.
pub fn ask_repository(answers: &mut impl BufRead, screen: &mut impl Write) -> Result<Option<String>> {
    const LATER: &str = "set it later";
    let question =
        "Address of the harness's Git repository? `git remote get-url origin` prints it\n  in your clone";
    ask(question, LATER, answers, screen, |answer| match answer {
        LATER => Ok(None),
        url if url.contains("://") => Ok(Some(shlex::try_quote(url)?.into_owned())),
        _ => bail!("expected a URL, such as https://HOST/PATH or ssh://git@HOST/PATH"),
    })
}

/// The default for a function that no method fits.
const NO_METHOD: &str = "none";
/// The answer that selects the example server instead of a command.
const EXAMPLE: &str = "the example server";

/// Asks until the answer is valid. An empty answer selects the default.
fn ask<T>(
    question: &str,
    default: &str,
    answers: &mut impl BufRead,
    screen: &mut impl Write,
    parse: impl Fn(&str) -> Result<T>,
) -> Result<T> {
    for _ in 0..ATTEMPTS_MAX {
        write!(screen, "{question} [{default}] ")?;
        screen.flush()?;
        let mut answer = String::new();
        if answers.by_ref().take(ANSWER_BYTES_MAX).read_line(&mut answer)? == 0 {
            writeln!(screen)?;
            break;
        }
        let answer = match answer.trim() {
            "" => default,
            answer => answer,
        };
        match parse(answer) {
            Ok(answer) => return Ok(answer),
            Err(error) => writeln!(screen, "  {}", results::text::visible(&error.to_string(), 400))?,
        }
    }
    bail!("no valid answer; to set the options as flags, see harness init --help")
}

#[cfg(test)]
mod tests {
    use super::*;
    use clap::Parser;

    fn answer(answers: &str) -> (Result<InitOptions>, String) {
        answer_in(tempfile::tempdir().unwrap().path(), answers)
    }

    fn answer_in(project: &std::path::Path, answers: &str) -> (Result<InitOptions>, String) {
        let cli = crate::cli::Cli::try_parse_from(["harness", "init", project.to_str().unwrap()]).unwrap();
        let crate::cli::Command::Init(options) = cli.command else {
            panic!("expected init");
        };
        let mut screen = Vec::new();
        let options = ask_missing(&options, &mut answers.as_bytes(), &mut screen);
        (options, String::from_utf8(screen).unwrap())
    }

    #[test]
    fn the_methods_of_a_project_are_offered() {
        let project = tempfile::tempdir().unwrap();
        let proto =
            "syntax = 'proto3'; message M {} service S { rpc Get(M) returns (M); rpc Put(M) returns (M); }";
        std::fs::write(project.path().join("s.proto"), proto).unwrap();
        let (options, screen) = answer_in(project.path(), "\ndb\n\n\nPut\nS/Put\nS/Put\n");
        assert_eq!(options.unwrap().methods["read"], "S/Put");
        assert!(
            screen.contains("Method for read? [S/Get]") && screen.contains("did you mean `S/Put`?"),
            "{screen}"
        );
    }

    #[test]
    fn the_repository_is_a_url_or_is_set_later() {
        let ask = |answers: &str| ask_repository(&mut answers.as_bytes(), &mut Vec::new()).unwrap();
        assert_eq!(ask("\n"), None);
        assert_eq!(
            ask("git@example.org:a/b\nhttps://example.org/a b\n").as_deref(),
            Some("'https://example.org/a b'")
        );
    }

    #[test]
    fn the_default_answers_select_the_example_in_python() {
        let (options, screen) = answer("\n\n");
        let options = options.unwrap();
        assert_eq!((options.lang, options.start), (Some(Language::Python), None));
        assert!(
            screen.contains(
                "python, go, shell, rust, java, http, grpc, resp, sql, text, command, terminal [python]"
            ),
            "{screen}"
        );
    }

    #[test]
    fn a_question_is_repeated_after_an_invalid_answer() {
        let (options, screen) = answer("pyton\ngo\nmydb {ip}\nlocalhost\nhttp://{ip}:7/up\nquue\nqueue\n");
        let options = options.unwrap();
        assert_eq!(options.lang, Some(Language::Go));
        assert_eq!(options.start.as_deref(), Some("mydb {ip}"));
        assert_eq!(options.ready.as_deref(), Some("http://{ip}:7/up"));
        assert_eq!(options.clients_do.as_deref(), Some("queue"));
        for message in [
            "did you mean `python`?",
            "expected a URL that begins with http://",
            "did you mean `queue`?",
        ] {
            assert!(screen.contains(message), "{screen}");
        }
    }

    #[test]
    fn missing_and_repeatedly_invalid_answers_are_errors() {
        for answers in ["", "python\n", &"perl\n".repeat(9)] {
            let error = answer(answers).0.unwrap_err().to_string();
            assert!(error.contains("harness init --help"), "{error}");
        }
    }
}
