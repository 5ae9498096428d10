//! A probe that is an HTTP or gRPC request, with the response that means yes. `readiness` and `primary` use it.

use crate::error::invalid;
use crate::node_info::{AddressTemplate, address_values, fill_address};
use crate::workload::condition::{Body, Conditions};
use crate::workload::http_operation::{HeaderName, Method, check_header, check_url, filled_request};
use crate::{HttpRequest, Invalid, NodeInfo, StatusSet};
use std::collections::BTreeMap;

#[derive(Debug, Clone)]
pub(crate) struct HttpProbe {
    method: Method,
    pub url: AddressTemplate,
    headers: BTreeMap<HeaderName, AddressTemplate>,
    body: Option<AddressTemplate>,
    expected: HttpCondition,
}

/// Condition on an HTTP or gRPC response.
#[derive(Debug, Clone)]
pub struct HttpCondition {
    status: StatusSet,
    conditions: Conditions,
}

impl HttpCondition {
    /// Checks that a response means yes.
    ///
    /// # Errors
    /// If the response means no. The reason is one line without control characters.
    pub fn check(&self, status: u16, body: &[u8]) -> Result<(), Invalid> {
        self.status.check(status)?;
        self.conditions.check(Body::parse(body).document())
    }
}

impl HttpProbe {
    pub fn new(
        method: Option<Method>,
        url: AddressTemplate,
        headers: Option<BTreeMap<HeaderName, AddressTemplate>>,
        body: Option<AddressTemplate>,
        status: Option<StatusSet>,
        conditions: Conditions,
    ) -> Result<HttpProbe, Invalid> {
        check_url(&url).map_err(|reason| invalid!("url: {reason}"))?;
        let headers = headers.unwrap_or_default();
        for (name, value) in &headers {
            check_header(&value.to_string()).map_err(|reason| invalid!("headers: {}: {reason}", name.0))?;
        }
        let status = status.unwrap_or_else(StatusSet::success);
        Ok(HttpProbe {
            method: method.unwrap_or_else(Method::get),
            url,
            headers,
            body,
            expected: HttpCondition { status, conditions },
        })
    }

    /// The probe for one node.
    pub fn fill(&self, node: &NodeInfo, ip: &str) -> (HttpRequest, HttpCondition) {
        let fill = |template: &AddressTemplate| fill_address(template, node, ip);
        let request = filled_request(&self.method, &self.url, &self.headers, self.body.as_ref(), fill);
        let expected = HttpCondition {
            status: self.expected.status.clone(),
            conditions: self.expected.conditions.filled(address_values(node, ip)),
        };
        (request, expected)
    }
}
