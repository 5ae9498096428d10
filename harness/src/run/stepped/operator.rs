//! The open requests of the operator in a stepped round. Like calls, they end with their response or with the round.

use steps::{OperatorCall, Outcome, Request, Trace};
use tokio::runtime::Handle;
use tokio::task::JoinHandle;

#[derive(Default)]
pub struct OperatorCalls {
    /// Each request with its index in the trace.
    open: Vec<(usize, JoinHandle<Outcome>)>,
}

impl OperatorCalls {
    pub fn start(
        &mut self,
        trace: &mut Trace,
        node: usize,
        request: &Request,
        response: impl Future<Output = Outcome> + Send + 'static,
    ) {
        self.open
            .push((trace.operator_calls.len(), tokio::spawn(response)));
        trace.operator_calls.push(OperatorCall {
            node,
            request: request.clone(),
            started: trace.steps.len(),
            ended: None,
            outcome: Outcome::Pending,
        });
    }

    pub fn has_response(&self) -> bool {
        self.open.iter().any(|(_, task)| task.is_finished())
    }

    /// Records the requests that have ended.
    pub fn collect(&mut self, trace: &mut Trace) {
        for (index, task) in self.open.extract_if(.., |(_, task)| task.is_finished()) {
            let call = &mut trace.operator_calls[index];
            call.outcome = Handle::current()
                .block_on(task)
                .expect("a request does not panic");
            call.ended = Some(trace.steps.len());
        }
    }

    /// Gives up all open requests, so that none reaches the nodes of the next round.
    pub fn end_all(&mut self) {
        for (_, task) in self.open.drain(..) {
            task.abort();
            let _ = Handle::current().block_on(task);
        }
    }
}
