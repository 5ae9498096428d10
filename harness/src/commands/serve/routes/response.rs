//! Responses, with headers that restrict what the browser may do with them.

use axum::body::Body;
use axum::http::{HeaderValue, StatusCode, header};
use axum::response::{IntoResponse, Response};

/// Policy of our own pages: they load styles and scripts and receive events from this server only.
pub const OWN_PAGES: &str = "default-src 'none'; style-src 'self'; script-src 'self'; connect-src 'self'; img-src data:; form-action 'self'; base-uri 'none'; frame-ancestors 'none'";
/// Policy of pages in the store, which may come from anywhere. The sandbox gives them an origin of
/// their own, so a script in them reaches neither other pages nor this server.
pub const STORED_PAGES: &str = "sandbox allow-scripts allow-downloads; default-src 'none'; style-src 'unsafe-inline'; script-src 'unsafe-inline'; img-src data:; form-action 'none'; base-uri 'none'; frame-ancestors 'none'";

/// One of our pages.
pub fn html(status: StatusCode, page: String) -> Response {
    let content_type = [(header::CONTENT_TYPE, "text/html; charset=utf-8")];
    (status, content_type, own_content(page)).into_response()
}

/// Content of ours that is not a page, without a content type.
pub fn own_content(body: impl Into<Body>) -> Response {
    with_policy(Response::new(body.into()), OWN_PAGES)
}

/// Adds a content security policy and the headers that all responses have.
pub fn with_policy(mut response: Response, policy: &'static str) -> Response {
    let headers = response.headers_mut();
    let values = [
        (header::CONTENT_SECURITY_POLICY, policy),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        (header::REFERRER_POLICY, "no-referrer"),
        // The files of a run in progress change.
        (header::CACHE_CONTROL, "no-cache"),
    ];
    for (name, value) in values {
        headers.insert(name, HeaderValue::from_static(value));
    }
    headers.insert(
        "cross-origin-resource-policy",
        HeaderValue::from_static("same-origin"),
    );
    response
}

pub fn error(status: StatusCode, message: &str) -> Response {
    match results::browse::problem(message) {
        Ok(page) => html(status, page),
        Err(_) => internal_error(),
    }
}

pub fn not_found() -> Response {
    error(
        StatusCode::NOT_FOUND,
        "Page not found. The run may have been deleted.",
    )
}

/// The response if a page cannot be rendered, or its handler panics.
pub fn internal_error() -> Response {
    let message = "This page could not be rendered. Please report this defect of the harness.";
    (StatusCode::INTERNAL_SERVER_ERROR, own_content(message)).into_response()
}
