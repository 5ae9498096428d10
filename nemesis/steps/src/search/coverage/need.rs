//! What the situation of a rule needs of the run or of the system, and how a user can provide it.

use super::{Addition, Gap};
use crate::stepper::Options;

/// What a rule or a plan needs of the run or of the system.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Need {
    Crashes,
    PowerFailures,
    Duplicates,
    Transfers,
    Compactions,
    Members,
    Retries,
    Reads,
    /// The majority of a leader has a voter that the majority of its rival lacks.
    FiveNodes,
    /// An election has to end before the new leader has replicated anything.
    VisibleVictory,
    /// A leader serves reads without asking its peers.
    Leases,
    /// The search can overlook a snapshot.
    Snapshots,
    SpareAcceptor,
    /// A proposer asks for the vote of an acceptor that has not promised.
    UnpromisedRequests,
    /// A proposer tries a second ballot. The search can fail to provoke that.
    SecondAttempts,
    Datagrams,
    LastingConnections,
    QuorumReads,
    /// Either reads or the timers of learners ask the acceptors.
    AskingReaders,
    /// A running node proposes the value of a call.
    ClientProposals,
}

impl Need {
    /// Whether the options alone rule the need out.
    pub(crate) fn is_denied_by(self, options: &Options) -> bool {
        match self {
            Need::Crashes => !options.may_crash(),
            Need::PowerFailures => !(options.may_crash() && options.may_cut_power),
            Need::Duplicates => !options.may_duplicate,
            Need::Transfers => !options.requests.iter().any(|it| it.names_member),
            Need::Compactions => options.requests.iter().all(|it| it.names_member),
            Need::Members => options.removable.is_empty(),
            Need::Retries => !options.may_retry,
            Need::Reads => options.audits_with_writes(),
            Need::ClientProposals => options.nodes_propose_unasked || options.proposals_start_nodes,
            _ => false,
        }
    }

    /// Whether the search only infers a lack from what it has not seen so far.
    pub(crate) fn is_inferred(self) -> bool {
        matches!(
            self,
            Need::VisibleVictory | Need::Snapshots | Need::SecondAttempts | Need::UnpromisedRequests
        )
    }

    /// `None` if no option provides the need.
    pub(super) fn addition(self) -> Option<Addition> {
        Some(match self {
            Need::Crashes => Addition::Fault("kill"),
            Need::PowerFailures => Addition::Fault("disk"),
            Need::Duplicates => Addition::Fault("packet"),
            Need::Members => Addition::Fault("member"),
            Need::FiveNodes => Addition::Nodes(5),
            _ => return None,
        })
    }

    pub(crate) fn gap(self) -> Gap {
        const DESCRIBE: &str = "`harness docs stepped-rounds` says what to add to the descriptor";
        match self {
            Need::Crashes => Gap::new("the run has no kills", "add `kill` to --nemesis").about("restarts"),
            Need::PowerFailures => {
                Gap::new("the run has no power failures", "add `disk` to --nemesis").about("power failures")
            }
            Need::Duplicates => {
                Gap::new("it needs duplicates", "add `packet` to --nemesis").about("duplicated datagrams")
            }
            Need::Transfers => {
                Gap::new("no request in [operator] has {member}", DESCRIBE).about("admin requests")
            }
            Need::Compactions => {
                Gap::new("[operator] has no request without {member}", DESCRIBE).about("admin requests")
            }
            Need::Members => Gap::new("it needs [node.member], and `member` in --nemesis", DESCRIBE)
                .about("membership changes"),
            Need::Retries => Gap::new("it needs `retries = true` in the workload", DESCRIBE).about("retries"),
            Need::FiveNodes => {
                Gap::new("it needs five nodes", "use --node-count 5").about("cases that need five nodes")
            }
            Need::VisibleVictory => Gap::new(
                "so far, only a write has shown that a node has won an election",
                "let a new leader print its term, and match that line in [[node.agreement]]",
            ),
            Need::Leases => Gap::not_applicable("no node has served a read without asking its peers"),
            Need::Snapshots => Gap::new(
                "none was seen",
                "lower the threshold to 100 entries, and log \"installed snapshot\"",
            )
            .about("snapshots"),
            Need::SpareAcceptor => Gap::new("it needs more acceptors", "raise --node-count"),
            Need::UnpromisedRequests => {
                Gap::not_applicable("no proposer has asked for a vote without that acceptor's promise")
            }
            Need::SecondAttempts => Gap::new(
                "no proposer has tried a second ballot",
                "if they should, write a step file",
            ),
            Need::ClientProposals => Gap::not_applicable("it needs nodes that take proposals from clients"),
            Need::Reads => Gap::not_applicable("it needs reads"),
            Need::Datagrams => Gap::not_applicable("it needs UDP"),
            Need::LastingConnections => Gap::not_applicable("it needs lasting connections"),
            Need::QuorumReads | Need::AskingReaders => {
                Gap::not_applicable("it needs reads that ask the acceptors")
            }
        }
    }
}
