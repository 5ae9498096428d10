//! The normal form of JSON text: equal values have equal texts, so `7`, `7.0` and `70e-1` are one
//! number.
//!
//! JSON libraries round numbers that do not fit into a machine number. Two different values could
//! then be equal, and a stale read would look legal. This module therefore works on decimal digits
//! and loses none.

use serde_json::value::RawValue;
use std::collections::BTreeMap;

/// Integers with more trailing zeros are written with an exponent.
const ZEROS_MAX: i64 = 100;
/// Maximum nesting depth, the same as serde_json's.
const DEPTH_MAX: usize = 128;

/// Normalises a JSON document: no white space, fields in alphabetical order, numbers as in
/// [`number`].
///
/// # Errors
/// When `json` is not valid JSON.
pub fn text(json: &str) -> Result<String, serde_json::Error> {
    let mut out = String::with_capacity(json.len());
    write(serde_json::from_str(json)?, 0, &mut out)?;
    Ok(out)
}

fn write(json: &RawValue, depth: usize, out: &mut String) -> Result<(), serde_json::Error> {
    if depth > DEPTH_MAX {
        return Err(serde::de::Error::custom("nested too deeply"));
    }
    let raw = json.get();
    match raw.as_bytes().first() {
        Some(b'[') => {
            out.push('[');
            for (index, element) in serde_json::from_str::<Vec<&RawValue>>(raw)?
                .into_iter()
                .enumerate()
            {
                if index > 0 {
                    out.push(',');
                }
                write(element, depth + 1, out)?;
            }
            out.push(']');
        }
        Some(b'{') => {
            out.push('{');
            let fields: BTreeMap<String, &RawValue> = serde_json::from_str(raw)?;
            for (index, (name, value)) in fields.into_iter().enumerate() {
                if index > 0 {
                    out.push(',');
                }
                out.push_str(&serde_json::to_string(&name)?);
                out.push(':');
                write(value, depth + 1, out)?;
            }
            out.push('}');
        }
        Some(b'"') => out.push_str(&serde_json::to_string(&serde_json::from_str::<String>(raw)?)?),
        Some(b'-' | b'0'..=b'9') => out.push_str(&number(raw)),
        _ => out.push_str(raw),
    }
    Ok(())
}

/// Converts a normal text for serde_json. A number that serde_json would round becomes a string.
pub fn json(normal: &str) -> serde_json::Value {
    use serde_json::Value;
    match normal.as_bytes().first() {
        Some(b'[') => {
            let elements = serde_json::from_str::<Vec<&RawValue>>(normal).unwrap_or_default();
            elements.into_iter().map(|element| json(element.get())).collect()
        }
        Some(b'{') => {
            let fields = serde_json::from_str::<BTreeMap<String, &RawValue>>(normal).unwrap_or_default();
            fields
                .into_iter()
                .map(|(name, value)| (name, json(value.get())))
                .collect()
        }
        _ => {
            let parsed: Value = serde_json::from_str(normal).unwrap_or_default();
            let is_exact = !parsed.is_number() || number(&parsed.to_string()) == normal;
            if is_exact { parsed } else { normal.into() }
        }
    }
}

/// Normalises a JSON number: to an integer if it is one, otherwise to its shortest decimal.
pub fn number(json: &str) -> String {
    let (sign, unsigned) = match json.strip_prefix('-') {
        Some(rest) => ("-", rest),
        None => ("", json),
    };
    let (mantissa, exponent) = unsigned.split_once(['e', 'E']).unwrap_or((unsigned, "0"));
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let all_digits = format!("{whole}{fraction}");
    let digits = all_digits.trim_start_matches('0').trim_end_matches('0');
    if digits.is_empty() {
        return "0".to_owned();
    }
    let Some(exponent) = exponent
        .parse::<i64>()
        .ok()
        .filter(|exponent| exponent.abs() < i64::MAX / 4)
    else {
        // The exponent is too large to calculate with: keep the number as written.
        return json.to_ascii_lowercase();
    };
    // The number is 0.digits * 10^point.
    let leading_zeros = all_digits.len() - all_digits.trim_start_matches('0').len();
    let point = whole.len() as i64 - leading_zeros as i64 + exponent;
    let count = digits.len() as i64;
    match point {
        _ if (0..=ZEROS_MAX).contains(&(point - count)) => {
            format!("{sign}{digits}{}", "0".repeat((point - count) as usize))
        }
        1.. if point < count => {
            let (whole, fraction) = digits.split_at(point as usize);
            format!("{sign}{whole}.{fraction}")
        }
        -5..=0 => format!("{sign}0.{}{digits}", "0".repeat(-point as usize)),
        _ => {
            let (first, rest) = digits.split_at(1);
            let dot = if rest.is_empty() { "" } else { "." };
            format!("{sign}{first}{dot}{rest}e{:+}", point - 1)
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use proptest::prelude::*;

    #[test]
    fn notations_of_the_same_number_have_one_normal_form() {
        for (written, normal) in [
            ("7", "7"),
            ("7.0", "7"),
            ("70e-1", "7"),
            ("0.7E1", "7"),
            ("-0", "0"),
            ("-0.0e9", "0"),
            ("1e3", "1000"),
            ("0.10", "0.1"),
            ("-12.50", "-12.5"),
            ("0.00001", "0.00001"),
            ("1.5e-9", "1.5e-9"),
            ("1e300", "1e+300"),
            ("1.25E+300", "1.25e+300"),
            (
                "340282366920938463463374607431768211456",
                "340282366920938463463374607431768211456",
            ),
            ("9007199254740993.0", "9007199254740993"),
            ("1e99999999999999999999", "1e99999999999999999999"),
        ] {
            assert_eq!(number(written), normal, "{written}");
        }
    }

    #[test]
    fn a_document_has_one_normal_form() {
        let written = r#" { "b" : [ 1.0 , {"z":null,"a":true} ] , "a" : "\u0041 \/" } "#;
        assert_eq!(
            text(written).unwrap(),
            r#"{"a":"A /","b":[1,{"a":true,"z":null}]}"#
        );
        assert!(text("[1,").is_err() && text("").is_err() && text("1 2").is_err());
    }

    #[test]
    fn numbers_that_serde_json_would_round_become_strings() {
        let exact = r#"{"a":[18446744073709551617,1.5,7],"b":0.1000000000000000055}"#;
        let expected =
            serde_json::json!({"a": ["18446744073709551617", 1.5, 7], "b": "0.1000000000000000055"});
        assert_eq!(json(exact), expected);
        assert_eq!(json("18446744073709551615"), serde_json::json!(u64::MAX));
    }

    #[test]
    fn deep_nesting_is_refused() {
        assert!(text(&"[".repeat(100_000)).is_err());
        assert!(text(&format!("{}{}", "[".repeat(10_000), "]".repeat(10_000))).is_err());
    }

    proptest! {
        /// Integers of any length that differ in their last digit stay distinct, and a zero fraction changes
        /// nothing.
        #[test]
        fn no_digit_is_lost(digits in "[1-9][0-9]{0,60}", zeros in 0usize..5, last in 0u8..9) {
            let next = format!("{digits}{}", last + 1);
            let one = format!("{digits}{last}");
            prop_assert_eq!(number(&one), one.clone());
            prop_assert_ne!(number(&one), number(&next));
            prop_assert_eq!(number(&format!("{one}.{}", "0".repeat(zeros + 1))), one.clone());
            prop_assert_eq!(number(&format!("{one}{}e-{zeros}", "0".repeat(zeros))), one);
        }

        /// Normalising keeps the value, and doing it twice changes nothing.
        #[test]
        fn normalising_is_idempotent(mantissa in -1_000_000_000i64..1_000_000_000, exponent in -320i32..300) {
            let written = format!("{mantissa}e{exponent}");
            let normal = number(&written);
            prop_assert_eq!(number(&normal), normal.clone());
            let (a, b): (f64, f64) = (serde_json::from_str(&written).unwrap(), serde_json::from_str(&normal).unwrap());
            prop_assert_eq!(a, b);
        }
    }
}
