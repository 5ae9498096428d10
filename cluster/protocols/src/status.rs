//! The status of a response. One number serves both protocols: gRPC has 0 to 16, and HTTP has 100 and above.

/// The names of the statuses of gRPC, by their number.
pub const GRPC_NAMES: [&str; 17] = [
    "OK",
    "CANCELLED",
    "UNKNOWN",
    "INVALID_ARGUMENT",
    "DEADLINE_EXCEEDED",
    "NOT_FOUND",
    "ALREADY_EXISTS",
    "PERMISSION_DENIED",
    "RESOURCE_EXHAUSTED",
    "FAILED_PRECONDITION",
    "ABORTED",
    "OUT_OF_RANGE",
    "UNIMPLEMENTED",
    "INTERNAL",
    "UNAVAILABLE",
    "DATA_LOSS",
    "UNAUTHENTICATED",
];

/// The status as a descriptor writes it: `404` or `NOT_FOUND`.
pub fn name(status: u16) -> String {
    GRPC_NAMES
        .get(usize::from(status))
        .map_or_else(|| status.to_string(), ToString::to_string)
}

/// The status of gRPC with this name.
pub fn of_grpc(name: &str) -> Option<u16> {
    (0..)
        .zip(GRPC_NAMES)
        .find_map(|(status, known)| (known == name).then_some(status))
}

/// Whether the status is OK or 2xx.
pub fn is_success(status: u16) -> bool {
    matches!(status, 0 | 200..300)
}

/// Whether the status is UNAUTHENTICATED or 401.
pub(crate) fn demands_login(status: u16) -> bool {
    matches!(status, 16 | 401)
}

/// Whether the status can result from a timeout, an overload or a fault of the server.
pub(crate) fn is_transient(status: u16) -> bool {
    let of_grpc = [
        "CANCELLED",
        "UNKNOWN",
        "DEADLINE_EXCEEDED",
        "RESOURCE_EXHAUSTED",
        "ABORTED",
        "INTERNAL",
        "UNAVAILABLE",
    ];
    matches!(status, 408 | 429 | 500..) || of_grpc.contains(&name(status).as_str())
}
