// Membership changes, one server at a time. A node uses the latest membership in its log, committed or not. It votes
// for and follows any node, because its log may be out of date.
package main

import "log"

type membership struct {
	initialMembers  members // Nil on a node that has joined later.
	appliedMembers  members // Nil before the first change.
	members         members // The membership in force.
	isChangePending bool
}

// startChange also appends an unchanged membership, so that a repeated request succeeds only after a commit.
func (n *node) startChange(r request, next members) {
	isPending := n.isChangePending
	if *bug == "overlapping-changes" {
		isPending = false
	}
	switch {
	// Until the empty entry is committed, an earlier leader's change that this log lacks can still be committed.
	case isPending || n.commit < n.termStart:
		n.respond(r, refused, "another membership change may be pending")
	case len(next) == 0:
		n.respond(r, refused, "cannot remove the last member")
	default:
		log.Printf("proposing the members %v", next)
		r.command = command{Members: next}
		n.startWrite(r)
	}
}

func (n *node) applyMembers(c command) {
	if c.Members != nil {
		n.appliedMembers = c.Members
	}
}

func (n *node) latestMembers() (latest members, isPending bool) {
	for i := len(n.log.entries) - 1; i >= 0 && n.log.entries[i].Index > n.applied; i-- {
		if latest = n.log.entries[i].Members; latest != nil {
			return latest, true
		}
	}
	return n.committedMembers(), false
}

func (n *node) committedMembers() members {
	if n.appliedMembers != nil {
		return n.appliedMembers
	}
	return n.initialMembers
}

// listedMembers hides a change that may still be undone. The addition of a second member cannot be undone, and its
// commit needs the operator to start that member.
func (n *node) listedMembers() members {
	if len(n.committedMembers()) == 1 {
		return n.members
	}
	return n.committedMembers()
}

// updateMembers derives the peers and the quorum from the log, so it also undoes a change that was truncated.
func (n *node) updateMembers() {
	previous := n.members
	n.members, n.isChangePending = n.latestMembers()
	if n.members.equals(previous) {
		return
	}
	var peers []*peer
	for _, m := range n.members.without(n.id) {
		p := n.findPeer(m.ID)
		if p == nil {
			p = &peer{id: m.ID, next: n.log.lastIndex() + 1}
		}
		peers = append(peers, p)
	}
	n.peers, n.quorum = peers, len(n.members)/2+1
}

func (n *node) findPeer(id int) *peer {
	for _, p := range n.peers {
		if p.id == id {
			return p
		}
	}
	return nil
}

// mayLead is true until the node's removal is committed, because its log may be the only one that can win an election.
func (n *node) mayLead() bool {
	return n.isChangePending || n.members.contains(n.id)
}

func (n *node) campaign() {
	if n.mayLead() {
		n.startPreVote()
	}
}

func (n *node) stepDownIfRemoved() {
	if n.role == leader && !n.mayLead() && *bug != "removed-leader-stays" {
		log.Printf("removed; stepping down in term %d", n.term)
		n.broadcast(*maxEntries)
		n.becomeFollower(n.term, 0)
	}
}

// learnTermFromNonMember ends the term of a leader that has missed additions. Such a leader sends nothing to the new
// members, so it would never get their term in a response, and would refuse their pre-votes forever.
func (n *node) learnTermFromNonMember(preVote message) {
	if term := preVote.Term - 1; term > n.term && !n.members.contains(preVote.From) {
		n.becomeFollower(term, 0)
	}
}
