//! The service that sets up the cluster: `setup` of a descriptor, executed in the first node.

use super::companion::{remark_settings, with_program};
use super::recipe::{File, Recipe};
use super::remarks::Remarks;
use super::service::Service;
use super::template::{Nodes, literal};

impl Recipe {
    /// Adds the service. `image` is the name of its image.
    pub fn add_setup(&mut self, setup: &Service, image: &str, remarks: &mut Remarks) {
        let words: Vec<String> = setup.words().map(|word| literal(word)).collect();
        if words.is_empty() {
            let remark = format!("{} is left out: it has no command of its own", setup.name);
            return remarks.add(setup.line, remark);
        }
        let words = with_program(words, setup, image, remarks);
        let words = self.with_addresses(words, setup, remarks);
        let env = setup.env.iter().map(|(name, value)| (name, literal(value)));
        let env = env.filter(|(name, value)| self.env.get(*name) != Some(value));
        self.setup = env.map(|(name, value)| format!("{name}={value}")).collect();
        if !self.setup.is_empty() {
            self.setup.insert(0, "env".to_owned());
        }
        self.setup.extend(words);
        remark_settings(setup, remarks);
        let files = setup.files.iter().map(|(path, text)| File {
            path: path.clone(),
            text: literal(text),
            nodes: Some("first"),
        });
        self.add_files(files.collect());
    }

    /// Replaces the list of all nodes in `redis-cli --cluster create`, which only takes addresses.
    fn with_addresses(&mut self, words: Vec<String>, setup: &Service, remarks: &mut Remarks) -> Vec<String> {
        const CREATE: &str = "--cluster create ";
        let (shell, script) = match words.as_slice() {
            [shell, option, script] if shell.ends_with("sh") && option.ends_with('c') => {
                (shell.clone(), script.clone())
            }
            _ => ("sh".to_owned(), history::text::command(&words)),
        };
        let Some((before, list)) = script.split_once(CREATE) else {
            return words;
        };
        let mut end = 0;
        let mut ports: Vec<Option<&str>> = vec![None; self.nodes.len()];
        for word in list.split_whitespace() {
            let Some((node, port)) = self.node_with_port(word) else {
                break;
            };
            ports[node] = Some(port);
            end = word.as_ptr() as usize + word.len() - list.as_ptr() as usize;
        }
        let ports: Option<Vec<&str>> = ports.into_iter().collect();
        let Some(port) = ports.and_then(|ports| Nodes::new(&self.nodes).text(&ports)) else {
            let remark = format!(
                "{} does not list all nodes with a port, or ports that are numbered like them; {CREATE}needs their \
                 addresses, which {{peers}} can have",
                setup.name
            );
            remarks.add(setup.line_of("command"), remark);
            return words;
        };
        self.peers = Some(format!("{{ip}}:{port}"));
        let script = format!("{before}{CREATE}{{peers}}{}", &list[end..]);
        vec![shell, "-c".to_owned(), script]
    }

    /// Reads `node:port`, with any name of the node. Returns its place among the nodes.
    fn node_with_port<'a>(&self, word: &'a str) -> Option<(usize, &'a str)> {
        let (name, port) = word.rsplit_once(':')?;
        let name = self.aliases.get(name).map_or(name, String::as_str);
        let node = self.nodes.iter().position(|node| node == name)?;
        (!port.is_empty() && port.chars().all(|c| c.is_ascii_digit())).then_some((node, port))
    }
}
