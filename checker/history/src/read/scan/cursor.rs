//! Reads the simple tokens of a JSON line, and gives up on anything else.

use crate::EventType;

/// The remaining bytes of the input. A method that returns `None` may have consumed some bytes.
///
/// The methods are inlined, and functions that are not inlined get a copy, so that the cursor stays in
/// registers.
pub struct Cursor<'a> {
    pub rest: &'a [u8],
}

impl<'a> Cursor<'a> {
    #[inline]
    pub fn take(&mut self) -> Option<u8> {
        let (first, rest) = self.rest.split_first()?;
        self.rest = rest;
        Some(*first)
    }

    #[inline]
    pub fn byte(&mut self, byte: u8) -> Option<()> {
        (self.take()? == byte).then_some(())
    }

    #[inline]
    pub fn space(&mut self) {
        if let [b' ', rest @ ..] = self.rest {
            self.rest = rest;
        }
    }

    #[inline]
    pub fn literal(&mut self, text: &[u8]) -> Option<()> {
        self.rest = self.rest.strip_prefix(text)?;
        Some(())
    }

    #[inline(always)]
    pub fn kind(&mut self) -> Option<EventType> {
        self.byte(b'"')?;
        match self.rest.first()? {
            b'o' => self.literal(b"ok\"").map(|()| EventType::Ok),
            b'f' => self.literal(b"fail\"").map(|()| EventType::Fail),
            _ if self.literal(b"invoke\"").is_some() => Some(EventType::Invoke),
            _ => self.literal(b"info\"").map(|()| EventType::Info),
        }
    }

    /// An unsigned integer. Rejects numbers with a fraction or exponent.
    #[inline(always)]
    pub fn number(&mut self) -> Option<u64> {
        let number = self.digits()?;
        matches!(self.rest.first(), Some(b',' | b'}' | b']')).then_some(number)
    }

    /// Up to eighteen digits without a leading zero. A fraction may follow.
    #[inline(always)]
    pub fn digits(&mut self) -> Option<u64> {
        let mut number: u64 = 0;
        let mut digits = 0;
        while let Some(byte) = self.rest.get(digits) {
            let digit = byte.wrapping_sub(b'0');
            if digit > 9 {
                break;
            }
            number = number.wrapping_mul(10).wrapping_add(u64::from(digit));
            digits += 1;
        }
        if digits == 0 || digits > 18 || (digits > 1 && self.rest[0] == b'0') {
            return None;
        }
        self.rest = &self.rest[digits..];
        Some(number)
    }

    /// The content of a string that has no escapes or control characters. Does not validate UTF-8.
    #[inline(always)]
    pub fn plain_string(&mut self) -> Option<&'a [u8]> {
        let inner = self.rest.strip_prefix(b"\"")?;
        // A loop, because the compiler does not inline `position` here.
        let mut end = 0;
        while !matches!(inner.get(end)?, b'"' | b'\\' | 0..0x20) {
            end += 1;
        }
        if inner[end] != b'"' {
            return None;
        }
        self.rest = &inner[end + 1..];
        Some(&inner[..end])
    }

    /// Null, a boolean, a string or an integer. Returns the text, which is already in normal form, and for an
    /// integer also its value.
    #[inline]
    pub fn scalar(&mut self) -> Option<(&'a [u8], Option<i64>)> {
        let whole = self.rest;
        let mut integer = None;
        match whole.first()? {
            b'n' => self.literal(b"null")?,
            b't' => self.literal(b"true")?,
            b'f' => self.literal(b"false")?,
            b'"' => _ = self.plain_string()?,
            b'-' => {
                self.byte(b'-')?;
                // serde_json reads -0 as a floating-point number, so leave it to the general path.
                integer = Some(-(self.number().filter(|number| *number != 0)? as i64));
            }
            _ => integer = Some(self.number()? as i64),
        }
        Some((&whole[..whole.len() - self.rest.len()], integer))
    }
}
