// A key-value service on etcd's raft library. This file has the options and the start of a node.
package main

import (
	"flag"
	"log"
	"net/http"
	"strconv"
	"strings"
	"time"

	"go.etcd.io/etcd/raft"
)

const (
	tickInterval  = 100 * time.Millisecond
	electionTicks = 5
)

var (
	number   = flag.Uint64("node", 0, "number of this node in -peers, from 1 to 99")
	joins    = flag.Uint64("joins", 0, "how often this node has joined as a new member; 0 for an initial member")
	peerList = flag.String("peers", "", "NUMBER=ADDRESS of all nodes, separated by commas")
	raftAddr = flag.String("raft", "127.0.0.1:7000", "address for peers")
	httpAddr = flag.String("http", "127.0.0.1:8080", "address for clients")
	dataDir  = flag.String("data", ".", "directory of the journal")

	preVote      = flag.Bool("pre-vote", true, "Config.PreVote")
	checkQuorum  = flag.Bool("check-quorum", true, "Config.CheckQuorum")
	maxInflight  = flag.Int("max-inflight", 256, "Config.MaxInflightMsgs")
	messageBytes = flag.Uint64("message-bytes", 1<<20, "Config.MaxSizePerMsg")

	reads           = flag.String("reads", "index", "method for reads: index, lease or log")
	forward         = flag.Bool("forward", false, "let followers forward proposals")
	joint           = flag.Bool("joint", false, "change the membership by joint consensus")
	stepDown        = flag.Bool("step-down", true, "make a removed leader a follower")
	ordered         = flag.Bool("ordered", true, "use one connection for all messages to a peer, except snapshots")
	snapshotEntries = flag.Uint64("snapshot-entries", 100, "entries between two snapshots")
	trailingEntries = flag.Uint64("trailing-entries", 0, "entries that stay in the log before a snapshot")
)

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func parsePeers() map[uint64]string {
	addresses := map[uint64]string{}
	for _, peer := range strings.Split(*peerList, ",") {
		name, address, _ := strings.Cut(peer, "=")
		number, err := strconv.ParseUint(name, 10, 64)
		check(err)
		addresses[number] = address
	}
	return addresses
}

func newRawNode(id uint64, storage raft.Storage, applied uint64) *raft.RawNode {
	config := &raft.Config{
		ID:              id,
		Storage:         storage,
		Applied:         applied,
		ElectionTick:    electionTicks,
		HeartbeatTick:   1,
		PreVote:         *preVote,
		CheckQuorum:     *checkQuorum,
		MaxInflightMsgs: *maxInflight,
		MaxSizePerMsg:   *messageBytes,
		Logger:          &raft.DefaultLogger{Logger: log.Default()},

		DisableProposalForwarding: !*forward,
	}
	if *reads == "lease" {
		config.ReadOnlyOption = raft.ReadOnlyLeaseBased
	}
	rawNode, err := raft.NewRawNode(config)
	check(err)
	return rawNode
}

func main() {
	flag.Parse()
	if *showsVersion {
		printVersion()
		return
	}
	log.SetFlags(0)
	if *reads != "index" && *reads != "lease" && *reads != "log" {
		log.Fatalf("unknown -reads %s; expected index, lease or log", *reads)
	}
	addresses := parsePeers()
	storage := openStorage(*dataDir)
	if storage.isEmpty() && *joins == 0 {
		storage.save(initialRecord(addresses))
	}
	n := newNode(memberID(*number, *joins), storage)
	n.transport = newTransport(addresses, n.reportDelivery)
	n.run(func() {}) // Applies the committed entries of the journal.
	listen(*raftAddr, n.receive)
	go n.tick()
	check(http.ListenAndServe(*httpAddr, routes(n)))
}
