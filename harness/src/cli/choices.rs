//! Names and help texts for the values of options that use an enum of a lower layer.

use crate::doctor::Device;
use crate::plan::config::{LatencyDistribution, StepsChoice};
use crate::ui::{Format, ProgressKind};
use clap::ValueEnum;
use clap::builder::PossibleValue;
use cluster::Backend;

macro_rules! choices {
    ($type:ident { $($variant:ident = $name:literal: $help:literal,)+ }) => {
        impl ValueEnum for $type {
            fn value_variants<'a>() -> &'a [Self] {
                &[$($type::$variant),+]
            }

            fn to_possible_value(&self) -> Option<PossibleValue> {
                Some(match self {
                    $($type::$variant => PossibleValue::new($name).help($help)),+
                })
            }
        }
    };
}

choices!(ProgressKind {
    Auto = "auto": "Bars on a terminal, otherwise lines",
    Bar = "bar": "Bars",
    Lines = "lines": "A line for each phase and every ten seconds",
    None = "none": "Nothing",
});

choices!(Format {
    Human = "human": "Summary as text",
    Json = "json": "results.json",
    Ndjson = "ndjson": "Events as they happen, one JSON document per line",
});

choices!(Device {
    Disk = "disk": "A disk that can fail; it is slower than a real one",
    Clock = "clock": "A clock that can be wrong; it jumps once each way",
});

choices!(LatencyDistribution {
    Constant = "constant": "The same latency for every message",
    Uniform = "uniform": "Uniform between zero and twice --latency",
    Exponential = "exponential": "Exponential: mostly shorter than --latency, sometimes much longer",
});

choices!(StepsChoice {
    Auto = "auto": "If the run has random partitions, and the system can be stepped",
    On = "on": "Also in a run with other faults or with --op-limit",
    Only = "only": "For the whole time limit",
    Off = "off": "Never",
});

/// The values of `--network`.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum NetworkChoice {
    /// The switch if this machine supports it, otherwise the proxy
    Auto,
    /// A network namespace for each node, with every packet through the harness; supports all
    /// faults
    Switch,
    /// A proxy for each link on loopback, without namespaces; supports fewer faults
    Proxy,
}

impl NetworkChoice {
    /// The backend; `None` for `auto`.
    pub fn backend(self) -> Option<Backend> {
        match self {
            NetworkChoice::Auto => None,
            NetworkChoice::Switch => Some(Backend::Switch),
            NetworkChoice::Proxy => Some(Backend::Proxy),
        }
    }
}
