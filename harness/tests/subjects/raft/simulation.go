//go:build simulation

// A deterministic simulation of a cluster, which classifies a planted bug without the harness.
// It prints how many trials showed each class of ../README.md:
//
//	go run -tags simulation .
package main

import (
	"encoding/json"
	"flag"
	"io"
	"log"
	"math"
	"math/rand"
	"os"
	"strconv"
)

const (
	sizeMax = 5
	fairMs  = 60_000
	retryMs = 200
)

var (
	isOperated = flag.Bool("operated", false, "add retries, transfers, requested snapshots and membership changes")
	reorders   = flag.Bool("reorder", false, "reorder and duplicate messages, and keep them across restarts")
	// An event counts several times if it is slow.
	eventBudget = flag.Int("events", 1_000_000, "begin no trial after this many events")
)

// Clients

type call struct {
	request
	start int
}

// A zone sums up the write and the reads of one value. Times are numbers of events.
type zone struct {
	firstEnd, lastStart int
	isRefused           bool
}

// isLinearizable checks a register with unique values: no two values may each have to precede the other.
func isLinearizable(zones map[string]*zone) bool {
	for _, a := range zones {
		if a.firstEnd == math.MaxInt {
			continue
		}
		for _, b := range zones {
			if a.isRefused || a != b && a.firstEnd < b.lastStart && b.firstEnd < a.lastStart {
				return false
			}
		}
	}
	return true
}

// Trials

// A link delivers at most one message in a millisecond.
type link struct {
	queue       []message
	lossPercent int
	isHeld      bool
	delayMaxMs  int
	nextMs      int
	late        []message
}

// reorder shuffles the queue, and exchanges messages with a pool of copies from any earlier time.
func (l *link) reorder() {
	l.late = append(l.late, l.queue...)
	for left := min(len(l.late), 3); left > 0; left-- {
		l.queue = append(l.queue, l.late[rand.Intn(len(l.late))])
	}
	rand.Shuffle(len(l.queue), func(i, j int) { l.queue[i], l.queue[j] = l.queue[j], l.queue[i] })
}

// The arrays of a trial are indexed by position, which is also the ID of a node until it rejoins.
type trial struct {
	operator
	clients  [4]client
	nodes    [sizeMax + 1]*node // A killed node is nil.
	isPaused [sizeMax + 1]bool
	links    [sizeMax + 1][sizeMax + 1]link
	calls    map[chan result]call
	zones    []map[string]*zone // By key and value.
	// The start of the latest call that has succeeded.
	lastSuccess int
	hasWrongCas bool
	isFair      bool // The faults have ended.
}

var events int

func choose(values ...int) int { return values[rand.Intn(len(values))] }

func (t *trial) runs(id int) bool { return t.nodes[id] != nil && !t.isPaused[id] }

func (t *trial) start(id int) {
	if t.nodes[id] == nil {
		var initial members
		if t.joins[id] == 0 {
			initial = numbered(make([]string, size))
		}
		t.nodes[id] = newNode(t.memberID(id), initial, strconv.Itoa(t.memberID(id)))
	}
	t.isPaused[id] = false
}

func (t *trial) kill(id int) {
	t.nodes[id] = nil
	if *reorders {
		return
	}
	for from := range t.links {
		t.links[from][id].queue = nil
	}
}

// finishEvent is the end of the event loop's body.
func (t *trial) finishEvent(n *node) {
	// A node scans its backlog in most events.
	events += 1 + (len(n.reads)+len(n.log.entries))/16
	n.finishEvent()
	t.observeMembers(n)
	for _, m := range n.messages {
		l := &t.links[position(n.id)][position(m.To)]
		if t.nodes[position(m.To)] != nil && len(l.queue) < queueLength && rand.Intn(100) >= l.lossPercent {
			l.queue = append(l.queue, m)
		}
	}
	for _, r := range n.responses {
		if c, ok := t.calls[r.client]; ok {
			delete(t.calls, r.client)
			t.complete(c, r.result)
		}
	}
	n.messages, n.responses = n.messages[:0], n.responses[:0]
}

func (t *trial) complete(c call, r result) {
	switch {
	case c.Client != "":
		t.completeAttempt(c, r)
	case c.Op == "read" || c.Op == "write":
		t.record(c, r)
	case c.Op == "remove" && r.outcome == succeeded:
		t.removed = append(t.removed, c.member)
	}
}

func (t *trial) record(c call, r result) {
	key, _ := strconv.Atoi(c.Key)
	if c.Op == "read" {
		c.Value = r.value
	}
	z := t.zones[key][c.Value]
	if r.outcome == succeeded {
		if z == nil {
			// No client has written this value.
			z = &zone{isRefused: true}
			t.zones[key][c.Value] = z
		}
		z.firstEnd, z.lastStart = min(z.firstEnd, events), max(z.lastStart, c.start)
		t.lastSuccess = max(t.lastSuccess, c.start)
	} else if r.outcome == refused && c.Op == "write" {
		z.isRefused = true
	}
}

func (t *trial) submit(id int, op string, key int) {
	if t.runs(id) {
		t.send(id, t.newCall(op, key))
	}
}

func (t *trial) newCall(op string, key int) call {
	events++
	r := request{command: command{Op: op, Key: strconv.Itoa(key)}}
	if op == "write" {
		r.Value = strconv.Itoa(events)
		t.zones[key][r.Value] = &zone{firstEnd: math.MaxInt, lastStart: events}
	}
	return call{r, events}
}

func (t *trial) send(id int, c call) {
	c.client = make(chan result)
	t.calls[c.client] = c
	t.nodes[id].serve(c.request)
	t.finishEvent(t.nodes[id])
}

func (t *trial) passMillisecond() {
	nowMs++
	for id, n := range t.nodes {
		if !t.runs(id) {
			continue
		}
		if (nowMs+7*id)%tickMs == 0 {
			n.tick()
			t.finishEvent(n)
		}
		for from := 1; from <= size; from++ {
			if l := &t.links[from][id]; len(l.queue) > 0 && !l.isHeld && nowMs >= l.nextMs {
				if l.queue[0].To == n.id {
					t.disturbTransfer(l.queue[0])
					n.receive(l.queue[0])
				}
				l.queue, l.nextMs = l.queue[1:], nowMs+rand.Intn(l.delayMaxMs+1)
				t.finishEvent(n)
			}
		}
	}
}

// disturb draws faults and a load, and runs with them for a moment.
func (t *trial) disturb() {
	isolated := rand.Intn(size + 1)
	for id := 1; id <= size; id++ {
		t.start(id)
		if t.nodes[id].role == leader && rand.Intn(3) == 0 {
			isolated = id
		}
		switch rand.Intn(16) {
		case 0:
			t.kill(id)
		case 1, 2:
			t.kill(id)
			t.start(id)
		case 3:
			t.isPaused[id] = true
		}
	}
	for from := 1; from <= size; from++ {
		for to := 1; to <= size; to++ {
			l := &t.links[from][to]
			*l = link{queue: l.queue, late: l.late, lossPercent: choose(0, 0, 0, 30), delayMaxMs: choose(2, 2, 20, 100)}
			if from == isolated || to == isolated || rand.Intn(8) == 0 {
				l.isHeld, l.lossPercent = true, choose(0, 100)
			}
			if *reorders {
				l.reorder()
			}
			if rand.Intn(6) == 0 {
				l.queue = l.queue[:rand.Intn(len(l.queue)+1)]
			}
		}
	}
	callEveryMs := choose(8, 40, 40, 400)
	// Random times would rarely put the next faults inside an election.
	lastRole := role(choose(-1, -1, int(candidate), int(leader)))
	before := t.count(lastRole)
	for left := rand.Intn(choose(50, 600, 900)); left > 0 && t.count(lastRole) <= before; left-- {
		if rand.Intn(callEveryMs) == 0 {
			t.submit(1+rand.Intn(size), []string{"read", "write"}[rand.Intn(2)], rand.Intn(len(t.zones)))
		}
		if *isOperated {
			t.runClients()
			t.operate()
		}
		t.passMillisecond()
	}
}

func (t *trial) count(r role) (count int) {
	for _, n := range t.nodes {
		if n != nil && n.role == r {
			count++
		}
	}
	return count
}

// silence pauses some nodes, and gives the other nodes a fair network.
func (t *trial) silence(isSilent [sizeMax + 1]bool) {
	for from := 1; from <= size; from++ {
		t.start(from)
		for to := 1; to <= size; to++ {
			l := &t.links[from][to]
			*l = link{queue: l.queue, delayMaxMs: 2}
			if isSilent[from] || isSilent[to] {
				l.isHeld, l.lossPercent = true, 100
			}
		}
	}
	t.isPaused, t.isFair = isSilent, true
}

// serves retries a call at every running node, and says whether one attempt succeeded within the fair period.
func (t *trial) serves(op string, key int) bool {
	start := events
	for ms := 0; ms < fairMs && t.lastSuccess <= start; ms++ {
		for id := 1; id <= size && ms%retryMs == 0; id++ {
			t.submit(id, op, key)
		}
		t.passMillisecond()
	}
	return t.lastSuccess > start
}

func runTrial(counts map[string]int) {
	resetMachines()
	t := trial{calls: map[chan result]call{}}
	t.operator = newOperator()
	for keys := choose(2, 4, 12); keys > 0; keys-- {
		t.zones = append(t.zones, map[string]*zone{"null": {}})
	}
	defer func() {
		t.countReplacements(counts)
		if hasDisagreed {
			counts["disagreement"]++
		}
		if t.hasWrongCas {
			counts["wrong-cas"]++
		}
		if recover() != nil {
			counts["crash"]++
		}
		for _, zones := range t.zones {
			if !isLinearizable(zones) {
				counts["unsafe"]++
				break
			}
		}
	}()
	for left := rand.Intn(30); left > 0; left-- {
		t.disturb()
	}
	for _, first := range rand.Perm(size) {
		t.silence(t.minority(first))
		if !t.serves("write", 0) {
			counts["stall"]++
			return
		}
		for key := range t.zones {
			if !t.serves("read", key) {
				counts["read-stall"]++
				return
			}
		}
	}
}

func main() {
	flag.IntVar(&size, "nodes", 3, "number of nodes, from 3 to 5")
	flag.Parse()
	checkBug()
	if size < 3 || size > sizeMax {
		log.Fatal("-nodes must be from 3 to 5")
	}
	log.SetOutput(io.Discard)
	rand.Seed(1)
	counts := map[string]int{}
	// A hundred finds are enough for a frequency.
	for events < *eventBudget && counts["crash"]+counts["stall"]+counts["read-stall"] < 100 {
		counts["trials"]++
		runTrial(counts)
	}
	json.NewEncoder(os.Stdout).Encode(counts)
}
