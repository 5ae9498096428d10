//! A replica whose code is `harness/tests/subjects/raft`, in a shared library. `library.go` describes the events.

use std::ffi::{CStr, CString, c_char};
use std::fmt;
use std::sync::OnceLock;

use libloading::{Library, Symbol};
use serde::Deserialize;
use steps::{Options, Outcome, Store};

use crate::logs::cluster::{Machine, Replica};
use crate::logs::registers::Command;
use crate::logs::styles::{OPERATED, Setup};

const TICK_MS: u64 = 20;

static HANDLE_EVENT: OnceLock<Symbol<'static, extern "C" fn(*const c_char) -> *const c_char>> =
    OnceLock::new();

fn handle_event(event: String) -> String {
    let event = CString::new(event).unwrap();
    // SAFETY: the result is a terminated string, and is copied before the next event.
    let output = unsafe { CStr::from_ptr(HANDLE_EVENT.get().unwrap()(event.as_ptr())) };
    output.to_str().unwrap().to_owned()
}

#[derive(Deserialize)]
pub struct GoRaft {
    library: String,
    bug: String,
    nodes: usize,
    changes_members: bool,
    compares_replicas: bool,
}

impl GoRaft {
    /// Makes every later [`Node`] run this bug. The options match `operated.toml`.
    pub fn load(&self) -> (Setup, Options) {
        // SAFETY: the signature is the one in `library.go`. Go's runtime cannot be unloaded, so the library is leaked.
        HANDLE_EVENT.get_or_init(|| unsafe {
            let library = Box::leak(Box::new(Library::new(&self.library).unwrap()));
            library.get(b"handleEvent\0".as_slice()).unwrap()
        });
        let &GoRaft {
            nodes,
            compares_replicas,
            ..
        } = self;
        handle_event(format!("configure 0 0 {} {nodes} {compares_replicas}", self.bug));
        let setup = Setup { nodes, ..OPERATED };
        let options = Options {
            store: Some(Store::Registers { has_cas: false }),
            removable: Vec::from_iter((0..nodes).filter(|_| self.changes_members)),
            may_duplicate: false,
            may_retry: true,
            compares_replicas,
            ..crate::logs::run::options(setup)
        };
        (setup, options)
    }
}

/// The number under which the library keeps a message, and its text.
#[derive(Clone)]
pub struct Packet(usize, String);

impl fmt::Debug for Packet {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        formatter.write_str(&self.1)
    }
}

pub struct Node {
    position: usize,
    next_tick_ms: u64,
}

impl Node {
    fn handle(&self, kind: &str, arguments: impl fmt::Display, machine: &mut Machine<Packet>) {
        let number = |word: &str| word.parse::<usize>().unwrap();
        for line in handle_event(format!("{kind} {} {} {arguments}", self.position, machine.now_ms)).lines() {
            match Vec::from_iter(line.splitn(4, ' '))[..] {
                ["message", to, id, text] => {
                    machine.send(number(to) - 1, Packet(number(id), text.to_owned()))
                }
                ["response", call, "ok", value] => {
                    machine.respond(number(call), Outcome::Ok(value.parse().unwrap_or_default()))
                }
                ["response", call, "fail", _] => machine.respond(number(call), Outcome::Fail),
                ["response", call, "info", _] => machine.respond(number(call), Outcome::Info),
                ["state", index] => machine.position = machine.position.max(index.parse().ok()),
                ["disagreement"] => machine.has_disagreed = true,
                ["exit"] => machine.has_exited = true,
                _ => panic!("{line}"),
            }
        }
    }
}

impl Replica for Node {
    type Packet = Packet;
    /// The library has the disks.
    type Disk = ();

    fn begin_round(seed: u64) {
        handle_event(format!("begin 0 0 {seed}"));
    }

    fn start((): (), machine: &mut Machine<Packet>) -> Node {
        let node = Node {
            position: machine.id + 1,
            next_tick_ms: machine.now_ms + TICK_MS,
        };
        node.handle("start", "", machine);
        node
    }

    fn disks(&self) -> [&(); 2] {
        [&(); 2]
    }

    fn receive(&mut self, _: usize, packet: Packet, machine: &mut Machine<Packet>) {
        self.handle("receive", packet.0, machine);
    }

    fn request(&mut self, call: usize, command: Command, machine: &mut Machine<Packet>) {
        match command {
            Command::Read(key) => self.handle("read", format!("{call} {key}"), machine),
            Command::Write(key, value) => self.handle(
                "write",
                format!("{call} {key} {value} {}", machine.client),
                machine,
            ),
            _ => unreachable!("the options have no cas"),
        }
    }

    fn next_timer_ms(&self) -> u64 {
        self.next_tick_ms
    }

    /// Go's ticker drops the ticks that it has missed.
    fn fire_timers(&mut self, machine: &mut Machine<Packet>) {
        self.next_tick_ms += (machine.now_ms + 1 - self.next_tick_ms).next_multiple_of(TICK_MS);
        self.handle("tick", "", machine);
    }

    fn operate(&mut self, call: usize, request: &str, member: usize, machine: &mut Machine<Packet>) {
        self.handle(request, format!("{call} {}", member + 1), machine);
    }

    fn lists(&self, member: usize) -> bool {
        handle_event(format!("lists {} 0 {}", self.position, member + 1)) == "true"
    }

    fn retire(&self) {
        handle_event(format!("retire {} 0", self.position));
    }
}
