//! A verdict depends on the instants of the events, not on the moment from which a file counts or on its unit.

use crate::formats::{csv, events, records};
use crate::store::{self, Notation, Operation};
use crate::{import, seeds, settings, verdict};
use checker::{Model, Verdict};
use serde_json::{Value, json};

/// The units, each with its decimal places for a whole microsecond. A negative number appends zeros.
const UNITS: [(&str, i32); 4] = [("us", 0), ("ns", -3), ("ms", 3), ("s", 6)];
/// The first time of a file in microseconds. The last two look like Unix times in other units.
const ORIGINS_US: [u64; 4] = [0, 1, 1_766_177_000, 1_766_177_000_123];

#[derive(Clone, Copy, Debug)]
enum Form {
    Events,
    /// The events of each client, one client after another.
    Concatenated,
    ReturnTimes,
    Durations,
}

fn number(time_us: u64, places: i32) -> Value {
    let text = match usize::try_from(places) {
        Ok(0) => time_us.to_string(),
        Ok(places) => {
            let unit = 10u64.pow(places as u32);
            format!("{}.{:0places$}", time_us / unit, time_us % unit)
        }
        Err(_) => (time_us * 10u64.pow(places.unsigned_abs())).to_string(),
    };
    // The table gets the digits as they are, with their trailing zeros.
    json!(format!("number{text}"))
}

fn write(operations: &[Operation], form: Form, origin_us: u64, (unit, places): (&str, i32)) -> String {
    let first_us = operations.iter().map(|it| it.times.0).min().unwrap();
    let time = |row: &Value, name: &str| row[name].as_u64().unwrap() - first_us + origin_us;
    let [start, end, duration, event_time] =
        ["start", "end", "duration", "time"].map(|name| format!("{name}_{unit}"));
    let table = if matches!(form, Form::Events | Form::Concatenated) {
        let mut rows = events(operations);
        if matches!(form, Form::Concatenated) {
            rows.sort_by_key(|row| row["process"].as_u64());
        }
        for row in &mut rows {
            row[&event_time] = number(time(row, "time"), places);
        }
        csv(&[&event_time, "process", "type", "f", "key", "value"], &rows)
    } else {
        let mut rows = records(operations);
        rows.reverse();
        for row in &mut rows {
            let (start_us, end_us) = (time(row, "start"), time(row, "end"));
            row[&start] = number(start_us, places);
            row[&end] = number(end_us, places);
            row[&duration] = number(end_us - start_us, places);
        }
        let last = if matches!(form, Form::Durations) {
            &duration
        } else {
            &end
        };
        csv(
            &["client", "op", "key", "input", "output", "status", &start, last],
            &rows,
        )
    };
    table.replace("number", "")
}

#[test]
fn the_verdict_stays_if_all_times_are_shifted_or_have_another_unit() {
    let mut verdicts = Vec::new();
    for seed in seeds(5) {
        // To save time, the seeds take turns with the models.
        let model = [Model::CasRegister, Model::Decree][seed as usize % 2];
        let operations = store::history(model, Notation::default(), seed);
        let expected = verdict(&crate::Format::JsonLines.write(&operations), model, &settings());
        verdicts.push(expected);
        for form in [
            Form::Events,
            Form::Concatenated,
            Form::ReturnTimes,
            Form::Durations,
        ] {
            for (origin_us, unit) in ORIGINS_US.into_iter().flat_map(|it| UNITS.map(|unit| (it, unit))) {
                let text = write(&operations, form, origin_us, unit);
                assert_eq!(
                    verdict(&text, model, &settings()),
                    expected,
                    "seed {seed}\n{text}"
                );
            }
        }
    }
    assert!(verdicts.contains(&Verdict::Valid) && verdicts.contains(&Verdict::Invalid));
}

#[test]
fn a_duration_has_the_same_length_in_every_unit() {
    let intervals = |unit: &str, rows: String| {
        let history = import(&format!("client,op,value,start_{unit},latency_{unit}\n{rows}"));
        Vec::from_iter(history.operations.iter().map(|it| (it.start_ns, it.end_ns)))
    };
    let durations_ms = 0..200;
    let in_ms = durations_ms.clone().map(|ms| format!("{ms},write,1,0,{ms}\n"));
    let in_s = durations_ms.map(|ms| format!("{ms},write,1,0.000,0.{ms:03}\n"));
    let in_ms = intervals("ms", in_ms.collect());
    assert_eq!(in_ms[2], (0, 3_999_999));
    assert_eq!(intervals("s", in_s.collect()), in_ms);
}

#[test]
fn an_acknowledged_operation_may_begin_and_end_at_zero() {
    for at in [0, 1] {
        let text =
            format!("client,op,value,status,start_ms,end_ms\n1,write,1,ok,{at},{at}\n2,read,,ok,5,6\n");
        assert_eq!(verdict(&text, Model::CasRegister, &settings()), Verdict::Invalid);
    }
}
