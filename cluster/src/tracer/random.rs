//! The random bytes of a node whose clock is stopped. They come from a seed, so that a replay gets the same bytes.
//!
//! All processes of the node draw from one generator, so no two of them get the same bytes.

use super::page::Seed;
use super::redirect::{AT_RANDOM, auxiliary_key};
use crate::kernel::trace::{Registers, Tracee};
use crate::syscalls::sys;

use rand::{Rng, SeedableRng};
use rand_chacha::ChaCha8Rng;

/// The most bytes of one call. The kernel has such a limit too.
const CALL_BYTES_MAX: u64 = (32 << 20) - 1;
/// The size of the bytes that `AT_RANDOM` points to.
const START_BYTES: u64 = 16;
/// The most buffers of a `readv`.
const BUFFERS_MAX: u64 = 1024;

pub struct Random(ChaCha8Rng);

impl Random {
    pub fn new(seed: Seed) -> Random {
        Random(ChaCha8Rng::from_seed(seed))
    }

    /// A number from a separate stream, so that the program's random bytes do not depend on its use.
    pub fn side_number(&self) -> u64 {
        let mut side = ChaCha8Rng::from_seed(self.0.get_seed());
        side.set_stream(1 + self.0.get_word_pos() as u64);
        side.next_u64()
    }

    /// Replaces the bytes that the kernel has put on the stack of a new program.
    pub fn fill_start_bytes(&mut self, thread: Tracee) -> Option<()> {
        let key = auxiliary_key(thread, &thread.registers().ok()?, AT_RANDOM).ok()?;
        self.fill(thread, thread.read(key + 8).ok()?, START_BYTES)
            .map(drop)
    }

    /// Serves `getrandom`, or a `read` or `readv` of the device. On `None`, the kernel executes the call.
    pub fn serve(&mut self, thread: Tracee, mut registers: Registers) -> Option<()> {
        let [first, second, third, ..] = registers.arguments();
        registers.result = match registers.call as u32 {
            sys::read => self.fill(thread, second, third)?,
            sys::readv => {
                let mut buffers = (0..third.min(BUFFERS_MAX)).map(|index| second.wrapping_add(16 * index));
                buffers.try_fold(0, |bytes, buffer| {
                    let (address, length) = (thread.read(buffer).ok()?, thread.read(buffer + 8).ok()?);
                    Some(bytes + self.fill(thread, address, length)?)
                })?
            }
            _ => self.fill(thread, first, second)?,
        };
        registers.call = u64::MAX;
        thread.set_registers(registers).ok()
    }

    /// Returns the number of bytes that it has written.
    fn fill(&mut self, thread: Tracee, address: u64, length: u64) -> Option<u64> {
        let (length, mut chunk) = (length.min(CALL_BYTES_MAX), [0; 4096]);
        for offset in (0..length).step_by(chunk.len()) {
            let bytes = chunk.len().min((length - offset) as usize);
            self.0.fill_bytes(&mut chunk[..bytes]);
            thread
                .write_bytes(address.wrapping_add(offset), &chunk[..bytes])
                .ok()?;
        }
        Some(length)
    }
}
