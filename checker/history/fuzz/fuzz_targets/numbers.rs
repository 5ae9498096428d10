//! Numbers are never rounded: in every format, an integer keeps all of its digits or is rejected.

#![no_main]

use history::read_bytes;
use libfuzzer_sys::fuzz_target;

fuzz_target!(|bytes: &[u8]| {
    // Turns the bytes into an integer. The first byte decides the sign.
    let Some((sign, rest)) = bytes.split_first() else {
        return;
    };
    let digits: String = rest
        .iter()
        .take(80)
        .map(|byte| char::from(b'0' + byte % 10))
        .collect();
    let digits = digits.trim_start_matches('0');
    if digits.is_empty() {
        return;
    }
    let number = format!("{}{digits}", if sign % 2 == 1 { "-" } else { "" });
    for (text, may_be_refused) in [
        (
            format!("{{\"process\":0,\"type\":\"invoke\",\"f\":\"write\",\"value\":{number}}}\n"),
            false,
        ),
        (
            format!("{{\"process\":0,\"type\":\"invoke\",\"f\":\"write\",\"value\":{number}.0,\"x\":1}}\n"),
            false,
        ),
        (
            format!("[{{\"process\":0,\"type\":\"invoke\",\"f\":\"write\",\"value\":{number}}}]"),
            false,
        ),
        (
            format!("{{:process 0, :type :invoke, :f :write, :value {number}}}"),
            true,
        ),
        (
            format!("{{:process 0, :type :invoke, :f :write, :value {number}N}}"),
            true,
        ),
        (format!("0\t:invoke\t:write\t{number}\n"), true),
    ] {
        match read_bytes(text.as_bytes()) {
            Ok(history) => {
                let read = history.values.json(history.operations[0].input);
                // Large integers in EDN become strings with the suffix N.
                assert!(
                    read == number || read == format!("\"{number}N\""),
                    "{read} in {text}"
                );
            }
            Err(error) => assert!(may_be_refused, "{error} in {text}"),
        }
    }
});
