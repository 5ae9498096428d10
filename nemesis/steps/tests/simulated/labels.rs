//! The phases that a story gives to binary messages.

use steps::{MessagePhase, Search, Stepper};

use crate::cluster::Cluster;
use crate::style::STYLES;
use crate::wire::Kind;

#[test]
fn binary_messages_are_labelled_with_their_true_phase() {
    let (mut right, mut wrong) = (0, Vec::new());
    for style in STYLES {
        let mut cluster = Cluster::new(style, None, 1);
        let mut search = Search::new(cluster.search_options(false), 1);
        for _ in 0..20 {
            search.run_round(&mut cluster).unwrap();
            let mut trace = cluster.trace().clone();
            if trace.messages.iter().all(|it| it.hex.is_none()) {
                break;
            }
            search.label_phases(&mut trace);
            for (index, phase) in trace.phases {
                match (phase, cluster.packets[index].kind) {
                    (MessagePhase::Prepare, Kind::Prepare)
                    | (MessagePhase::PrepareReply, Kind::Promise | Kind::Refuse)
                    | (MessagePhase::Accept, Kind::Accept)
                    | (MessagePhase::AcceptReply, Kind::Accepted | Kind::Refuse) => right += 1,
                    other => wrong.push((style.name, other)),
                }
            }
        }
    }
    assert!(
        right > 1000 && wrong.is_empty(),
        "{right} are right, but not {wrong:?}"
    );
}
