//! `harness gc --images`: deletes container images that no run has used recently.

use super::may_delete;
use crate::cli::GcOptions;
use crate::commands::print;
use anyhow::Result;
use images::{Store, Stored};
use results::text::{counted, file_size, visible};
use std::time::{Duration, SystemTime};

/// By default, images are deleted after being unused for this long.
const UNUSED_FOR: Duration = Duration::from_secs(30 * 24 * 3600);

pub fn collect(options: &GcOptions) -> Result<()> {
    let store = Store::of_user()?;
    let age = options.older_than.unwrap_or(UNUSED_FOR);
    let is_old = |image: &Stored| {
        let unused_for = SystemTime::now().duration_since(image.last_used);
        unused_for.is_ok_and(|unused_for| unused_for >= age)
    };
    let old: Vec<Stored> = store.list()?.into_iter().filter(is_old).collect();
    for image in &old {
        let name = image.names.first().unwrap_or(&image.id);
        print(&format!(
            "  {:>8}  {}\n",
            file_size(image.bytes),
            visible(name, 200)
        ));
    }
    let bytes: u64 = old.iter().map(|image| image.bytes).sum();
    print(&match old.len() {
        0 => "No image to delete.\n".to_owned(),
        count => format!("{}, {}.\n", counted(count, "image"), file_size(bytes)),
    });
    if old.is_empty() || !may_delete("these images", options)? {
        return Ok(());
    }
    let mut deleted = 0;
    for image in &old {
        match store.remove(&image.id) {
            Ok(()) => deleted += 1,
            Err(error) => print(&format!("{error}\n")),
        }
    }
    print(&format!("{} deleted.\n", counted(deleted, "image")));
    Ok(())
}
