//! A replica whose code is `programs/node.c`, in a shared library. That library has the state of all nodes.

use std::cell::RefCell;
use std::ffi::{CStr, CString, c_char};
use std::fmt;

use libloading::Library;
use serde::Deserialize;
use serde_json::Value;
use steps::{Options, Outcome, Store};

use crate::logs::cluster::{Machine, Replica};
use crate::logs::registers::Command;
use crate::logs::styles::{STYLES, Setup, Timers, Transport};

thread_local!(static LIBRARY: RefCell<Option<Library>> = const { RefCell::new(None) });

/// Calls a function of `node.c`.
macro_rules! call {
    ($name:ident($($argument:expr => $type:ty),*) -> $result:ty) => {
        LIBRARY.with_borrow(|library| {
            type Function = extern "C" fn($($type),*) -> $result;
            // SAFETY: each caller repeats the signature in `node.c`, and copies a result before the next call.
            let function = unsafe { library.as_ref().unwrap().get::<Function>(concat!(stringify!($name), "\0").as_bytes()) };
            function.unwrap()($($argument),*)
        })
    };
}

#[derive(Deserialize)]
pub struct Mutant {
    library: String,
    protocol: String,
    style: CString,
    mutation: i32,
    scope: CString,
}

#[repr(C)]
struct Style {
    name: *const c_char,
    nodes: u32,
    transport: u32,
    has_timer_thread: u32,
}

#[repr(C)]
#[derive(Clone, Copy)]
pub struct Output {
    to: u32,
    is_reply: u32,
    client: u32,
    response: i32,
    call: u32,
    words: [i32; 73],
}

impl fmt::Debug for Output {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = call!(encode(self => &Output) -> *const c_char);
        // SAFETY: `encode` returns a terminated string.
        formatter.write_str(unsafe { CStr::from_ptr(text) }.to_str().unwrap())
    }
}

impl Mutant {
    /// Makes every later [`Node`] run this mutant. The options have the faults of a default run.
    pub fn load(&self) -> (Setup, Options) {
        // SAFETY: the library runs no code when it is loaded.
        LIBRARY.set(Some(unsafe { Library::new(&self.library) }.unwrap()));
        let (style, scope) = (self.style.as_ptr(), self.scope.as_ptr());
        let style = call!(configure(style => *const c_char, self.mutation => i32, scope => *const c_char) -> Option<&'static Style>);
        let style = style.unwrap();
        let setup = Setup {
            name: if self.protocol == "paxos" { "paxos" } else { "raft" },
            nodes: style.nodes as usize,
            transport: [
                Transport::Datagrams,
                Transport::Streams,
                Transport::Calls,
                Transport::Calls,
            ][style.transport as usize],
            timers: [Timers::AfterInput, Timers::OnlyInWaits][style.has_timer_thread as usize],
            ..STYLES[0]
        };
        let options = crate::logs::run::options(setup);
        let nodes_propose_unasked = self.style.as_c_str() == c"timers";
        let store = (setup.name == "raft").then_some(Store::Registers { has_cas: false });
        (
            setup,
            Options {
                store,
                may_duplicate: false,
                nodes_propose_unasked,
                // As in a real run, no liveness check is possible then.
                quorums: options.quorums.filter(|_| !nodes_propose_unasked),
                ..options
            },
        )
    }
}

pub struct Node {
    id: u32,
    /// The calls whose response has no value.
    writes: Vec<u32>,
}

impl Node {
    fn send_outputs(&self, machine: &mut Machine<Output>) {
        machine.has_exited = call!(has_aborted() -> bool);
        for &output in (0..).map_while(|index| call!(output_at(index => u32) -> Option<&'static Output>)) {
            let outcome = match output.response {
                -1 => Outcome::Fail,
                -2 => Outcome::Info,
                value if value == 0 || self.writes.contains(&output.client) => Outcome::Ok(Value::Null),
                value => Outcome::Ok(value.into()),
            };
            match output.to {
                0 => machine.respond(output.client as usize, outcome),
                to => machine.send(to as usize - 1, output),
            }
        }
    }
}

impl Replica for Node {
    type Packet = Output;
    /// Whether the node has run before.
    type Disk = bool;

    fn start(has_run: bool, machine: &mut Machine<Output>) -> Node {
        let (id, seed) = (machine.id as u32 + 1, machine.draw(1 << 20) as u32);
        if !has_run {
            call!(erase_disk(id => u32) -> ());
        }
        call!(start_node(id => u32, machine.now_ms as u32 => u32, seed => u32) -> ());
        Node {
            id,
            writes: Vec::new(),
        }
    }

    fn disks(&self) -> [&bool; 2] {
        [&true; 2]
    }

    fn receive(&mut self, _: usize, packet: Output, machine: &mut Machine<Output>) {
        call!(receive_message(self.id => u32, machine.now_ms as u32 => u32, &packet => &Output) -> ());
        self.send_outputs(machine);
    }

    fn request(&mut self, call: usize, command: Command, machine: &mut Machine<Output>) {
        let (key, value) = match command {
            Command::Write(key, value) => (key as u32, value as i32),
            Command::Read(key) => (key as u32, 0),
            _ => unreachable!("the options have no cas"),
        };
        self.writes
            .extend((value != 0 && machine.setup.name == "raft").then_some(call as u32));
        call!(receive_request(self.id => u32, machine.now_ms as u32 => u32, call as u32 => u32, key => u32, value => i32) -> ());
        self.send_outputs(machine);
    }

    fn next_timer_ms(&self) -> u64 {
        call!(next_timer_ms(self.id => u32) -> u32).into()
    }

    fn fire_timers(&mut self, machine: &mut Machine<Output>) {
        call!(fire_timers(self.id => u32, machine.now_ms as u32 => u32) -> ());
        self.send_outputs(machine);
    }

    fn blocking_call(packet: &Output) -> Option<u64> {
        (packet.call != 0).then_some(packet.call.into())
    }

    fn fail_call(&mut self, call: u64, machine: &mut Machine<Output>) {
        call!(fail_call(self.id => u32, machine.now_ms as u32 => u32, call as u32 => u32) -> ());
        self.send_outputs(machine);
    }
}
