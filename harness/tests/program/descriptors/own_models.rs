//! Models that are programs, and workloads that a descriptor defines.

use crate::place::{Place, ROOT, assert_valid_history, err, out, processes_of, wait_until};
use serde_json::{Value, json};
use std::fs;
use std::os::unix::fs::PermissionsExt;
use test_support::{NAMESPACES, PYTHON, require};

/// A switch: `flip` returns the state before it.
const SWITCH: &str = r#"case $line in
    *'"output":0,"state":1'* | *'"output":1,"state":0'*) echo '{"states":[]}' ;;
    *'"state":0'*) echo '{"states":[1]}' ;;
    *) echo '{"states":[0]}' ;;
esac"#;

/// Writes a model with the initial state 0, which runs `step` for all other requests and logs them.
fn model(place: &Place, step: &str) -> String {
    model_with(place, r#"{"state":0}"#, step)
}

fn model_with(place: &Place, init: &str, step: &str) -> String {
    let script = format!(
        "#!/bin/sh\nwhile read -r line; do\necho \"$line\" >> \"$0.log\"\n\
         case $line in *init*) echo '{init}'; continue ;; esac\n{step}\ndone\n"
    );
    // Another thread's child could inherit a file that is open for writing, which then cannot be executed.
    let source = place.write("model.txt", &script);
    let path = place.directory.path().join("model.sh").display().to_string();
    let mut copy = place.shell(&format!("cp {source} {path}"));
    assert!(copy.status().unwrap().success());
    fs::set_permissions(&path, fs::Permissions::from_mode(0o755)).unwrap();
    path
}

/// Sequential flips, each with its key and its result; null stands for an unknown outcome.
fn flips(operations: &[(u32, Value)]) -> String {
    let mut lines = String::new();
    for (process, (key, result)) in operations.iter().enumerate() {
        let end = if result.is_null() { "info" } else { "ok" };
        for (index, (kind, value)) in (2 * process..).zip([("invoke", &Value::Null), (end, result)]) {
            let event = json!({
                "index": index, "time": index, "process": process, "type": kind, "f": "flip", "key": key,
                "value": value,
            });
            lines += &format!("{event}\n");
        }
    }
    lines
}

fn two_flips(place: &Place) -> String {
    place.write("two.jsonl", &flips(&[(1, json!(0)), (1, json!(1))]))
}

#[test]
fn a_program_judges_keys_and_unknown_outcomes() {
    let place = Place::new();
    let model = model(&place, SWITCH);
    let valid = flips(&[(1, json!(0)), (2, json!(0)), (1, Value::Null), (1, json!(0))]);
    let invalid = flips(&[(1, json!(0)), (2, json!(0)), (1, json!(0))]);
    for (code, history) in [(0, valid), (1, invalid)] {
        let file = place.write("history.jsonl", &history);
        place.expect(code, &format!("check {file} --model {model}"));
        let output = place.run(&["check", &file, &format!("--model=sh {model}")]);
        assert_eq!(output.status.code(), Some(code), "{}", err(&output));
    }
    assert_eq!(processes_of(&place), Vec::<String>::new());
}

#[test]
fn each_request_is_sent_twice_for_any_number_of_files() {
    let place = Place::new();
    let (model, file) = (model(&place, SWITCH), two_flips(&place));
    place.expect(0, &format!("check {file} {file} {file} --model {model}"));
    let log = fs::read_to_string(format!("{model}.log")).unwrap();
    assert_eq!(log.matches(r#""output":1,"state":1"#).count(), 2, "{log}");
}

#[test]
fn a_broken_model_gives_an_error_with_its_stderr_and_no_verdict() {
    for (step, expected) in [
        ("exit 3", "ended without a response (exit status: 3)"),
        ("echo hello", "printed `hello` instead of"),
        (r#"echo '{"state":1}'"#, "unknown field `state`"),
        (r#"echo '{"error":"no flips"}'"#, "no flips"),
        (
            r#"echo '{"states":[0]}'; echo '{"states":[0]}'"#,
            "print one line for each request",
        ),
        (
            r#"n=$((n+1)); echo "{\"states\":[$n]}""#,
            "answered the same request differently",
        ),
        // The first response alone would make the history invalid.
        (
            r#"echo "{\"states\":[$n]}"; n=0"#,
            "answered the same request differently",
        ),
        ("cat /dev/zero", "exceeds 16 MiB"),
        (r#"sh -c 'sleep 60; :' "$0""#, "did not respond within 10 s"),
    ] {
        let place = Place::new();
        let model = model(&place, &format!("echo oops >&2; {step}"));
        let output = place.run(&["check", &two_flips(&place), "--model", &model]);
        let error = err(&output);
        assert_eq!(output.status.code(), Some(255), "{step}: {error}");
        assert!(
            error.contains(expected) && error.contains("stderr:  oops"),
            "{step}: {error}"
        );
        assert_eq!(out(&output), "", "{step}");
        wait_until("the model has ended", || processes_of(&place).is_empty());
    }
}

#[test]
fn a_model_and_its_children_end_when_the_harness_is_killed() {
    let place = Place::new();
    let model = model(&place, r#"setsid sh -c ': > "$0.started"; sleep 600; :' "$0""#);
    let mut command = place.command(&["check", &two_flips(&place), "--model", &model]);
    let mut harness = command.spawn().unwrap();
    wait_until("the model hangs", || {
        fs::exists(format!("{model}.started")).unwrap()
    });
    harness.kill().unwrap();
    harness.wait().unwrap();
    wait_until("the model has ended", || processes_of(&place).is_empty());
}

#[test]
fn a_daemon_of_a_model_ends_with_the_check() {
    let place = Place::new();
    let daemon = r#"(env -i setsid /bin/sh -c ': > "$0.started"; sleep 600; :' "$0" <&- >&- 2>&- &)
        until [ -e "$0.started" ]; do sleep 0.01; done"#;
    let model = model(&place, &format!("{daemon}\n{SWITCH}"));
    place.expect(0, &format!("check {} --model {model}", two_flips(&place)));
    assert_eq!(processes_of(&place), Vec::<String>::new());
}

#[test]
fn a_program_that_cannot_start_is_named_with_a_remedy() {
    let place = Place::new();
    let output = place.run(&[
        "check",
        &two_flips(&place),
        "--model",
        &place.write("model.sh", ""),
    ]);
    assert!(err(&output).contains("make it executable"), "{}", err(&output));
}

#[test]
fn the_time_limit_ends_the_wait_for_a_response() {
    let place = Place::new();
    let model = model(&place, "sleep 600");
    for algorithm in ["auto", "search"] {
        let options = format!("--model {model} --checker-timeout 300ms --algorithm {algorithm}");
        let text = place.expect(2, &format!("check {} {options}", two_flips(&place)));
        assert!(text.contains("The model program took"), "{text}");
    }
    assert_eq!(processes_of(&place), Vec::<String>::new());
}

/// The step requests that a model which allows everything gets for a file, or the error.
fn requests(name: &str, file: &str, options: &str) -> Result<String, String> {
    let place = Place::new();
    let init = r#"{"state":20000000000000000007,"uses_client":true}"#;
    let model = model_with(&place, init, r#"echo '{"states":[20000000000000000007]}'"#);
    let command = format!("check {} --model {model} {options}", place.write(name, file));
    let output = place.run(&Vec::from_iter(command.split_whitespace()));
    if !output.status.success() {
        return Err(err(&output));
    }
    let log = fs::read_to_string(format!("{model}.log")).unwrap();
    let end = r#","state":20000000000000000007,"type":"step"}"#;
    let steps = log
        .lines()
        .filter_map(|line| line.strip_prefix('{')?.strip_suffix(end));
    let steps: std::collections::BTreeSet<&str> = steps.collect();
    Ok(Vec::from_iter(steps).join("; ").replace('"', "'"))
}

#[test]
fn a_model_gets_what_was_recorded() {
    let pair = "{:type :invoke, :process :a, :f :lock, :value [1 30000000000000000001N]}\n\
                {:type :ok, :process :a, :f :lock, :value [1 2]}";
    let take = r#"{"client":7,"op":"Take","value":5,"start":1,"end":2}"#;
    let porcupine =
        r#"[{"ClientId":1,"Input":{"Op":2,"Key":"k","To":0},"Call":1,"Output":{"Ok":false},"Return":2}]"#;
    for (name, file, options, expected) in [
        (
            "events.jsonl",
            r#"{"process":"a","type":"invoke","f":"watch","input":{"key":30000000000000000001}}
               {"process":"a","type":"ok","f":"watch","output":{"value":"7","n":7}}
               {"process":"b","type":"invoke","f":"read"}
               {"process":"b","type":"ok","f":"read"}"#,
            "",
            Ok(
                "'client':'a','f':'watch','input':{'key':30000000000000000001},'output':{'n':7,'value':'7'}; \
                'client':'b','f':'read','input':null,'output':null",
            ),
        ),
        (
            "records.jsonl",
            r#"{"client":"a","op":"pop","input":0,"start":1}
               {"client":"a","op":"add","input":{"key":1,"value":2},"start":3,"end":4}
               {"client":"a","op":"delete","input":0,"output":{"error":"no"},"start":5,"end":6}"#,
            "",
            Ok(
                "'client':'a','f':'add','input':{'key':1,'value':2},'output':null; \
                'client':'a','f':'delete','input':0,'output':{'error':'no'}; \
                'client':'a','f':'pop','input':0",
            ),
        ),
        (
            "drain.edn",
            "{:type :invoke, :process 3, :f :drain}\n{:type :ok, :process 3, :f :drain, :value [1 2]}",
            "",
            Ok("'client':3,'f':'drain','input':null,'output':[1,2]"),
        ),
        ("take.jsonl", take, "", Err("--map value=Take.output")),
        (
            "take.jsonl",
            take,
            "--map value=Take.output",
            Ok("'client':7,'f':'Take','input':null,'output':5"),
        ),
        (
            "take.jsonl",
            take,
            "--map value=Take.input",
            Ok("'client':7,'f':'Take','input':5,'output':null"),
        ),
        ("pair.edn", pair, "", Err("--independent yes")),
        (
            "pair.edn",
            pair,
            "--independent no",
            Ok("'client':'a','f':'lock','input':[1,30000000000000000001],'output':[1,2]"),
        ),
        (
            "pair.edn",
            pair,
            "--independent yes",
            Ok("'client':'a','f':'lock','input':30000000000000000001,'output':2"),
        ),
        (
            "go.json",
            porcupine,
            "",
            Err("--map Input.Op=f --map Input.Key=key --map Input=input --map Output=output"),
        ),
        (
            "go.json",
            porcupine,
            "--map Input.Op=f --map Input.Key=key --map Input=input --map Output=output",
            Ok("'client':1,'f':'2','input':{'Key':'k','Op':2,'To':0},'output':{'Ok':false}"),
        ),
    ] {
        match (requests(name, file, options), expected) {
            (Ok(requests), Ok(expected)) => assert_eq!(requests, expected),
            (Err(error), Err(option)) => assert!(error.contains(option), "{error}"),
            (other, _) => panic!("{name} {options}: {other:?}"),
        }
    }
}

#[test]
fn a_violation_shows_the_states_even_if_the_model_fails_at_a_guess() {
    let refusals = [
        (
            r#"*'"output":0,"state":1'*) echo '{"states":[],"expected":1}' ;;"#,
            "the model allows 1",
        ),
        (
            r#"*'"output":0,"state":1'*) echo '{"states":[]}' ;; *'"output":1'*) exit 1 ;;"#,
            "in the state 1",
        ),
    ];
    for (refusal, expected) in refusals {
        let place = Place::new();
        let model = model(&place, &SWITCH.replacen("in\n", &format!("in\n{refusal}\n"), 1));
        let file = place.write("history.jsonl", &flips(&[(1, json!(0)), (1, json!(0))]));
        let text = place.expect(1, &format!("check {file} --model {model}"));
        assert!(text.contains(expected) && text.contains("after A 1"), "{text}");
    }
}

#[test]
fn neither_a_header_nor_a_configuration_file_starts_a_model() {
    let place = Place::new();
    let model = model(&place, SWITCH);
    for (name, expected) in [
        (model.clone(), "unknown model"),
        (format!("custom:{model}"), "--model ./PROGRAM"),
    ] {
        let header = json!({
            "schema": history::SCHEMA, "run": "r", "system": "s", "workload": "w", "model": name, "seed": 1,
            "nodes": ["n1"], "clients": 1, "nemesis": [], "client_timeout_ns": 1000, "started_at": "2026-01-01T00:00:00Z",
        });
        let file = place.write("run.jsonl", &format!("{header}\n{}", flips(&[(1, json!(0))])));
        let error = err(&place.run(&["check", &file]));
        assert!(error.contains(expected), "{error}");
    }
    let config = place.write("harness.toml", &format!("[check]\nmodel = '{model}'\n"));
    let error = err(&place.run(&["check", &two_flips(&place), "--config", &config]));
    assert!(error.contains("must be named on the command line"), "{error}");
    assert!(!fs::exists(format!("{model}.log")).unwrap());
}

#[test]
fn mistakes_in_a_workload_are_refused_with_a_remedy() {
    let place = Place::new();
    let directory = place.directory.path().display();
    place.expect(0, &format!("init {directory} --own-model"));
    let text = fs::read_to_string(format!("{directory}/system.toml")).unwrap();
    for (right, wrong, expected) in [
        ("range = [0, 3]", "range = [3, 0]", "the lowest and the highest"),
        ("range = [0, 3]", "rnage = [0, 3]", "did you mean `range`"),
        ("range = [0, 3]", "one_of = []", "at least one value"),
        ("weight = 3", "weight = 0", "nonzero"),
        ("f = \"cancel\"", "f = \"model\"", "\"f:model\""),
        (
            "f = \"cancel\"",
            "f = \"free\"",
            "[workload.seats.free] is missing",
        ),
        ("\nmodel =", "\n# model =", "`calls` needs `model`"),
        ("workload.seats", "workload.queue", "is a built-in workload"),
    ] {
        let path = place.write("wrong.toml", &text.replace(right, wrong));
        let output = place.run(&["test", &path]);
        assert_eq!(output.status.code(), Some(254), "{wrong}");
        assert!(err(&output).contains(expected), "{wrong}: {}", err(&output));
    }
}

#[test]
#[ignore = "needs Python"]
fn the_example_of_a_register_agrees_with_the_built_in_model() {
    require(&[PYTHON]);
    let place = Place::new();
    for (read, code) in [(2, 0), (1, 1)] {
        let mut lines = String::new();
        for (f, input, output) in [
            ("write", json!(1), json!(1)),
            ("cas", json!([1, 2]), json!([1, 2])),
            ("read", Value::Null, json!(read)),
        ] {
            for (kind, value) in [("invoke", input), ("ok", output)] {
                lines += &format!(
                    "{}\n",
                    json!({"process": 0, "type": kind, "f": f, "value": value})
                );
            }
        }
        let file = place.write("history.jsonl", &lines);
        for model in ["cas-register", &format!("{ROOT}/docs/examples/cas_model.py")] {
            place.expect(code, &format!("check {file} --model {model}"));
        }
    }
}

#[test]
fn a_stored_run_has_a_verdict_only_if_the_missing_responses_do_not_matter() {
    let step = |output: &str, state: u32, states: &str| {
        format!(r#"{{"f":"flip","input":null,{output}"state":{state},"type":"step"}}"#)
            + &format!("\n{{\"states\":{states}}}\n")
    };
    let (first, unknown) = (step(r#""output":0,"#, 0, "[1]"), step("", 1, "[0]"));
    let refused = step(r#""output":0,"#, 1, "[]");
    let valid = flips(&[(1, json!(0)), (1, Value::Null), (1, json!(0))]);
    let invalid = flips(&[(1, json!(0)), (1, json!(0))]);
    for (history, responses, code) in [
        (&valid, first.clone() + &unknown, 0),
        (&valid, first.clone() + &refused, 255),
        (&invalid, first.clone() + &refused, 1),
        (&invalid, first.clone() + &unknown, 255),
    ] {
        let place = Place::new();
        let header = json!({
            "schema": "harness.history/v1", "run": "run", "system": "switch", "workload": "switch",
            "model": "custom:switch", "seed": 1, "nodes": ["n1"], "clients": 3, "nemesis": [],
            "client_timeout_ns": 1000, "started_at": "2026-01-01T00:00:00Z"
        });
        let init = "{\"type\":\"init\"}\n{\"state\":0}\n";
        let run = place.directory.path().join("run");
        fs::create_dir(&run).unwrap();
        fs::write(run.join("history.jsonl"), format!("{header}\n{history}")).unwrap();
        fs::write(run.join("model.jsonl"), format!("{init}{responses}")).unwrap();
        let output = place.run(&["check", run.to_str().unwrap(), "--evidence", "off"]);
        assert_eq!(
            output.status.code(),
            Some(code),
            "{}{}",
            out(&output),
            err(&output)
        );
        assert_eq!(err(&output).contains("--model ./PROGRAM"), code == 255);
        place.expect(code, &format!("check {} --key 1", run.display()));
    }
}

const SHORT: &str = "--nemesis none --op-limit 300 --rate 300 --concurrency 6 --client-timeout 10s --seed 1";

#[test]
#[ignore = "needs namespaces, Python"]
fn the_seat_example_is_valid_unless_it_books_twice_and_its_run_needs_no_program() {
    require(&[NAMESPACES, PYTHON]);
    let place = Place::new();
    let directory = place.directory.path().join("seats").display().to_string();
    place.expect(0, &format!("init {directory} --own-model --lang python"));
    place.expect(0, &format!("doctor {directory}/system.toml"));
    let test = format!("test {directory}/system.toml {SHORT}");
    let (_, results) = place.run_test(&test.split(' ').collect::<Vec<_>>());
    assert_valid_history(&results, &["reserve", "cancel", "read"]);
    place.expect(1, &format!("{test} --set bug=double-booking"));

    fs::remove_dir_all(&directory).unwrap();
    let copy = place.latest().join("system/model.py");
    assert!(copy.is_file());
    fs::write(copy, "raise SystemExit('executed')").unwrap();
    place.expect(1, "check latest");
    place.expect(0, "report latest");
    for command in ["replay", "shrink"] {
        let error = err(&place.run(&[command, "latest"]));
        assert!(error.contains("if you trust the run"), "{error}");
    }
    fs::write(place.latest().join("model.jsonl"), "").unwrap();
    assert!(err(&place.run(&["check", "latest"])).contains("--model ./PROGRAM"));
}

/// A register in a file, with a terminal. It exits unless exactly its first start has `--init`.
const CELL: &str = r#"
name = "cell"
description = "a register that is not replicated"
[node]
command = ["sh", "-c", """
if [ "$0" = --init ]; then mkdir cells || exit; fi
cd cells || exit
echo ready
while read f key n; do
  case $f in
    set) echo $n > new && mv new $key; echo done;;
    *) echo holds $(cat $key 2>/dev/null || echo 0);;
  esac
done"""]
initial_args = ["--init"]
working_dir = "{data}"
ports = [7000]
ready.log = "ready"
[workload.cell]
model = ["MODEL"]
calls = [{ f = "put", weight = 2, argument = { n = { range = [1, 9] } } }, { f = "delete" }, { f = "read", weight = 3 }]
put = { stdin = "set {key} {value.n}\n", answers = [{ match = "done", outcome = "ok" }] }
delete = { stdin = "set {key} 0\n", answers = [{ match = "done", outcome = "ok" }] }
read = { stdin = "get {key}\n", answers = [{ match = 'holds (\d+)', outcome = "ok" }] }
"#;

const CELL_MODEL: &str = r#"number() { rest=${line##*"\"$1\":"}; number=${rest%%[,\}]*}; }
number state; state=$number
case $line in
    *'"put"'*) number n; state=$number ;;
    *'"delete"'*) state=0 ;;
    *'"read"'*'"output"'*) number output; [ $number = $state ] || state= ;;
    *'"read"'*) ;;
    *) state= ;;
esac
echo "{\"states\":[$state]}""#;

fn cell(place: &Place) -> String {
    place.write("cell.toml", &CELL.replace("MODEL", &model(place, CELL_MODEL)))
}

#[test]
fn a_node_has_its_initial_arguments_only_before_the_doctor_kills_it() {
    let place = Place::new();
    let text = place.expect(
        0,
        &format!("doctor {} --node-count 1 --client-timeout 20s", cell(&place)),
    );
    assert!(text.contains("serves again after SIGKILL"), "{text}");
}

#[test]
fn a_violation_among_several_nodes_is_replayed() {
    let place = Place::new();
    let options = "--node-count 2 --nemesis none --op-limit 30 --rate 300 --key-count 1 --concurrency 2";
    place.expect(
        1,
        &format!(
            "test {} {options} --client-timeout 10s --seed 1 --no-shrink",
            cell(&place)
        ),
    );
    place.expect(1, "replay latest");
}

#[test]
fn a_client_program_gets_the_calls_of_a_workload() {
    let place = Place::new();
    // The only client keeps the register in its working directory.
    let client = r#"number() { rest=${line##*"\"$1\":"}; number=${rest%%[,\}]*}; }
        read -r line; echo '{"ready":true}'
        while read -r line; do
            number key; cell=cell$number; value=null
            case $line in
                *'"put"'*) number n; echo $number > $cell ;;
                *'"delete"'*) rm -f $cell ;;
                *) value=$(cat $cell 2>/dev/null || echo 0) ;;
            esac
            number id; echo "{\"id\":$number,\"type\":\"ok\",\"value\":$value}"
        done"#;
    let variant = format!(
        "[workload.'cell/program']\nclient = ['sh', '{}']",
        place.write("client.sh", client)
    );
    let path = cell(&place);
    fs::write(&path, fs::read_to_string(&path).unwrap() + &variant).unwrap();
    let options = "--node-count 1 --nemesis none --op-limit 30 --rate 300 --concurrency 1 --client-timeout 10s --seed 1";
    let test = format!("test {path} --workload cell/program {options}");
    let (_, results) = place.run_test(&Vec::from_iter(test.split(' ')));
    assert_valid_history(&results, &["put", "delete", "read"]);
}

#[test]
fn functions_may_have_any_name_and_final_reads_use_a_read_only_one() {
    for [put, delete, read] in [["acquire", "txn", "watch"], ["enqueue", "order", "model"]] {
        let place = Place::new();
        let renamed = |text: &str| {
            let names = [("put", put), ("delete", delete), ("read", read)].into_iter();
            names.fold(text.to_owned(), |text, (old, new)| {
                let table = if new == "model" { "\"f:model\"" } else { new };
                let text = text.replace(&format!("\"{old}\""), &format!("\"{new}\""));
                text.replace(&format!("\n{old} = "), &format!("\n{table} = "))
            })
        };
        let init = json!({"state": 0, "read_only": [read]}).to_string();
        let model = model_with(&place, &init, &renamed(CELL_MODEL));
        let path = place.write("cell.toml", &renamed(CELL).replace("MODEL", &model));
        let options = "--node-count 1 --nemesis none --op-limit 30 --rate 300 --concurrency 1 \
                       --client-timeout 10s --seed 1";
        let (_, results) = place.run_test(&Vec::from_iter(format!("test {path} {options}").split(' ')));
        assert_valid_history(&results, &[put, delete, read]);
        let history = history::read_file(&place.latest().join("history.jsonl")).unwrap();
        let final_ns = history::timeline::phase_start_ns(&history, history::Phase::Final).unwrap();
        let last = history.operations.iter().filter(|it| it.start_ns >= final_ns);
        let mut functions = Vec::from_iter(last.map(|it| history.function_name(it)));
        functions.dedup();
        assert_eq!(functions, [read]);
    }
}

#[test]
fn the_doctor_shows_the_request_that_the_model_refused() {
    let place = Place::new();
    let model = model(&place, &CELL_MODEL.replace("state=0 ;;", "state=11 ;;"));
    let path = place.write("cell.toml", &CELL.replace("MODEL", &model));
    let text = out(&place.run(&["doctor", &path, "--node-count=1", "--client-timeout=20s"]));
    let request = r#"{"f":"read","input":null,"output":0,"state":11,"type":"step"}"#;
    assert!(
        text.contains(request) && text.contains(r#"{"states":[]}"#),
        "{text}"
    );
}

#[test]
fn a_model_gets_the_same_client_as_the_request() {
    let step = r#"client=${line##*'"client":'}; client=${client%%[,\}]*}
        case $line in
            *"\"output\":$client,"*) echo '{"states":[0]}' ;;
            *'"output"'*) echo '{"states":[]}' ;;
            *) echo '{"states":[0]}' ;;
        esac"#;
    for (result, code) in [("{client}", 0), ("0", 0), ("1{client}", 1)] {
        let place = Place::new();
        let model = model_with(&place, r#"{"state":0,"uses_client":true}"#, step);
        // The first request has an unknown outcome.
        let workload = format!(
            r#"[workload.identity]
            model = ["{model}"]
            calls = [{{ f = "whoami" }}]
            [workload.identity.whoami]
            command = ["sh", "-c", "mkdir first 2>/dev/null || echo {result} {{key}}"]
            answers = [{{ match = '^(\d+)', outcome = "ok" }}]"#
        );
        let path = crate::descriptors::own_responses::system_of_commands(&place, &workload);
        let options =
            "--nemesis none --op-limit 5 --concurrency 1 --client-timeout 20s --evidence off --no-shrink";
        place.expect(code, &format!("test {path} {options}"));
        place.expect(code, "check latest");
    }
}
