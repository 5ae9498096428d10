//! XML-RPC: a call becomes `prepare [12,"a"]`, and a response becomes its value.

use super::value::Value;
use roxmltree::{Document, Node};

/// The most tags of a document. This also bounds the depth of the recursion, in the parser and here.
const TAGS_MAX: usize = 600;

pub fn text(xml: &str) -> Option<String> {
    if !xml.starts_with('<') || xml.matches('<').count() > TAGS_MAX {
        return None;
    }
    let document = Document::parse(xml).ok()?;
    let root = document.root_element();
    let parameters = child(root, "params").into_iter().flat_map(elements);
    let parameters = parameters.map(|parameter| value(child(parameter, "value")?));
    let parameters: Vec<Value> = parameters.collect::<Option<_>>()?;
    match (root.tag_name().name(), child(root, "fault")) {
        ("methodCall", _) => {
            let method = child(root, "methodName")?.text()?.trim();
            Some(format!("{method} {}", Value::list(parameters)))
        }
        ("methodResponse", Some(fault)) => Some(format!("fault {}", value(child(fault, "value")?)?)),
        ("methodResponse", None) => parameters.first().map(Value::to_string),
        _ => None,
    }
}

fn value(node: Node<'_, '_>) -> Option<Value> {
    let typed = elements(node).next().unwrap_or(node);
    let text = typed.text().unwrap_or_default();
    Some(match typed.tag_name().name() {
        "nil" => Value::null(),
        "boolean" => Value::scalar(text.trim() == "1"),
        "int" | "i4" | "i8" => Value::scalar(text.trim().parse::<i64>().ok()?),
        "double" => Value::scalar(text.trim().parse::<f64>().ok()?),
        "array" => Value::list(
            elements(child(typed, "data")?)
                .map(value)
                .collect::<Option<Vec<_>>>()?,
        ),
        "struct" => {
            let members = elements(typed).map(|member| {
                let name = child(member, "name")?.text().unwrap_or_default();
                Some((name, value(child(member, "value")?)?))
            });
            Value::record(members.collect::<Option<Vec<_>>>()?)
        }
        _ => Value::scalar(text),
    })
}

fn elements<'a, 'input>(node: Node<'a, 'input>) -> impl Iterator<Item = Node<'a, 'input>> {
    node.children().filter(Node::is_element)
}

fn child<'a, 'input>(node: Node<'a, 'input>, name: &str) -> Option<Node<'a, 'input>> {
    elements(node).find(|child| child.has_tag_name(name))
}
