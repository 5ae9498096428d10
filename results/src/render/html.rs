//! `report.html`: one self-contained page that opens offline and needs no JavaScript.
//!
//! All HTML and SVG is rendered here, except for the interactive view of individual operations, which are
//! embedded as data (`operations`) and drawn by the page's scripts. The page's content security policy
//! forbids all requests. Text from the system under test is made printable by [`crate::text`] and escaped by
//! the templates and by [`svg`]; it never becomes markup.
//!
//! Read next: `page` for the sections, `timeline` for the drawing of a counterexample, `stepped` for the
//! diagram of a stepped round, `overview` for the plots of the whole run.

mod axis;
mod cycle;
mod groups;
mod operations;
mod overview;
mod page;
mod search_profile;
mod standalone;
mod stepped;
pub mod svg;
mod timeline;
mod untimed;

pub use page::report_html;
pub use standalone::counterexample_svg;

use std::fmt::Write;
use std::sync::LazyLock;

/// The style sheet. It is inlined into the page, and written beside it as `report.css` for servers
/// that block inline styles.
pub static STYLE: LazyLock<String> = LazyLock::new(|| {
    let sheets = [
        include_str!("../../templates/colors.css"),
        crate::style::shared_style!(),
        include_str!("../../templates/drawing.css"),
    ];
    let mut style = sheets.join("\n");
    // Bars get their width from a class, because the content security policy blocks `style` attributes.
    for percent in 0..=100 {
        // Writing to a string cannot fail.
        let _ = write!(style, " .w{percent} {{ width: {percent}%; }}");
    }
    style
});
