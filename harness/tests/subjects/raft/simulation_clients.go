//go:build simulation

// Simulated clients that repeat their updates at any node.
package main

import (
	"math/rand"
	"strconv"
)

// A client writes to the shared keys, and counts with cas in a private key. So it knows the result of each cas.
type client struct {
	open     *call
	requests int
	counter  int
	expected outcome
	nextMs   int
}

func (t *trial) runClients() {
	number, id := rand.Intn(len(t.clients)), 1+rand.Intn(size)
	c := &t.clients[number]
	if nowMs < c.nextMs || !t.runs(id) {
		return
	}
	// A client sometimes gives up on a write.
	if c.open == nil || c.open.Op == "write" && rand.Intn(30) == 0 {
		t.openRequest(c, strconv.Itoa(number))
	}
	c.nextMs = nowMs + rand.Intn(choose(20, 200, 1000))
	t.send(id, *c.open)
}

func (t *trial) openRequest(c *client, name string) {
	var next call
	c.expected = succeeded
	if rand.Intn(4) > 0 {
		next = t.newCall("write", rand.Intn(len(t.zones)))
	} else {
		next.command = c.newCas("counter " + name)
	}
	c.requests++
	next.Client, next.Request = name, c.requests
	c.open = &next
}

func (c *client) newCas(key string) command {
	cas := command{Op: "cas", Key: key, Old: "null", Value: strconv.Itoa(c.counter + 1)}
	if c.counter > 0 {
		cas.Old = strconv.Itoa(c.counter)
	}
	if rand.Intn(3) == 0 {
		cas.Old, c.expected = "-1", mismatch
	} else {
		c.counter++
	}
	return cas
}

// completeAttempt loses half of the responses. A refusal says nothing about the other attempts of the request.
func (t *trial) completeAttempt(attempt call, r result) {
	number, _ := strconv.Atoi(attempt.Client)
	c := &t.clients[number]
	if c.open == nil || attempt.Request != c.requests || r.outcome == refused || r.outcome == unknown || rand.Intn(2) == 0 {
		return
	}
	c.open = nil
	if attempt.Op == "write" {
		t.record(attempt, r)
	} else if r.outcome != c.expected {
		t.hasWrongCas = true
	}
}
