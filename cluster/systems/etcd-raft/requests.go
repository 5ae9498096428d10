// Requests that wait for the log.

package main

import (
	"errors"
	"fmt"
	"time"

	"go.etcd.io/etcd/raft"
)

const requestTimeout = 2 * time.Second

// After any other error, the request certainly has no effect.
var errTimeout = errors.New("timed out")

type request struct {
	id     string
	result chan string
	// The response to ReadIndex, or 0 before that response.
	readIndex uint64
	// Set unless the request is completed by its own log entry.
	poll func() (value string, isDone bool)
}

// await calls start under the lock, and waits for the result of the request.
func (n *node) await(start func(*request) error) (string, error) {
	r := &request{result: make(chan string, 1)}
	var err error
	n.run(func() {
		n.requestCount++
		r.id = fmt.Sprintf("%d.%d.%d", n.id, n.storage.starts, n.requestCount)
		n.requests[r.id] = r
		err = start(r)
	})
	defer n.run(func() { delete(n.requests, r.id) })
	if err != nil {
		return "", err
	}
	timer := time.NewTimer(requestTimeout)
	defer timer.Stop()
	select {
	case value := <-r.result:
		return value, nil
	case <-timer.C:
		return "", errTimeout
	}
}

func (n *node) execute(c command) (string, error) {
	return n.await(func(r *request) error {
		if !c.isRead() || *reads == "log" {
			c.ID = r.id
			return n.raft.Propose(encode(c))
		}
		r.poll = func() (string, bool) { return n.data.execute(c), r.readIndex > 0 && n.applied >= r.readIndex }
		n.raft.ReadIndex([]byte(r.id))
		return nil
	})
}

func (n *node) complete(id, value string) {
	if r := n.requests[id]; r != nil {
		r.result <- value
		delete(n.requests, id)
	}
}

func (n *node) completeRequests(readStates []raft.ReadState) {
	for _, state := range readStates {
		if r := n.requests[string(state.RequestCtx)]; r != nil {
			r.readIndex = state.Index
		}
	}
	for id, r := range n.requests {
		if r.poll == nil {
			continue
		}
		if value, isDone := r.poll(); isDone {
			n.complete(id, value)
		}
	}
}
