//go:build simulation || library

// The clock, the storage and the clients of a simulated node. This file replaces main.go, http.go and storage.go.
package main

import (
	"flag"
	"time"
)

const (
	tickMs       = 20
	tickInterval = tickMs * time.Millisecond
)

var (
	snapshotEvery = flag.Int("snapshot-every", 8, "as in the server")
	maxEntries    = flag.Int("max-entries", 4, "as in the server")
	readMode      = flag.String("reads", "index", "as in the server")
	printsState   = flag.Bool("print-state", false, "compare the states of the replicas")
)

var size, nowMs int

// The first digest of each index, and whether a node has had another.
var (
	digests      map[int]string
	hasDisagreed bool
)

// The last index that has been printed in the current event, or -1.
var printedIndex = -1

func printState(index int, digest string) {
	printedIndex = index
	if first, ok := digests[index]; !ok {
		digests[index] = digest
	} else if first != digest {
		hasDisagreed = true
	}
}

func resetMachines() {
	disks, digests, hasDisagreed, nowMs = map[string]*storage{}, map[int]string{}, false, 0
}

func uptime() time.Duration { return time.Duration(nowMs) * time.Millisecond }

func check(error) {}

// Storage. A kill loses nothing, because the event loop syncs before it releases any output.

type hardState struct{ Term, Vote int }

type storage struct {
	state hardState
	log   raftLog
}

var disks map[string]*storage

func cloneLog(l raftLog) raftLog {
	return raftLog{l.snapshot, append([]entry(nil), l.entries...)}
}

func openStorage(dir string) (*storage, hardState, raftLog) {
	if disks[dir] == nil {
		disks[dir] = &storage{}
	}
	return disks[dir], disks[dir].state, cloneLog(disks[dir].log)
}

func (s *storage) saveState(state hardState) { s.state = state }

func (s *storage) saveEntry(e entry) {
	if e.Index > s.log.snapshot.Index && e.Index <= s.log.lastIndex()+1 {
		s.log.put(e)
	}
}

func (s *storage) saveAll(state hardState, l raftLog) {
	s.state, s.log = state, raftLog{snapshot: l.snapshot}
	for _, e := range l.entries {
		s.saveEntry(e)
	}
}

// Clients

type outcome int

const (
	succeeded outcome = iota
	mismatch
	refused
	unknown
)

type result struct {
	outcome outcome
	value   string
}

type request struct {
	command
	client chan result // Only identifies the call.
	member member
}
