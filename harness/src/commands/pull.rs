//! `harness pull`: fetches container images, for runs without a network or with a newer version.

use super::print;
use crate::plan::systems;
use anyhow::Result;
use results::text::visible;
use std::process::ExitCode;

pub fn pull(images: &[String]) -> Result<ExitCode> {
    for name in images {
        let image = systems::image::fetch_newest(name)?;
        print(&format!("{}\n", visible(&image.pinned, 300)));
    }
    Ok(ExitCode::SUCCESS)
}
