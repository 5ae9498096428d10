//! Stepping never changes the verdict of a correct system. `stepped_settings.toml` decides what each setting means in a
//! stepped round, and correct systems that depend on settings run with and without steps.

use crate::place::{Place, ROOT, wait_for_operations};
use crate::stepped::logs::{changed, example, fixed_program, tutorial};
use crate::stepped::resets::{hook, system};
use nix::sys::signal::{Signal, kill};
use nix::unistd::Pid;
use serde_json::Value;
use std::collections::{BTreeMap, BTreeSet};
use std::process::Stdio;
use test_support::{NAMESPACES, PYTHON, require};

/// Adds the keys of a schema, each with the name of its table.
fn add_keys(table: &str, schema: &Value, keys: &mut BTreeSet<String>) {
    for part in schema.as_array().into_iter().flatten() {
        add_keys(table, part, keys);
    }
    for (word, part) in schema.as_object().into_iter().flatten() {
        let entries = part.as_object().into_iter().flatten();
        match word.as_str() {
            "$defs" => entries.for_each(|(name, inner)| add_keys(name, inner, keys)),
            "properties" => entries.for_each(|(key, inner)| {
                keys.insert(format!("{table}.{key}"));
                add_keys(table, inner, keys);
            }),
            _ => add_keys(table, part, keys),
        }
    }
}

#[test]
fn every_flag_and_descriptor_key_has_one_meaning_in_stepped_rounds() {
    let place = Place::new();
    let help = place.expect(0, "test --help");
    let flag = regex::Regex::new(r"(?m)^(?:  -., | {6})--([a-z-]+)").unwrap();
    let mut undecided = BTreeSet::from_iter(flag.captures_iter(&help).map(|it| format!("flags.{}", &it[1])));
    add_keys(
        "System",
        &serde_json::from_str(&place.expect(0, "schema descriptor")).unwrap(),
        &mut undecided,
    );
    let tables: BTreeMap<String, BTreeMap<String, String>> =
        toml::from_str(include_str!("stepped_settings.toml")).unwrap();
    for (table, decisions) in tables {
        for (decision, names) in decisions {
            assert!(
                ["obeyed", "turns_off", "timed_only"].contains(&decision.as_str()),
                "{decision}"
            );
            for name in names.split_whitespace() {
                assert!(
                    undecided.remove(&format!("{table}.{name}")),
                    "{table}.{name} is unknown, or decided twice"
                );
            }
        }
    }
    assert!(
        undecided.is_empty(),
        "decide these in stepped_settings.toml: {undecided:?}"
    );
}

/// A search exceeds so short a limit by up to 40 s, until it has the rounds that a verdict needs.
const UNTIL_VERDICT: &str = "--time-limit 4";

/// The steps alone have to earn their verdict. Short timed parts lack evidence, so they only must find nothing.
fn assert_valid_with_and_without_steps(place: &Place, test: &str, search_limit: &str) {
    let test = format!("{test} --seed 1 --rate 40");
    place.expect(0, &format!("{test} --steps off --time-limit 2 --evidence off"));
    let text = place.expect_words(0, &format!("{test} --steps only {search_limit}"));
    assert!(
        place.results()["search"]["progress"]["passed"].as_u64() > Some(0),
        "{text}"
    );
    place.expect(
        0,
        &format!("{test} --steps on --time-limit 5m --round-limit 2 --op-limit 20 --evidence off"),
    );
    assert!(place.results()["steps"].is_null());
}

fn edit(place: &Place, file: &str, changes: &[(&str, &str)]) {
    place.write(
        file,
        &changed(
            std::fs::read_to_string(place.store().with_file_name(file)).unwrap(),
            changes,
        ),
    );
}

#[test]
#[ignore = "needs namespaces"]
fn soak_nodes_with_a_start_order_hooks_files_and_companions_are_valid_either_way() {
    let place = Place::new();
    // A node exits unless its start is as the descriptor says. The arguments after the seventh are for this script.
    let script = r#"grep -q $NODE $DATA/name; [ "$COLOUR" = red ] && [ -t 0 ] || exit 3
        case "$*" in *initial*) mkdir $DATA/own ;; *) [ -d $DATA/own ] ;; esac
        case "$*" in *join*) [ -d $DATA/../../n1/data/own ] ;; esac
        set -- "$1" "$2" "$3" "$4" "$5" "$6" "$7""#;
    let tables = "[[node.file]]\npath = '{data}/name'\ntext = '{node}'\n[[node.also]]\nname = 'side'\ncommand = ['sleep', '9999999']\n";
    let test = system(
        &place,
        script,
        &(hook("setup", "command", "mkdir {data}/once") + tables),
    );
    let keys = "[node]\nterminal = true\nenv = { COLOUR = 'red' }\ninitial_args = ['initial']\n\
                first = { args = ['found'] }\nothers = { args = ['join'] }\n";
    edit(
        &place,
        "system.toml",
        &[
            ("[node]\n", keys),
            ("log = \"listening\"", "log = 'listening', interval_ms = 300"),
        ],
    );
    assert_valid_with_and_without_steps(
        &place,
        &format!("{test} --capture --concurrency 1 --read-share 0.9"),
        UNTIL_VERDICT,
    );
}

#[test]
#[ignore = "needs namespaces"]
fn soak_nodes_without_disks_are_valid_either_way_if_only_another_node_is_killed() {
    let place = Place::new();
    let test = system(&place, "[ $NODE = n1 ] || mkdir $DATA/started", "");
    assert_valid_with_and_without_steps(
        &place,
        &format!("{test} --nemesis partition,kill:n1 --workload cas-register"),
        UNTIL_VERDICT,
    );
    place.expect(
        2,
        &format!("{test} --steps only --fail-fast --no-shrink --seed 1"),
    );
}

#[test]
#[ignore = "needs namespaces"]
fn soak_supervised_nodes_that_are_upgraded_are_valid_either_way() {
    let place = Place::new();
    // The first try of each start fails.
    let test = system(
        &place,
        r#"until [ "$tried" ] && "$@"; do tried=yes; sleep 0.05; done"#,
        "",
    );
    let test = format!("{test} --upgrade-to next=/bin/sh --nemesis partition,kill");
    place.expect(0, &format!("{test} --steps only --time-limit 4 --seed 1"));
    for steps in ["off", "on"] {
        place.expect(
            0,
            &format!("{test} --steps {steps} --time-limit 8 --rate 40 --evidence off --seed 1"),
        );
    }
}

/// Starts slowly, and keeps a session: it makes up its results if the cluster has changed since its first request.
const SESSION_CLIENT: &str = r#"field() { [[ $line =~ \"$1\":\ *\"?([a-z0-9]+) ]] && printf -v "$1" %s "${BASH_REMATCH[1]}"; }
read -r line; field node; sleep 0.01; echo '{"ready": true}'
while read -r line; do
    field id; field f; field key; field value; word=
    read -r cluster <$1/cluster; read -r ip <$1/$node; : ${session:=$cluster}
    [ $f = read ] && value=
    { echo $f $key $value >&3 && read -r word number <&3; } 3<>/dev/tcp/$ip/7000
    [ $session = $cluster ] || number=7
    case $word in
        ok) outcome='"ok"' ;; value) outcome='"ok", "value": '$number ;; nothing) outcome='"ok", "value": null' ;;
        no) outcome='"fail"' ;; *) outcome='"info"' ;;
    esac
    echo "{\"id\": $id, \"type\": $outcome}"
done"#;

#[test]
#[ignore = "needs namespaces"]
fn client_programs_with_sessions_are_valid_either_way() {
    let place = Place::new();
    place.write("client.sh", SESSION_CLIENT);
    let client = "[workload.'register/sessions']\nclient = ['bash', '{dir}/client.sh', '{dir}']\n";
    let test = system(
        &place,
        "echo ${4%:*} >$NODE",
        &(hook("setup", "command", "echo $$ >cluster") + client),
    );
    assert_valid_with_and_without_steps(
        &place,
        &format!("{test} --workload register/sessions --nemesis partition --concurrency 3n"),
        "--time-limit 5m --round-limit 4",
    );
}

#[test]
#[ignore = "needs namespaces, Python"]
fn soak_an_own_model_sees_the_same_clients_in_steps_and_in_the_doctor() {
    require(&[NAMESPACES, PYTHON]);
    let place = Place::new();
    // A write stores its client.
    let changes = [
        ("return [argument]", "return [request['client']]"),
        ("\"state\": None,", "'state': None, 'uses_client': True,"),
    ];
    place.write("model.py", &changed(example("cas_model.py"), &changes));
    let own = "[workload.owner]\nmodel = ['python3', '-S', '{dir}/model.py']\ncalls = [{ f = 'write' }, { f = 'read' }]\n";
    let changes = [
        ("[workload.register]\n", own),
        ("workload.register.", "workload.owner."),
    ];
    let descriptor = changed(example("raft.toml"), &changes).replacen("{value}", "{client}", 1);
    let test = tutorial(&place, &fixed_program(), &descriptor) + " --workload owner";
    assert_valid_with_and_without_steps(&place, &format!("{test} --nemesis partition"), UNTIL_VERDICT);
    assert!(
        place
            .expect(0, &test.replacen("test", "doctor", 1))
            .contains("the search can aim")
    );
}

#[test]
#[ignore = "needs Python"]
fn soak_calls_that_the_steps_have_starved_do_not_count_against_availability() {
    require(&[PYTHON]);
    let program = format!("--bin {ROOT}/cluster/systems/maelstrom/lin_kv.py -w lin-kv --node-count 3");
    let options = "--nemesis partition --latency 5 --availability total --steps only --time-limit 3 --seed 1";
    Place::new().expect(0, &format!("test {program} {options}"));
}

#[test]
#[ignore = "needs namespaces"]
fn a_run_that_is_interrupted_in_its_steps_is_unknown() {
    let place = Place::new();
    let test = system(&place, "", "") + " --nemesis partition,clock --time-limit 10m";
    let mut command = place.command(&Vec::from_iter(test.split(' ')));
    let mut child = command
        .stdout(Stdio::null())
        .stderr(Stdio::null())
        .spawn()
        .unwrap();
    wait_for_operations(&place);
    kill(Pid::from_raw(child.id() as i32), Signal::SIGINT).unwrap();
    child.wait().unwrap();
    assert_eq!(place.results()["verdict"], "unknown");
    assert!(place.history().setup.first_stepped_key.is_some());
}

#[test]
#[ignore = "needs namespaces"]
fn a_run_without_steps_says_why() {
    let place = Place::new();
    let test = system(&place, "", "") + " --steps auto --time-limit 2 --rate 40 --evidence off";
    let text = place.expect_words(0, &format!("{test} --nemesis kill"));
    assert!(
        text.contains("do not include `partition`; --steps on adds them"),
        "{text}"
    );
}
