// The HTTP requests. Status 503 means that a request had no effect, and 504 that its outcome is unknown.
package main

import (
	"context"
	"database/sql"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"strconv"
	"time"

	"github.com/canonical/go-dqlite/client"
	"github.com/canonical/go-dqlite/driver"
)

type request struct {
	context.Context
	url.Values
	node *client.Client
}

func serve(db *sql.DB) {
	handle("/read", func(r request) (any, error) { return read(db, r) })
	handle("/write", func(r request) (any, error) {
		return nil, transact(db, r, func(tx *sql.Tx) error { return put(tx, r.Get("key"), r.Get("value")) })
	})
	handle("/remove", func(r request) (any, error) {
		member, err := strconv.ParseUint(r.Get("id"), 10, 64)
		if err != nil {
			return nil, err
		}
		return nil, r.node.Remove(r, member)
	})
	handle("/add", func(r request) (any, error) {
		member, err := strconv.ParseUint(r.Get("id"), 10, 64)
		if err != nil {
			return nil, err
		}
		return nil, r.node.Add(r, client.NodeInfo{ID: member, Address: r.Get("address"), Role: client.Voter})
	})
	handle("/members", voters)
}

func handle(path string, perform func(request) (any, error)) {
	http.HandleFunc(path, func(w http.ResponseWriter, r *http.Request) {
		respond := func(status int, field string, value any) {
			w.WriteHeader(status)
			json.NewEncoder(w).Encode(map[string]any{field: value})
		}
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute)
		defer cancel()
		node, err := client.New(ctx, *address)
		if err != nil {
			respond(503, "error", err.Error())
			return
		}
		defer node.Close()
		value, err := perform(request{ctx, r.URL.Query(), node})
		if errors.Is(err, driver.ErrNoAvailableLeader) {
			respond(503, "error", err.Error())
		} else if err != nil {
			respond(504, "error", err.Error())
		} else {
			respond(200, "value", value)
		}
	})
}

// read also changes a row, so that it goes through the log. A plain query may be stale on a deposed leader.
func read(db *sql.DB, r request) (value *int64, err error) {
	err = transact(db, r, func(tx *sql.Tx) error {
		err := tx.QueryRow("SELECT v FROM kv WHERE k = ?", r.Get("key")).Scan(&value)
		if err != nil && err != sql.ErrNoRows {
			return err
		}
		_, err = tx.Exec("INSERT INTO kv VALUES ('reads', 1) ON CONFLICT (k) DO UPDATE SET v = v + 1")
		return err
	})
	return value, err
}

func put(tx *sql.Tx, key, value string) error {
	_, err := tx.Exec("INSERT OR REPLACE INTO kv VALUES (?, ?)", key, value)
	return err
}

func transact(db *sql.DB, ctx context.Context, statements func(*sql.Tx) error) error {
	tx, err := db.BeginTx(ctx, nil)
	if err != nil {
		return err
	}
	defer tx.Rollback()
	if _, err := tx.Exec("CREATE TABLE IF NOT EXISTS kv (k TEXT PRIMARY KEY, v INT)"); err != nil {
		return err
	}
	if err := statements(tx); err != nil {
		return err
	}
	return tx.Commit()
}

func voters(r request) (any, error) {
	members, err := r.node.Cluster(r)
	list := []map[string]string{}
	for _, member := range members {
		if member.Role == client.Voter {
			list = append(list, map[string]string{"id": strconv.FormatUint(member.ID, 10)})
		}
	}
	return list, err
}
