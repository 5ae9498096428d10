//! The registry of Debian's package `docker-registry`, on a free port of this machine.

use std::fs::{self, File};
use std::net::TcpListener;
use std::path::Path;
use std::process::{Child, Command, Stdio};
use std::thread;
use std::time::{Duration, Instant};
use test_support::{DOCKER_REGISTRY, OPENSSL, require};

use images::{Options, RegistryFiles, Source};
use serde_json::{Value, json};
use test_images::{Layer, TestImage, descriptor, gzip};

use super::{options, store};

struct Registry {
    process: Child,
    address: String,
}

impl Drop for Registry {
    fn drop(&mut self) {
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}

/// `tls` is the `tls` table of the configuration.
fn start(directory: &Path, tls: &Value) -> Registry {
    let address = TcpListener::bind("127.0.0.1:0")
        .unwrap()
        .local_addr()
        .unwrap()
        .to_string();
    let config = json!({
        "version": 0.1,
        "storage": { "filesystem": { "rootdirectory": directory.join("registry") } },
        "http": { "addr": address, "tls": tls },
    });
    // JSON is valid YAML.
    let file = directory.join("config.yml");
    fs::write(&file, config.to_string()).unwrap();
    let log = File::create(directory.join("log")).unwrap();
    let mut command = Command::new("docker-registry");
    let process = command
        .arg("serve")
        .arg(&file)
        .stdout(Stdio::null())
        .stderr(log)
        .spawn()
        .unwrap();
    let registry = Registry { process, address };
    let deadline = Instant::now() + Duration::from_secs(60);
    let log = || fs::read_to_string(directory.join("log")).unwrap_or_default();
    // A connection proves nothing: a child that another test is starting can still hold the socket that chose the port.
    while !log().contains("listening on") {
        assert!(
            Instant::now() < deadline,
            "the registry does not answer: {}",
            log()
        );
        thread::sleep(Duration::from_millis(20));
    }
    registry
}

/// Uploads an image as `docker push` does.
fn push(registry: &Registry, image: &TestImage, layers: &[Vec<u8>]) {
    let server = format!("http://{}", registry.address);
    let (client, runtime) = (
        test_support::http_client(),
        tokio::runtime::Runtime::new().unwrap(),
    );
    let send = |request: reqwest::RequestBuilder| {
        runtime
            .block_on(async { request.send().await?.error_for_status() })
            .unwrap()
    };
    for blob in layers.iter().chain([&image.config_file()]) {
        let upload = send(client.post(format!("{server}/v2/some/image/blobs/uploads/")));
        let place = upload.headers()["location"].to_str().unwrap();
        let digest = descriptor(blob)["digest"].as_str().unwrap().to_owned();
        let request = client.put(place).query(&[("digest", &digest)]);
        send(
            request
                .header("content-type", "application/octet-stream")
                .body(blob.clone()),
        );
    }
    let request = client.put(format!("{server}/v2/some/image/manifests/1.0"));
    send(
        request
            .header("content-type", "application/vnd.oci.image.manifest.v1+json")
            .body(image.manifest(layers)),
    );
}

#[test]
#[ignore = "needs docker-registry"]
fn an_image_of_a_real_registry_is_fetched() {
    require(&[DOCKER_REGISTRY]);
    let directory = tempfile::tempdir().unwrap();
    let registry = start(directory.path(), &json!({}));
    let layer = Layer::new()
        .directory("data", 0o755, 999)
        .file("run", 0o755, "#!/bin/sh\n");
    let image = TestImage::new(json!({ "Entrypoint": ["/run"], "Volumes": { "/data": {} } })).layer(layer);
    let layers = [gzip(&image.layers()[0])];
    push(&registry, &image, &layers);

    let store = store(directory.path());
    let source: Source = format!("{}/some/image:1.0", registry.address).parse().unwrap();
    let fetched = store.fetch(&source, None, &()).unwrap();
    assert_eq!((fetched.id, fetched.config.volumes[0].user), (image.id(), 999));
    let pinned: Source = fetched.pinned.parse().unwrap();
    assert_eq!(store.fetch(&pinned, None, &()).unwrap().root, fetched.root);

    let missing: Source = format!("{}/some/image:2.0", registry.address).parse().unwrap();
    let error = store.fetch(&missing, None, &()).unwrap_err();
    assert!(
        matches!(error.problem, images::Problem::NotFound { .. }),
        "{error}"
    );
}

/// Creates the CAs `ca` and `other`, and a certificate from `ca` for 127.0.0.1.
const CERTIFICATES: &str = "
    new='openssl req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2'
    for ca in ca other; do $new -subj /CN=$ca -keyout $ca.key -out $ca.pem; done
    $new -subj /CN=registry -keyout server.key -out server.pem -CA ca.pem -CAkey ca.key \\
        -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=critical,CA:FALSE";

#[test]
#[ignore = "needs docker-registry, openssl"]
fn a_certificate_is_verified_unless_the_registry_is_insecure() {
    require(&[DOCKER_REGISTRY, OPENSSL]);
    let temporary = tempfile::tempdir().unwrap();
    let directory = temporary.path();
    let created = Command::new("sh")
        .args(["-ec", CERTIFICATES])
        .current_dir(directory)
        .output()
        .unwrap();
    assert!(created.status.success(), "{created:?}");
    let image = TestImage::new(json!({})).layer(Layer::new().file("a", 0o644, "a"));
    let plain = start(directory, &json!({}));
    push(&plain, &image, image.layers());
    let tls = json!({ "certificate": directory.join("server.pem"), "key": directory.join("server.key") });
    let secure = start(directory, &tls);

    let fetch = |registry: &Registry, ca: &str, is_insecure: bool| {
        let (case, address) = (tempfile::tempdir().unwrap(), &registry.address);
        let (podman, certificates) = (case.path().join("registries.conf"), case.path().join(address));
        fs::write(
            &podman,
            format!("[[registry]]\nlocation = '{address}'\ninsecure = {is_insecure}"),
        )
        .unwrap();
        fs::create_dir(&certificates).unwrap();
        fs::copy(directory.join(ca), certificates.join("ca.crt")).unwrap();
        let registries = RegistryFiles {
            docker: Vec::new(),
            podman: vec![podman],
            certificates: vec![case.path().to_owned()],
        };
        let store = store(case.path()).with(Options {
            registries,
            ..options()
        });
        let fetched = store.fetch(&format!("{address}/some/image:1.0").parse().unwrap(), None, &());
        fetched.map_or_else(|error| error.to_string(), |image| image.id)
    };
    for (registry, ca, is_insecure, expected) in [
        (&secure, "ca.pem", false, image.id().as_str()),
        (&secure, "other.pem", false, "if the registry has a private CA"),
        (&secure, "ca.key", false, "ca.crt is invalid"),
        (&secure, "other.pem", true, &image.id()),
        (&plain, "ca.pem", false, "does not speak TLS"),
        (&plain, "ca.pem", true, &image.id()),
    ] {
        let result = fetch(registry, ca, is_insecure);
        assert!(result.contains(expected), "{ca}, {is_insecure}: {result}");
    }
}
