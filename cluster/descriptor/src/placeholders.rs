//! The table of placeholders: each place in a descriptor, with the placeholders that are valid there.
//!
//! Most keys are a [`Template`](crate::template::Template) of one of these places, and refuse every other name
//! in braces. `plain_text` covers the remaining keys, such as regular expressions and JSON pointers.

use crate::template::{FIELD_PREFIX, Variable};

/// Defines an enum for each place, and implements [`Variable`] for it. `+ Field` adds a variant for `{value.PATH}`.
macro_rules! places {
    ($(
        $(#[$doc:meta])* $place:ident $([$($flag:ident),+])?
        { $($variable:ident = $name:literal),+ $(,)? } $(+ $field:ident)?
    )+) => {
        $(
            $(#[$doc])*
            #[derive(Debug, Clone, Copy, PartialEq, Eq)]
            pub enum $place {
                $($variable,)+
                $($field(&'static str),)?
            }

            impl Variable for $place {
                const ALL: &'static [(&'static str, Self)] = &[$(($name, Self::$variable),)+];
                $($(const $flag: bool = true;)+)?
                $(const FIELD: Option<fn(&'static str) -> Self> = Some(Self::$field);)?

                fn name(self) -> &'static str {
                    match self {
                        $(Self::$variable => $name,)+
                        $(Self::$field(name) => name,)?
                    }
                }
            }
        )+

        /// Whether a placeholder of this name is valid in any place.
        pub fn exists(name: &str) -> bool {
            $($place::named(name).is_some())||+
        }
    };
}

places! {
    /// The commands, environment variables and files of a node.
    CommandVariable [IS_WORD, HAS_ROLES] {
        Node = "node", Index = "index", Index0 = "index0", Ip = "ip", Port = "port",
        Data = "data", Dir = "dir", First = "first", Count = "count", Peers = "peers", Others = "others",
        Harness = "harness", Joins = "joins", Tls = "tls", Brace = "brace",
    }
    /// `each` in a list of peers.
    PeerVariable {
        Node = "node", Index = "index", Index0 = "index0", Ip = "ip", Port = "port", Joins = "joins",
    }
    /// A port.
    PortVariable { Index = "index", Index0 = "index0", First = "port" }
    /// The probes of a node and their conditions, the URL of its database, and the name in its certificate.
    AddressVariable { Node = "node", Index = "index", Index0 = "index0", Ip = "ip", Port = "port" }
    /// The files of `[node.tls]`.
    PathVariable { Dir = "dir" }
    /// The request and the headers of `[node.login]`.
    LoginVariable {
        User = "user", Password = "password", Token = "token",
        Node = "node", Index = "index", Index0 = "index0", Ip = "ip", Port = "port",
    }
    /// The requests of `[node.member]`.
    ChangeVariable {
        Node = "node", Index = "index", Index0 = "index0", Ip = "ip", Port = "port", Dir = "dir",
        Member = "member", MemberIndex = "member_index", MemberIp = "member_ip", MemberJoins = "member_joins",
        Id = "id",
    }
    /// The requests of `[operator]`.
    OperatorVariable {
        Node = "node", Index = "index", Index0 = "index0", Ip = "ip", Port = "port", Dir = "dir",
        Member = "member", MemberIndex = "member_index", MemberIndex0 = "member_index0", MemberIp = "member_ip",
        MemberJoins = "member_joins", Request = "request", Peers = "peers", Harness = "harness", Brace = "brace",
    }
    /// The expected values in an element of the member list.
    ElementVariable {
        Member = "member", MemberIndex = "member_index", MemberIp = "member_ip", MemberJoins = "member_joins",
    }
    /// The requests of a workload, and their response rules.
    RequestVariable [HAS_ROLES] {
        Node = "node", Index = "index", Index0 = "index0", Ip = "ip", Port = "port", Dir = "dir",
        Key = "key", KeyBase64 = "key_base64", Value = "value", ValueBase64 = "value_base64",
        Old = "old", OldBase64 = "old_base64", New = "new", NewBase64 = "new_base64",
        Steps = "steps", From = "from", To = "to", Amount = "amount", Client = "client", Request = "request",
        First = "first", Count = "count", Peers = "peers", Others = "others", Harness = "harness",
        Brace = "brace",
    } + Field
    /// One step of a transaction.
    StepVariable { Key = "key", Register = "register", Value = "value" }
    /// The command of a client program.
    ClientVariable [IS_WORD, HAS_ROLES] {
        Node = "node", Index = "index", Index0 = "index0", Ip = "ip", Port = "port", Dir = "dir",
        First = "first", Count = "count", Peers = "peers", Others = "others", Harness = "harness",
        Brace = "brace",
    }
    /// The arguments that give a proposal to a node. Paths and addresses belong in the node's own command.
    ProposalVariable [IS_WORD] {
        Node = "node", Index = "index", Index0 = "index0", Port = "port",
        Value = "value", ValueBase64 = "value_base64", Brace = "brace",
    }
}

impl RequestVariable {
    /// The part of the argument that the placeholder denotes, as a path such as `seats.0`.
    pub(crate) fn part(self) -> Option<&'static str> {
        match self {
            RequestVariable::Old | RequestVariable::OldBase64 => Some("0"),
            RequestVariable::New | RequestVariable::NewBase64 => Some("1"),
            RequestVariable::From | RequestVariable::To | RequestVariable::Amount => Some(self.name()),
            RequestVariable::Field(name) => name.strip_prefix(FIELD_PREFIX),
            _ => None,
        }
    }
}
