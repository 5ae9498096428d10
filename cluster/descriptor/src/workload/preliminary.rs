//! The `before` list of a function: HTTP requests that precede its own request, such as the read of a version
//! for a compare-and-set.
//!
//! The harness sends them in order, and stops at the first response that `expectation` refuses.

use crate::error::invalid;
use crate::secret::Captured;
use crate::validated::validated;
use crate::workload::capture::{Capture, CaptureName};
use crate::workload::expectation::{Expectation, UnexpectedResponse};
use crate::workload::http_operation::{
    HeaderName, HeaderTemplate, HttpCall, Method, RequestTemplate, RequestVariable, RequestVariables,
    UrlTemplate,
};
use crate::workload::status::StatusSet;
use crate::{HttpRequest, Invalid};
use protocols::connector::HttpResponse;
use schemars::JsonSchema;
use serde_json::Value;
use std::collections::BTreeMap;

/// An HTTP request that an operation sends before its last request.
#[derive(Debug, Clone)]
pub struct PreliminaryRequest {
    call: HttpCall,
    expectation: Expectation<RequestVariable>,
    is_read_only: bool,
}

/// An HTTP request that precedes the request of a function. Later requests can use {captured.NAME}.
#[derive(serde::Deserialize, JsonSchema)]
#[serde(deny_unknown_fields, expecting = "a table")]
#[schemars(rename = "Before")]
#[schemars(transform = crate::grpc::add_keys)]
struct RawRequest {
    /// The method. Default: GET.
    method: Option<Method>,
    /// The URL, with the variables of the function.
    url: UrlTemplate,
    /// Names and values of headers.
    #[serde(default)]
    headers: BTreeMap<HeaderName, HeaderTemplate>,
    /// The body.
    body: Option<RequestTemplate>,
    /// The statuses with which the operation continues. Default: 2xx.
    status: Option<StatusSet>,
    /// A regular expression that the response has to contain.
    #[serde(rename = "match")]
    pattern: Option<String>,
    /// Conditions on the response, as in `answers`, or { length = 3 }. They can use variables such as {old}.
    #[serde(default, rename = "where")]
    conditions: BTreeMap<String, Value>,
    /// The values of {captured.NAME}, by name.
    #[serde(default)]
    capture: BTreeMap<CaptureName, Capture>,
    /// Whether the request leaves the object unchanged. Default: true for GET and HEAD.
    read_only: Option<bool>,
}

validated!(PreliminaryRequest from RawRequest, "a table");

impl TryFrom<RawRequest> for PreliminaryRequest {
    type Error = Invalid;

    fn try_from(raw: RawRequest) -> Result<Self, Invalid> {
        if raw.capture.values().any(|capture| capture.is_secret.is_some()) {
            return Err(invalid!(
                "`secret` is for hooks; the values of an operation are not hidden"
            ));
        }
        let method = raw.method.unwrap_or_else(Method::get);
        let request = PreliminaryRequest {
            is_read_only: raw.read_only.unwrap_or(method.is_safe()),
            expectation: Expectation::new(raw.status, raw.pattern, raw.conditions, raw.capture)?,
            call: HttpCall {
                method,
                url: raw.url,
                headers: raw.headers,
                body: raw.body,
                steps: None,
            },
        };
        if request.uses(RequestVariable::Steps) {
            Err(invalid!("{{steps}} works only in the last request of a function"))
        } else {
            Ok(request)
        }
    }
}

impl PreliminaryRequest {
    /// The request, with the values that the operation has captured so far.
    pub fn request(&self, variables: &RequestVariables<'_>, captured: &Captured) -> HttpRequest {
        self.call.with_captured(captured).request(variables)
    }

    /// Checks the response, and adds its values to `captured`.
    ///
    /// # Errors
    /// If the operation must not continue.
    pub fn check(
        &self,
        response: &HttpResponse,
        variables: &RequestVariables<'_>,
        captured: &mut Captured,
    ) -> Result<(), UnexpectedResponse> {
        let fill = |template: &RequestTemplate| template.with_captured(captured).word(variables);
        let values = self.expectation.check(response, &fill)?;
        captured.extend(values);
        Ok(())
    }

    /// Whether the request cannot change the object. After any other request, the operation cannot be *fail*.
    pub fn is_read_only(&self) -> bool {
        self.is_read_only
    }

    pub(crate) fn uses(&self, variable: RequestVariable) -> bool {
        self.call.uses(variable)
            || self
                .expectation
                .templates()
                .any(|template| template.uses(variable))
    }
}
