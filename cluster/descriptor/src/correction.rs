//! Usual mistakes in requests, and the operations without them. `harness doctor` tries these operations to find
//! out why a request fails.

use crate::workload::http_operation::{HeaderName, HeaderTemplate};
use crate::workload::text_operation::TextCall;
use crate::{HttpOperation, Operations, TextOperation, Transport};
use std::collections::BTreeMap;

/// A change to all requests of a workload.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Correction {
    /// End each `send` with a newline.
    Newline,
    /// End each `send` with a carriage return and a newline.
    CrLf,
    /// Set `half_close`.
    HalfClose,
    /// Send datagrams instead of opening connections.
    Udp,
    /// Open connections instead of sending datagrams.
    Tcp,
    /// Declare each body without a content type as JSON.
    JsonContentType,
}

impl Correction {
    /// All corrections, the most likely first.
    pub const ALL: [Correction; 6] = [
        Correction::Newline,
        Correction::CrLf,
        Correction::HalfClose,
        Correction::Udp,
        Correction::Tcp,
        Correction::JsonContentType,
    ];

    /// The corrected operations. `None` if the correction changes no request.
    pub fn apply(self, operations: &Operations) -> Option<Operations> {
        match operations {
            Operations::Text(all) => corrected(all, |it| self.apply_to_text(it)).map(Operations::Text),
            Operations::Http(all) => corrected(all, |it| self.apply_to_http(it)).map(Operations::Http),
            Operations::Mixed(requests, others) => {
                Some(Operations::Mixed(Box::new(self.apply(requests)?), others.clone()))
            }
            _ => None,
        }
    }

    /// Returns whether the operation has changed.
    fn apply_to_text(self, operation: &mut TextOperation) -> bool {
        let TextCall::Send(transport, _, text) = &mut operation.call else {
            return false;
        };
        let marked = text.marked();
        match self {
            Correction::Newline if !marked.ends_with('\n') => text.end_line_with("\n"),
            Correction::CrLf if !marked.ends_with("\r\n") => text.end_line_with("\r\n"),
            Correction::HalfClose if *transport == Transport::Tcp && !operation.half_close => {
                operation.half_close = true;
            }
            Correction::Udp if *transport == Transport::Tcp => {
                (*transport, operation.half_close) = (Transport::Udp, false);
            }
            Correction::Tcp if *transport == Transport::Udp => *transport = Transport::Tcp,
            _ => return false,
        }
        true
    }

    /// Returns whether the operation has changed.
    fn apply_to_http(self, operation: &mut HttpOperation) -> bool {
        let (call, name) = (&mut operation.call, HeaderName("content-type".to_owned()));
        let is_needed = self == Correction::JsonContentType
            && call.method.0 != protocols::connector::GRPC
            && call.body.is_some()
            && !call.headers.contains_key(&name);
        if is_needed {
            let value = HeaderTemplate::try_from("application/json".to_owned());
            call.headers.insert(name, value.expect("it is a valid header"));
        }
        is_needed
    }
}

fn corrected<T: Clone>(
    all: &BTreeMap<String, T>,
    apply: impl Fn(&mut T) -> bool,
) -> Option<BTreeMap<String, T>> {
    let (mut all, mut has_changed) = (all.clone(), false);
    for operation in all.values_mut() {
        has_changed |= apply(operation);
    }
    has_changed.then_some(all)
}
