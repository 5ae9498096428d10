// A key-value service on dqlite. main.go starts the node, and requests.go serves clients and operators.
package main

import (
	"context"
	"database/sql"
	"errors"
	"flag"
	"log"
	"net"
	"net/http"
	"os"
	"strconv"
	"strings"

	dqlite "github.com/canonical/go-dqlite"
	"github.com/canonical/go-dqlite/client"
	"github.com/canonical/go-dqlite/driver"
)

var (
	id      = flag.Uint64("id", 0, "the ID of this node; dqlite reserves 1")
	address = flag.String("address", "", "HOST:PORT for the other nodes")
	api     = flag.String("http", "", "HOST:PORT for clients")
	peers   = flag.String("peers", "", "the first members, as ID=HOST:PORT,...")
	data    = flag.String("data", "", "the data directory")
	joins   = flag.Bool("join", false, "wait to be added to an existing cluster")
)

func main() {
	flag.Parse()
	files, err := os.ReadDir(*data)
	check(err)
	node, err := dqlite.New(*id, *address, *data, dqlite.WithBindAddress(*address))
	check(err)
	if len(files) == 0 && !*joins {
		// Every node writes the same first configuration, so that none has to start before the others.
		check(node.Recover(firstMembers()))
	}
	check(node.Start())
	serve(openDatabase())
	check(http.ListenAndServe(*api, nil))
}

func firstMembers() (members []dqlite.NodeInfo) {
	for _, peer := range strings.Split(*peers, ",") {
		name, address, _ := strings.Cut(peer, "=")
		id, err := strconv.ParseUint(name, 10, 64)
		check(err)
		members = append(members, dqlite.NodeInfo{ID: id, Address: address})
	}
	return members
}

// openDatabase connects only to this node. The driver would otherwise follow a redirection to the leader.
func openDatabase() *sql.DB {
	dial := func(ctx context.Context, target string) (net.Conn, error) {
		if target != *address {
			return nil, errors.New("not the leader")
		}
		return client.DefaultDialFunc(ctx, target)
	}
	store := client.NewInmemNodeStore()
	check(store.Set(context.Background(), []client.NodeInfo{{Address: *address}}))
	local, err := driver.New(store, driver.WithRetryLimit(1), driver.WithDialFunc(dial))
	check(err)
	sql.Register("dqlite", local)
	db, err := sql.Open("dqlite", "db")
	check(err)
	// A connection ends with the term of its leader.
	db.SetMaxIdleConns(0)
	return db
}

func check(err error) {
	if err != nil {
		log.Fatal(err)
	}
}
