//! All that the tracer has to know about a processor: registers, signal frames, counters, and the *clock code* that it
//! copies into the vDSO of each program. Each architecture has one file with the same items, and one file of assembly.
//! The numbers of the system calls are columns of the table in `syscalls/sys.rs`.
//!
//! Other processors compile with the file of x86-64. They have no clock code, so nothing is traced.

#[cfg(target_arch = "aarch64")]
mod arm64;
#[cfg(target_arch = "aarch64")]
pub use arm64::*;

#[cfg(not(target_arch = "aarch64"))]
mod x86_64;
#[cfg(not(target_arch = "aarch64"))]
pub use x86_64::*;

use nix::libc::{self, c_long};

const GET_REGISTERS: c_long = libc::PTRACE_GETREGSET as c_long;
const SET_REGISTERS: c_long = libc::PTRACE_SETREGSET as c_long;
const NT_PRSTATUS: c_long = 1;

/// How to stop a program at each instruction that reads the counter, if the kernel cannot do that.
#[derive(Debug, Clone, Copy)]
pub struct CounterPatch {
    pub reads_counter: fn(u32) -> bool,
    /// An instruction that raises SIGTRAP.
    pub breakpoint: u32,
}

impl Registers {
    pub fn set_argument(&mut self, index: usize, value: u64) {
        *self.arguments_mut()[index] = value;
    }

    /// Sets the first arguments of a system call.
    pub fn set_arguments(&mut self, values: &[u64]) {
        self.arguments_mut()
            .into_iter()
            .zip(values)
            .for_each(|(argument, value)| *argument = *value);
    }

    /// Rewrites the registers at system call entry, so that another system call runs.
    pub fn with_call(mut self, number: u32, arguments: &[u64]) -> Registers {
        self.call = number.into();
        self.set_arguments(arguments);
        self
    }

    /// Turns the registers at the start of a call into those at its end. The result may replace the first argument.
    pub fn with_result(mut self, result: u64) -> Registers {
        self.result = result;
        self
    }

    /// The address of memory below the stack that the tracer may use during a call.
    pub fn scratch(&self, bytes: usize) -> u64 {
        self.stack.wrapping_sub(RED_ZONE + bytes as u64)
    }
}
