// The names of the planted bugs, which README.md describes. Each bug is a block `if *bug == "NAME" { ... }`. Deleting
// all such blocks leaves the correct program.
package main

import (
	"flag"
	"log"
	"sort"
	"strings"
)

var bug = flag.String("bug", "none", "mistake to plant")

const knownBugs = `none
	no-log-check longest-log last-term-only vote-twice stale-vote count-pre-votes append-clears-vote
	no-previous-term keep-conflicts always-truncate accept-old-leader
	figure-8 commit-old-term minority-commit commit-past-append match-whole-log stale-append-response stale-match
	follower-reads local-reads unconfirmed-reads early-reads stale-confirmation lease-from-response lease-forgotten
	index-without-term fail-on-step-down
	snapshot-not-applied snapshot-clears-log snapshot-without-term snapshot-not-stored compaction-loses-tail
	vote-not-stored term-not-stored leader-log-not-stored replay-keeps-conflicts
	no-sync no-vote-sync reply-before-sync no-snapshot-sync no-directory-sync
	snapshot-without-sessions uncommitted-duplicate lease-during-transfer endless-transfer
	overlapping-changes snapshot-without-members removed-leader-stays
	second-snapshot relayed-snapshot large-snapshot stale-prefix
	early-heir pending-members-in-snapshot install-keeps-pending-members`

// checkBug rejects an unknown name, and enables leases for the bugs that need them.
func checkBug() {
	if strings.HasPrefix(*bug, "lease-") {
		*readMode = "lease"
	}
	for _, name := range strings.Fields(knownBugs) {
		if name == *bug {
			return
		}
	}
	log.Fatalf("unknown bug %s; expected one of: %s", *bug, knownBugs)
}

// firstChunk keeps the first 64 keys.
func firstChunk(data registers) registers {
	var keys []string
	for key := range data {
		keys = append(keys, key)
	}
	sort.Strings(keys)
	chunk := registers{}
	for _, key := range keys[:min(len(keys), 64)] {
		chunk[key] = data[key]
	}
	return chunk
}
