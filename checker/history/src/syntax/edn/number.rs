//! Converts EDN numbers to JSON without rounding. Numbers that do not fit into 64 bits become strings.

use crate::value::normal;
use serde_json::{Number, Value as Json};

/// Converts a word to a JSON number; `None` if it is not a valid number.
///
/// Integers of up to 64 bits and floating-point numbers become JSON numbers. Ratios (`1/3`) and decimals
/// (`1.5M`) become strings. Integers of more than 64 bits also become strings, always with the suffix `N`.
pub fn parse(word: &str) -> Option<Json> {
    if matches!(word.as_bytes(), [b'0'] | [b'1'..=b'9', ..])
        && let Ok(number) = word.parse::<i64>()
    {
        return Some(number.into());
    }
    let unsigned = word.strip_prefix(['+', '-']).unwrap_or(word);
    let sign = if word.starts_with('-') { "-" } else { "" };
    if !unsigned.starts_with(|first: char| first.is_ascii_digit()) {
        return None;
    }
    let (digits, is_big) = match unsigned.strip_suffix('N') {
        Some(digits) => (digits, true),
        None => (unsigned, false),
    };
    if is_decimal(digits) {
        return has_no_leading_zero(digits).then(|| integer(sign, digits));
    }
    if let Some((radix, digits)) = split_radix(digits) {
        let magnitude = i128::from_str_radix(digits, radix).ok()?;
        return Some(integer(sign, &magnitude.to_string()));
    }
    if is_big {
        return None;
    }
    if let Some((numerator, denominator)) = unsigned.split_once('/') {
        let is_ratio = is_decimal(numerator)
            && is_decimal(denominator)
            && !denominator.bytes().all(|digit| digit == b'0');
        return is_ratio.then(|| Json::String(format!("{sign}{unsigned}")));
    }
    if let Some(decimal) = unsigned.strip_suffix('M') {
        return is_floating(decimal).then(|| Json::String(format!("{sign}{unsigned}")));
    }
    is_floating(unsigned).then(|| floating(format!("{sign}{unsigned}")))
}

fn integer(sign: &str, digits: &str) -> Json {
    let text = format!("{sign}{digits}");
    match (text.parse::<i64>(), text.parse::<u64>()) {
        (Ok(number), _) => Json::from(number),
        (_, Ok(number)) => Json::from(number),
        _ => Json::String(format!("{text}N")),
    }
}

/// A JSON number if the value survives a round trip through `f64`, or else the text as a string.
fn floating(text: String) -> Json {
    let is_exact = |number: &f64| normal::number(&format!("{number:e}")) == normal::number(&text);
    let exact = text.parse().ok().filter(is_exact).and_then(Number::from_f64);
    exact.map_or(Json::String(text), Json::Number)
}

fn is_decimal(digits: &str) -> bool {
    !digits.is_empty() && digits.bytes().all(|byte| byte.is_ascii_digit())
}

/// EDN has no numbers such as `010`, which is eight in Clojure and ten elsewhere.
fn has_no_leading_zero(digits: &str) -> bool {
    digits == "0" || !digits.starts_with('0')
}

/// Splits `0x1f` and `2r101` into radix and digits.
fn split_radix(digits: &str) -> Option<(u32, &str)> {
    let (radix, digits) = match digits.strip_prefix("0x").or_else(|| digits.strip_prefix("0X")) {
        Some(digits) => (16, digits),
        None => {
            let (radix, digits) = digits.split_once(['r', 'R'])?;
            (radix.parse().ok()?, digits)
        }
    };
    let is_valid = (2..=36).contains(&radix) && digits.chars().all(|digit| digit.is_digit(radix));
    (is_valid && !digits.is_empty()).then_some((radix, digits))
}

/// Whether a number without a sign is a decimal, which may have a fraction and an exponent.
fn is_floating(text: &str) -> bool {
    let (mantissa, exponent) = text.split_once(['e', 'E']).unwrap_or((text, "0"));
    let (whole, fraction) = mantissa.split_once('.').unwrap_or((mantissa, ""));
    let is_whole = is_decimal(whole) && has_no_leading_zero(whole);
    is_whole && (fraction.is_empty() || is_decimal(fraction)) && exponent.parse::<i64>().is_ok()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn json(word: &str) -> Option<String> {
        parse(word).map(|json| json.to_string())
    }

    #[test]
    fn every_number_that_clojure_prints_is_exact() {
        for (word, expected) in [
            ("0", "0"),
            ("-7", "-7"),
            ("+7", "7"),
            ("5N", "5"),
            ("18446744073709551615", "18446744073709551615"),
            ("18446744073709551616", r#""18446744073709551616N""#),
            ("18446744073709551617N", r#""18446744073709551617N""#),
            ("-9223372036854775808", "-9223372036854775808"),
            ("-9223372036854775809", r#""-9223372036854775809N""#),
            ("1.5", "1.5"),
            ("-1.0", "-1.0"),
            ("1.0E10", "10000000000.0"),
            ("2.2250738585072014E-308", "2.2250738585072014e-308"),
            ("1.5M", r#""1.5M""#),
            ("7M", r#""7M""#),
            ("-1/3", r#""-1/3""#),
            ("0xff", "255"),
            ("2r101", "5"),
            ("1e999", r#""1e999""#),
        ] {
            assert_eq!(json(word).as_deref(), Some(expected), "{word}");
        }
    }

    #[test]
    fn floating_point_numbers_that_would_be_rounded_become_strings() {
        assert_eq!(json("9007199254740993.0").unwrap(), r#""9007199254740993.0""#);
        assert_eq!(json("9007199254740992.0").unwrap(), "9007199254740992.0");
        assert_eq!(
            json("0.10000000000000000001").unwrap(),
            r#""0.10000000000000000001""#
        );
    }

    #[test]
    fn invalid_numbers_are_refused() {
        for word in [
            "1x", "1/0", "010", "1.5N", "0x", "1r1", "99r1", "1e", "1.2.3", "-", "x", "1/-2", "1_000",
        ] {
            assert_eq!(json(word), None, "{word}");
        }
    }
}
