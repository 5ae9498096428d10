// The replicated state machine.

package main

import "hash/crc32"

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

// digest does not depend on the order of the keys.
func (s store) digest() (sum uint32) {
	for key, value := range s {
		sum += crc32.ChecksumIEEE([]byte(key + "=" + value))
	}
	return sum
}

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
