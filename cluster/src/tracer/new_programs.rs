//! Makes the addresses of a new program follow the seed, and hides the processor's random numbers from the program.
//!
//! The kernel's randomisation of addresses is off. Programs that seed a generator from an address still need other
//! numbers on each node, so the tracer moves the stack, the heap and later mappings by itself.

use super::redirect::{AT_NULL, auxiliary_key};
use super::table::{insert, table, take};
use crate::kernel::trace::{self, Registers, Tracee};
use nix::libc;

const MMAP: u64 = 9;
const BRK: u64 = 12;
const ARCH_PRCTL: u64 = 158;
const ARCH_SET_CPUID: u64 = 0x1012;
const PAGE_BYTES: u64 = 4096;
/// Environments up to this size lead to the same addresses. The kernel maps twice as much stack below the environment.
const STACK_ALIGNMENT: u64 = 64 << 10;
/// The number of places for each of stack, heap and mappings.
const PLACES: u64 = 2048;

/// The programs that have not completed their first traced call.
pub struct NewPrograms(Vec<Program>);

struct Program {
    thread: Tracee,
    /// Less than [`PLACES`].
    place: u64,
    next: Stage,
    /// The registers of the program's call, while another call replaces it.
    original: Option<Registers>,
}

#[derive(Clone, Copy)]
enum Stage {
    FindHeap,
    MoveHeap {
        end: u64,
    },
    MoveMappings,
    /// The loader has examined the processor by now, with hundreds of `cpuid` instructions that would each stop.
    TrapCpuid,
}

impl NewPrograms {
    pub fn new() -> NewPrograms {
        NewPrograms(table())
    }

    pub fn forget(&mut self, thread: Tracee) {
        take(&mut self.0, |program| program.thread == thread);
    }

    /// Call this before the first instruction of a program.
    pub fn note_exec(&mut self, thread: Tracee, random: u64) {
        self.forget(thread);
        let place = random % PLACES;
        move_stack(thread, place);
        insert(
            &mut self.0,
            Program {
                thread,
                place,
                next: Stage::FindHeap,
                original: None,
            },
        );
    }

    /// Replaces the program's call with the next call that it needs. `None` if it needs none.
    pub fn begin_call(&mut self, thread: Tracee, mut registers: Registers) -> Option<()> {
        let program = self.0.iter_mut().find(|program| program.thread == thread)?;
        let (gap, flags) = (
            (program.place + 1) * PAGE_BYTES,
            libc::MAP_PRIVATE | libc::MAP_ANONYMOUS,
        );
        let (call, arguments) = match program.next {
            Stage::FindHeap => (BRK, [0; 6]),
            Stage::MoveHeap { end } => (BRK, [end.wrapping_add(gap), 0, 0, 0, 0, 0]),
            Stage::MoveMappings => (MMAP, [0, gap, libc::PROT_NONE as u64, flags as u64, u64::MAX, 0]),
            // This fails on a processor without CPUID faulting.
            Stage::TrapCpuid => (ARCH_PRCTL, [ARCH_SET_CPUID, 0, 0, 0, 0, 0]),
        };
        program.original = Some(registers);
        registers.call = call;
        for (index, value) in arguments.into_iter().enumerate() {
            registers.set_argument(index, value);
        }
        thread.set_registers(registers).ok()
    }

    /// Lets the thread repeat its own call. `None` if no call has replaced that call.
    pub fn end_call(&mut self, thread: Tracee) -> Option<()> {
        let mut program = take(&mut self.0, |it| it.thread == thread && it.original.is_some())?;
        let (result, mut registers) = (thread.registers().ok()?.result, program.original.take()?);
        registers.repeat_call();
        thread.set_registers(registers).ok()?;
        program.next = match program.next {
            Stage::FindHeap => Stage::MoveHeap { end: result },
            Stage::MoveHeap { .. } => Stage::MoveMappings,
            Stage::MoveMappings => Stage::TrapCpuid,
            Stage::TrapCpuid => return Some(()),
        };
        insert(&mut self.0, program)
    }
}

/// Copies the pointers to the arguments and the environment, and the auxiliary vector. After a failure, the stack stays.
fn move_stack(thread: Tracee, place: u64) -> Option<()> {
    let mut registers = thread.registers().ok()?;
    let bytes = auxiliary_key(thread, &registers, AT_NULL).ok()? + 16 - registers.stack;
    let stack = (registers.stack - bytes) / STACK_ALIGNMENT * STACK_ALIGNMENT - 16 * place;
    for offset in (0..bytes).step_by(8) {
        thread
            .write(stack + offset, thread.read(registers.stack + offset).ok()?)
            .ok()?;
    }
    registers.stack = stack;
    thread.set_registers(registers).ok()
}

/// Executes the instruction that has raised SIGSEGV, without the flags for `rdrand` and `rdseed`. `None` unless the
/// instruction is `cpuid`.
pub fn serve_cpuid(thread: Tracee) -> Option<()> {
    let mut registers = thread.registers().ok()?;
    let [0x0f, 0xa2, ..] = thread.read(registers.instruction).ok()?.to_le_bytes() else {
        return None;
    };
    registers.finish_cpuid(|leaf, subleaf| {
        let [a, b, c, d] = trace::cpuid(leaf, subleaf);
        match (leaf, subleaf) {
            (1, _) => [a, b, c & !(1 << 30), d],
            (7, 0) => [a, b & !(1 << 18), c, d],
            _ => [a, b, c, d],
        }
    });
    thread.set_registers(registers).ok()
}
