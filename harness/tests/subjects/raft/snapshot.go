// The content of snapshots, and snapshots on request. raft.go takes the periodic snapshots, and replicates snapshots.
package main

import "log"

func (n *node) newSnapshot() snapshot {
	s := snapshot{n.applied, n.log.termAt(n.applied), n.data.clone(), n.sessions.clone(), n.appliedMembers}
	if *bug == "snapshot-without-sessions" {
		s.Sessions = nil
	}
	if *bug == "snapshot-without-members" {
		s.Members = nil
	}
	return s
}

func (n *node) restoreSessionsAndMembers() {
	n.sessions = n.log.snapshot.Sessions.clone()
	n.appliedMembers = n.log.snapshot.Members
	n.updateMembers()
}

func (n *node) takeSnapshot() {
	if n.applied > n.log.snapshot.Index {
		log.Printf("taking snapshot %d on request", n.applied)
		n.compact(n.newSnapshot())
		n.storage.saveAll(n.hardState(), n.log)
	}
}
