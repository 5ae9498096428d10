//! Writes SVG drawings. Text and attributes are escaped here, so callers pass them unescaped.
//!
//! Read next: `attributes` for viewers that ignore style sheets, `theme` for the colours in those viewers.

mod attributes;
pub(super) mod theme;

use crate::highlight::span::StyledSpan;
use attributes::with_attributes;
use std::sync::LazyLock;

/// An SVG document under construction.
#[derive(Debug)]
pub struct Svg {
    body: String,
    width: f64,
    height: f64,
}

impl Svg {
    /// An empty drawing. Sizes are in pixels.
    pub fn new(width: f64, height: f64) -> Svg {
        Svg {
            body: String::new(),
            width,
            height,
        }
    }

    pub(super) fn width(&self) -> f64 {
        self.width
    }

    /// Adds a rectangle. `title` is shown on hover, unless it is empty.
    pub fn rect(&mut self, class: &str, [x, y, width, height]: [f64; 4], title: &str) {
        let (width, height) = (width.max(0.0), height.max(0.0));
        let place = format!(r#" x="{x:.1}" y="{y:.1}" width="{width:.1}" height="{height:.1}""#);
        self.element("rect", class, &place, &tooltip(title));
    }

    /// Adds a line.
    pub fn line(&mut self, class: &str, [x1, y1, x2, y2]: [f64; 4]) {
        let ends = format!(r#" x1="{x1:.1}" y1="{y1:.1}" x2="{x2:.1}" y2="{y2:.1}""#);
        self.element("line", class, &ends, "");
    }

    /// Adds a path with the commands `d`.
    pub fn path(&mut self, class: &str, d: &str) {
        self.path_titled(class, d, "");
    }

    /// Adds a path with a title that is shown on hover.
    pub fn path_titled(&mut self, class: &str, d: &str, title: &str) {
        self.element("path", class, &format!(r#" d="{}""#, escaped(d)), &tooltip(title));
    }

    /// Adds a circle.
    pub fn circle(&mut self, class: &str, [x, y, radius]: [f64; 3]) {
        self.element(
            "circle",
            class,
            &format!(r#" cx="{x:.1}" cy="{y:.1}" r="{radius:.1}""#),
            "",
        );
    }

    /// Adds a text. `anchor` is `start`, `middle` or `end`.
    pub fn text(&mut self, class: &str, anchor: &str, [x, y]: [f64; 2], text: &str) {
        let place = format!(r#" text-anchor="{anchor}" x="{x:.1}" y="{y:.1}""#);
        self.element("text", class, &place, &escaped(text));
    }

    /// Adds a text whose parts have their own classes. It starts at `x`.
    pub(super) fn spans(&mut self, class: &str, [x, y]: [f64; 2], size: f64, spans: &[StyledSpan]) {
        let markup = |span: &StyledSpan| match span.class.as_str() {
            "" => escaped(&span.text),
            class => element("tspan", class, "", &escaped(&span.text)),
        };
        let place = format!(r#" x="{x:.1}" y="{y:.1}" font-size="{size}""#);
        self.element(
            "text",
            class,
            &place,
            &spans.iter().map(markup).collect::<String>(),
        );
    }

    /// Groups the shapes that `draw` adds. `title` is shown on hover, unless it is empty.
    pub fn group(&mut self, class: &str, title: &str, draw: impl FnOnce(&mut Svg)) {
        self.body += &format!(r#"<g class="{}">{}"#, escaped(class), tooltip(title));
        draw(self);
        self.body += "</g>";
    }

    /// Moves the shapes that `draw` adds upwards.
    pub fn shifted_up(&mut self, distance: f64, draw: impl FnOnce(&mut Svg)) {
        self.body += &format!(r#"<g transform="translate(0 -{distance:.1})">"#);
        draw(self);
        self.body += "</g>";
    }

    /// Adds a text in a rounded box around a centre, within the drawing.
    pub fn pill(&mut self, class: &str, [x, y]: [f64; 2], text: &str) {
        let width = pill_width(text);
        let x = x.min(self.width - width / 2.0 - 1.0).max(width / 2.0 + 1.0);
        let (left, top) = (x - width / 2.0, y - 9.0);
        let place = format!(r#" x="{left:.1}" y="{top:.1}" width="{width:.1}" height="18" rx="9""#);
        self.element("rect", &format!("pill {class}"), &place, "");
        self.text(&format!("pilltext {class}"), "middle", [x, y + 3.8], text);
    }

    /// Adds a horizontal grid line of a plot, with its value on the left.
    pub fn grid_line(&mut self, [left, right]: [f64; 2], y: f64, value: &str) {
        self.line("grid", [left, y, right, y]);
        self.text("tick", "end", [left - 8.0, y + 4.0], value);
    }

    /// Returns the finished drawing. Title and description are for screen readers.
    pub fn finish(self, class: &str, title: &str, description: &str) -> String {
        let size = format!(
            r#"width="{:.0}" height="{:.0}" role="img""#,
            self.width, self.height
        );
        let head = format!("{}<desc>{}</desc>{SHARED}", tooltip(title), escaped(description));
        self.document(class, &size, &head)
    }

    /// Returns a drawing that repeats part of another drawing. It is hidden from screen readers, and
    /// invisible without a style sheet.
    pub fn finish_duplicate(self, class: &str) -> String {
        self.document(class, r#"display="none" aria-hidden="true""#, "")
    }

    fn document(self, class: &str, attributes: &str, head: &str) -> String {
        let Svg { body, width, height } = self;
        let attributes = format!(r#" viewBox="0 0 {width:.0} {height:.0}" {attributes} xmlns="{NAMESPACE}""#);
        with_attributes(&element("svg", class, &attributes, &format!("{head}{body}")))
    }

    fn element(&mut self, name: &str, class: &str, attributes: &str, content: &str) {
        self.body += &element(name, class, attributes, content);
    }
}

/// The markup of an element. `attributes` and `content` are markup already.
fn element(name: &str, class: &str, attributes: &str, content: &str) -> String {
    let class = escaped(class);
    match content {
        "" => format!(r#"<{name} class="{class}"{attributes}/>"#),
        _ => format!(r#"<{name} class="{class}"{attributes}>{content}</{name}>"#),
    }
}

fn tooltip(title: &str) -> String {
    match title {
        "" => String::new(),
        _ => format!("<title>{}</title>", escaped(title)),
    }
}

const NAMESPACE: &str = "http://www.w3.org/2000/svg";

/// Patterns and arrow heads that all drawings use.
pub static DEFINITIONS: LazyLock<String> = LazyLock::new(|| with_attributes(SHARED));

const SHARED: &str = concat!(
    r#"<defs><pattern id="hatch-a" width="7" height="7" patternUnits="userSpaceOnUse" patternTransform="rotate(45)"><line class="hatch-partition" x1="0" y1="0" x2="0" y2="7"/></pattern>"#,
    r#"<pattern id="hatch-b" width="7" height="7" patternUnits="userSpaceOnUse" patternTransform="rotate(-45)"><line class="hatch-partition" x1="0" y1="0" x2="0" y2="7"/></pattern>"#,
    r#"<pattern id="hatch-down" width="6" height="6" patternUnits="userSpaceOnUse" patternTransform="rotate(45)"><rect class="down-ground" width="6" height="6"/><line class="hatch-down" x1="0" y1="0" x2="0" y2="6"/></pattern>"#,
    r#"<pattern id="turns" width="6" height="6" patternUnits="userSpaceOnUse"><rect class="turn" x="3" width="3" height="6"/></pattern>"#,
    r#"<pattern id="turns-grey" width="8" height="8" patternUnits="userSpaceOnUse"><rect class="turn-grey" width="4" height="8"/></pattern>"#,
    r#"<marker id="arrow" viewBox="0 0 8 8" refX="7" refY="4" markerWidth="7" markerHeight="7" orient="auto-start-reverse"><path class="arrow-ink" d="M0 0L8 4L0 8z"/></marker>"#,
    r#"<marker id="arrow-red" viewBox="0 0 8 8" refX="7" refY="4" markerWidth="7" markerHeight="7" orient="auto-start-reverse"><path class="arrow-red" d="M0 0L8 4L0 8z"/></marker>"#,
    r#"<marker id="dot" viewBox="0 0 8 8" refX="4" refY="4" markerWidth="5" markerHeight="5"><circle class="arrow-ink" cx="4" cy="4" r="3.5"/></marker>"#,
    r#"<marker id="dot-red" viewBox="0 0 8 8" refX="4" refY="4" markerWidth="5" markerHeight="5"><circle class="arrow-red" cx="4" cy="4" r="3.5"/></marker></defs>"#
);

/// Escapes text for use in an element or an attribute.
pub fn escaped(text: &str) -> String {
    let mut safe = String::with_capacity(text.len());
    for c in text.chars() {
        match c {
            c if crate::text::is_forbidden(c) => safe.extend(c.escape_unicode()),
            '&' => safe.push_str("&amp;"),
            '<' => safe.push_str("&lt;"),
            '>' => safe.push_str("&gt;"),
            '"' => safe.push_str("&quot;"),
            '\'' => safe.push_str("&#39;"),
            c => safe.push(c),
        }
    }
    safe
}

/// The printable name of a node. A long name loses its middle, because its end tells the nodes of a role apart.
pub fn node_name(name: &str, chars_max: usize) -> String {
    let chars: Vec<char> = crate::text::visible(name, 200).chars().collect();
    if chars.len() <= chars_max {
        return String::from_iter(chars);
    }
    // A numbered host needs no domain.
    if let Some(host @ [first, .., last]) = chars.split(|it| *it == '.').next()
        && first.is_ascii_alphabetic()
        && last.is_ascii_digit()
        && host.len() <= chars_max
    {
        return String::from_iter(host);
    }
    let tail = (chars_max / 3).max(1);
    let head = chars_max.saturating_sub(tail + 1);
    String::from_iter(
        chars[..head]
            .iter()
            .chain(&['…'])
            .chain(&chars[chars.len() - tail..]),
    )
}

/// The approximate width of a text in pixels. It is a little generous, since system fonts differ.
pub fn text_width(text: &str, size: f64) -> f64 {
    text.chars().count() as f64 * size * 0.58
}

/// The width of a text including the box that [`Svg::pill`] draws.
pub fn pill_width(text: &str) -> f64 {
    text_width(text, 11.0) + 16.0
}

/// The approximate width of a text in a monospace font.
pub fn mono_width(text: &str, size: f64) -> f64 {
    text.chars().count() as f64 * size * 0.612
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn text_never_becomes_markup() {
        let mut svg = Svg::new(10.0, 10.0);
        svg.text(
            "a\"b",
            "start",
            [0.0, 0.0],
            "</text></svg><script>alert(1)</script>",
        );
        svg.rect("c", [0.0, 0.0, 1.0, 1.0], "<img onerror=x>");
        let drawn = svg.finish("d", "</title>", "&");
        assert!(!drawn.contains("<script") && !drawn.contains("<img") && !drawn.contains("</title></title>"));
        assert!(drawn.contains("&lt;/text&gt;"));
    }
}
