//! Reads untrusted bytes, within limits on nesting and on work.

/// The deepest nesting of values. It bounds the recursion of all decoders.
const DEPTH_MAX: usize = 48;
/// The most values in a message. A few bytes can describe many values, through references or defaults.
const VALUES_MAX: usize = 50_000;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Error {
    /// More bytes may complete the content.
    Truncated,
    /// The content is not in the format, or exceeds a limit.
    Invalid,
}

pub type Result<T> = std::result::Result<T, Error>;

pub struct Reader<'a> {
    rest: &'a [u8],
    depth: usize,
    values: usize,
}

impl<'a> Reader<'a> {
    pub fn new(bytes: &'a [u8]) -> Reader<'a> {
        Reader {
            rest: bytes,
            depth: 0,
            values: 0,
        }
    }

    pub fn rest(&self) -> &'a [u8] {
        self.rest
    }

    pub fn take(&mut self, length: u64) -> Result<&'a [u8]> {
        let length = usize::try_from(length).map_err(|_| Error::Invalid)?;
        self.rest.split_off(..length).ok_or(Error::Truncated)
    }

    /// Skips `expected` if it comes next, and returns whether it did.
    pub fn skip(&mut self, expected: &[u8]) -> bool {
        let after = self.rest.strip_prefix(expected);
        self.rest = after.unwrap_or(self.rest);
        after.is_some()
    }

    pub fn byte(&mut self) -> Result<u8> {
        Ok(self.take(1)?[0])
    }

    pub fn big_endian(&mut self, bytes: u64) -> Result<u64> {
        self.take(bytes).map(big_endian)
    }

    pub fn little_endian(&mut self, bytes: u64) -> Result<u64> {
        self.take(bytes).map(little_endian)
    }

    /// Counts values against the limit.
    pub fn count(&mut self, values: usize) -> Result<()> {
        self.values += values;
        ensure(self.values <= VALUES_MAX)
    }

    /// Reads a value that can contain other values.
    pub fn nested<T>(&mut self, read: impl FnOnce(&mut Self) -> Result<T>) -> Result<T> {
        self.count(1)?;
        ensure(self.depth < DEPTH_MAX)?;
        self.depth += 1;
        let value = read(self);
        self.depth -= 1;
        value
    }
}

pub fn ensure(is_valid: bool) -> Result<()> {
    if is_valid { Ok(()) } else { Err(Error::Invalid) }
}

pub fn big_endian(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0, |high, byte| high << 8 | u64::from(*byte))
}

pub fn little_endian(bytes: &[u8]) -> u64 {
    bytes
        .iter()
        .rev()
        .fold(0, |high, byte| high << 8 | u64::from(*byte))
}
