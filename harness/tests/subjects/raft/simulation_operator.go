//go:build simulation

// A simulated operator, who requests transfers, snapshots and removals at any node, and replaces the removed nodes.
package main

import "math/rand"

type operator struct {
	requestEveryMs map[string]int
	joins          [sizeMax + 1]int
	removed        members // The removals that have succeeded.
	// The latest membership that any node has applied.
	committed      members
	committedIndex int
}

var operations = []string{"transfer", "snapshot", "remove", "add"}

func newOperator() operator {
	o := operator{requestEveryMs: map[string]int{}, committed: numbered(make([]string, size))}
	if *isOperated {
		for _, op := range operations {
			o.requestEveryMs[op] = choose(20, 300, 3000)
		}
		o.requestEveryMs["add"] = 20
	}
	return o
}

func (o *operator) memberID(position int) int { return o.joins[position]*idsPerJoin + position }

func (o *operator) observeMembers(n *node) {
	if n.appliedMembers != nil && n.applied > o.committedIndex {
		o.committed, o.committedIndex = n.appliedMembers, n.applied
	}
}

func (o *operator) countReplacements(counts map[string]int) {
	for _, joins := range o.joins {
		if joins > 0 {
			counts["replaced-nodes"] += joins
		}
	}
}

func (t *trial) operate() {
	op, asked, subject := operations[rand.Intn(len(operations))], 1+rand.Intn(size), 1+rand.Intn(size)
	if !t.runs(asked) || rand.Intn(t.requestEveryMs[op]) >= len(operations) {
		return
	}
	id := t.memberID(subject)
	switch {
	case op == "add" && t.removed.contains(id):
		t.wipeIfUnlisted(subject)
	case op != "add" || !t.committed.contains(id):
		t.send(asked, call{request: request{command: command{Op: op}, member: member{ID: id}}})
	}
}

// disturbTransfer often hides the successor's election from the old leader. Random faults would rarely do that.
func (t *trial) disturbTransfer(m message) {
	if m.Type == timeoutNow && !t.isFair && rand.Intn(2) == 0 {
		for from := range t.links {
			t.links[from][position(m.From)].isHeld = true
		}
	}
}

// wipeIfUnlisted gives a node a new ID and an empty disk, once it is in no membership that may be in force.
func (t *trial) wipeIfUnlisted(position int) {
	for _, all := range t.possibleMemberships() {
		if all.contains(t.memberID(position)) {
			return
		}
	}
	t.kill(position)
	t.joins[position]++
	t.start(position)
}

// possibleMemberships returns the committed membership, and the later ones in any log.
func (t *trial) possibleMemberships() []members {
	possible := []members{t.committed}
	for _, disk := range disks {
		for _, e := range disk.log.entries {
			if e.Members != nil && e.Index > t.committedIndex {
				possible = append(possible, e.Members)
			}
		}
	}
	return possible
}

// minority chooses as many nodes as every possible membership can spare, starting after the position first.
func (t *trial) minority(first int) (isSilent [sizeMax + 1]bool) {
	running := map[int]bool{}
	for position := 1; position <= size; position++ {
		running[t.memberID(position)] = true
	}
	for i := 0; i < size; i++ {
		position := (first+i)%size + 1
		running[t.memberID(position)] = false
		isSilent[position] = t.isMajority(running)
		running[t.memberID(position)] = !isSilent[position]
	}
	return isSilent
}

func (t *trial) isMajority(ids map[int]bool) bool {
	for _, all := range t.possibleMemberships() {
		if 2*all.count(ids) <= len(all) {
			return false
		}
	}
	return true
}
