//! The colours of the light and the dark theme, for viewers that do not support CSS variables.

const COLORS: &str = include_str!("../../../../templates/colors.css");

/// A theme, numbered by the position of its `:root` rule in `colors.css`. Rule 2 is for
/// `prefers-color-scheme: dark`.
#[derive(Clone, Copy)]
pub enum Theme {
    Light = 1,
    Dark = 3,
}

/// Replaces the variables in some CSS by their values.
pub fn with_colours(css: &str, theme: Theme) -> String {
    if !css.contains("var(") {
        return css.to_owned();
    }
    let rule = COLORS.split(":root").nth(theme as usize).unwrap_or_default();
    let block = rule.split(['{', '}']).nth(1).unwrap_or_default();
    let mut css = css.to_owned();
    for (name, value) in block.split(';').filter_map(|text| text.split_once(": ")) {
        css = css.replace(&format!("var({})", name.trim()), value.trim());
    }
    css
}
