// Leadership transfer. The leader refuses updates, waits until its successor has the whole log, and then asks the
// successor to start an election without a pre-vote.
package main

import "log"

// A transfer is the latest attempt of this node. It has no effect outside its term.
type transfer struct {
	term, successor int
	ticksLeft       int
	isSent          bool
}

func (n *node) isTransferring() bool {
	return n.role == leader && n.transfer.term == n.term && n.transfer.ticksLeft > 0
}

// mayUseLease is false for the rest of the term, also after an aborted transfer: timeout-now may arrive at any time,
// and the successor's voters ignore their embargo.
func (n *node) mayUseLease() bool {
	if *bug == "lease-during-transfer" {
		return true
	}
	return n.transfer.term != n.term
}

// startTransfer responds at once. Success means only that the transfer has begun.
func (n *node) startTransfer(r request) {
	if n.findPeer(r.member.ID) == nil {
		n.respond(r, refused, "the successor must be another member")
		return
	}
	log.Printf("transferring the leadership of term %d to node %d", n.term, r.member.ID)
	n.transfer = transfer{term: n.term, successor: r.member.ID, ticksLeft: maxElectionTicks}
	n.respond(r, succeeded, "")
}

func (n *node) continueTransfer() {
	if n.isTransferring() && !n.transfer.isSent && n.findPeer(n.transfer.successor).match == n.log.lastIndex() {
		n.transfer.isSent = true
		n.send(n.transfer.successor, message{Type: timeoutNow, Term: n.term})
	}
}

func (n *node) tickTransfer() {
	if *bug == "endless-transfer" && n.transfer.isSent {
		return
	}
	if n.isTransferring() {
		n.transfer.ticksLeft--
	}
}

func (n *node) handleTimeoutNow() {
	if n.members.contains(n.id) {
		n.leader = 0
		n.startElection(transferVoteRequest)
	}
}
