//! Checks that each node of a converted fixture runs the same thing as its service. The other tests are in
//! `tests/compose`.

use super::{ClientSections, Conversion, Remarks, read_services};
use crate::{NodeVariables, System};
use std::collections::BTreeMap;
use std::net::Ipv4Addr;
use std::path::{Path, PathBuf};

/// The only intended changes: addresses that do not exist in a test.
const REPLACED: [(&str, &str); 3] = [
    ("localhost:29092", "10.0.0.1:9092"),
    ("localhost:39092", "10.0.0.2:9092"),
    ("localhost:49092", "10.0.0.3:9092"),
];

fn expected(text: &str) -> String {
    REPLACED
        .iter()
        .fold(text.to_owned(), |text, (old, new)| text.replace(old, new))
}

#[test]
fn every_node_has_the_command_environment_and_files_of_its_service() {
    let fixtures = Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/compose/files");
    let files = std::fs::read_dir(fixtures)
        .unwrap()
        .map(|entry| entry.unwrap().path());
    let files: Vec<PathBuf> = files
        .filter(|path| path.extension().is_some_and(|it| it == "yml"))
        .collect();
    assert!(files.len() >= 15, "{files:?}");
    files.iter().for_each(|file| compare(file));
}

fn compare(file: &Path) {
    let remarks = &mut Remarks::default();
    let services = read_services(file, Path::new("db"), remarks).unwrap();
    let conversion = Conversion::read(file, &[], Path::new("db"), remarks).unwrap();
    let clients = ClientSections {
        failover_ms: None,
        database: String::new(),
        workloads: String::new(),
    };
    let mut system = System::parse(&conversion.descriptor("db", &clients).unwrap(), "db").unwrap();
    // Any directory beside `db` leads to the same files.
    "src".clone_into(&mut system.dir);
    system.load_secrets().unwrap();
    let layout = system.layout(&system.default_nodes()).unwrap();
    let hosts: Vec<_> = layout
        .into_iter()
        .zip((1..).map(|last| Ipv4Addr::new(10, 0, 0, last)))
        .collect();
    assert_eq!(hosts.len(), conversion.nodes().count());
    for ((node, ip), converted) in hosts.iter().zip(conversion.nodes()) {
        let service = services
            .iter()
            .find(|service| service.name == converted.name)
            .unwrap();
        let place = format!("{} in {}", node.name, file.display());
        let joins = &BTreeMap::new();
        let variables = NodeVariables {
            node,
            ip: *ip,
            data: "",
            harness: "",
            dir: "",
            hosts: &hosts,
            joins,
        };
        let recipe = system.node.of(node);
        let line = recipe.command_line(&variables);
        assert_eq!(
            line.argv,
            service.words().map(|word| expected(word)).collect::<Vec<_>>(),
            "{place}"
        );
        assert_eq!(
            recipe.command_words().len(),
            service.command.iter().flatten().count(),
            "{place}"
        );
        let env = service
            .env
            .iter()
            .map(|(name, value)| (name.clone(), expected(value)));
        assert_eq!(line.env, env.collect(), "{place}");
        let mut files: BTreeMap<_, _> = recipe.files(&variables).into_iter().collect();
        for (path, text) in &service.files {
            assert_eq!(files.remove(Path::new(path)), Some(expected(text)), "{place}");
        }
        // The node that runs `setup` also has the files of the setup service.
        assert!(
            files.is_empty() || node.index == 1 && conversion.setup.is_some(),
            "{place}: {files:?}"
        );
        if service.image.build.is_none() {
            assert_eq!(recipe.image_name.as_ref(), Some(&service.image.name), "{place}");
        }
    }
}
