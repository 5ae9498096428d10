//! A mock registry that sends correct, wrong, delayed or partial responses.

use std::fs;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::thread;

use images::{ImageError, Options, Problem, Source};
use serde_json::json;
use test_images::{Layer, TestImage, descriptor, gzip};

use super::server::{Request, Response, Server, part, parts};
use super::{options, remove, store};

fn image() -> TestImage {
    let noise: String = (0..30_000)
        .map(|number| format!("{}", number * 7919 % 10_007))
        .collect();
    let image = TestImage::new(json!({ "Cmd": ["run"] }));
    image
        .layer(Layer::new().file("a", 0o644, &noise))
        .layer(Layer::new().file("b", 0o644, "b"))
}

fn source(server: &Server) -> Source {
    format!("{}/test", server.address).parse().unwrap()
}

/// The error of a fetch into an empty store from a server with these responses.
fn error(response: impl Fn(&Request) -> Response + Send + Sync + 'static) -> ImageError {
    let directory = tempfile::tempdir().unwrap();
    let server = Server::start(response);
    store(directory.path())
        .fetch(&source(&server), None, &())
        .unwrap_err()
}

#[test]
fn a_fetched_image_is_found_by_name_and_digest() {
    let directory = tempfile::tempdir().unwrap();
    let image = image();
    let layers = [gzip(&image.layers()[0]), image.layers()[1].clone()];
    let parts = parts(&image, &layers);
    let server = Server::start(move |request| part(&parts, request));
    let (store, source) = (store(directory.path()), source(&server));
    assert!(store.find(&source).unwrap().is_none());
    assert!(server.requests("").is_empty());

    let fetched = store.fetch(&source, None, &()).unwrap();
    assert_eq!(fetched.id, image.id());
    assert_eq!(fs::read_to_string(fetched.root.join("b")).unwrap(), "b");
    let manifest = descriptor(&image.manifest(&layers))["digest"]
        .as_str()
        .unwrap()
        .to_owned();
    assert_eq!(fetched.pinned, format!("{}/test@{manifest}", server.address));

    let requests = server.requests("").len();
    let pinned: Source = fetched.pinned.parse().unwrap();
    for source in [&source, &pinned] {
        assert_eq!(store.find(source).unwrap().unwrap().root, fetched.root);
    }
    assert_eq!(server.requests("").len(), requests);
    store.fetch(&pinned, None, &()).unwrap();
    let layer = descriptor(&layers[0])["digest"].as_str().unwrap().to_owned();
    assert_eq!(server.requests(&layer).len(), 1);
}

#[test]
fn images_share_layers() {
    let directory = tempfile::tempdir().unwrap();
    let store = store(directory.path());
    let first = image();
    let second = image().layer(Layer::new().file("c", 0o644, "c"));
    let mut served = Vec::new();
    for image in [&first, &second] {
        let parts = parts(image, image.layers());
        let server = Server::start(move |request| part(&parts, request));
        store.fetch(&source(&server), None, &()).unwrap();
        served.push(server.requests("blobs").len());
    }
    // A config and two layers, then a config and the new layer.
    assert_eq!(served, [3, 2]);

    // The layers of the second image are kept.
    remove(&store, &first.id());
    assert_eq!(
        fs::read_dir(directory.path().join("store/blobs"))
            .unwrap()
            .count(),
        3
    );
    remove(&store, &second.id());
    assert_eq!(
        fs::read_dir(directory.path().join("store/blobs"))
            .unwrap()
            .count(),
        0
    );
}

#[test]
fn an_interrupted_download_continues() {
    let image = image();
    let large = descriptor(&image.layers()[0])["digest"]
        .as_str()
        .unwrap()
        .to_owned();
    type Continued = fn(Response, &[u8]) -> Response;
    let wrongly: [Continued; 4] = [
        |right, _| right,
        |_, whole| Response::new(200, whole),
        |_, whole| {
            Response::new(206, &whole[5..]).header(
                "content-range",
                format!("bytes 5-{}/{}", whole.len() - 1, whole.len()),
            )
        },
        |_, _| Response::new(416, b""),
    ];
    for continued in wrongly {
        let directory = tempfile::tempdir().unwrap();
        let (parts, path, whole) = (
            parts(&image, image.layers()),
            large.clone(),
            image.layers()[0].clone(),
        );
        let tries = AtomicUsize::new(0);
        let server = Server::start(move |request| {
            let response = part(&parts, request);
            if !request.path.contains(&path) {
                return response;
            }
            // Fail every attempt of the first fetch, so that the second fetch resumes the download.
            match tries.fetch_add(1, Ordering::Relaxed) {
                0 => response.cut(50_000),
                1..4 => Response::new(503, b""),
                4 => continued(response, &whole),
                _ => response,
            }
        });
        let store = store(directory.path());
        let error = store.fetch(&source(&server), None, &()).unwrap_err();
        assert!(error.to_string().contains("responded with status 503"), "{error}");
        store.fetch(&source(&server), None, &()).unwrap();
        let requests = server.requests(&large);
        assert_eq!(requests[0].headers.get("range"), None);
        assert_eq!(requests[4].headers["range"], "bytes=50000-");
    }
}

#[test]
fn a_login_is_exchanged_for_a_token() {
    let directory = tempfile::tempdir().unwrap();
    let image = image();
    let parts = parts(&image, image.layers());
    let server = Server::start(move |request| {
        let authorization = request.headers.get("authorization").map(String::as_str);
        if request.path.starts_with("/token?") {
            // "me:secret"
            return match authorization {
                Some("Basic bWU6c2VjcmV0") => Response::new(200, br#"{"token":"t1"}"#),
                _ => Response::new(401, b""),
            };
        }
        match authorization {
            Some("Bearer t1") => part(&parts, request),
            _ => {
                let realm = format!(
                    "Bearer realm=\"http://{}/token\",service=\"s\"",
                    request.headers["host"]
                );
                Response::new(401, b"").header("www-authenticate", realm)
            }
        }
    });
    let error = store(directory.path())
        .fetch(&source(&server), None, &())
        .unwrap_err();
    assert!(matches!(error.problem, Problem::LoginNeeded { .. }), "{error}");
    assert!(
        error
            .to_string()
            .contains(&format!("`docker login {}`", server.address)),
        "{error}"
    );

    let logins = directory.path().join("config.json");
    fs::write(
        &logins,
        json!({ "auths": { &server.address: { "auth": "bWU6c2VjcmV0" } } }).to_string(),
    )
    .unwrap();
    let store = store(directory.path()).with(Options {
        logins: vec![logins],
        ..options()
    });
    store.fetch(&source(&server), None, &()).unwrap();
    let tokens = server.requests("/token?");
    assert!(
        tokens[1].path.contains("service=s") && tokens[1].path.contains("scope=repository"),
        "{tokens:?}"
    );
}

#[test]
fn errors_suggest_a_remedy() {
    let missing = error(|_| Response::new(404, b""));
    assert!(matches!(missing.problem, Problem::NotFound { .. }), "{missing}");

    let denied = error(|_| Response::new(403, b""));
    assert!(matches!(denied.problem, Problem::LoginNeeded { .. }), "{denied}");

    let busy = error(|_| Response::new(429, b"").header("retry-after", 3600));
    assert!(busy.to_string().contains("limits the rate of requests"), "{busy}");
    assert!(busy.to_string().contains("again in 60 minutes"), "{busy}");

    let message = json!({ "errors": [{ "message": "\u{1b}[2Jno".repeat(100) }] }).to_string();
    let refused = error(move |_| Response::new(400, message.as_bytes()));
    assert!(
        refused.to_string().contains("status 400 (\\u{1b}[2Jno"),
        "{refused}"
    );
    assert!(refused.to_string().len() < 500);

    let huge = error(|_| Response::new(200, &vec![b' '; 5 << 20]));
    assert!(huge.to_string().contains("bytes in its manifest"), "{huge}");

    // Nothing listens on the port of a server that never started.
    let free = std::net::TcpListener::bind("127.0.0.1:0")
        .unwrap()
        .local_addr()
        .unwrap();
    let directory = tempfile::tempdir().unwrap();
    let source = format!("{free}/test").parse().unwrap();
    let offline = store(directory.path()).fetch(&source, None, &()).unwrap_err();
    assert!(
        matches!(offline.problem, Problem::Unreachable { .. }),
        "{offline}"
    );
}

#[test]
fn temporary_server_errors_are_retried() {
    let directory = tempfile::tempdir().unwrap();
    let image = image();
    let parts = parts(&image, image.layers());
    let requests = AtomicUsize::new(0);
    let server = Server::start(move |request| match requests.fetch_add(1, Ordering::Relaxed) {
        0 => Response::new(429, b"").header("retry-after", 0),
        1 => Response::new(502, b""),
        2 => part(&parts, request).cut(10),
        _ => part(&parts, request),
    });
    store(directory.path())
        .fetch(&source(&server), None, &())
        .unwrap();
}

#[test]
fn parts_with_a_wrong_digest_are_rejected() {
    let image = image();
    for changed in ["manifests/sha256", "config", "layer"] {
        let directory = tempfile::tempdir().unwrap();
        let mut parts = parts(&image, image.layers());
        let manifest = descriptor(&image.manifest(image.layers()))["digest"]
            .as_str()
            .unwrap()
            .to_owned();
        let path = match changed {
            "config" => format!("blobs/{}", image.id()),
            "layer" => format!(
                "blobs/{}",
                descriptor(&image.layers()[0])["digest"].as_str().unwrap()
            ),
            _ => format!("manifests/{manifest}"),
        };
        *parts.get_mut(&path).unwrap().last_mut().unwrap() ^= 1;
        let server = Server::start(move |request| part(&parts, request));
        let source = format!("{}/test@{manifest}", server.address);
        let source = if changed == "manifests/sha256" {
            source
        } else {
            format!("{}/test", server.address)
        };
        let error = store(directory.path())
            .fetch(&source.parse().unwrap(), None, &())
            .unwrap_err();
        assert!(
            matches!(error.problem, Problem::WrongDigest { .. }),
            "{changed}: {error}"
        );
    }
}

#[test]
fn the_image_for_the_platform_is_chosen() {
    let directory = tempfile::tempdir().unwrap();
    let [here, mut there] = [image(), image()];
    there.platform = "linux/s390x".parse().unwrap();
    let mut all = parts(&there, there.layers());
    all.extend(parts(&here, here.layers()));
    let listed = |image: &TestImage| {
        let mut listed = descriptor(&image.manifest(image.layers()));
        listed["platform"] = json!({ "os": "linux", "architecture": image.platform.architecture });
        listed
    };
    let index = json!({ "manifests": [listed(&there), listed(&here)] });
    all.insert("manifests/latest".to_owned(), index.to_string().into_bytes());
    let server = Server::start(move |request| part(&all, request));
    let (store, source) = (store(directory.path()), source(&server));
    assert_eq!(store.fetch(&source, None, &()).unwrap().id, here.id());
    assert_eq!(
        store.fetch(&source, Some(&there.platform), &()).unwrap().id,
        there.id()
    );
    let error = store
        .fetch(&source, Some(&"linux/mips".parse().unwrap()), &())
        .unwrap_err();
    assert!(
        error.to_string().contains("only for linux/s390x, linux/"),
        "{error}"
    );
}

#[test]
fn concurrent_fetches_share_the_download() {
    let directory = tempfile::tempdir().unwrap();
    let image = image();
    let parts = parts(&image, image.layers());
    let server = Server::start(move |request| part(&parts, request));
    thread::scope(|scope| {
        let fetches =
            [0; 4].map(|_| scope.spawn(|| store(directory.path()).fetch(&source(&server), None, &())));
        for fetch in fetches {
            assert_eq!(fetch.join().unwrap().unwrap().id, image.id());
        }
    });
    let layer = descriptor(&image.layers()[0])["digest"]
        .as_str()
        .unwrap()
        .to_owned();
    assert_eq!(server.requests(&layer).len(), 1);
}
