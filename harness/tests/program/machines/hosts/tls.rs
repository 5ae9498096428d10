//! Built-in systems with TLS and logins on other machines: attached, and started with generated certificates.

use super::lab::Lab;
use crate::descriptors::logins::{PASSWORD, assert_no_password};
use crate::place::{assert_valid_history, err, out, wait_until};
use protocols::connector::Authority;
use std::fs;
use std::process::Stdio;
use test_support::{ETCD, IPROUTE2, NFTABLES, POSTGRES, REDIS, ROOT_USER, SSHD, require};

const TEST: &str =
    "--hosts hosts.toml --yes --nemesis none --rate 100 --concurrency 2 --op-limit 100 --evidence off";
const LOGIN: &str = "--set login.user=app --set login.password={env.DB_PASSWORD}";
const CERTIFICATES: &str = "--set tls.ca=ca.pem --set tls.server_name={node}.test --set tls.cert=client.pem \
                            --set tls.key=client.key";

/// Runs a test. Returns its exit code and its output in one line.
fn test(lab: &Lab, arguments: &str) -> (Option<i32>, String) {
    let output = lab
        .harness(&format!("test {arguments} {TEST}"))
        .env("DB_PASSWORD", PASSWORD)
        .output()
        .unwrap();
    let text = out(&output) + &err(&output);
    (
        output.status.code(),
        text.split_whitespace().collect::<Vec<_>>().join(" "),
    )
}

fn assert_valid(lab: &Lab, arguments: &str) {
    let (code, text) = test(lab, arguments);
    assert!(matches!(code, Some(0 | 2)), "{text}");
    let results = fs::read(lab.path("store/latest/results.json")).unwrap();
    assert_valid_history(&serde_json::from_slice(&results).unwrap(), &["read", "write"]);
    assert_no_password(&lab.path("store"));
}

/// Starts a service with a script, which gets the password as `$0`, and ends when the service is ready.
fn check_attached(system: &str, port: u16, script: &str) {
    let lab = Lab::new(1);
    let authority = Authority::generate().unwrap();
    fs::write(lab.path("ca.pem"), &authority.certificate).unwrap();
    for (file, names) in [("node", &["n1.test", "10.99.0.1"][..]), ("client", &[])] {
        let identity = authority
            .issue(&Vec::from_iter(names.iter().map(|name| name.to_string())))
            .unwrap();
        fs::write(lab.path(&format!("{file}.pem")), identity.certificate).unwrap();
        fs::write(lab.path(&format!("{file}.key")), identity.key).unwrap();
    }
    let mut start = lab.command_on(1, &["sh", "-ec", script, PASSWORD]);
    start
        .current_dir(lab.directory.path())
        .stdout(Stdio::null())
        .stderr(Stdio::null());
    let mut start = start.spawn().unwrap();
    wait_until("the service is ready", || start.try_wait().unwrap().is_some());
    assert!(start.wait().unwrap().success());
    lab.write_hosts(&format!("attach = {{ port = {port} }}"));

    assert_valid(&lab, &format!("{system} {CERTIFICATES} {LOGIN}"));
    fs::write(lab.path("wrong.txt"), "not-the-password").unwrap();
    let wrong = "--set login.password={file(wrong.txt)}";
    let (code, text) = test(&lab, &format!("{system} {CERTIFICATES} {LOGIN} {wrong}"));
    assert!(
        code == Some(255) && text.contains("the login was refused"),
        "{text}"
    );
}

#[test]
#[ignore = "needs root, sshd, ip, nft, etcd"]
fn soak_an_attached_etcd_is_tested_with_a_client_certificate_and_a_token() {
    require(&[ROOT_USER, SSHD, IPROUTE2, NFTABLES, ETCD]);
    let script = r#"
        export ETCDCTL_ENDPOINTS=https://10.99.0.1:2379 ETCDCTL_CACERT=ca.pem ETCDCTL_CERT=node.pem ETCDCTL_KEY=node.key
        etcd --listen-client-urls $ETCDCTL_ENDPOINTS --advertise-client-urls $ETCDCTL_ENDPOINTS --bcrypt-cost 4 \
            --cert-file node.pem --key-file node.key --client-cert-auth --trusted-ca-file ca.pem &
        until etcdctl endpoint health; do sleep 0.1; done
        for user in root app; do etcdctl user add "$user:$0"; etcdctl user grant-role $user root; done
        etcdctl auth enable"#;
    check_attached("etcd", 2379, script);
}

#[test]
#[ignore = "needs root, sshd, ip, nft, Redis"]
fn soak_an_attached_redis_is_tested_with_tls_and_an_acl_user() {
    require(&[ROOT_USER, SSHD, IPROUTE2, NFTABLES, REDIS]);
    let script = r#"
        redis-server --port 0 --tls-port 6379 --tls-cert-file node.pem --tls-key-file node.key --tls-ca-cert-file ca.pem \
            --requirepass another --user app on ">$0" '~*' +@all >log &
        until grep -q 'Ready to accept' log; do sleep 0.1; done"#;
    check_attached("redis", 6379, script);
}

#[test]
#[ignore = "needs root, sshd, ip, nft, PostgreSQL"]
fn soak_an_attached_postgres_is_tested_with_hostssl() {
    require(&[ROOT_USER, SSHD, IPROUTE2, NFTABLES, POSTGRES]);
    let script = r#"
        for programs in /usr/lib/postgresql/*/bin; do :; done
        echo "$0" >password
        chmod 755 .; chmod 600 node.key; mkdir db; chown postgres db password node.* ca.pem
        run='setpriv --reuid postgres --regid postgres --clear-groups'
        $run $programs/initdb --no-sync -D db -U app --pwfile password -A scram-sha-256
        echo 'hostssl all all all scram-sha-256 clientcert=verify-ca' >db/pg_hba.conf
        $run $programs/pg_ctl start -D db -o "-h 10.99.0.1 -k '' -c fsync=off -c ssl=on -c ssl_ca_file=../ca.pem \
            -c ssl_cert_file=../node.pem -c ssl_key_file=../node.key""#;
    check_attached("postgres", 5432, script);
}

#[test]
#[ignore = "needs root, sshd, ip, nft, Redis"]
fn a_node_on_a_host_gets_its_generated_certificate() {
    require(&[ROOT_USER, SSHD, IPROUTE2, NFTABLES, REDIS]);
    assert_valid(&Lab::new(1), &format!("redis --set tls.generate=true {LOGIN}"));
}
