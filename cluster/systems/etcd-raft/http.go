// The HTTP interface for clients and operators. Status 503 means no effect, and 504 an unknown outcome.

package main

import (
	"encoding/json"
	"errors"
	"net/http"
	"strconv"

	pb "go.etcd.io/etcd/raft/raftpb"
)

// A handler returns a JSON text.
type handler func(*http.Request) (string, error)

func (h handler) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	value, err := h(r)
	if err == nil {
		w.Write(encode(map[string]json.RawMessage{"value": json.RawMessage(value)}))
		return
	}
	if err == errTimeout {
		w.WriteHeader(http.StatusGatewayTimeout)
	} else {
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	w.Write(encode(map[string]string{"error": err.Error()}))
}

func routes(n *node) http.Handler {
	mux := http.NewServeMux()
	mux.Handle("/read", handler(n.read))
	mux.Handle("/write", handler(n.write))
	mux.Handle("/snapshot", handler(n.snapshot))
	mux.Handle("/members", handler(n.listMembers))
	mux.Handle("/transfer", withMember(n.transfer))
	mux.Handle("/add", withMember(func(id uint64) (string, error) { return n.changeMembers(pb.ConfChangeAddNode, id) }))
	mux.Handle("/remove", withMember(func(id uint64) (string, error) { return n.changeMembers(pb.ConfChangeRemoveNode, id) }))
	return mux
}

func withMember(action func(id uint64) (string, error)) handler {
	return func(r *http.Request) (string, error) {
		number, _ := strconv.ParseUint(r.FormValue("node"), 10, 32)
		joins, err := strconv.ParseUint(r.FormValue("joins"), 10, 32)
		if err != nil || number == 0 || number >= idsPerJoin {
			return "", errors.New("node must be from 1 to 99, and joins a number")
		}
		return action(memberID(number, joins))
	}
}

func (n *node) read(r *http.Request) (string, error) {
	return n.execute(command{Key: r.FormValue("key")})
}

func (n *node) write(r *http.Request) (string, error) {
	if !json.Valid([]byte(r.FormValue("value"))) {
		return "", errors.New("value must be JSON")
	}
	return n.execute(command{Key: r.FormValue("key"), Value: r.FormValue("value")})
}

func (n *node) snapshot(*http.Request) (string, error) {
	n.run(n.takeSnapshot)
	return "null", nil
}

// transfer responds when the transfer has begun, because the library does not report its result.
func (n *node) transfer(id uint64) (string, error) {
	return n.await(func(r *request) error {
		n.raft.TransferLeader(id)
		n.complete(r.id, "null")
		return nil
	})
}

func (n *node) listMembers(*http.Request) (string, error) {
	members := []map[string]uint64{}
	n.run(func() {
		for _, id := range n.memberIDs() {
			members = append(members, map[string]uint64{"id": id, "node": id % idsPerJoin, "joins": id / idsPerJoin})
		}
	})
	return string(encode(members)), nil
}
