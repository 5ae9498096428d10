//! The interface of a format.

use super::grpc::Event;
use super::reader::{Reader, Result};

/// Items beyond this much text are read, but not shown.
pub(super) const TEXT_BYTES_MAX: usize = 8 << 10;

/// A format whose content is a sequence of items, such as objects or frames.
pub(super) trait Format: Send {
    /// Reads at least one byte, and returns the text of the item, with a final separator. The text of a header or a
    /// type definition is empty. After [`Error::Truncated`], the same item is read again with more bytes.
    fn read(&mut self, input: &mut Reader<'_>) -> Result<String>;

    /// The text of a message whose items have no text.
    fn framing(&self) -> &'static str;

    /// The parts of gRPC calls among the items since the last call.
    fn take_events(&mut self) -> Vec<Event> {
        Vec::new()
    }
}
