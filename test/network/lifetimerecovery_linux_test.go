//go:build long

package network

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	cmtstore "github.com/cometbft/cometbft/proto/tendermint/store"

	"github.com/tallystick/tallystick/ledger/store/pebbledb"
)

// deliveryTime is how long a peer gets to commit the last block of a node that has stopped.
const deliveryTime = 3 * time.Second

// loseAndRecover destroys a validator's data. It then follows "Restoring a backup" or "Recovering from peers" in
// docs/recover/one-node.md, or "Empty volumes" in docs/recover/not-voting.md.
func (l *lifetime) loseAndRecover(s step) {
	home, peers := l.Home(s.who), allBut(l.members, s.who)
	l.stopRedundant(s.who)
	switch {
	case !s.newVolume:
		l.keepOnly(home.DataDir(), home.ValidatorStateFile(), home.ValidatorLockFile(), home.ValidatorPauseFile())
	case s.procedure == restoreBackup:
		l.keepOnly(string(home), home.KeysDir())
	default:
		l.replaceVolume(s.who)
	}
	if s.procedure == restoreBackup {
		l.run(s.who, "restore", l.backups[s.who][s.backup])
		l.addPeers(s.who, peers...)
	}
	l.whileSilent(peers, s.late, func() {
		l.startNode(s.who, s.procedure == joinFromPeers)
		if s.procedure != joinFromPeers { // a joining node has no API yet
			l.WaitHeight(s.who, 0)
		}
	})
	l.waitRecovered(!s.newVolume, s.who)
}

// stopRedundant stops validators whose data is about to be destroyed, at a time when another node has all their blocks.
func (l *lifetime) stopRedundant(validators ...int) {
	for {
		l.stopNode(validators[0])
		for _, i := range validators[1:] {
			l.Stop(i)
		}
		if !slices.ContainsFunc(validators, func(i int) bool { return !l.peerHasEveryBlock(i) }) {
			break
		}
		l.t.Log("only a stopped node has the latest block, so it runs again first")
		for _, i := range validators {
			l.Start(i)
		}
		l.waitVoting(validators...)
	}
	for _, i := range validators {
		l.ReadVotes(i)
		l.checkNoConflicts(i)
	}
}

// peerHasEveryBlock reports whether a running peer has all the blocks of a stopped validator. The peer can lack the last
// block if the validator committed it, but stopped before sending its own precommit.
func (l *lifetime) peerHasEveryBlock(who int) bool {
	stored := l.storedHeight(who)
	peer := l.completeNode(l.members)
	deadline := time.Now().Add(deliveryTime)
	for l.WaitHeight(peer, 0).Height < stored {
		if time.Now().After(deadline) {
			return false
		}
		time.Sleep(operatorPoll)
	}
	return true
}

// storedHeight returns the last block of a stopped node.
func (l *lifetime) storedHeight(who int) uint64 {
	var blocks cmtstore.BlockStoreState
	l.must(pebbledb.Inspect("blockstore", l.Home(who).DataDir(), func(db *pebbledb.DB) error {
		value, err := db.Get([]byte("blockStore"))
		if err != nil {
			return err
		}
		return blocks.Unmarshal(value)
	}))
	return uint64(blocks.Height)
}

// keepOnly deletes every entry of dir except the paths in kept.
func (l *lifetime) keepOnly(dir string, kept ...string) {
	entries, err := os.ReadDir(dir)
	l.must(err)
	for _, e := range entries {
		if path := filepath.Join(dir, e.Name()); !slices.Contains(kept, path) {
			l.must(os.RemoveAll(path))
		}
	}
}

// recovering tracks a validator's recovery: whether `tally resume-votes` has been run, and whether the
// last-sign state survived.
type recovering struct{ resumed, hasLastSignState bool }

// waitRecovered waits until the validators vote again. It applies manual recovery steps only if there is no
// quorum without them.
func (l *lifetime) waitRecovered(hasLastSignState bool, validators ...int) {
	known := slices.Repeat([]recovering{{hasLastSignState: hasLastSignState}}, organisations)
	l.await(fmt.Sprint("validators ", validators, " have recovered"), func() (problems error) {
		var missing []int
		for _, who := range validators {
			if err := l.voting(who); err != nil {
				missing, problems = append(missing, who), errors.Join(problems, err)
			}
		}
		if 3*len(missing) >= len(l.members) {
			for _, who := range missing {
				l.followAdvice(who, &known[who])
			}
		}
		return problems
	})
	l.run(validators[0], "health", "--voting")
}

// followAdvice applies the remedy that the node's /readyz response suggests: resuming voting, or discarding the
// last-sign state. It does not repeat a remedy that had no effect.
func (l *lifetime) followAdvice(who int, r *recovering) {
	pending := l.WaitHeight(who, 0).Height + 1
	report, _ := l.Monitor(who, "/readyz") // ignore the expected error status; only the response body matters
	says := func(text string) bool { return strings.Contains(string(report), text) && l.allAt(pending-1) }
	switch {
	case !r.resumed && says(fmt.Sprintf("voting is paused at height %d until", pending)) && l.stopBefore(who, pending):
		l.resumeVotes(who, pending)
		r.resumed = true
	case r.hasLastSignState && says("Continuing without lost blocks") && l.stopBefore(who, pending):
		l.discardLastSignState(who)
		*r = recovering{}
	}
}

func (l *lifetime) allAt(height uint64) bool {
	return !slices.ContainsFunc(l.members, func(i int) bool { return l.WaitHeight(i, 0).Height != height })
}

// stopBefore stops a node, and returns true if it has not committed the block at height `pending`. Votes sent before the
// data loss can commit that block at any moment. If that has happened, stopBefore restarts the node and returns false.
func (l *lifetime) stopBefore(who int, pending uint64) bool {
	if l.Stop(who); l.storedHeight(who) < pending {
		return true
	}
	l.Start(who)
	return false
}

// resumeVotes follows "Resuming voting" in docs/recover/not-voting.md.
func (l *lifetime) resumeVotes(who int, pending uint64) {
	l.t.Logf("resuming voting at height %d", pending)
	l.run(who, "resume-votes", "--height", fmt.Sprint(pending))
	// Forget the recorded votes at this height, because the validator may now contradict a vote that it signed but never
	// sent. The votes that it did send are read again from its peers' WALs.
	maps.DeleteFunc(l.votes, func(b ballot, _ []byte) bool { return b.height == int64(pending) })
	l.Start(who)
	l.done = append(l.done, resumeVoting)
}

// discardLastSignState follows "Continuing without lost blocks" in RECOVERY.md. A validator needs this if it stopped
// between signing and sending a vote, for a block that no node has committed.
func (l *lifetime) discardLastSignState(who int) {
	l.t.Log("discarding the last-sign state")
	l.must(os.Remove(l.Home(who).ValidatorStateFile()))
	l.must(os.Remove(l.Home(who).ValidatorPauseFile()))
	l.must(os.RemoveAll(l.Home(who).ValidatorLockFile()))
	l.must(os.RemoveAll(filepath.Dir(l.Home(who).ConsensusLogFile())))
	l.Start(who)
	l.done = append(l.done, discardVotes)
}
