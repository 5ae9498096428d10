//! Times on the nodes' clocks.

/// `200 ms`, `1.50 s`
pub fn duration(ms: u64) -> String {
    match ms {
        0..1000 => format!("{ms} ms"),
        _ => format!("{:.2} s", ms as f64 / 1e3),
    }
}
