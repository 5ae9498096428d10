// The Raft protocol. Only the event loop calls these methods. They queue messages and responses, which the loop
// releases after it has synced the storage.
package main

import (
	"log"
	"math/rand"
	"time"
)

const (
	heartbeatTicks   = 2
	minElectionTicks = 10
	maxElectionTicks = 20

	// With leases, a node does not vote for this long after it has heard from a leader.
	voteEmbargo = minElectionTicks * tickInterval
	// The difference from the embargo allows for clock drift.
	leaseDuration = voteEmbargo * 9 / 10
)

type role int

const (
	follower role = iota
	preCandidate
	candidate
	leader
)

// A peer is the leader's knowledge of another node.
type peer struct {
	id          int
	next, match int
	round       int           // The latest read confirmation that the peer has acknowledged.
	leaseEnd    time.Duration // The peer votes for no node before this time.
}

type pendingWrite struct {
	request
	term int
}

// A pendingRead waits until a majority has acknowledged its round, and the leader has applied its index.
type pendingRead struct {
	request
	index, round int
}

type response struct {
	client chan result
	result result
}

type node struct {
	id, quorum int
	peers      []*peer
	storage    *storage
	membership

	term, vote int
	log        raftLog

	role             role
	leader           int // 0 if unknown.
	elapsed, timeout int // In ticks.
	votes            map[int]bool
	embargoEnd       time.Duration

	commit, applied int
	data            registers
	sessions        sessions

	termStart int // The index of the leader's empty entry.
	round     int
	writes    map[int]pendingWrite // By log index.
	reads     []pendingRead
	transfer  transfer

	// For planted bugs: the log that the last installed snapshot has replaced, and the number of such snapshots.
	oldLog   raftLog
	installs int

	messages  []message
	responses []response
}

func newNode(id int, initial members, dir string) *node {
	n := &node{id: id, membership: membership{initialMembers: initial}, writes: map[int]pendingWrite{}}
	var state hardState
	n.storage, state, n.log = openStorage(dir)
	n.term = state.Term
	n.vote = state.Vote
	n.commit = n.log.snapshot.Index
	n.applied = n.log.snapshot.Index
	n.data = n.log.snapshot.Data.clone()
	n.restoreSessionsAndMembers()
	// The previous process may have granted a lease just before it ended.
	n.embargoEnd = n.now() + voteEmbargo
	if *bug == "lease-forgotten" {
		n.embargoEnd = 0
	}
	n.resetTimer()
	log.Printf("started in term %d with snapshot %d and last index %d", n.term, n.commit, n.log.lastIndex())
	return n
}

// now reads the monotonic clock.
func (n *node) now() time.Duration {
	return uptime()
}

func (n *node) hardState() hardState {
	return hardState{n.term, n.vote}
}

func (n *node) send(to int, m message) {
	m.From, m.To = n.id, to
	n.messages = append(n.messages, m)
}

func (n *node) respond(r request, o outcome, value string) {
	n.responses = append(n.responses, response{r.client, result{o, value}})
}

// countNodes counts the peers that satisfy a condition, and this node if it is a member.
func (n *node) countNodes(condition func(*peer) bool) int {
	count := len(n.members) - len(n.peers)
	for _, p := range n.peers {
		if condition(p) {
			count++
		}
	}
	return count
}

func (n *node) resetTimer() {
	n.elapsed = 0
	n.timeout = minElectionTicks + rand.Intn(maxElectionTicks-minElectionTicks+1)
}

// Events

func (n *node) tick() {
	n.elapsed++
	n.tickTransfer()
	if n.role == leader {
		if n.elapsed >= heartbeatTicks {
			n.elapsed = 0
			n.broadcast(*maxEntries)
		}
	} else if n.elapsed >= n.timeout && !n.isUnderEmbargo() {
		n.campaign()
	}
}

func (n *node) receive(m message) {
	if m.Type == voteRequest && n.isUnderEmbargo() {
		return
	}
	isProposedTerm := m.Type == preVoteRequest || m.Type == preVoteResponse && m.OK
	if m.Term > n.term && !isProposedTerm {
		n.becomeFollower(m.Term, 0)
	}
	if *bug == "stale-vote" && m.Type == voteResponse {
		m.Term = n.term
	}
	if *bug == "stale-append-response" && m.Type == appendResponse {
		m.Term = n.term
	}
	if *bug == "accept-old-leader" && m.Type == appendRequest {
		m.Term = n.term
	}
	if *bug == "count-pre-votes" && m.Type == preVoteResponse && n.role == candidate && m.Term == n.term {
		m.Type = voteResponse
	}
	if m.Term < n.term {
		switch m.Type {
		case preVoteRequest, voteRequest, transferVoteRequest, appendRequest, snapshotRequest:
			n.send(m.From, message{Type: staleResponse, Term: n.term})
		}
		return
	}
	switch m.Type {
	case preVoteRequest:
		n.learnTermFromNonMember(m)
		n.handlePreVote(m)
	case preVoteResponse:
		if n.role == preCandidate && m.OK && m.Term == n.term+1 {
			n.countVote(m.From)
		}
	case timeoutNow:
		n.handleTimeoutNow()
	case voteRequest, transferVoteRequest:
		n.handleVote(m)
	case voteResponse:
		if n.role == candidate && m.OK {
			n.countVote(m.From)
		}
	case appendRequest:
		n.followLeader(m)
		n.handleAppend(m)
	case snapshotRequest:
		n.followLeader(m)
		n.handleSnapshot(m)
	case appendResponse:
		for _, p := range n.peers {
			if n.role == leader && p.id == m.From {
				n.handleAppendResponse(p, m)
			}
		}
	}
}

func (n *node) submit(r request) {
	if *bug == "follower-reads" && r.Op == "read" && n.role == follower && n.leader != 0 {
		n.respond(r, succeeded, n.data.get(r.Key))
		return
	}
	switch {
	case n.role != leader:
		n.respond(r, refused, "")
	case r.Op == "read":
		n.startRead(r)
	default:
		n.startUpdate(r)
	}
}

// finishEvent follows each tick, message and request.
func (n *node) finishEvent() {
	n.apply()
	n.updateMembers()
	n.serveReads()
	n.continueTransfer()
	n.stepDownIfRemoved()
}

// Elections

func (n *node) becomeFollower(term, leaderID int) {
	if term > n.term {
		n.term = term
		n.vote = 0
		n.storage.saveState(n.hardState())
	}
	if *bug == "append-clears-vote" {
		n.vote = 0
	}
	if *bug == "fail-on-step-down" {
		for index, w := range n.writes {
			n.respond(w.request, refused, "")
			delete(n.writes, index)
		}
	}
	n.role = follower
	n.leader = leaderID
	// Pending writes stay, because another leader may commit their entries.
	for _, r := range n.reads {
		n.respond(r.request, refused, "")
	}
	n.reads = nil
}

func (n *node) followLeader(m message) {
	n.becomeFollower(m.Term, m.From)
	n.resetTimer()
	n.embargoEnd = n.now() + voteEmbargo
}

// isUnderEmbargo says whether a vote, also for this node itself, could break a lease.
func (n *node) isUnderEmbargo() bool {
	return *readMode == "lease" && (n.role == leader || n.now() < n.embargoEnd)
}

func (n *node) lastTerm() int {
	if *bug == "snapshot-without-term" && len(n.log.entries) == 0 {
		return 0
	}
	return n.log.termAt(n.log.lastIndex())
}

func (n *node) startPreVote() {
	n.role = preCandidate
	n.leader = 0
	n.requestVotes(preVoteRequest, n.term+1)
}

func (n *node) startElection(kind string) {
	n.role = candidate
	n.term++
	n.vote = n.id
	n.storage.saveState(n.hardState())
	log.Printf("candidate in term %d", n.term)
	n.requestVotes(kind, n.term)
}

func (n *node) requestVotes(kind string, term int) {
	n.resetTimer()
	n.votes = map[int]bool{}
	for _, p := range n.peers {
		n.send(p.id, message{Type: kind, Term: term, Index: n.log.lastIndex(), LogTerm: n.lastTerm()})
	}
	n.countVote(n.id)
}

func (n *node) countVote(from int) {
	n.votes[from] = true
	if n.members.count(n.votes) < n.quorum {
		return
	}
	if n.role == preCandidate {
		n.startElection(voteRequest)
	} else {
		n.becomeLeader()
	}
}

// isUpToDate compares the log of a candidate with this node's log.
func (n *node) isUpToDate(m message) bool {
	if *bug == "no-log-check" {
		return true
	}
	if *bug == "longest-log" {
		return m.Index >= n.log.lastIndex()
	}
	if *bug == "last-term-only" {
		return m.LogTerm >= n.lastTerm()
	}
	if m.LogTerm != n.lastTerm() {
		return m.LogTerm > n.lastTerm()
	}
	return m.Index >= n.log.lastIndex()
}

func (n *node) handlePreVote(m message) {
	hasLeader := n.role == leader || n.leader != 0 && n.elapsed < minElectionTicks
	if m.Term > n.term && !hasLeader && !n.isUnderEmbargo() && n.isUpToDate(m) {
		n.send(m.From, message{Type: preVoteResponse, Term: m.Term, OK: true})
	} else {
		n.send(m.From, message{Type: preVoteResponse, Term: n.term})
	}
}

func (n *node) handleVote(m message) {
	canVote := n.vote == 0 || n.vote == m.From
	if *bug == "vote-twice" && n.role == follower {
		canVote = true
	}
	if canVote && n.isUpToDate(m) {
		n.vote = m.From
		n.storage.saveState(n.hardState())
		n.resetTimer()
		log.Printf("voted for node %d in term %d", m.From, n.term)
		n.send(m.From, message{Type: voteResponse, Term: n.term, OK: true})
	} else {
		n.send(m.From, message{Type: voteResponse, Term: n.term})
	}
}

func (n *node) becomeLeader() {
	log.Printf("leader in term %d with last index %d", n.term, n.log.lastIndex())
	n.role = leader
	n.leader = n.id
	n.elapsed = 0
	for _, p := range n.peers {
		p.next = n.log.lastIndex() + 1
		p.round = 0
		p.leaseEnd = 0
		if *bug == "stale-match" {
			continue
		}
		p.match = 0
	}
	if *bug == "figure-8" {
		n.termStart = n.log.lastIndex()
		n.broadcast(*maxEntries)
		return
	}
	n.termStart = n.log.lastIndex() + 1
	n.propose(command{})
}

// Replication: the leader

func (n *node) propose(c command) {
	e := entry{n.log.lastIndex() + 1, n.term, c}
	n.log.put(e)
	n.updateMembers()
	n.broadcast(*maxEntries)
	n.advanceCommit()
	if *bug == "leader-log-not-stored" {
		return
	}
	n.storage.saveEntry(e)
}

func (n *node) broadcast(limit int) {
	for _, p := range n.peers {
		n.replicate(p, limit)
	}
}

// replicate sends up to limit unacknowledged entries, or the snapshot if it has replaced them.
func (n *node) replicate(p *peer, limit int) {
	m := message{Type: appendRequest, Term: n.term, Round: n.round}
	if *readMode == "lease" {
		m.LeaseEnd = n.now() + leaseDuration
	}
	if *bug == "stale-prefix" && p.next > n.oldLog.snapshot.Index && p.next <= n.oldLog.lastIndex() {
		m.Index, m.LogTerm, m.Commit = p.next-1, n.oldLog.termAt(p.next-1), n.commit
		m.Entries = n.oldLog.after(m.Index, limit)
		n.send(p.id, m)
		return
	}
	if p.next <= n.log.snapshot.Index {
		latest := n.log.snapshot
		if *bug == "relayed-snapshot" && n.oldLog.snapshot.Data != nil {
			latest.Data = n.oldLog.snapshot.Data
		}
		m.Type, m.Snapshot = snapshotRequest, &latest
	} else {
		m.Index = p.next - 1
		m.LogTerm = n.log.termAt(m.Index)
		m.Entries = n.log.after(m.Index, limit)
		m.Commit = n.commit
	}
	n.send(p.id, m)
}

func (n *node) handleAppendResponse(p *peer, m message) {
	if *bug == "stale-confirmation" {
		m.Round = n.round
	}
	if *bug == "lease-from-response" {
		m.LeaseEnd = n.now() + leaseDuration
	}
	if *bug == "match-whole-log" && m.OK {
		m.Index = n.log.lastIndex()
	}
	// A rejection also shows that the peer was still in this term.
	p.round = max(p.round, m.Round)
	if m.LeaseEnd > p.leaseEnd {
		p.leaseEnd = m.LeaseEnd
	}
	if m.OK {
		p.match = max(p.match, m.Index)
		n.advanceCommit()
		if m.Index >= p.next {
			p.next = min(m.Index, n.log.lastIndex()) + 1
			if p.next <= n.log.lastIndex() {
				n.replicate(p, *maxEntries)
			}
		}
	} else if m.Index == p.next-1 {
		p.next = m.Hint + 1
		// A peer that rejects entries which it has acknowledged waits for the next heartbeat.
		if p.next > p.match {
			n.replicate(p, *maxEntries)
		}
	}
}

func (n *node) advanceCommit() {
	needed := n.quorum
	if *bug == "minority-commit" {
		needed = (len(n.peers) + 1) / 2
	}
	for index := n.log.lastIndex(); index > n.commit; index-- {
		copies := n.countNodes(func(p *peer) bool { return p.match >= index })
		isOwn := n.log.termAt(index) == n.term
		if *bug == "figure-8" || *bug == "commit-old-term" {
			isOwn = true
		}
		if copies >= needed && isOwn {
			n.commit = index
		}
	}
}

// Replication: the follower

func (n *node) respondToLeader(m message, ok bool, index, hint int) {
	n.send(m.From, message{
		Type: appendResponse, Term: n.term, OK: ok, Index: index, Hint: hint, Round: m.Round, LeaseEnd: m.LeaseEnd,
	})
}

func (n *node) handleAppend(m message) {
	if m.Index > n.log.lastIndex() {
		n.respondToLeader(m, false, m.Index, n.log.lastIndex())
		return
	}
	if *bug == "no-previous-term" {
		m.LogTerm = n.log.termAt(m.Index)
	}
	// The entries in the snapshot are committed, so they match the log of every later leader.
	if m.Index > n.log.snapshot.Index && n.log.termAt(m.Index) != m.LogTerm {
		n.respondToLeader(m, false, m.Index, n.skipTerm(m.Index))
		return
	}
	if *bug == "always-truncate" {
		n.log.truncateAfter(max(m.Index, n.log.snapshot.Index))
	}
	for _, e := range m.Entries {
		if *bug == "keep-conflicts" && e.Index <= n.log.lastIndex() {
			continue
		}
		if e.Index > n.log.snapshot.Index && n.log.termAt(e.Index) != e.Term {
			n.log.put(e)
			n.storage.saveEntry(e)
		}
	}
	matched := m.Index + len(m.Entries)
	commit := min(m.Commit, matched)
	if *bug == "commit-past-append" {
		commit = min(m.Commit, n.log.lastIndex())
	}
	if commit > n.commit {
		n.commit = commit
	}
	n.respondToLeader(m, true, matched, 0)
}

// skipTerm returns the index before the uncommitted entries that have the term of a conflicting entry.
func (n *node) skipTerm(conflict int) int {
	index := conflict - 1
	for index > n.commit && n.log.termAt(index) == n.log.termAt(conflict) {
		index--
	}
	return index
}

// Snapshots

func (n *node) handleSnapshot(m message) {
	s := *m.Snapshot
	n.respondToLeader(m, true, s.Index, 0)
	if s.Index <= n.commit {
		return
	}
	log.Printf("installing snapshot %d", s.Index)
	if *bug == "snapshot-clears-log" {
		n.log.entries = nil
	}
	if *bug == "large-snapshot" {
		s.Data = firstChunk(s.Data)
	}
	if *bug == "install-keeps-pending-members" && n.isChangePending {
		s.Members = n.members
	}
	old := n.log
	old.truncateAfter(min(old.lastIndex(), s.Index))
	old.snapshot.Data = old.snapshot.Data.clone()
	n.compact(s)
	n.oldLog = old
	n.installs++
	n.commit = s.Index
	n.applied = s.Index
	data := s.Data.clone()
	if *bug == "snapshot-not-applied" || *bug == "second-snapshot" && n.installs > 1 {
		data = n.data
	}
	n.data = data
	n.restoreSessionsAndMembers()
	for index, w := range n.writes {
		if index <= s.Index {
			n.respond(w.request, unknown, "")
			delete(n.writes, index)
		}
	}
	if *bug == "snapshot-not-stored" {
		return
	}
	n.storage.saveAll(n.hardState(), n.log)
}

// compact replaces the start of the log. The later entries stay if the log agrees with the snapshot.
func (n *node) compact(s snapshot) {
	var rest []entry
	if n.log.termAt(s.Index) == s.Term {
		rest = n.log.after(s.Index, len(n.log.entries))
	}
	n.log, n.oldLog = raftLog{s, rest}, raftLog{}
}

// Clients

func (n *node) startWrite(r request) {
	index := n.log.lastIndex() + 1
	// This node has lost the earlier entry at this index, but another node may still commit it.
	if earlier, ok := n.writes[index]; ok {
		n.respond(earlier.request, unknown, "")
	}
	n.writes[index] = pendingWrite{r, n.term}
	n.propose(r.command)
}

func (n *node) apply() {
	for n.applied < min(n.commit, n.log.lastIndex()) {
		n.applied++
		e := n.log.at(n.applied)
		n.applyMembers(e.command)
		outcome := n.sessions.executeOnce(e.command, n.data)
		if w, ok := n.writes[e.Index]; ok {
			if *bug == "index-without-term" {
				w.term = e.Term
			}
			if w.term != e.Term {
				outcome = refused
			}
			n.respond(w.request, outcome, "")
			delete(n.writes, e.Index)
		}
		if *snapshotEvery > 0 && n.applied-n.log.snapshot.Index >= *snapshotEvery {
			n.compact(n.newSnapshot())
			n.storage.saveAll(n.hardState(), n.log)
		}
	}
}

func (n *node) hasLease() bool {
	now := n.now()
	grants := n.countNodes(func(p *peer) bool { return now < p.leaseEnd })
	return *readMode == "lease" && n.mayUseLease() && grants >= n.quorum
}

func (n *node) startRead(r request) {
	if *bug == "local-reads" {
		n.respond(r, succeeded, n.data.get(r.Key))
		return
	}
	read := pendingRead{request: r, index: n.commit}
	// Until its empty entry is committed, a new leader does not know which entries are committed.
	if read.index < n.termStart {
		read.index = n.termStart
	}
	if *bug == "early-reads" {
		read.index = n.commit
	}
	isConfirmed := n.hasLease()
	if *bug == "unconfirmed-reads" {
		isConfirmed = true
	}
	if !isConfirmed {
		n.round++
		read.round = n.round
		n.broadcast(0)
	}
	n.reads = append(n.reads, read)
}

func (n *node) serveReads() {
	var waiting []pendingRead
	for _, r := range n.reads {
		confirmations := n.countNodes(func(p *peer) bool { return p.round >= r.round })
		if confirmations >= n.quorum && n.applied >= r.index {
			n.respond(r.request, succeeded, n.data.get(r.Key))
		} else {
			waiting = append(waiting, r)
		}
	}
	n.reads = waiting
}
