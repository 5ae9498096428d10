// The replicated state machine.

package main

// A command is a read or a write. Values are JSON texts.
type command struct {
	ID    string `json:"id"`
	Key   string `json:"key"`
	Value string `json:"value,omitempty"`
}

func (c command) isRead() bool {
	return c.Value == ""
}

type store map[string]string

// execute returns the value that the key has after the command.
func (s store) execute(c command) string {
	if !c.isRead() {
		s[c.Key] = c.Value
	}
	if value, ok := s[c.Key]; ok {
		return value
	}
	return "null"
}
