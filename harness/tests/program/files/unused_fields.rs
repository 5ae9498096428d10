//! A file is refused if its verdict depends on the meaning of a field that the check did not use.

use crate::place::{HARNESS, Place, err, out};

const VALID: i32 = 0;
const INVALID: i32 = 1;
const REFUSED: i32 = 255;

const PATHS: &str = r#"{"client":0,"op":"put","path":"x","value":"a","start":1,"end":2}
{"client":0,"op":"put","path":"y","value":"b","start":3,"end":4}
{"client":1,"op":"get","path":"x","value":"a","start":5,"end":6}
"#;

const THREADS: &str = r#"{"thread":0,"op":"write","key":"x","value":1,"start":1,"end":2}
{"thread":0,"op":"read","key":"x","value":null,"start":3,"end":4}
"#;

/// A write with further fields in its completion, and a later read.
fn write_and_read(fields: &str, read: &str) -> String {
    format!(
        r#"{{"process":0,"type":"invoke","f":"write","key":"x","value":5}}
{{"process":0,"type":"ok","f":"write","key":"x","value":5,{fields}}}
{{"process":1,"type":"invoke","f":"read","key":"x","value":null}}
{{"process":1,"type":"ok","f":"read","key":"x","value":{read}}}
"#
    )
}

/// Asserts that a file is refused, that one proposal is `reading` with this verdict, and that the options of
/// every proposal lead to the verdict that the refusal states.
#[track_caller]
fn assert_refused(text: &str, options: &str, reading: &str, verdict: i32) {
    let place = Place::new();
    let command = format!(
        "check {} --model register {options}",
        place.write("history", text)
    );
    let output = place.run(&command.split_whitespace().collect::<Vec<_>>());
    let refusal = err(&output);
    assert_eq!(output.status.code(), Some(REFUSED), "{text}{}", out(&output));
    let mut proposals = Vec::new();
    for line in refusal
        .lines()
        .map(str::trim)
        .filter(|line| line.starts_with("--map"))
    {
        let (proposed, effect) = line.split_once("  ").unwrap();
        let code = if effect.ends_with("invalid") {
            INVALID
        } else {
            VALID
        };
        place.expect(
            code,
            &format!("{} {}", command.trim_end(), proposed.replace('\'', "")),
        );
        proposals.push((proposed.replace('\'', ""), code));
    }
    assert!(proposals.contains(&(reading.to_owned(), verdict)), "{refusal}");
    assert!(proposals.iter().any(|(_, code)| *code != verdict), "{refusal}");
}

#[test]
fn a_field_of_any_name_may_be_the_key() {
    assert_refused(PATHS, "", "--map path=key", VALID);
    assert_refused(
        &PATHS.replace("path", "schublade"),
        "",
        "--map schublade=key",
        VALID,
    );
    let table = "client,op,bucket,value,start,end\n0,write,1,5,1,2\n0,read,1,5,3,4\n1,read,2,5,5,6\n";
    assert_refused(table, "", "--map bucket=key", INVALID);
    let table = "client,op,bucket,value,start,end\n0,write,a,5,1,2\n1,read,b,5,5,6\n";
    assert_refused(table, "", "--map bucket=key", INVALID);
    let edn = "{:process 0 :type :invoke :f :write :znode :a :value 1}
               {:process 0 :type :ok :f :write :znode :a :value 1}
               {:process 0 :type :invoke :f :read :znode :b :value nil}
               {:process 0 :type :ok :f :read :znode :b :value nil}";
    assert_refused(edn, "", "--map znode=key", VALID);
}

#[test]
fn a_field_of_any_name_may_be_the_client() {
    for name in ["thread", "fibre"] {
        let reading = format!("--map {name}=process");
        assert_refused(
            &THREADS.replace("thread", name),
            "--consistency sequential",
            &reading,
            INVALID,
        );
    }
}

#[test]
fn a_field_of_any_name_may_be_the_outcome() {
    for (fields, read, reading, verdict) in [
        (
            r#""status":"unknown""#,
            "null",
            "--map status:unknown=info",
            VALID,
        ),
        (r#""fate":"in-doubt""#, "null", "--map fate:in-doubt=info", VALID),
        (
            r#""reply":{"code":504}"#,
            "null",
            "--map reply.code:504=info",
            VALID,
        ),
        (r#""confirmed":false"#, "5", "--map confirmed:false=fail", INVALID),
    ] {
        assert_refused(&write_and_read(fields, read), "", reading, verdict);
    }
    let failed = write_and_read(r#""definite":false"#, "5").replacen("\"ok\"", "\"fail\"", 1);
    assert_refused(&failed, "", "--map definite:false=info", VALID);
    let table =
        "client,op,key,value,start,end,fate\n0,write,x,1,1,2,ja\n0,write,x,2,3,4,nein\n1,read,x,2,5,6,ja\n";
    assert_refused(table, "", "--map fate:nein=fail", INVALID);
}

#[test]
fn two_fields_may_matter_only_together() {
    let table =
        "fibre,op,bucket,value,start,end\na,write,1,5,1,2\na,write,2,6,3,4\na,read,1,6,5,6\nb,read,1,5,7,8\n";
    assert_refused(table, "--consistency sequential", "--map bucket=key", INVALID);
    let table =
        "fibre,op,bucket,value,start,end\na,write,1,5,1,2\na,write,2,5,3,4\nb,read,2,5,5,6\nb,read,1,,7,8\n";
    let place = Place::new();
    let file = place.write("history.csv", table);
    let command = format!("check {file} --model register --consistency sequential");
    place.expect(VALID, &format!("{command} --map bucket=key --map fibre=none"));
    place.expect(
        INVALID,
        &format!("{command} --map bucket=key --map fibre=process"),
    );
    place.expect(REFUSED, &command);
}

#[test]
fn a_field_that_cannot_change_the_verdict_is_only_named() {
    let place = Place::new();
    let remark = "The field `region` was not used.";
    let valid = place.write("valid", &write_and_read(r#""region":"eu""#, "5"));
    let constant = THREADS.replace("\"thread\"", "\"region\":\"eu\",\"client\"");
    let invalid = place.write("invalid", &constant);
    for (file, verdict) in [(&valid, VALID), (&invalid, INVALID)] {
        let command = format!("check {file} --model register");
        assert!(place.expect(verdict, &command).contains(remark));
        assert!(
            !place
                .expect(verdict, &format!("{command} --map region=none"))
                .contains("`region`")
        );
    }
    let both = place.expect(INVALID, &format!("check {valid} {invalid} --model register"));
    assert_eq!(both.matches(remark).count(), 2, "{both}");
}

#[test]
fn a_pipe_is_refused_like_a_file() {
    let place = Place::new();
    let file = place.write("history", PATHS);
    let script = format!("cat '{file}' | '{HARNESS}' check - --model register");
    let output = place.shell(&script).output().unwrap();
    assert_eq!(output.status.code(), Some(REFUSED));
    assert!(err(&output).contains("--map path=key"), "{}", err(&output));
}
