//! Ctrl-C and SIGTERM, after which a measurement stops its processes and deletes its files.

use tokio::signal::unix::{SignalKind, signal};
use tokio::sync::watch;

/// The exit code of the first stop signal, once it has arrived.
#[derive(Clone, Debug)]
pub struct Stop(watch::Receiver<Option<u8>>);

impl Stop {
    /// Installs the signal handlers. Must be called within a runtime.
    pub fn listen() -> std::io::Result<Stop> {
        let mut interrupt = signal(SignalKind::interrupt())?;
        let mut terminate = signal(SignalKind::terminate())?;
        let (sender, receiver) = watch::channel(None);
        tokio::spawn(async move {
            let code = tokio::select! {
                _ = interrupt.recv() => 130,
                _ = terminate.recv() => 143,
            };
            sender.send_replace(Some(code));
        });
        Ok(Stop(receiver))
    }

    pub fn requested(&self) -> Option<u8> {
        *self.0.borrow()
    }

    /// Waits for a stop signal, and returns its exit code.
    pub async fn wait(&mut self) -> u8 {
        let code = self.0.wait_for(Option::is_some).await.ok().and_then(|code| *code);
        code.expect("the sender ends only after a signal")
    }
}
