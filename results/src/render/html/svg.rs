//! Writes SVG drawings. Text and attributes are escaped here, so callers pass them unescaped.
//!
//! Read next: `attributes` for viewers that ignore style sheets, `theme` for the colours in those viewers.

mod attributes;
pub(super) mod theme;

use crate::highlight::span::StyledSpan;
use attributes::with_attributes;
use std::fmt::Write;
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

    /// Adds a rectangle. `title` is shown on hover, unless it is empty.
    pub fn rect(&mut self, class: &str, [x, y, width, height]: [f64; 4], title: &str) {
        let (width, height) = (width.max(0.0), height.max(0.0));
        let shape = format!(
            r#"<rect class="{}" x="{x:.1}" y="{y:.1}" width="{width:.1}" height="{height:.1}""#,
            escaped(class)
        );
        self.write_titled(&shape, "rect", title);
    }

    /// Adds a line.
    pub fn line(&mut self, class: &str, [x1, y1, x2, y2]: [f64; 4]) {
        self.write(format_args!(
            r#"<line class="{}" x1="{x1:.1}" y1="{y1:.1}" x2="{x2:.1}" y2="{y2:.1}"/>"#,
            escaped(class)
        ));
    }

    /// Adds a path with the commands `d`.
    pub fn path(&mut self, class: &str, d: &str) {
        self.path_titled(class, d, "");
    }

    /// Adds a path with a title that is shown on hover.
    pub fn path_titled(&mut self, class: &str, d: &str, title: &str) {
        let shape = format!(r#"<path class="{}" d="{}""#, escaped(class), escaped(d));
        self.write_titled(&shape, "path", title);
    }

    /// Adds monospace text in the largest font size between `size_min` and `size_max` that fits into `width`.
    /// Text that does not fit at the smallest size is truncated.
    pub fn text_within(
        &mut self,
        class: &str,
        [x, y]: [f64; 2],
        text: &str,
        (width, size_max, size_min): (f64, f64, f64),
    ) {
        let fits = width / mono_width("x", 1.0);
        let size = (fits / text.chars().count().max(1) as f64).clamp(size_min, size_max);
        let text = crate::text::visible(text, (fits / size + 0.01).max(2.0) as usize);
        self.write(format_args!(
            r#"<text class="{}" x="{x:.1}" y="{y:.1}" font-size="{size:.2}">{}</text>"#,
            escaped(class),
            escaped(&text)
        ));
    }

    /// Adds another drawing of the same size on top.
    pub fn append(&mut self, other: Svg) {
        self.body.push_str(&other.body);
    }

    /// Adds a circle.
    pub fn circle(&mut self, class: &str, [x, y, radius]: [f64; 3]) {
        self.write(format_args!(
            r#"<circle class="{}" cx="{x:.1}" cy="{y:.1}" r="{radius:.1}"/>"#,
            escaped(class)
        ));
    }

    /// Adds a text. `anchor` is `start`, `middle` or `end`.
    pub fn text(&mut self, class: &str, anchor: &str, [x, y]: [f64; 2], text: &str) {
        self.write(format_args!(
            r#"<text class="{}" text-anchor="{anchor}" x="{x:.1}" y="{y:.1}">{}</text>"#,
            escaped(class),
            escaped(text)
        ));
    }

    /// Adds a text whose parts have their own classes. It starts at `x`.
    pub(super) fn spans(&mut self, class: &str, [x, y]: [f64; 2], size: f64, spans: &[StyledSpan]) {
        self.write(format_args!(
            r#"<text class="{}" x="{x:.1}" y="{y:.1}" font-size="{size}">"#,
            escaped(class)
        ));
        for span in spans {
            let (class, text) = (escaped(&span.class), escaped(&span.text));
            match class.is_empty() {
                true => self.body.push_str(&text),
                false => self.write(format_args!(r#"<tspan class="{class}">{text}</tspan>"#)),
            }
        }
        self.body.push_str("</text>");
    }

    /// Groups the shapes that `draw` adds. `title` is shown on hover, unless it is empty.
    pub fn group(&mut self, class: &str, title: &str, draw: impl FnOnce(&mut Svg)) {
        self.write(format_args!(r#"<g class="{}">"#, escaped(class)));
        if !title.is_empty() {
            self.write(format_args!("<title>{}</title>", escaped(title)));
        }
        draw(self);
        self.body.push_str("</g>");
    }

    /// Moves the shapes that `draw` adds upwards.
    pub fn shifted_up(&mut self, distance: f64, draw: impl FnOnce(&mut Svg)) {
        self.write(format_args!(r#"<g transform="translate(0 -{distance:.1})">"#));
        draw(self);
        self.body.push_str("</g>");
    }

    /// Adds a text in a rounded box around a centre.
    pub fn pill(&mut self, class: &str, [x, y]: [f64; 2], text: &str) {
        let width = pill_width(text);
        // Keep the box within the drawing.
        let margin = width / 2.0 + 1.0;
        let x = x.clamp(margin, (self.width - width / 2.0 - 1.0).max(margin));
        self.write(format_args!(
            r#"<rect class="pill {}" x="{:.1}" y="{:.1}" width="{width:.1}" height="18" rx="9"/>"#,
            escaped(class),
            x - width / 2.0,
            y - 9.0
        ));
        self.text(&format!("pilltext {class}"), "middle", [x, y + 3.8], text);
    }

    /// Returns the finished drawing. Title and description are for screen readers.
    pub fn finish(self, class: &str, title: &str, description: &str) -> String {
        let drawing = format!(
            r#"<svg class="{}" viewBox="0 0 {:.0} {:.0}" width="{:.0}" height="{:.0}" role="img" xmlns="http://www.w3.org/2000/svg"><title>{}</title><desc>{}</desc>{SHARED}{}</svg>"#,
            escaped(class),
            self.width,
            self.height,
            self.width,
            self.height,
            escaped(title),
            escaped(description),
            self.body
        );
        with_attributes(&drawing)
    }

    /// Returns a drawing that repeats part of another drawing. It is hidden from screen readers, and
    /// invisible without a style sheet.
    pub fn finish_duplicate(self, class: &str) -> String {
        let drawing = format!(
            r#"<svg class="{}" viewBox="0 0 {:.0} {:.0}" display="none" aria-hidden="true" xmlns="http://www.w3.org/2000/svg">{}</svg>"#,
            escaped(class),
            self.width,
            self.height,
            self.body
        );
        with_attributes(&drawing)
    }

    fn write_titled(&mut self, shape: &str, element: &str, title: &str) {
        if title.is_empty() {
            self.write(format_args!("{shape}/>"));
        } else {
            self.write(format_args!(
                "{shape}><title>{}</title></{element}>",
                escaped(title)
            ));
        }
    }

    fn write(&mut self, markup: std::fmt::Arguments<'_>) {
        // Writing to memory cannot fail.
        let _ = self.body.write_fmt(markup);
    }
}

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
