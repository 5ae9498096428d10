//! The errors of invalid descriptors.

use crate::{ETCD, PAXOS, SOUND, is_refused};
use descriptor::{ServedBy, System};
use toml::Value;

#[test]
fn what_is_not_toml_is_told_with_its_place() {
    let told = System::parse("name = \"kv\"\ndescription = \"x\n", "systems/kv.toml")
        .unwrap_err()
        .to_string();
    assert_eq!(
        told,
        r#"invalid descriptor systems/kv.toml:2:17: invalid basic string, expected `"`"#
    );
    assert_eq!(
        System::parse("", "empty.toml").unwrap_err().to_string(),
        "invalid descriptor empty.toml:1:1: missing field `name`"
    );
}

/// Each table of `value` in turn, replaced by `wrong`.
fn with_each_table_replaced(value: &Value, wrong: &Value) -> Vec<Value> {
    let mut changed = Vec::new();
    let mut replace = |part: &Value, set: &dyn Fn(&mut Value, Value)| {
        let itself = part.is_table().then(|| wrong.clone());
        for other in itself.into_iter().chain(with_each_table_replaced(part, wrong)) {
            let mut whole = value.clone();
            set(&mut whole, other);
            changed.push(whole);
        }
    };
    for (key, part) in value.as_table().into_iter().flatten() {
        replace(part, &|whole, other| whole[key.as_str()] = other);
    }
    if let Some(first) = value.get(0) {
        replace(first, &|whole, other| whole[0] = other);
    }
    changed
}

#[test]
fn what_stands_in_place_of_a_table_is_refused_without_names_from_the_code() {
    is_refused(
        SOUND,
        r#"{ url = "http://{ip}/ready", status = [200, "3xx"] }"#,
        r#""http://{ip}/ready""#,
        r#"8:9: node.ready: invalid type: string "http://{ip}/ready", expected a table"#,
    );
    let mut refusals = 0;
    for text in [PAXOS, ETCD, include_str!("../../../systems/patroni.toml")] {
        let sound: Value = toml::from_str(text).unwrap();
        for wrong in [Value::from("x"), Value::Array(Vec::new())] {
            for broken in with_each_table_replaced(&sound, &wrong) {
                if let Err(error) = System::parse(&toml::to_string(&broken).unwrap(), "kv.toml") {
                    assert!(!error.to_string().contains("expected struct"), "{error}");
                    refusals += 1;
                }
            }
        }
    }
    assert!(refusals > 100, "{refusals}");
}

#[test]
fn an_unknown_field_is_told_with_those_that_there_are() {
    is_refused(
        SOUND,
        "command =",
        "comand =",
        "5:1: node.comand: unknown field `comand`, expected one of `image`, `entrypoint`, `command`, `args`, `after`, `localhost`, `setup`, `env`, `volumes`, `working_dir`, `user`, `stop_signal`, `first`, `others`, `peers`, `aliases`, `ports`, `directory_sync`, `database`, `ready`, `primary`, `member`, `also`, `file`, `version`",
    );
    is_refused(
        SOUND,
        "outcome = \"fail\"",
        "outcom = \"fail\"",
        "17:19: workload.register.write.answers[1].outcom: unknown field `outcom`, expected one of \
         `status`, `reply`, `rows`, `sqlstate`, `exit`, `match`, `where`, `outcome`, `value`, `empty`, `error`, `redelivered`, `revision`",
    );
    is_refused(
        SOUND,
        "[workload.register.write]",
        "[workloads.register.write]",
        "10:2: workloads: unknown field `workloads`, expected one of `name`, `description`, \
         `failover_ms`, `nodes`, `node`, `role`, `override`, \
         `install`, `needs`, `version_args`, `settings`, `workload`",
    );
}

#[test]
fn versions_of_a_node_are_refused_with_what_they_can_be() {
    let refused = |versions: &str, words: &str| {
        let ready = "ready = { url = \"http://{ip}/ready\", status = [200, \"3xx\"] }";
        let versions = format!("{ready}\nversion = [{versions}]");
        is_refused(SOUND, ready, &versions, &format!("4:1: node: {words}"));
    };
    refused(
        r#"{ name = "1" }, { name = "1" }"#,
        "two [[node.version]] entries have the name \"1\"",
    );
    refused(
        r#"{ name = "1" }, { name = "2", from = ["3"] }"#,
        "version \"2\": `from` names the unknown version \"3\"; expected one of 1, 2",
    );
    refused(
        r#"{ name = "1", image = "redis:7" }"#,
        "version \"1\": `image` requires an `image` in [node], with which nodes run by default",
    );
    refused(
        r#"{ name = "a b" }"#,
        "invalid name \"a b\" of a version; use 1 to 60 characters without spaces, commas and =",
    );
}

#[test]
fn a_time_to_fail_over_is_refused_with_what_it_can_be() {
    let refused = |value: &str, words: &str| {
        let line = format!("description = \"A store\"\nfailover_ms = {value}");
        is_refused(
            SOUND,
            "description = \"A store\"",
            &line,
            &format!("3:15: failover_ms: {words}"),
        );
    };
    let range = "is not from 1 to 600000 milliseconds; omit it if the system needs no failover";
    refused("0", &format!("0 {range}"));
    refused("-5", &format!("-5 {range}"));
    refused("600001", &format!("600001 {range}"));
    refused(
        "\"10s\"",
        "invalid type: string \"10s\", expected a whole number of milliseconds",
    );
    refused(
        "1.5",
        "invalid type: floating point `1.5`, expected a whole number of milliseconds",
    );
    let sound = SOUND.replace("[node]", "failover_ms = 600000\n[node]");
    let system = System::parse(&sound, "kv.toml").unwrap();
    assert_eq!(system.failover.unwrap().0.as_secs(), 600);
    assert_eq!(System::parse(SOUND, "kv.toml").unwrap().failover, None);
}

#[test]
fn who_serves_is_every_node_or_the_primary() {
    let line = "[workload.register]\nserved_by = \"leader\"\n[workload.register.write]";
    is_refused(
        SOUND,
        "[workload.register.write]",
        line,
        "11:13: workload.register.served_by: unknown variant `leader`, expected `every-node` or `primary`",
    );
    let sound = SOUND.replace("[workload.register.write]", &line.replace("leader", "primary"));
    let system = System::parse(&sound, "kv.toml").unwrap();
    assert_eq!(system.workloads["register"].served_by, ServedBy::Primary);
    assert!(system.workloads["register"].operations.contains_key("write"));
}

#[test]
fn a_missing_field_is_named() {
    is_refused(
        SOUND,
        "method = \"PUT\"\n",
        "",
        "10:1: workload.register.write: missing field `method` (HTTP), `command` (RESP, or a program), `sql`, `send` (text) or `stdin`",
    );
    is_refused(
        SOUND,
        "url = \"http://{ip}/ready\", ",
        "",
        "8:9: node.ready: expected `url` (HTTP, with an optional `status`), or `port`, `command` and `reply` (RESP), or `port`, \
         `send` and `contains` (TCP), or only `sql`, or only `command` (a program), or only `exec` (a program in the node), or only `port` (a connection), or only `log` (a line of output)",
    );
}

#[test]
fn a_text_that_asks_whether_a_node_is_ready_is_nothing_by_halves() {
    is_refused(
        SOUND,
        "url = \"http://{ip}/ready\", status = [200, \"3xx\"]",
        "port = 2181, send = \"srvr\"",
        "8:9: node.ready: `send` and `contains` are both required, and `contains` must not be empty",
    );
    is_refused(
        SOUND,
        "status = [200, \"3xx\"]",
        "send = \"srvr\", contains = \"Mode: \"",
        "8:9: node.ready: expected `url` (HTTP, with an optional `status`), or `port`, `command` and `reply` (RESP), or \
         `port`, `send` and `contains` (TCP), or only `sql`, or only `command` (a program), or only `exec` (a program in the node), or only `port` (a connection), or only `log` (a line of output)",
    );
}

#[test]
fn a_field_of_the_wrong_kind_is_told_what_it_should_be() {
    is_refused(
        SOUND,
        "[\"kv\", \"--id\", \"{index}\", \"--join\", \"{peers}\"]",
        "\"kv --id 1\"",
        "5:11: node.command: invalid type: string \"kv --id 1\", expected a sequence",
    );
    is_refused(
        SOUND,
        "\"kv\", \"--id\"",
        "\"kv\", 7",
        "5:18: node.command[1]: invalid type: integer `7`, expected a string",
    );
    is_refused(
        SOUND,
        "outcome = \"fail\"",
        "outcome = \"failed\"",
        "17:29: workload.register.write.answers[1].outcome: unknown variant `failed`, expected one of \
         `ok`, `fail`, `info`, `expired`",
    );
    is_refused(
        SOUND,
        "status = 409",
        "status = 4090",
        "17:14: workload.register.write.answers[1].status: 4090 is not an HTTP status; expected a status \
         from 100 to 599, a class such as \"2xx\", or a list of these",
    );
    is_refused(
        SOUND,
        "status = \"2xx\"",
        "status = \"2XX\"",
        "16:14: workload.register.write.answers[0].status: \"2XX\" is not a class of HTTP statuses; \
         expected a status from 100 to 599, a class such as \"2xx\", or a list of these",
    );
    is_refused(
        SOUND,
        "[200, \"3xx\"]",
        "[]",
        "8:47: node.ready.status: the list is empty; expected a status from 100 to 599, a class such \
         as \"2xx\", or a list of these",
    );
}

#[test]
fn an_unknown_variable_is_told_with_those_of_its_place() {
    is_refused(
        SOUND,
        "{index}",
        "{id}",
        "5:26: node.command[2]: unknown variable {id}; expected one of {node} {index} {index0} {ip} {port} {data} {dir} {first} {count} \
         {peers} {others} {harness} {joins} {brace}",
    );
    is_refused(
        SOUND,
        "{data}",
        "{date}",
        "6:16: node.env.DATA: unknown variable {date}; expected one of {node} {index} {index0} {ip} {port} {data} {dir} {first} {count} \
         {peers} {others} {harness} {joins} {brace}",
    );
    is_refused(
        SOUND,
        "each = \"{ip}\"",
        "each = \"{data}\"",
        "7:18: node.peers.each: unknown variable {data}; expected one of {node} {index} {index0} {ip} {port} {joins}",
    );
    is_refused(
        SOUND,
        "http://{ip}/ready",
        "http://{key}/ready",
        "8:17: node.ready.url: unknown variable {key}; expected one of {node} {index} {index0} {ip} {port}",
    );
    is_refused(
        SOUND,
        "\"v\": {value}",
        "\"v\": {values}",
        "14:8: workload.register.write.body: unknown variable {values}; expected one of {node} {index} {index0} {ip} {port} {dir} {key} \
         {key_base64} {value} {value_base64} {old} {old_base64} {new} {new_base64} {steps} {from} {to} {amount} \
         {client} {request}",
    );
    is_refused(
        SOUND,
        "X-Key = \"{key}\"",
        "X-Key = \"{id}\"",
        "13:21: workload.register.write.headers.X-Key: unknown variable {id}; expected one of {node} {index} {index0} {ip} {port} {dir} \
         {key} {key_base64} {value} {value_base64} {old} {old_base64} {new} {new_base64} {steps} {from} {to} {amount} \
         {client} {request}",
    );
}

#[test]
fn what_does_not_go_together_is_refused() {
    is_refused(
        SOUND,
        "peers = { each = \"{ip}\", separator = \" \" }\n",
        "",
        "4:1: node: {peers} is used but not defined; add [node.peers], or `ports` to [node]",
    );
    is_refused(
        SOUND,
        "outcome = \"ok\"",
        "outcome = \"info\"",
        "15:11: workload.register.write.answers: no answer has outcome \"ok\", so the operation could \
         never succeed",
    );
    is_refused(
        SOUND,
        "error = \"/why\"",
        "value = \"/why\"",
        "17:3: workload.register.write.answers[1]: `value` and `empty` need outcome \"ok\"",
    );
    is_refused(
        SOUND,
        "outcome = \"ok\"",
        "outcome = \"ok\", error = \"/why\"",
        "16:3: workload.register.write.answers[0]: `error` needs outcome \"fail\" or \"info\"",
    );
    is_refused(
        SOUND,
        "error = \"/why\"",
        "error = \"why\"",
        "17:45: workload.register.write.answers[1].error: \"why\" is not a JSON pointer; an example is \
         \"/value\", and \"\" is the whole document",
    );
    is_refused(
        SOUND,
        "{ \"/done\" = true }",
        "{ \"/done\" = [true] }",
        "16:3: workload.register.write.answers[0]: where \"/done\": expected a string, a number, \
         true, false, { same_as = \"/other\" }, or { is = \"null\" }, \"absent\" or \"not-null\"",
    );
}

#[test]
fn what_could_not_be_carried_out_is_refused() {
    is_refused(
        SOUND,
        "method = \"PUT\"",
        "method = \"put\"",
        "11:10: workload.register.write.method: unknown method \"put\"; expected one of GET POST PUT PATCH \
         DELETE HEAD",
    );
    is_refused(
        SOUND,
        "http://{ip}:80/",
        "https://{ip}:80/",
        "12:7: workload.register.write.url: only URLs that begin with http:// are \
         supported",
    );
    is_refused(
        SOUND,
        "http://{ip}:80/",
        "http://{ip}:80000/",
        "12:7: workload.register.write.url: invalid URL: invalid port number",
    );
    is_refused(
        SOUND,
        "X-Key =",
        "\"X Key\" =",
        "13:13: workload.register.write.headers.X Key: \"X Key\" is not the name of an HTTP header; an \
         example is content-type",
    );
    is_refused(
        SOUND,
        "X-Key = \"{key}\"",
        "X-Key = \"a\\nb\"",
        "13:21: workload.register.write.headers.X-Key: a header value must be printable ASCII",
    );
    is_refused(
        SOUND,
        "status = [200, \"3xx\"]",
        "timeout_ms = 0",
        "8:9: node.ready: timeout_ms is 0; it must be from 1 to 3600000",
    );
    is_refused(
        SOUND,
        "[\"kv\", \"--id\", \"{index}\", \"--join\", \"{peers}\"]",
        "[]",
        "4:1: node: command is empty; list the program, then its arguments",
    );
    is_refused(
        SOUND,
        "DATA = ",
        "\"A=B\" = ",
        "4:1: node: env has an invalid name \"A=B\"; a name must not be empty or contain =",
    );
}

#[test]
fn the_ports_of_a_node_are_ports_and_each_is_named_once() {
    let ports = |system: System| system.layout(&["n1".to_owned()]).unwrap().remove(0).ports;
    assert_eq!(ports(System::parse(PAXOS, "paxos.toml").unwrap()), [7000, 7001]);
    assert!(ports(System::parse(SOUND, "kv.toml").unwrap()).is_empty());
    let with = |list: &str| {
        let text = SOUND.replace("[node]\n", &format!("[node]\nports = {list}\n"));
        System::parse(&text, "kv.toml").map_or_else(|told| told.to_string(), |it| format!("{:?}", ports(it)))
    };
    assert_eq!(with("[80]"), "[80]");
    assert!(
        with("[80, 80]").ends_with("ports has 80 twice"),
        "{}",
        with("[80, 80]")
    );
    assert!(
        with("[0]").contains("0 is not a port; expected a port from 1 to 65535"),
        "{}",
        with("[0]")
    );
    assert!(with("[65536]").contains("is not a port"), "{}", with("[65536]"));
    let many = format!("{:?}", (1..=17).collect::<Vec<u16>>());
    assert!(with(&many).ends_with("the limit is 16"), "{}", with(&many));
}
