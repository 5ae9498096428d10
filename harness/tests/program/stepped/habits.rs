//! Other people's Rafts: slow timeouts, blocking calls, sleeps, consoles, local reads, and mistakes in their descriptors. Each
//! is a change to the tutorial's Raft. `nemesis/steps/tests/logs` simulates further habits.

use crate::place::Place;
use crate::stepped::logs::{changed, example, fixed_program, saved_steps, tutorial};
use test_support::{NAMESPACES, PYTHON, require};

const SEARCH: &str = "--steps only --time-limit 3m --no-shrink --seed 1";
const MAIN: &str = "    node = Node()\n";

fn raft(place: &Place, program: String, changes: &[(&str, &str)], keys: &[(&str, &str)]) -> String {
    require(&[NAMESPACES, PYTHON]);
    tutorial(
        place,
        &changed(program, changes),
        &changed(example("raft.toml"), keys),
    )
}

#[test]
#[ignore = "needs namespaces, Python"]
fn soak_timed_faults_follow_slow_timeouts_unless_the_user_has_set_them() {
    let place = Place::new();
    let test = raft(&place, fixed_program(), &[("(0.3, 0.6)", "(1.5, 2)")], &[]);
    let options = "--nemesis partition --nemesis-interval 1s --steps on --time-limit 8 --rate 40 --evidence off --seed 1";
    let text = place.expect_words(0, &format!("{test} {options}"));
    assert!(
        text.contains("follow the measured timeouts: failover_ms = "),
        "{text}"
    );
    assert!(!text.contains("000, --nemesis-interval"), "{text}");
    assert!(place.read("results.json").contains("may take to fail over"));
}

/// Sends the requests over TCP instead, to one peer after another, and waits for each response without a timeout.
const CALLS_IN_TURN: &str = r#"    node = Node()
    import queue, threading
    outbox, replies = queue.Queue(), queue.Queue()
    def send(peer, kind, **fields):
        data = json.dumps({"type": kind, "term": node.term, **fields, "sender": NUMBER}).encode()
        (replies if kind in ("Vote", "Appended") else outbox).put((peer, data))
    def call():
        for peer, data in iter(outbox.get, None):
            try:
                with socket.create_connection(("127.0.0.1", 6000 + peer)) as connection:
                    connection.sendall(data)
                    if response := connection.recv(65536):
                        inbox.send(response)
            except OSError:
                pass
    def serve(server):
        while True:
            try:
                with server.accept()[0] as connection:
                    if request := connection.recv(65536):
                        inbox.send(request)
                        connection.sendall(replies.get()[1])
            except OSError:
                pass
    node.send, (node.udp, inbox) = send, socket.socketpair(type=socket.SOCK_DGRAM)
    threading.Thread(target=call).start()
    threading.Thread(target=serve, args=[socket.create_server(("127.0.0.1", 6000 + NUMBER))]).start()
"#;

/// The changes to the descriptor for [`CALLS_IN_TURN`]. Such a node stalls while a peer is silent, and a stall would end the
/// search after a fixed time.
const BLOCKING: [(&str, &str); 2] = [
    ("\"500{index}\"", "'500{index}', '600{index}'"),
    ("nodes = 3\n", "nodes = 3\ntolerated_failures = 0\n"),
];

#[test]
#[ignore = "needs namespaces, Python"]
fn soak_a_node_that_blocks_on_one_peer_is_steered() {
    let place = Place::new();
    let test = raft(&place, example("raft.py"), &[(MAIN, CALLS_IN_TURN)], &BLOCKING);
    place.expect(1, &format!("{test} {SEARCH}"));
    assert!(place.read("steps.json").contains(r#""do":"drop""#));
}

/// Changes [`CALLS_IN_TURN`], so that a node calls all peers at once, and reads the responses when all calls have ended.
const AWAITS_ALL: [(&str, &str); 4] = [
    (
        "    def call():\n        for peer, data in iter(outbox.get, None):\n",
        "    def call(peer, data, responses):\n",
    ),
    ("inbox.send(response)", "responses.append(response)"),
    (
        "    threading.Thread(target=call).start()\n",
        r#"    def gather(requests):
        responses = []
        calls = [threading.Thread(target=call, args=[*request, responses]) for request in requests]
        [it.start() for it in calls], [it.join() for it in calls], [inbox.send(it) for it in responses]
    def broadcast():
        while True:
            threading.Thread(target=gather, args=[[outbox.get() for _ in PEERS]]).start()
    threading.Thread(target=broadcast).start()
"#,
    ),
    (
        "            self.send_append(sender)",
        "            self.replicate()",
    ),
];

#[test]
#[ignore = "needs namespaces, Python"]
fn soak_a_node_that_awaits_the_responses_of_all_peers_is_steered() {
    let place = Place::new();
    let program = changed(example("raft.py"), &[(MAIN, CALLS_IN_TURN)]);
    let test = raft(&place, program, &AWAITS_ALL, &BLOCKING);
    place.expect(1, &format!("{test} {SEARCH}"));
    assert!(place.read("steps.json").contains(r#""do":"drop""#));
}

#[test]
#[ignore = "needs namespaces, Python"]
fn a_node_that_sleeps_before_it_replies_is_steered() {
    let place = Place::new();
    let sleep =
        "        if b'RequestVote' in datagram or b'entries' in datagram:\n            time.sleep(0.004)\n";
    let parse = "        message = json.loads(datagram)\n";
    let test = raft(
        &place,
        example("raft.py"),
        &[(parse, &format!("{sleep}{parse}"))],
        &[],
    );
    place.expect(1, &format!("{test} {SEARCH}"));
    let search = &place.results()["search"];
    // The trials of further signs of a victory would take more rounds.
    assert!(search["rounds"].as_u64() < Some(8), "{search}");
}

#[test]
#[ignore = "needs namespaces, Python"]
fn the_doctor_names_the_key_for_a_slow_first_election() {
    let place = Place::new();
    let test = raft(&place, fixed_program(), &[("(0.3, 0.6)", "(60, 90)")], &[]);
    let doctor = test.replacen("test", "doctor", 1);
    let text = place.expect_words(255, &format!("{doctor} --recovery-time 1s"));
    assert!(text.contains("takes longer, set failover_ms"), "{text}");
}

#[test]
#[ignore = "needs namespaces, Python"]
fn soak_a_console_at_the_end_of_its_input_is_stepped_or_gets_advice() {
    let place = Place::new();
    let spins = format!(
        "{MAIN}    import _thread; _thread.start_new_thread(any, (iter(sys.stdin.readline, None),))\n"
    );
    let exits = format!("    input()\n{MAIN}");
    for (console, code) in [(spins, 1), (exits, 255)] {
        // The steps of a node that spins vary, so the bug is one that most plans find.
        let changes = [
            (MAIN, console.as_str()),
            ("last_index >= self.last_index", "True"),
        ];
        let test = raft(&place, example("raft.py"), &changes, &[]);
        let text = place.expect_words(code, &format!("{test} {SEARCH}"));
        assert!(text.contains("`terminal = true`"), "{text}");
    }
}

#[test]
#[ignore = "needs namespaces, Python"]
fn soak_reads_that_may_lag_do_not_hide_a_lost_write() {
    let place = Place::new();
    let request = "command: str) -> None:\n";
    let local = format!(
        "{request}        if command.startswith('READ'):\n            return respond(client, self.apply(command))\n"
    );
    let changes = [(request, local.as_str())];
    let key = [(
        "[workload.cas-register]\n",
        "[workload.cas-register]\nreads_may_lag = true\n",
    )];
    let advice = "add reads_may_lag = true";
    let text = place.expect_words(
        1,
        &format!("{} {SEARCH}", raft(&place, fixed_program(), &changes, &[])),
    );
    assert!(text.contains(advice), "{text}");
    let text = place.expect_words(
        1,
        &format!("{} {SEARCH}", raft(&place, example("raft.py"), &changes, &key)),
    );
    assert!(!text.contains(advice), "{text}");
    let test = raft(&place, fixed_program(), &changes, &key);
    place.expect(0, &format!("{test} {}", saved_steps(&place)));
    let text = place.expect_words(
        0,
        &format!("{test} --steps on --time-limit 8 --rate 100 --evidence off --seed 1"),
    );
    assert!(text.contains("Each read first waited for its node"), "{text}");
}

#[test]
#[ignore = "needs namespaces, Python"]
fn lagging_reads_that_only_followers_serve_are_no_stall() {
    let place = Place::new();
    let request = "command: str) -> None:\n";
    let response = "'NOT_LEADER' if self.role == 'leader' else self.apply(command)";
    let local = format!(
        "{request}        if command.startswith('READ'):\n            return respond(client, {response})\n"
    );
    let key = [(
        "[workload.register]\n",
        "[workload.register]\nreads_may_lag = true\n",
    )];
    let test = raft(&place, fixed_program(), &[(request, &local)], &key);
    let file = place.write(
        "serve.json",
        r#"{"version":1,"steps":[{"do":"serve","nodes":["n1","n2"]}]}"#,
    );
    let text = place.expect_words(2, &format!("{test} --no-shrink --schedule {file}"));
    // A single write leaves nothing to compare.
    assert!(
        text.contains("too little was tested") && !text.contains("--steps off"),
        "{text}"
    );
}

#[test]
#[ignore = "needs namespaces, Python"]
fn soak_a_fail_rule_for_a_write_that_may_still_take_effect_is_named() {
    let place = Place::new();
    let test = raft(
        &place,
        fixed_program(),
        &[("[1], \"UNKNOWN\"", "[1], \"NOT_LEADER\"")],
        &[],
    );
    let text = place.expect_words(1, &format!("{test} {SEARCH}"));
    assert!(
        text.contains("`NOT_LEADER`") && text.contains("needs outcome = \"info\""),
        "{text}"
    );
}

#[test]
#[ignore = "needs namespaces, Python"]
fn one_state_file_for_all_nodes_is_named_but_a_common_log_is_not() {
    let place = Place::new();
    let steps = place.write("wait.json", r#"{"steps": [{"do": "wait", "node": "n1"}]}"#);
    let logs = format!("{MAIN}    print(NUMBER, file=open(sys.argv[0] + '.log', 'a'))\n");
    for (directory, is_shared) in [("{data}", false), ("{dir}", true)] {
        let changes = [(MAIN, logs.as_str()), ("\"state.new\"", "f'{NUMBER}.new'")];
        let test = raft(&place, fixed_program(), &changes, &[("{data}", directory)]);
        let text = place.expect_words(0, &format!("{test} --schedule {steps}"));
        assert_eq!(text.contains("Several nodes write and read"), is_shared, "{text}");
    }
}

#[test]
#[ignore = "needs namespaces, Python"]
fn a_search_that_has_had_few_rounds_is_unknown() {
    let place = Place::new();
    let test = raft(&place, fixed_program(), &[], &[]);
    let text = place.expect_words(
        2,
        &format!("{test} --steps only --round-limit 3 --time-limit 5m --jobs 1 --seed 1"),
    );
    assert!(
        text.contains("the search ended after only") && text.contains("To cover more"),
        "{text}"
    );
}
