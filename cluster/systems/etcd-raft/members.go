// Member IDs and changes of the membership.

package main

import (
	"sort"

	pb "go.etcd.io/etcd/raft/raftpb"
)

// The library forbids the reuse of an ID, so node 2 is member 2 at first, and member 102 after it has rejoined.
const idsPerJoin = 100

func memberID(number, joins uint64) uint64 {
	return joins*idsPerJoin + number
}

// initialRecord has the snapshot from which all initial members start.
func initialRecord(addresses map[uint64]string) record {
	var ids []uint64
	for number := range addresses {
		ids = append(ids, memberID(number, 0))
	}
	sort.Slice(ids, func(a, b int) bool { return ids[a] < ids[b] })
	metadata := pb.SnapshotMetadata{Index: 1, Term: 1, ConfState: pb.ConfState{Voters: ids}}
	return record{
		Received: &pb.Snapshot{Data: encode(store{}), Metadata: metadata},
		State:    &pb.HardState{Term: 1, Commit: 1},
	}
}

func contains(ids []uint64, id uint64) bool {
	for _, other := range ids {
		if other == id {
			return true
		}
	}
	return false
}

// memberIDs includes both halves of a joint configuration.
func (n *node) memberIDs() []uint64 {
	ids := append([]uint64{}, n.members.Voters...)
	for _, id := range n.members.VotersOutgoing {
		if !contains(ids, id) {
			ids = append(ids, id)
		}
	}
	return ids
}

func (n *node) isMember(id uint64) bool {
	return contains(n.memberIDs(), id)
}

// changeMembers times out if the library ignores the change because another one is pending.
func (n *node) changeMembers(kind pb.ConfChangeType, id uint64) (string, error) {
	change := pb.ConfChangeV2{Changes: []pb.ConfChangeSingle{{Type: kind, NodeID: id}}}
	if *joint {
		change.Transition = pb.ConfChangeTransitionJointImplicit
	}
	return n.await(func(r *request) error {
		change.Context = []byte(r.id)
		return n.raft.ProposeConfChange(change)
	})
}

func (n *node) applyChange(entry pb.Entry) {
	var change pb.ConfChangeV2
	check(change.Unmarshal(entry.Data))
	if n.removesLastVoter(change) {
		return
	}
	n.members = *n.raft.ApplyConfChange(change)
	// A new member accepts only a snapshot that lists it.
	n.storage.save(n.snapshotRecord())
	if r := n.requests[string(change.Context)]; r != nil {
		r.poll = func() (string, bool) { return "null", len(n.members.VotersOutgoing) == 0 }
	}
}

func (n *node) removesLastVoter(change pb.ConfChangeV2) bool {
	return len(change.Changes) == 1 && change.Changes[0].Type == pb.ConfChangeRemoveNode &&
		len(n.members.Voters) == 1 && n.members.Voters[0] == change.Changes[0].NodeID
}
