//go:build library

// The nodes as a shared library, on which the benchmark of the search plays its simulated rounds:
//
//	go build -tags library -buildmode=c-shared .
package main

// #include <stdlib.h>
import "C"

import (
	"encoding/json"
	"fmt"
	"io"
	"log"
	"math/rand"
	"strconv"
	"strings"
	"unsafe"
)

// The state of a round. Nodes and their numbers of joins are indexed by position.
var (
	nodes       map[int]*node
	joinCounts  map[int]int
	leaders     map[int]int // By term.
	sent        []message
	callNumbers map[chan result]int
	lastOutput  *C.char
)

// handleEvent takes the words `KIND POSITION MILLISECONDS ARGUMENTS`. It returns one line for each effect, in a text that
// stays valid until the next event.
//
//export handleEvent
func handleEvent(event *C.char) *C.char {
	var output strings.Builder
	handle(strings.Split(C.GoString(event), " "), &output)
	C.free(unsafe.Pointer(lastOutput))
	lastOutput = C.CString(output.String())
	return lastOutput
}

func number(word string) int {
	value, _ := strconv.Atoi(word)
	return value
}

func memberID(position int) int { return joinCounts[position]*idsPerJoin + position }

func handle(words []string, output io.Writer) {
	defer func() {
		if recover() != nil {
			fmt.Fprintln(output, "exit")
		}
	}()
	kind, at, arguments := words[0], number(words[1]), words[3:]
	nowMs = number(words[2])
	switch kind {
	case "configure":
		*bug, size, *printsState, *readMode = arguments[0], number(arguments[1]), arguments[2] == "true", "index"
		checkBug()
		log.SetOutput(io.Discard)
		return
	case "begin":
		resetMachines()
		printedIndex = -1
		rand.Seed(int64(number(arguments[0])))
		nodes, joinCounts, leaders = map[int]*node{}, map[int]int{}, map[int]int{}
		sent, callNumbers = nil, map[chan result]int{}
		return
	case "retire":
		joinCounts[at]++
		return
	case "lists":
		fmt.Fprint(output, nodes[at].listedMembers().contains(memberID(number(arguments[0]))))
		return
	case "start":
		var initial members
		if joinCounts[at] == 0 {
			initial = numbered(make([]string, size))
		}
		nodes[at] = newNode(memberID(at), initial, strconv.Itoa(memberID(at)))
	case "tick":
		nodes[at].tick()
	case "receive":
		if m := sent[number(arguments[0])]; m.To == nodes[at].id {
			nodes[at].receive(m)
		}
	default:
		nodes[at].serve(newRequest(kind, arguments))
	}
	finish(nodes[at], output)
}

// newRequest takes `CALL KEY` for a read, `CALL KEY VALUE CLIENT` for a write, and `CALL POSITION` for an operator.
func newRequest(op string, arguments []string) request {
	r := request{command: command{Op: op}, client: make(chan result)}
	callNumbers[r.client] = number(arguments[0])
	switch op {
	case "read":
		r.Key = arguments[1]
	case "write":
		r.Key, r.Value, r.Client, r.Request = arguments[1], arguments[2], arguments[3], 1
	default:
		r.member.ID = memberID(number(arguments[1]))
	}
	return r
}

func finish(n *node, output io.Writer) {
	n.finishEvent()
	if n.role == leader && leaders[n.term] == 0 {
		leaders[n.term] = n.id
	}
	if *printsState && (hasDisagreed || n.role == leader && leaders[n.term] != n.id) {
		fmt.Fprintln(output, "disagreement")
	}
	if printedIndex >= 0 {
		fmt.Fprintln(output, "state", printedIndex)
		printedIndex = -1
	}
	for _, m := range n.messages {
		sent = append(sent, m)
		// The search reads no content, and encoding it would take most of the time.
		if m.Snapshot != nil {
			m.Snapshot = &snapshot{Index: m.Snapshot.Index}
		}
		isCut := len(m.Entries) > 1
		m.Entries = m.Entries[:min(len(m.Entries), 1)]
		text, _ := json.Marshal(m)
		if isCut {
			text = append(text, "…"...) // An explanation then allows for further entries.
		}
		fmt.Fprintf(output, "message %d %d %s\n", position(m.To), len(sent)-1, text)
	}
	for _, r := range n.responses {
		outcome := [...]string{succeeded: "ok", mismatch: "fail", refused: "fail", unknown: "info"}[r.result.outcome]
		fmt.Fprintln(output, "response", callNumbers[r.client], outcome, r.result.value)
	}
	n.messages, n.responses = nil, nil
}

func main() {}
