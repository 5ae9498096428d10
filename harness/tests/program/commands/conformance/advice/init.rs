//! `init` accepts a command line once its error message is followed.

use super::advice;
use crate::place::{Place, err, out, two_at_a_time};

#[test]
#[rustfmt::skip]
fn the_errors_of_init_name_options_that_work() {
    let cases = [
        ("MORE", advice(r"use (--lang \w+),", &[("MORE", "$1")])),
        ("MORE", advice(r"as in (--start .*?'5005\{index\}')", &[("MORE", "$1")])),
        ("MORE", advice(r"(--ci \w+),", &[("MORE", "$1")])),
        ("MORE", advice(r"or (--examples) for", &[("MORE", "$1")])),
        ("--lang sql MORE", advice("such as (--start .*');", &[("MORE", "$1")])),
        ("--lang text MORE", advice("as in (--start .*)", &[("MORE", "$1")])),
        ("--lang grpc MORE", advice("as in (--start .*)", &[("MORE", "$1")])),
        ("--lang http --clients-do queue MORE", advice("needs (--start) or", &[("MORE", "$1 db")])),
        ("--lang resp --start db --ready resp://{ip}", advice(r"write (resp:\S+)", &[("resp://{ip}", "$1")])),
        ("--lang resp --start db --ready resp://{ip}:7000 --clients-do lock", advice(r"\((--lang \w+)\)", &[("--lang resp", "$1")])),
        ("--lang text --start db --clients-do txn", advice(r"\((--lang \w+)\)", &[("--lang text", "$1")])),
        ("--own-model --lang java", advice(r"examples for (--lang \w+)", &[("--lang java", "$1")])),
        ("--ci gitlab MORE", advice("exists already; use (--print)", &[("MORE", "$1")])),
        ("--ci github --pods 2", advice("need (--ci kubernetes)", &[("--ci github", "$1")])),
        ("--ci kubernetes --run 'campaign etcd'", advice("add (--time)", &[("etcd", "etcd $1 1h")])),
        ("--ci kubernetes --run 'campaign --runs 8 --shard 1/2'", advice("remove --shard", &[(" --shard 1/2", "")])),
        ("--ci kubernetes --run 'test --hosts a,b,c'", advice("remove --hosts", &[(" --hosts a,b,c", "")])),
        ("--ci kubernetes --run 'test --expect-invalid'", advice("such as ('.*?')", &[("'test --expect-invalid'", "$1")])),
    ];
    two_at_a_time(cases, |(options, advice)| {
        let place = Place::new();
        place.write("store.proto", include_str!("../forwarding.proto"));
        place.write(".gitlab-ci.yml", "mine");
        let init = |options: &str| {
            let words = shlex::split(&options.replace("MORE", "")).unwrap();
            let mut command = place.command(&["init"]);
            command.args(words).current_dir(&place.directory);
            // Other tests check the example server.
            command.args(options.contains("--lang python").then_some("--no-check")).output().unwrap()
        };
        let refused = init(options);
        assert!(!refused.status.success(), "{options}: {}", out(&refused));
        let options = advice.follow(options, &err(&refused));
        let accepted = init(&options);
        assert!(accepted.status.success(), "{options}: {}{}", out(&accepted), err(&accepted));
    });
}
