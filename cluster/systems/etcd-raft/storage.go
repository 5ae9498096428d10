// Durable state: a journal of all changes to the library's MemoryStorage. The journal is never shortened.

package main

import (
	"bytes"
	"encoding/json"
	"io"
	"os"
	"path/filepath"

	"go.etcd.io/etcd/raft"
	pb "go.etcd.io/etcd/raft/raftpb"
)

// A record is one line of the journal, so it survives a power failure entirely or not at all.
type record struct {
	Started   bool          `json:",omitempty"`
	Received  *pb.Snapshot  `json:",omitempty"`
	Entries   []pb.Entry    `json:",omitempty"`
	State     *pb.HardState `json:",omitempty"`
	Taken     *pb.Snapshot  `json:",omitempty"`
	CompactTo uint64        `json:",omitempty"`
}

type storage struct {
	*raft.MemoryStorage
	journal *os.File
	// The number of starts keeps request IDs unique across restarts.
	starts int
}

func openStorage(path string) *storage {
	journal, err := os.OpenFile(filepath.Join(path, "journal"), os.O_RDWR|os.O_CREATE|os.O_APPEND, 0o644)
	check(err)
	directory, err := os.Open(path)
	check(err)
	defer directory.Close()
	check(directory.Sync())
	s := &storage{MemoryStorage: raft.NewMemoryStorage(), journal: journal}
	check(journal.Truncate(s.replay()))
	s.save(record{Started: true})
	return s
}

// replay returns the length of the journal without a partly written record.
func (s *storage) replay() (length int64) {
	content, err := io.ReadAll(s.journal)
	check(err)
	for {
		line, _, isComplete := bytes.Cut(content[length:], []byte("\n"))
		var r record
		if !isComplete || json.Unmarshal(line, &r) != nil {
			return length
		}
		s.load(r)
		length += int64(len(line)) + 1
	}
}

func (s *storage) load(r record) {
	if r.Started {
		s.starts++
	}
	if r.Received != nil {
		check(s.ApplySnapshot(*r.Received))
	}
	check(s.Append(r.Entries))
	if r.State != nil {
		check(s.SetHardState(*r.State))
	}
	if r.Taken != nil {
		_, err := s.CreateSnapshot(r.Taken.Metadata.Index, &r.Taken.Metadata.ConfState, r.Taken.Data)
		check(err)
	}
	if err := s.Compact(r.CompactTo); err != raft.ErrCompacted {
		check(err)
	}
}

func (s *storage) save(r record) {
	check(json.NewEncoder(s.journal).Encode(r))
	check(s.journal.Sync())
	s.load(r)
}

func (s *storage) saveReady(ready raft.Ready) {
	r := record{Entries: ready.Entries}
	if !raft.IsEmptySnap(ready.Snapshot) {
		r.Received = &ready.Snapshot
	}
	if !raft.IsEmptyHardState(ready.HardState) {
		r.State = &ready.HardState
	}
	if r.Received != nil || r.State != nil || len(r.Entries) > 0 {
		s.save(r)
	}
}

func (s *storage) latestSnapshot() pb.Snapshot {
	snapshot, err := s.Snapshot()
	check(err)
	return snapshot
}

func (s *storage) isEmpty() bool {
	return raft.IsEmptySnap(s.latestSnapshot())
}
