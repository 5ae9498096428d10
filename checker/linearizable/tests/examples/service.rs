//! An async service with a timeout: a call that timed out may take effect later, or never.

use linearizable::{Read, Recorder, Register, Write, assert_linearizable};
use std::future::pending;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering::SeqCst};
use std::time::Duration;
use tokio::time::timeout;

/// A service that stores every value, but never responds to the write of an odd value.
#[derive(Default)]
struct Service {
    value: AtomicU32,
}

impl Service {
    async fn read(&self) -> u32 {
        self.value.load(SeqCst)
    }

    async fn write(&self, value: u32) {
        self.value.store(value, SeqCst);
        if value % 2 == 1 {
            pending().await
        }
    }
}

#[tokio::test]
async fn a_write_that_timed_out_may_be_read() {
    let service = Arc::new(Service::default());
    let record = Recorder::new(Register::new(0));
    let tasks: Vec<_> = (1..=4)
        .map(|value| {
            let (service, mut client) = (Arc::clone(&service), record.client());
            tokio::spawn(async move {
                let write = client.call_async(Write(value), || service.write(value));
                let is_answered = timeout(Duration::from_millis(10), write).await.is_ok();
                client.call_async(Read, || service.read()).await;
                is_answered
            })
        })
        .collect();
    let mut answered = Vec::new();
    for task in tasks {
        answered.push(task.await.unwrap());
    }
    assert_eq!(answered, [false, true, false, true]);
    assert_linearizable!(record);
}
