//! Observes the private view of each cluster, so that the checks can name a change that the view cannot take.

use anyhow::Result;
use cluster::network::Addressing;
use cluster::{Backend, Cluster, View, ViewError};
use std::cell::{Cell, RefCell};
use std::sync::Arc;
use std::time::Duration;

const POLL_INTERVAL: Duration = Duration::from_millis(200);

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
    pub fn observe(&self, cluster: &Cluster, addressing: Addressing) -> Result<()> {
        let is_untraced = cluster.network().backend() == Backend::Proxy && addressing == Addressing::Real;
        if self.is_enabled.get() && !is_untraced {
            cluster.observe_files(None)?;
            self.views.borrow_mut().extend(cluster.view());
        }
        Ok(())
    }

    /// If a view holds a call, returns the reason, and observes no later cluster.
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

    /// Keeps [`PrivateViews::failure`] from ending the checks. A stepped trial deals with held calls itself.
    pub fn release(&self) {
        self.views.take();
    }
}
