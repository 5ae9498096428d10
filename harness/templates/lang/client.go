// A client program for the harness. `harness docs client-programs` describes the protocol.
package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"time"
)

var methods = map[string]string{`"read"`: "GET", `"write"`: "PUT", `"cas"`: "POST"} // HTTP methods of your system.

func main() {
	in, out, start := json.NewDecoder(os.Stdin), json.NewEncoder(os.Stdout), map[string]any{}
	if err := in.Decode(&start); err != nil {
		panic(err)
	}
	// Sends every request exactly once: reused connections may repeat it, and a redirect turns POST into GET.
	client := &http.Client{Timeout: time.Duration(start["deadline_ms"].(float64)) * time.Millisecond,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
		Transport:     &http.Transport{DisableKeepAlives: true}}
	out.Encode(map[string]any{"ready": true})
	for op := map[string]json.RawMessage{}; in.Decode(&op) == nil; {
		url := fmt.Sprintf("http://%s:%s/keys/%s", start["ip"], append(os.Args, "8000")[1], op["key"]) // The port is the argument.
		result, document, err := invoke(client, string(op["f"]), url, op["value"])
		outcome := map[string]any{"id": op["id"], "type": result, "error": fmt.Sprint(err)}
		if string(op["f"]) == `"read"` && result == "ok" {
			outcome["value"] = document
		}
		out.Encode(outcome)
	}
}

func invoke(client *http.Client, f, url string, value []byte) (result string, document json.RawMessage, err error) {
	if pair := [2]json.RawMessage{}; f == `"cas"` && json.Unmarshal(value, &pair) == nil {
		value, _ = json.Marshal(map[string]any{"old": pair[0], "new": pair[1]})
	}
	request, err := http.NewRequest(methods[f], url, bytes.NewReader(value))
	if err != nil || methods[f] == "" {
		return "fail", nil, fmt.Errorf("unknown operation %s: %v", f, err)
	}
	request.Header.Set("Content-Type", "application/json")
	response, err := client.Do(request)
	if dial := new(net.OpError); errors.As(err, &dial) && dial.Op == "dial" {
		return "fail", nil, err // Nothing was sent, so the operation never takes effect.
	} else if err != nil {
		return "info", nil, err // The operation may take effect.
	}
	defer response.Body.Close()
	if err = json.NewDecoder(response.Body).Decode(&document); err == nil && response.StatusCode == 200 {
		return "ok", document, nil
	} else if f == `"cas"` && response.StatusCode == 409 {
		return "mismatch", nil, fmt.Errorf("status %d", response.StatusCode)
	}
	return "info", nil, fmt.Errorf("status %d", response.StatusCode)
}
