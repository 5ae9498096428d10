//! The API of the first release still works: programs that were written against it compile.

#![expect(deprecated, reason = "old names are what is tested")]

use checker::object::Object;
use checker::search::{Judgement, Stuck};
use checker::watch::Standing;
use checker::weaker::{Answer, Bound, Still, StillHolds};
use checker::{
    Algorithm, Calls, Label, Limits, Model, Moment, Options, ShrinkBudget, Telling, Verdict, Watch,
    check_with, judge,
};

/// The example of the first release: a counter that returns its sum.
struct Tally;

impl Object for Tally {
    type Input = u64;
    type Output = u64;
    type State = u64;

    fn initial(&self) -> u64 {
        0
    }

    fn step(&self, sum: &u64, input: &u64, output: Option<&u64>) -> Option<u64> {
        let next = sum + input;
        output.is_none_or(|returned| *returned == next).then_some(next)
    }

    fn tell(&self, name: &str, core: &[&checker::CallOf<Self>]) -> Telling {
        Telling::general(name, core.len())
    }
}

#[test]
fn an_object_of_the_first_release_is_still_checked() {
    let mut calls = Calls::new();
    let (a, b) = (calls.invoke(1), calls.invoke(2));
    calls.ok(b, 2);
    calls.ok(a, 3);
    assert!(judge(&Tally, &calls, &Limits::default()).is_legal());
    let c = calls.invoke(1);
    calls.ok(c, 9);
    let judgement: Judgement = judge(&Tally, &calls, &Limits::default());
    assert!(judgement.is_illegal());
    let stuck: fn(Stuck) -> Vec<Moment> = |stuck| stuck.course;
    let _ = stuck;
}

#[test]
fn old_names_mean_the_same_as_the_new_ones() {
    assert_eq!(Label::of(1).to_string(), Label::new(1).to_string());
    assert_eq!(Watch::default().standing(), Standing::default());
    assert_eq!(Model::Queue.nothing(), Model::Queue.null_meaning());
    assert_eq!(Model::Decree.praise(), Model::Decree.property());
    let still = Still {
        promises: vec![
            StillHolds::Versions(Bound::AtMost(2)),
            StillHolds::Regular(Answer::Holds),
        ],
        of: None,
    };
    assert_eq!(still.promises.len(), 2);
    assert_eq!(checker::census::Census::default().attempts, 0);
    assert_eq!(checker::course::MOMENTS_MAX, checker::profile::SAMPLES_MAX);
}

/// These struct literals list every field of the first release, without `..`.
#[test]
fn options_and_headers_may_name_all_fields() {
    let header = history::Header {
        schema: history::SCHEMA.to_owned(),
        run: "20261123T064512Z-1".to_owned(),
        system: "mydb".to_owned(),
        workload: "register".to_owned(),
        model: "cas-register".to_owned(),
        seed: 1,
        nodes: vec!["n1".to_owned()],
        clients: 1,
        nemesis: Vec::new(),
        client_timeout_ns: 1_000_000_000,
        failover_ns: None,
        served_by_primary: false,
        started_at: "2026-11-23T06:45:12Z".to_owned(),
    };
    let mut bytes = Vec::new();
    history::Writer::new(&mut bytes, &header).unwrap();
    let options = Options {
        limits: Limits {
            time: None,
            memory_bytes: None,
        },
        shrink: ShrinkBudget::Limits,
        algorithm: Algorithm::Best,
        strict_fail: false,
    };
    let history = history::read_bytes(&bytes).unwrap();
    assert_eq!(history.header, Some(header));
    let analysis = check_with(&history, Model::CasRegister, &options).unwrap();
    assert_eq!(analysis.verdict, Verdict::Valid);
}

#[test]
fn the_history_crate_has_its_old_names() {
    let _: Option<(history::Backwards, history::operation::Backwards)> = None;
    let _ = history::import::in_order_of_time;
    let _ = (
        history::text::fault::deed,
        history::Fault::disturbed,
        history::Fault::hampered,
    );
    let _ = history::timeline::excuse;
    let _ = (history::Values::of, history::timeline::FaultSpan::is_out_of_reach);
    let _ = history::Independent::is_told_by;
}
