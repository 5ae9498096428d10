// The replicated state machine.

package main

import (
	"encoding/json"
	"io"
	"sync"

	"github.com/hashicorp/raft"
)

// A command is a read, a write or a cas. Values are JSON texts.
type command struct {
	Op    string `json:"op"`
	Key   string `json:"key"`
	Old   string `json:"old,omitempty"`
	Value string `json:"value,omitempty"`
}

// store implements raft.FSM.
type store struct {
	mu   sync.Mutex
	data map[string]string
}

func (s *store) get(key string) string {
	s.mu.Lock()
	defer s.mu.Unlock()
	if value, ok := s.data[key]; ok {
		return value
	}
	return "null"
}

// Apply returns the value that the key had before the command.
func (s *store) Apply(entry *raft.Log) interface{} {
	var c command
	check(json.Unmarshal(entry.Data, &c))
	previous := s.get(c.Key)
	if c.Op == "write" || c.Op == "cas" && previous == c.Old {
		s.mu.Lock()
		defer s.mu.Unlock()
		s.data[c.Key] = c.Value
	}
	return previous
}

func (s *store) Snapshot() (raft.FSMSnapshot, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	encoded, err := json.Marshal(s.data)
	return snapshot(encoded), err
}

func (s *store) Restore(source io.ReadCloser) error {
	defer source.Close()
	data := map[string]string{}
	if err := json.NewDecoder(source).Decode(&data); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.data = data
	return nil
}

type snapshot []byte

func (s snapshot) Persist(sink raft.SnapshotSink) error {
	if _, err := sink.Write(s); err != nil {
		sink.Cancel()
		return err
	}
	return sink.Close()
}

func (snapshot) Release() {}
