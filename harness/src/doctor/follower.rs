//! Recognises the response of a node that refuses a request because it is not the leader.
//!
//! Systems word this differently, so the result is a heuristic. It only decides where the checks look for the
//! leader, and which hint a failed check shows.

use super::hints::http_status;
use crate::client::Exchange;
use results::document::advice::suggestion::is_not_leader;

/// Whether a response says that the node is not the leader, or redirects to another node.
pub fn is_refusal(exchange: &Exchange) -> bool {
    let text = String::from_utf8_lossy(&exchange.received);
    let leads_elsewhere = || {
        let mut headers = text.lines().take_while(|line| !line.is_empty());
        let url = reqwest::Url::parse(headers.find_map(|line| line.strip_prefix("location: "))?).ok()?;
        let address = format!("{}:{}", url.host_str()?, url.port_or_known_default()?);
        Some(exchange.address.as_ref() != Some(&address))
    };
    is_not_leader(&text) || matches!(http_status(&text), Some(300..=399)) && leads_elsewhere() == Some(true)
}

/// Hint for such a response if no rule of the descriptor matches it. `condition` is the condition of a rule
/// that would match: `status = 421`.
pub fn hint(condition: &str) -> String {
    format!(
        "this node is not the leader. If it never forwards a refused request, add {{ {condition}, outcome = \"fail\" }} to \
         `answers`, and served_by = \"primary\" to the workload if it refuses reads, too; the other nodes then need not serve reads"
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_response_of_a_follower_is_recognised() {
        for (received, expected) in [
            ("HTTP/1.1 421 No\n\n{\"error\": \"Not the leader\"}", true),
            ("-READONLY You can't write against a read only replica.", true),
            ("{\"code\":\"NotLeader\",\"leader\":\"n2\"}", true),
            ("HTTP/1.1 307 X\nlocation: http://10.0.0.2:7000/1\n\n", true),
            ("HTTP/1.1 307 X\nlocation: http://10.0.0.1:7000/1/\n\n", false),
            ("HTTP/1.1 301 X\nlocation: /1/\n\n", false),
            ("", false),
            ("HTTP/1.1 200 OK\n\n{\"leader\": \"n2\"}", false),
            ("-ERR unknown command", false),
        ] {
            let exchange = Exchange {
                address: Some("10.0.0.1:7000".to_owned()),
                received: received.into(),
                ..Exchange::default()
            };
            assert_eq!(is_refusal(&exchange), expected, "{received}");
        }
    }
}
