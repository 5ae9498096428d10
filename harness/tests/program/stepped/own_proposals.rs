//! A Paxos whose nodes propose by themselves, as soon as they have started.

use crate::place::Place;
use crate::stepped::logs::{changed, example};
use test_support::{NAMESPACES, PYTHON, require};

const LISTENS: &str = "PORTS[NUMBER - 1]))\n";
const PROPOSES: &str = r#"PORTS[NUMBER - 1]))
    def campaign():
        time.sleep(0.1)
        while propose(NUMBER) == "TIMEOUT":
            pass
    threading.Thread(target=campaign, daemon=True).start()
"#;
const WORKLOAD: &str = "[workload.decree]\nown_values = true\nread.log = 'chose (\\d+)'\n";

#[test]
#[ignore = "needs namespaces, Python"]
fn soak_the_steps_include_proposals_that_nodes_make_at_their_start() {
    require(&[NAMESPACES, PYTHON]);
    let place = Place::new();
    let correct = changed(example("paxos.py"), &[(LISTENS, PROPOSES)]);
    place.write(
        "paxos.py",
        &changed(correct.clone(), &[("if votes:", "if False:")]),
    );
    let tutorial = example("paxos.toml");
    let (nodes, _) = tutorial.split_once("[workload.decree]").unwrap();
    let test = format!(
        "test {}",
        place.write("paxos.toml", &format!("{nodes}{WORKLOAD}"))
    );
    place.expect(
        1,
        &format!("{test} --steps only --nemesis partition --time-limit 3m --no-shrink --seed 1"),
    );
    let trace = &place.results()["steps"];
    assert!(
        trace["starts_cold"] == true && trace["messages"][0].is_object(),
        "{trace}"
    );
    let steps = place.write("steps.json", &place.read("steps.json"));
    place.write("paxos.py", &correct);
    place.expect(0, &format!("{test} --schedule {steps}"));
}
