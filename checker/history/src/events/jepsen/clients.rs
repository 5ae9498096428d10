//! Assigns numbers to named processes. Jepsen only names processes that are not clients, but other tools name
//! their clients.

use super::ProcessId;
use crate::EventType;
use rustc_hash::FxHashMap;

/// The numbers of all clients of a file.
///
/// A client with a name gets the next unused number. Numbers in the file stay as they are, unless a
/// named client already has that number.
#[derive(Debug, Default)]
pub struct Clients {
    names: FxHashMap<Box<str>, u64>,
    /// New numbers for the numbers that first occurred after a name.
    renumbered: FxHashMap<u64, u64>,
    /// One more than the largest number so far.
    next: u64,
    /// The number of the first client with a name. Smaller numbers need no renumbering.
    first_named: u64,
}

impl Clients {
    /// The number of a process; `None` if it is not a client. A named process counts as a client from its
    /// first invocation on.
    pub fn number(&mut self, process: &ProcessId<'_>, kind: EventType) -> Option<u64> {
        match process {
            ProcessId::Number(number) if self.names.is_empty() || *number < self.first_named => {
                self.next = self.next.max(number.saturating_add(1));
                Some(*number)
            }
            ProcessId::Number(number) => {
                if let Some(renumbered) = self.renumbered.get(number) {
                    return Some(*renumbered);
                }
                let renumbered = (*number).max(self.next);
                self.next = renumbered.saturating_add(1);
                self.renumbered.insert(*number, renumbered);
                Some(renumbered)
            }
            ProcessId::Name(_) if process.is_nemesis() => None,
            ProcessId::Name(name) => {
                if let Some(number) = self.names.get(&**name) {
                    return Some(*number);
                }
                if kind != EventType::Invoke {
                    return None;
                }
                if self.names.is_empty() {
                    self.first_named = self.next;
                }
                let number = self.next;
                self.next = number.saturating_add(1);
                self.names.insert((&**name).into(), number);
                Some(number)
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn clients_with_names_get_unused_numbers() {
        let mut clients = Clients::default();
        let mut invoke = |process: ProcessId<'_>| clients.number(&process, EventType::Invoke);
        let name = |name: &'static str| ProcessId::Name(name.into());
        assert_eq!(invoke(ProcessId::Number(3)), Some(3));
        assert_eq!(invoke(name("a")), Some(4));
        assert_eq!(invoke(name("b")), Some(5));
        assert_eq!(invoke(ProcessId::Number(1)), Some(1));
        assert_eq!(invoke(ProcessId::Number(4)), Some(6), "4 is a's");
        assert_eq!(invoke(ProcessId::Number(4)), Some(6));
        assert_eq!(invoke(ProcessId::Number(9)), Some(9));
        assert_eq!(invoke(name("c")), Some(10));
        assert_eq!(invoke(ProcessId::Number(9)), Some(9));
        assert_eq!(invoke(name("a")), Some(4));
    }

    #[test]
    fn a_process_that_invokes_nothing_is_not_a_client() {
        let mut clients = Clients::default();
        let logger = ProcessId::Name("logger".into());
        assert_eq!(clients.number(&logger, EventType::Info), None);
        assert_eq!(
            clients.number(&ProcessId::Name("nemesis".into()), EventType::Invoke),
            None
        );
        assert_eq!(clients.number(&logger, EventType::Invoke), Some(0));
    }
}
