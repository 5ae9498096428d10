// Requests of clients.

package main

import (
	"encoding/json"
	"errors"
	"net/http"
	"sync/atomic"

	"github.com/hashicorp/raft"
)

type server struct {
	raft  *raft.Raft
	store *store
	// The latest term in which a barrier has succeeded, as a string.
	barrierTerm atomic.Value
}

// execute sends every command through the log, by default also a read. The library refuses it unless this node leads.
// Asking State first would hide the mistakes of that check.
func (s *server) execute(c command) (previous string, err error) {
	if *bug == "local-reads" && c.Op == "read" && s.raft.State() == raft.Leader {
		return s.store.get(c.Key), nil
	}
	if *reads == "verify" && c.Op == "read" {
		return s.verifiedRead(c.Key)
	}
	encoded, err := json.Marshal(c)
	check(err)
	future := s.raft.Apply(encoded, applyTimeout)
	if err := future.Error(); err != nil {
		return "", err
	}
	return future.Response().(string), nil
}

// verifiedRead reads from memory. One barrier in each term applies the writes of former leaders, and VerifyLeader
// rules out a later leader.
func (s *server) verifiedRead(key string) (string, error) {
	term := s.raft.Stats()["term"]
	if s.barrierTerm.Load() != term {
		if err := s.raft.Barrier(applyTimeout).Error(); err != nil {
			return "", err
		}
		s.barrierTerm.Store(term)
	}
	value := s.store.get(key)
	if err := s.raft.VerifyLeader().Error(); err != nil {
		return "", err
	}
	if s.raft.Stats()["term"] != term {
		return "", raft.ErrLeadershipLost
	}
	return value, nil
}

// isRefusal reports whether the request certainly had no effect.
func isRefusal(err error) bool {
	return errors.Is(err, raft.ErrNotLeader) || errors.Is(err, raft.ErrEnqueueTimeout) ||
		errors.Is(err, raft.ErrLeadershipTransferInProgress)
}

func (s *server) handler(op, method string) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		c := command{Op: op, Key: r.FormValue("key"), Old: r.FormValue("old"), Value: r.FormValue("value")}
		if r.Method != method {
			respond(w, http.StatusMethodNotAllowed, "error", "use "+method)
			return
		}
		if op != "read" && !json.Valid([]byte(c.Value)) || op == "cas" && !json.Valid([]byte(c.Old)) {
			respond(w, http.StatusBadRequest, "error", "values must be JSON")
			return
		}
		previous, err := s.execute(c)
		switch {
		case isRefusal(err):
			respond(w, http.StatusServiceUnavailable, "error", err.Error())
		case err != nil:
			// After ErrLeadershipLost, for example, the next leader may still commit the entry.
			respond(w, http.StatusGatewayTimeout, "error", err.Error())
		case op == "cas" && previous != c.Old:
			respond(w, http.StatusConflict, "error", "value differs")
		case op == "read":
			respond(w, http.StatusOK, "value", json.RawMessage(previous))
		default:
			respond(w, http.StatusOK, "value", json.RawMessage(c.Value))
		}
	}
}

func respond(w http.ResponseWriter, status int, field string, value interface{}) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	json.NewEncoder(w).Encode(map[string]interface{}{field: value})
}
