//! Keeps the values that the checks write out of the user's files, where the next test would find them.
//!
//! Each cluster gets a private view. Unlike in stepped rounds, a program may change the real files that its view does not
//! cover, and the report then names them.

use super::report::{Evidence, Report};
use crate::process::resources;
use anyhow::Result;
use cluster::network::Addressing;
use cluster::{Backend, Cluster, View, ViewError};
use results::text::{counted, visible};
use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

const POLL_INTERVAL: Duration = Duration::from_millis(200);
const NAMED_FILES_MAX: usize = 10;

pub struct PrivateViews {
    is_enabled: Cell<bool>,
    views: RefCell<Vec<Arc<View>>>,
}

impl PrivateViews {
    pub fn new(is_wanted: bool) -> PrivateViews {
        PrivateViews {
            is_enabled: Cell::new(is_wanted && cluster::probe::tracer().ok.is_ok()),
            views: RefCell::default(),
        }
    }

    /// Call this before the first start.
    pub fn cover(&self, cluster: &Cluster, addressing: Addressing) -> Result<()> {
        let is_untraced = cluster.network().backend() == Backend::Proxy && addressing == Addressing::Real;
        if self.is_enabled.get() && !is_untraced {
            cluster.begin_private_view(None, resources::available_memory())?;
            self.views
                .borrow_mut()
                .extend(cluster.view().inspect(|view| view.allow_real_changes()));
        }
        Ok(())
    }

    /// If the programs cannot run in a view, returns the reason, and gives later clusters the real files.
    pub fn take_failure(&self) -> Option<ViewError> {
        let error = self.views.borrow().iter().find_map(|view| view.check().err())?;
        self.is_enabled.replace(false).then_some(error)
    }

    /// Waits for [`PrivateViews::take_failure`].
    pub async fn failure(&self) -> ViewError {
        loop {
            match self.take_failure() {
                Some(error) => return error,
                None => tokio::time::sleep(POLL_INTERVAL).await,
            }
        }
    }

    pub fn report_real_changes(&self, report: &mut Report) {
        let changes = self.views.take().into_iter().flat_map(|view| view.real_changes());
        let files = BTreeSet::from_iter(changes.filter(|path| path.is_file()));
        if files.is_empty() {
            return;
        }
        let names = Vec::from_iter(
            files
                .iter()
                .take(NAMED_FILES_MAX)
                .map(|path| visible(&path.to_string_lossy(), 160)),
        );
        let hint = "if that is state, delete it before a test, and let the program write to {data}";
        report.heading("files");
        report.warn(
            &format!(
                "the checks have changed {} outside {{data}}",
                counted(files.len(), "file")
            ),
            &Evidence::default()
                .text("changed", &names.join("\n"))
                .hints(vec![hint.to_owned()]),
        );
    }
}
