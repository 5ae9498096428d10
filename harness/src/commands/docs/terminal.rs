//! Adapts a page of the manual to a reader without a clone: removes the markers for the tests of the manual, and
//! replaces relative links.

use super::{PAGES, name};
use regex::{Captures, Regex};
use std::sync::LazyLock;

/// Matches the parts of a page that change. It also matches code, because code can look like a link.
static MARKUP: LazyLock<Regex> = LazyLock::new(|| {
    let alternatives = [
        r"(?m)^(?<fence>```\w*).*\n(?<code>(?s:.*?)^```)$",
        r"`[^`]+`",
        r#"(?<anchor><a id="[^"]*"></a>\n*)"#,
        // Some links are followed by their command already.
        r"!?\[(?<text>(?:`[^`]*`|[^\[\]`])*)\]\((?<target>[^)\s:]+)\)(?:\s\(`harness docs [\w-]+`\))?",
    ];
    Regex::new(&alternatives.join("|")).expect("the pattern is valid")
});

/// `path` is the page's path in [`PAGES`].
pub fn render(path: &str, page: &str) -> String {
    let replace = |found: &Captures<'_>| {
        if found.name("fence").is_some() {
            format!("{}\n{}", &found["fence"], &found["code"])
        } else if found.name("target").is_some() {
            link(path, &found["text"], &found["target"])
        } else if found.name("anchor").is_some() {
            String::new()
        } else {
            found[0].to_owned()
        }
    };
    MARKUP.replace_all(page, replace).into_owned()
}

/// The text of a link, followed by the command and the section of its target, or by a path in the repository.
fn link(from: &str, text: &str, target: &str) -> String {
    let (file, anchor) = target.split_once('#').unwrap_or((target, ""));
    let file = resolve(from, file);
    let mut places = Vec::new();
    if let Some((path, page)) = PAGES.iter().find(|(path, _)| file == format!("docs/{path}.md")) {
        if *path != from {
            places.push(format!("`harness docs {}`", name(path)));
        }
        let section = heading(page, anchor).filter(|it| !it.eq_ignore_ascii_case(text));
        places.extend(section.map(|it| format!("section \"{it}\"")));
    } else if !text.contains(&file) {
        places.push(format!("`{file}`"));
    }
    if places.is_empty() {
        text.to_owned()
    } else {
        format!("{text} ({})", places.join(", "))
    }
}

/// The path of a linked file from the root of the repository. An empty `file` is the page itself.
fn resolve(from: &str, file: &str) -> String {
    let page = format!("docs/{from}.md");
    if file.is_empty() {
        return page;
    }
    let mut parts = Vec::from_iter(page.split('/'));
    parts.pop();
    for part in file.split('/') {
        if part == ".." {
            parts.pop();
        } else {
            parts.push(part);
        }
    }
    parts.join("/")
}

/// The heading from which GitHub derives this anchor.
fn heading<'a>(page: &'a str, anchor: &str) -> Option<&'a str> {
    let is_dropped = |c: char| !c.is_alphanumeric() && !" -_".contains(c);
    page.lines()
        .filter(|line| line.starts_with("##"))
        .map(|line| line.trim_start_matches(['#', ' ']))
        .find(|it| it.to_lowercase().replace(is_dropped, "").replace(' ', "-") == anchor)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_link_becomes_a_command_a_section_or_a_path() {
        for (link, expected) in [
            ("[the\nguide](../how-to/ci.md)", "the\nguide (`harness docs ci`)"),
            (
                "[CI](../how-to/ci.md) (`harness docs ci`)",
                "CI (`harness docs ci`)",
            ),
            (
                "[`[node]`](descriptor.md#nodes)",
                "`[node]` (`harness docs descriptor`, section \"Nodes\")",
            ),
            (
                "[saves](#held-saves), [limits](#limits)",
                "saves (section \"Held saves\"), limits",
            ),
            ("[notes](../../checker/faults.md)", "notes (`checker/faults.md`)"),
            ("![A run](../run.png)", "A run (`docs/run.png`)"),
        ] {
            assert_eq!(render("reference/steps", link), expected);
        }
    }

    #[test]
    fn code_and_web_links_stay() {
        let page = "`f[0](x)` [site](https://nexte.st)\n```python\nf[0](x)\n```\n";
        assert_eq!(render("findings", page), page);
    }

    #[test]
    fn no_page_keeps_a_marker_or_a_relative_link() {
        let leftover = Regex::new(r"(?m)^ *```\w+ .*|\]\((?:\.\./|#|[\w/-]+\.md).*|<a id").unwrap();
        for (path, page) in PAGES {
            assert_eq!(leftover.find(&render(path, page)), None, "{path}");
        }
    }
}
