//! The list of campaigns, newest first.

use super::Campaign;
use askama::Template;

#[derive(Template)]
#[template(path = "campaigns.html")]
struct Page<'a> {
    campaigns: &'a [Campaign],
}

/// Renders the list.
pub fn page(campaigns: &[Campaign]) -> Result<String, askama::Error> {
    Page { campaigns }.render()
}
