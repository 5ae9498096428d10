// Drives the library's RawNode: saves its state, sends its messages and applies committed entries, in this order.

package main

import (
	"encoding/json"
	"fmt"
	"log"
	"runtime/debug"
	"sync"
	"time"

	"go.etcd.io/etcd/raft"
	pb "go.etcd.io/etcd/raft/raftpb"
)

type node struct {
	mu        sync.Mutex
	id        uint64
	raft      *raft.RawNode
	storage   *storage
	transport *transport

	applied uint64
	members pb.ConfState
	data    store

	requestCount int
	requests     map[string]*request
}

func newNode(id uint64, storage *storage) *node {
	n := &node{id: id, storage: storage, data: store{}, requests: map[string]*request{}}
	n.restore(storage.latestSnapshot())
	n.raft = newRawNode(id, storage, n.applied)
	return n
}

// run executes an action under the lock, and then all the work that the library has.
func (n *node) run(action func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	defer exitOnPanic()
	action()
	for n.raft.HasReady() {
		n.handle(n.raft.Ready())
	}
	if n.applied >= n.storage.latestSnapshot().Metadata.Index+*snapshotEntries {
		n.takeSnapshot()
	}
	if *stepDown && !n.isMember(n.id) && n.isLeader() {
		// The library has no call for stepping down.
		n.raft = newRawNode(n.id, n.storage, n.applied)
	}
}

// exitOnPanic keeps net/http from recovering from a failed assertion of the library.
func exitOnPanic() {
	if cause := recover(); cause != nil {
		log.Fatalf("%spanic: %v", debug.Stack(), cause)
	}
}

func (n *node) handle(ready raft.Ready) {
	n.storage.saveReady(ready)
	n.restore(ready.Snapshot)
	if ready.SoftState != nil && n.isLeader() {
		fmt.Println("leader in term", n.raft.Status().Term)
	}
	for _, message := range ready.Messages {
		n.transport.send(message)
	}
	for _, entry := range ready.CommittedEntries {
		n.apply(entry)
	}
	n.raft.Advance(ready)
	n.completeRequests(ready.ReadStates)
}

func (n *node) apply(entry pb.Entry) {
	n.applied = entry.Index
	if entry.Type != pb.EntryNormal {
		n.applyChange(entry)
	} else if len(entry.Data) > 0 {
		var c command
		check(json.Unmarshal(entry.Data, &c))
		n.complete(c.ID, n.data.execute(c))
	}
	n.printState(entry.Term)
}

// printState prints the line that the descriptor compares between the nodes.
func (n *node) printState(term uint64) {
	fmt.Printf("state %d term=%d %08x %v\n", n.applied, term, n.data.digest(), n.memberIDs())
}

func (n *node) restore(snapshot pb.Snapshot) {
	if !raft.IsEmptySnap(snapshot) {
		n.applied, n.members, n.data = snapshot.Metadata.Index, snapshot.Metadata.ConfState, store{}
		check(json.Unmarshal(snapshot.Data, &n.data))
		n.printState(snapshot.Metadata.Term)
	}
}

func (n *node) takeSnapshot() {
	r := n.snapshotRecord()
	if n.applied > *trailingEntries {
		r.CompactTo = n.applied - *trailingEntries
	}
	n.storage.save(r)
}

// snapshotRecord returns an empty record if the latest snapshot is up to date.
func (n *node) snapshotRecord() record {
	if n.applied == n.storage.latestSnapshot().Metadata.Index {
		return record{}
	}
	metadata := pb.SnapshotMetadata{Index: n.applied, ConfState: n.members}
	return record{Taken: &pb.Snapshot{Data: encode(n.data), Metadata: metadata}}
}

func (n *node) isLeader() bool {
	return n.raft.Status().RaftState == raft.StateLeader
}

func (n *node) tick() {
	for range time.Tick(tickInterval) {
		n.run(func() { n.raft.Tick() })
	}
}

func (n *node) receive(message pb.Message) {
	// A message for a former member can still arrive at this address.
	if message.To == n.id {
		// An error means that the library has dropped the message.
		n.run(func() { _ = n.raft.Step(message) })
	}
}

func (n *node) reportDelivery(message pb.Message, isSent bool) {
	switch {
	case message.Type == pb.MsgSnap && isSent:
		n.run(func() { n.raft.ReportSnapshot(message.To, raft.SnapshotFinish) })
	case message.Type == pb.MsgSnap:
		n.run(func() { n.raft.ReportSnapshot(message.To, raft.SnapshotFailure) })
	case !isSent:
		n.run(func() { n.raft.ReportUnreachable(message.To) })
	}
}
