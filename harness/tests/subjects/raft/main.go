//go:build !simulation && !library

// A key-value server on Raft, with pre-vote, snapshots and optional leader leases. This file has the flags and the
// event loop; raft.go has the protocol.
package main

import (
	"flag"
	"log"
	"math/rand"
	"strings"
	"time"
)

const tickInterval = 20 * time.Millisecond

var (
	id            = flag.Int("id", 1, "position of this node in -peers, from 1")
	peerList      = flag.String("peers", "", "addresses of all nodes, separated by commas")
	httpAddr      = flag.String("http", "127.0.0.1:8080", "address for clients")
	dataDir       = flag.String("data", ".", "directory of the write-ahead log")
	snapshotEvery = flag.Int("snapshot-every", 8, "applied entries between two snapshots; 0 disables snapshots")
	maxEntries    = flag.Int("max-entries", 4, "maximum number of entries in one append request")
	readMode      = flag.String("reads", "index", "how the leader confirms a read: index or lease")
	printsState   = flag.Bool("print-state", false, "log a digest of the state after each applied entry")
	joins         = flag.Int("joins", 0, "how often this node has joined as a new member; if not 0, -peers is ignored")
	listenAddr    = flag.String("listen", "", "address for the other nodes; only with -joins")
)

var started = time.Now()

func uptime() time.Duration {
	return time.Since(started)
}

func printState(index int, digest string) {
	log.Printf("state %d %s", index, digest)
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func parseFlags() (self member, initial members) {
	flag.Parse()
	addresses := strings.Split(*peerList, ",")
	switch {
	case *joins < 0 || (*joins > 0) != (*listenAddr != ""):
		log.Fatal("a new member needs both -listen and a positive -joins")
	case *id < 1 || *id >= idsPerJoin || *joins == 0 && (*peerList == "" || *id > len(addresses)):
		log.Fatal("-id must be a position in -peers")
	case *readMode != "index" && *readMode != "lease":
		log.Fatal("-reads must be index or lease")
	case *maxEntries < 1 || *snapshotEvery < 0:
		log.Fatal("-max-entries must be at least 1, and -snapshot-every at least 0")
	}
	checkBug()
	if *joins > 0 {
		return member{*joins*idsPerJoin + *id, *listenAddr}, nil
	}
	initial = numbered(addresses)
	return initial[*id-1], initial
}

// flush releases the output of one event, after the state that the output depends on is durable.
func flush(n *node, network *transport) {
	n.storage.write()
	if *bug == "reply-before-sync" {
		release(n, network)
	}
	n.storage.sync()
	release(n, network)
}

func release(n *node, network *transport) {
	network.register(n.members...)
	for _, m := range n.messages {
		network.send(m)
	}
	for _, r := range n.responses {
		r.client <- r.result
	}
	n.messages, n.responses = nil, nil
}

func main() {
	log.SetFlags(log.Lmicroseconds)
	self, initial := parseFlags()
	rand.Seed(time.Now().UnixNano() + int64(*id))
	n := newNode(self.ID, initial, *dataDir)
	network := listen(self.Address)
	network.register(initial...)
	requests := make(chan request)
	go serveClients(*httpAddr, requests)
	ticker := time.NewTicker(tickInterval)
	for {
		select {
		case <-ticker.C:
			n.tick()
		case m := <-network.inbox:
			if network.accepts(m, n.id) {
				n.receive(m)
			}
		case r := <-requests:
			n.serve(r)
		}
		n.finishEvent()
		flush(n, network)
	}
}
