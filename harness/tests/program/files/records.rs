//! Histories that users record themselves: one record per operation, CSV, nested fields and logs.
//! `checker/history/tests/records.rs` tests the details of the reader.

use crate::place::{GO_CACHE, HARNESS, Place, ROOT, err, out};
use test_support::{GO, require};

const VALID: i32 = 0;
const INVALID: i32 = 1;
const UNKNOWN: i32 = 2;
const REFUSED: i32 = 255;

/// Files that are refused at first: the file, the verdict, and all options that the refusals propose.
const REFUSED_FILES: &[(&str, i32, &str)] = &[
    (
        r#"{"level":"info","msg":"listening"}
{"process":0,"type":"invoke","f":"write","value":1}
{"process":0,"type":"ok","f":"write","value":1}"#,
        UNKNOWN,
        "--skip-other-lines",
    ),
    (
        r#"{"process":0,"type":"invoke","f":"read"}
{"name":"server","pid":7,"msg":"listening"}
{"process":0,"type":"ok","f":"read","value":1}
"#,
        INVALID,
        "--skip-other-lines",
    ),
    (
        r#"[INFO] listening
[INFO] {"op":"read","value":1,"start":1,"end":2}"#,
        INVALID,
        "--skip-other-lines",
    ),
    (
        r#"{"process":0,"type":"invoke","f":"write","value":1}
{"process":0,"type":"ok","f":"written","value":1}"#,
        UNKNOWN,
        "--map written=write",
    ),
    (
        "{:process 0 :type :invoke :f :write :value 1}\n{:process 0 :type :ok :f :written :value 1}",
        UNKNOWN,
        "--map written=write",
    ),
    (
        r#"{"worker":0,"event":"call","method":"read","val":null}
{"worker":0,"event":"return","method":"read","val":3}
"#,
        INVALID,
        "--map worker=process --map event=type --map method=f --map val=value --map call=invoke --map return=ok",
    ),
    (
        r#"{"client":0,"op":"write","value":1,"t0":10,"t1":20}
{"client":1,"op":"read","value":null,"t0":30,"t1":40}"#,
        INVALID,
        "--map t0=start --map t1=end",
    ),
    (
        r#"{"type":"write","k":"x","arg":1,"start":10,"end":20}
{"type":"read","k":"y","result":null,"start":30,"end":40}"#,
        VALID,
        "--map type=f --map k=key --map arg=input --map result=output",
    ),
    (
        r#"{"op":"write","value":1,"start":10,"end":20,"return":null}
{"op":"read","start":30,"end":40,"return":1}"#,
        VALID,
        "--map return=output",
    ),
    (
        r#"{"op":"write","value":1,"start":10,"end":20,"status":"error"}
{"op":"read","value":1,"start":30,"end":40,"status":200}"#,
        VALID,
        "--map error=info --map 200=ok",
    ),
    (
        r#"{"op":"write","value":1,"start":10,"end":20,"ok":false}
{"op":"read","value":1,"start":30,"end":40,"ok":true}"#,
        INVALID,
        "--map ok=write.type",
    ),
    (
        r#"{"op":"write","value":1,"start":100,"end":20}
{"op":"read","value":null,"start":110,"end":5}"#,
        VALID,
        "--map end=duration --map duration=ns --map time=ns",
    ),
    (
        r#"{"op":"write","value":1,"start":5000000.5,"end":5000001}
{"op":"read","value":null,"start":5000002,"end":5000003}"#,
        INVALID,
        "--map time=ms",
    ),
    (
        r#"{"op":"write","value":1,"start":1,"end":2}
{"op":"connect"}
{"op":"watch","start":1,"end":2}"#,
        UNKNOWN,
        "--map connect=skip --map watch=skip",
    ),
    // Porcupine's operations, with a compare-and-set.
    (
        r#"[{"ClientId":0,"Input":{"Op":"write","Old":0,"Value":5},"Call":0,"Output":{"Swapped":true,"Term":1},"Return":10},
{"ClientId":0,"Input":{"Op":"cas","Old":4,"Value":6},"Call":20,"Output":{"Swapped":false,"Term":1},"Return":30},
{"ClientId":0,"Input":{"Op":"cas","Old":5,"Value":7},"Call":40,"Output":{"Swapped":true,"Term":1},"Return":50},
{"ClientId":0,"Input":{"Op":"read","Old":0,"Value":0},"Call":60,"Output":{"Result":7,"Term":2},"Return":70}]"#,
        VALID,
        "--map Output.Term=none --map Input.Old=cas.input --map Input.Value=cas.input \
         --map Output.Swapped=cas.type --map Output.Result=output",
    ),
    // Events with their content in one field, and completions without a function, as in TiPocket.
    (
        r#"{"action":"dump","proc":0,"data":0}
{"action":"call","proc":1,"data":{"Op":"write","Value":4}}
{"action":"return","proc":1,"data":{"Unknown":true,"Value":0}}
{"action":"call","proc":2,"data":{"Op":"read","Value":0}}
{"action":"return","proc":2,"data":{"Unknown":false,"Value":4}}"#,
        VALID,
        "--skip-other-lines --map proc=process --map action=type --map call=invoke --map return=ok",
    ),
    // Spans of OpenTelemetry and of Zipkin.
    (
        r#"{"name":"write","kind":3,"startTimeUnixNano":"1767323045000000100","endTimeUnixNano":"1767323045000000200","attributes":[{"key":"db.key","value":{"stringValue":"x"}},{"key":"db.value","value":{"stringValue":"a"}}],"status":{"code":2}}
{"name":"read","kind":3,"startTimeUnixNano":"1767323045000000300","endTimeUnixNano":"1767323045000000400","attributes":[{"key":"db.key","value":{"stringValue":"x"}},{"key":"db.value","value":{"stringValue":"b"}}],"status":{}}"#,
        INVALID,
        "--map name=f --map attributes.db.key=key --map attributes.db.value=value --map status.code=type --map 2=info",
    ),
    (
        r#"{"name":"write","timestamp":1767323045000100,"duration":900,"tags":{"value":"a"}}
{"name":"write","timestamp":1767323045002000,"duration":400,"tags":{"value":"b","error":"reset"}}
{"name":"read","timestamp":1767323045003000,"duration":400,"tags":{"value":"a"}}"#,
        VALID,
        "--map name=f --map tags.value=value --map duration=us --map tags.error=error",
    ),
    (
        "thread,cmd,val,start,end\n-,,-,ms,ms\n0,write,1,10,20\n1,read,,30,40\n,,2 operations,,\n",
        INVALID,
        "--skip-other-lines --map cmd=f --map val=value",
    ),
    (
        "op;value;start;end\nwrite;1;1.125;1.250\nread;1;1.375;2\n",
        VALID,
        "--map time=s",
    ),
];

/// The options of the first proposal in a refusal.
fn proposed_options(refusal: &str) -> Vec<String> {
    let (_, proposal) = refusal
        .split_once("pass --")
        .unwrap_or_else(|| panic!("no proposal: {refusal}"));
    let proposal = format!("--{proposal}");
    let mut options = Vec::new();
    let mut words = proposal.split_whitespace();
    while let Some(option) = words.next().filter(|word| word.starts_with("--")) {
        options.push(option.to_owned());
        if option != "--skip-other-lines" {
            options.extend(
                words
                    .next()
                    .map(|value| value.trim_end_matches([',', ';']).to_owned()),
            );
        }
    }
    options
}

#[test]
fn the_options_that_refusals_propose_lead_to_the_verdict() {
    let place = Place::new();
    let mut failures = Vec::new();
    for (text, verdict, expected) in REFUSED_FILES {
        let file = place.write("history", text);
        let mut options: Vec<String> = Vec::new();
        let output = loop {
            let mut arguments = vec!["check", &file, "--model", "register"];
            arguments.extend(options.iter().map(String::as_str));
            let mut output = place.run(&arguments);
            // The violation of some files is a read of an unwritten value.
            if err(&output).contains("pass --initial=") {
                arguments.push("--initial=null");
                output = place.run(&arguments);
            }
            if output.status.code() != Some(REFUSED)
                || options.len() > 20
                || !err(&output).contains("pass --")
            {
                break output;
            }
            options.extend(proposed_options(&err(&output)));
        };
        let options = options.join(" ");
        if output.status.code() != Some(*verdict) || options != *expected {
            failures.push(format!("{text}\n{options}\n{}{}", out(&output), err(&output)));
        }
    }
    assert!(failures.is_empty(), "{}", failures.join("\n\n"));
}

#[test]
fn errors_of_the_checker_name_the_line_of_the_record() {
    let place = Place::new();
    for (model, rows, line) in [
        ("register", "write,1,,5,6\ncas,7,,1,2", "(line 3)"),
        ("list-append", "txn,[],[],5,6\ntxn,7,7,1,2", "line 3: "),
        ("register", "write,\"\"\"7\"\"\",,5,6\nwrite,7,,1,2", "line 3: "),
    ] {
        let file = place.write("history.csv", &format!("f,input,output,start,end\n{rows}\n"));
        let output = place.run(&["check", &file, "--model", model]);
        assert!(err(&output).contains(line), "{}{}", out(&output), err(&output));
    }
}

#[test]
fn an_exported_table_has_the_operations_and_the_verdict_of_its_history() {
    // Equal times cannot show that the read began after the write had completed.
    const EVENTS: &str = r#"{"process":0,"type":"invoke","f":"write","key":"=x","value":{"op":"7"},"time":5}
{"process":0,"type":"ok","f":"write","key":"=x","value":null,"time":5}
{"process":2,"type":"invoke","f":"write","key":"=x","value":"a,\"b\"\n","time":5}
{"process":1,"type":"invoke","f":"read","key":"=x","value":null,"time":5}
{"process":1,"type":"ok","f":"read","key":"=x","value":null,"time":5}
{"process":1,"type":"invoke","f":"cas","key":"=x","value":["","null"],"time":6}
{"process":1,"type":"fail","f":"cas","key":"=x","error":"no match","time":7}
"#;
    let place = Place::new();
    for events in [EVENTS.to_owned(), EVENTS.replace("\"time\"", "\"index\"")] {
        let file = place.write("history.jsonl", &events);
        let table = place.expect(0, &format!("export csv {file}"));
        let exported = place.write("history.csv", &table);
        place.expect(INVALID, &format!("check {exported} --model register"));
        assert_eq!(place.expect(0, &format!("export csv {exported}")), table);
    }
}

#[test]
#[ignore = "needs Go"]
fn the_go_example_replaces_porcupine() {
    require(&[GO]);
    let place = Place::new();
    let source = format!("{ROOT}/docs/examples/own_history.go");
    let run = |script: &str| {
        let mut shell = place.shell(script);
        shell
            .current_dir(place.directory.path())
            .env("GOCACHE", GO_CACHE)
            .output()
            .unwrap()
    };
    let built = run(&format!("gofmt -l {source}; go build -o example {source}"));
    assert!(
        built.status.success() && built.stdout.is_empty(),
        "{}{}",
        out(&built),
        err(&built)
    );
    for (command, code, text) in [
        ("./example", VALID, "400 op"),
        ("./example -lose-writes", INVALID, "INVALID"),
    ] {
        let output = run(&format!("PATH=\"$(dirname '{HARNESS}'):$PATH\" {command}"));
        assert_eq!(
            output.status.code(),
            Some(code),
            "{}{}",
            out(&output),
            err(&output)
        );
        assert!(out(&output).contains(text), "{}", out(&output));
    }
}
