// The library's messages as readable lines of JSON.

package main

import (
	"encoding/json"

	pb "go.etcd.io/etcd/raft/raftpb"
)

type wireMessage struct {
	Type     string        `json:"type"`
	Term     uint64        `json:"term,omitempty"`
	Reject   bool          `json:"reject,omitempty"`
	Index    uint64        `json:"index,omitempty"`
	LogTerm  uint64        `json:"logTerm,omitempty"`
	Commit   uint64        `json:"commit,omitempty"`
	Hint     uint64        `json:"hint,omitempty"`
	Context  string        `json:"context,omitempty"`
	Entries  []wireEntry   `json:"entries,omitempty"`
	Snapshot *wireSnapshot `json:"snapshot,omitempty"`
	From     uint64        `json:"from"`
	To       uint64        `json:"to"`
}

type wireEntry struct {
	Index uint64       `json:"index,omitempty"`
	Term  uint64       `json:"term,omitempty"`
	Kind  pb.EntryType `json:"kind,omitempty"`
	// A command is JSON. Other data is in Bytes.
	Command json.RawMessage `json:"command,omitempty"`
	Bytes   []byte          `json:"bytes,omitempty"`
}

type wireSnapshot struct {
	pb.SnapshotMetadata
	Data json.RawMessage `json:"data"`
}

func encode(value interface{}) []byte {
	encoded, err := json.Marshal(value)
	check(err)
	return encoded
}

func encodeMessage(m pb.Message) []byte {
	w := wireMessage{
		Type: m.Type.String(), Term: m.Term, Reject: m.Reject, Index: m.Index, LogTerm: m.LogTerm,
		Commit: m.Commit, Hint: m.RejectHint, Context: string(m.Context), From: m.From, To: m.To,
	}
	for _, e := range m.Entries {
		entry := wireEntry{Index: e.Index, Term: e.Term, Kind: e.Type}
		if e.Type == pb.EntryNormal && json.Valid(e.Data) {
			entry.Command = e.Data
		} else {
			entry.Bytes = e.Data
		}
		w.Entries = append(w.Entries, entry)
	}
	if m.Type == pb.MsgSnap {
		w.Snapshot = &wireSnapshot{m.Snapshot.Metadata, m.Snapshot.Data}
	}
	return append(encode(w), '\n')
}

func (w wireMessage) decode() pb.Message {
	m := pb.Message{
		Type: pb.MessageType(pb.MessageType_value[w.Type]), Term: w.Term, Reject: w.Reject, Index: w.Index,
		LogTerm: w.LogTerm, Commit: w.Commit, RejectHint: w.Hint, Context: []byte(w.Context), From: w.From, To: w.To,
	}
	for _, e := range w.Entries {
		m.Entries = append(m.Entries, pb.Entry{Index: e.Index, Term: e.Term, Type: e.Kind, Data: append(e.Bytes, e.Command...)})
	}
	if w.Snapshot != nil {
		m.Snapshot = pb.Snapshot{Metadata: w.Snapshot.SnapshotMetadata, Data: w.Snapshot.Data}
	}
	return m
}
