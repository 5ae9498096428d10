//! Rejects requests from other websites, and all methods except GET and HEAD.
//!
//! Another website could make its host name resolve to 127.0.0.1, so that the browser treats this server as
//! that site's origin (DNS rebinding). The `Host` header of such requests contains that name. This server
//! accepts only IP addresses and `localhost`, which no other site can claim.

use super::response;
use axum::extract::Request;
use axum::http::{HeaderMap, Method, StatusCode, header};
use axum::middleware::Next;
use axum::response::Response;
use std::net::{IpAddr, Ipv6Addr};

/// Middleware that forwards accepted requests and rejects the rest.
pub async fn check(request: Request, next: Next) -> Response {
    if ![Method::GET, Method::HEAD].contains(request.method()) {
        return response::error(StatusCode::METHOD_NOT_ALLOWED, "This server is read-only.");
    }
    if !has_local_host(request.headers()) {
        return response::error(
            StatusCode::FORBIDDEN,
            "Host name not accepted: use localhost, or an address such as 127.0.0.1.",
        );
    }
    next.run(request).await
}

/// Whether there is exactly one `Host` header, with an accepted host.
fn has_local_host(headers: &HeaderMap) -> bool {
    let mut hosts = headers.get_all(header::HOST).iter();
    match (hosts.next(), hosts.next()) {
        (Some(host), None) => host.to_str().is_ok_and(is_address),
        _ => false,
    }
}

/// Whether a host is an address or `localhost`, with or without a port.
fn is_address(host: &str) -> bool {
    if let Some(rest) = host.strip_prefix('[') {
        let Some((address, port)) = rest.split_once(']') else {
            return false;
        };
        let is_port = port.is_empty() || port.strip_prefix(':').is_some_and(is_number);
        return is_port && address.parse::<Ipv6Addr>().is_ok();
    }
    let (name, port) = host
        .split_once(':')
        .map_or((host, None), |(name, port)| (name, Some(port)));
    let is_accepted = name.eq_ignore_ascii_case("localhost") || matches!(name.parse(), Ok(IpAddr::V4(_)));
    is_accepted && port.is_none_or(is_number)
}

fn is_number(port: &str) -> bool {
    port.parse::<u16>().is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_addresses_and_localhost_are_accepted() {
        for accepted in [
            "127.0.0.1",
            "127.0.0.1:8080",
            "localhost:8080",
            "LOCALHOST",
            "[::1]:80",
            "[::1]",
            "192.168.1.2:1",
        ] {
            assert!(is_address(accepted), "{accepted}");
        }
        for rejected in [
            "",
            "evil.example",
            "evil.example:8080",
            "127.0.0.1.evil.example",
            "localhost.evil.example:1",
            "127.0.0.1:x",
            "[::1",
            "[evil]:1",
            "127.0.0.1@evil:1",
            "1",
        ] {
            assert!(!is_address(rejected), "{rejected}");
        }
    }

    #[test]
    fn a_request_must_have_exactly_one_host() {
        let mut headers = HeaderMap::new();
        assert!(!has_local_host(&headers));
        headers.append(header::HOST, "localhost".parse().unwrap());
        assert!(has_local_host(&headers));
        headers.append(header::HOST, "localhost".parse().unwrap());
        assert!(!has_local_host(&headers));
    }
}
