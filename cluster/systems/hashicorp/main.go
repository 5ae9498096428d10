// A key-value service on hashicorp/raft. This file has the options and the start of a node.
package main

import (
	"flag"
	"log"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb"
)

const (
	applyTimeout     = 5 * time.Second
	transportTimeout = 10 * time.Second
	connectionPool   = 3
	snapshotsKept    = 2
)

var (
	id       = flag.String("id", "", "name of this node in -peers")
	peerList = flag.String("peers", "", "NAME=ADDRESS of all nodes, separated by commas")
	httpAddr = flag.String("http", "127.0.0.1:8080", "address for clients")
	dataDir  = flag.String("data", ".", "directory of the log and the snapshots")
	bug      = flag.String("bug", "none", "mistake to plant: none or local-reads")
	joins    = flag.String("joins", "0", "how often this node has joined as a new member; 0 for an initial member")
	reads    = flag.String("reads", "log", "method for reads: log or verify")
)

// configFlags adds options for the library's configuration, with the library's defaults.
func configFlags() *raft.Config {
	c := raft.DefaultConfig()
	flag.Uint64Var(&c.SnapshotThreshold, "snapshot-entries", c.SnapshotThreshold, "Config.SnapshotThreshold")
	flag.DurationVar(&c.SnapshotInterval, "snapshot-interval", c.SnapshotInterval, "Config.SnapshotInterval")
	flag.Uint64Var(&c.TrailingLogs, "trailing-entries", c.TrailingLogs, "Config.TrailingLogs")
	flag.IntVar(&c.MaxAppendEntries, "append-entries", c.MaxAppendEntries, "Config.MaxAppendEntries")
	flag.DurationVar(&c.CommitTimeout, "commit-timeout", c.CommitTimeout, "Config.CommitTimeout")
	flag.BoolVar(&c.ShutdownOnRemove, "shutdown-on-remove", c.ShutdownOnRemove, "Config.ShutdownOnRemove")
	return c
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}

func startRaft(config *raft.Config, fsm raft.FSM) *raft.Raft {
	config.LocalID = memberID(*id, *joins)
	var members raft.Configuration
	var ownAddress string
	for _, peer := range strings.Split(*peerList, ",") {
		name, address, _ := strings.Cut(peer, "=")
		members.Servers = append(members.Servers, raft.Server{ID: raft.ServerID(name), Address: raft.ServerAddress(address)})
		if name == *id {
			ownAddress = address
		}
	}
	if ownAddress == "" {
		log.Fatal("-id must be a name in -peers")
	}
	transport, err := raft.NewTCPTransport(ownAddress, nil, connectionPool, transportTimeout, os.Stderr)
	check(err)
	bolt, err := raftboltdb.NewBoltStore(filepath.Join(*dataDir, "raft.db"))
	check(err)
	snapshots, err := raft.NewFileSnapshotStore(*dataDir, snapshotsKept, os.Stderr)
	check(err)
	hasState, err := raft.HasExistingState(bolt, bolt, snapshots)
	check(err)
	if !hasState && *joins == "0" {
		check(raft.BootstrapCluster(config, bolt, bolt, snapshots, transport, members))
	}
	node, err := raft.NewRaft(config, fsm, bolt, bolt, snapshots, transport)
	check(err)
	return node
}

func main() {
	config := configFlags()
	flag.Parse()
	if *showsVersion {
		printVersion()
		return
	}
	if *bug != "none" && *bug != "local-reads" {
		log.Fatalf("unknown bug %s; expected none or local-reads", *bug)
	}
	if *reads != "log" && *reads != "verify" {
		log.Fatalf("unknown -reads %s; expected log or verify", *reads)
	}
	s := &server{store: &store{data: map[string]string{}}}
	s.raft = startRaft(config, s.store)
	s.handleOperators()
	http.Handle("/read", s.handler("read", http.MethodGet))
	http.Handle("/write", s.handler("write", http.MethodPost))
	http.Handle("/cas", s.handler("cas", http.MethodPost))
	http.HandleFunc("/health", func(http.ResponseWriter, *http.Request) {})
	check(http.ListenAndServe(*httpAddr, nil))
}
