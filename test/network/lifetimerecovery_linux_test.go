//go:build long

package network

import (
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
// BACKUP.md, or "Empty volumes" in RECOVERY.md.
func (l *lifetime) loseAndRecover(s step) {
	home, peers := l.Home(s.who), allBut(l.members, s.who)
	for l.stopNode(s.who); !l.peerHasEveryBlock(s.who); l.stopNode(s.who) {
		l.t.Log("only the stopped node has the latest block, so it runs again first")
		l.Start(s.who)
		l.waitVoting(s.who)
	}
	l.ReadVotes(s.who)
	l.checkNoConflicts(s.who)
	switch {
	case !s.newVolume:
		l.keepOnly(home.DataDir(), home.ValidatorStateFile(), home.ValidatorLockFile(), home.ValidatorPauseFile())
	case s.procedure == restoreBackup:
		l.keepOnly(string(home), home.KeysDir())
	default:
		l.keepOnly(string(home), home.KeysDir(), home.ConfigFile(), home.GenesisFile())
	}
	if s.procedure == restoreBackup {
		l.run(s.who, "restore", l.backups[s.who][s.backup])
		l.addPeers(s.who, peers...)
	}
	if s.late > 0 {
		l.Pause(peers...)
	}
	l.startNode(s.who, s.procedure == joinFromPeers)
	if s.late > 0 {
		if s.procedure != joinFromPeers { // a joining node has no API yet
			l.WaitHeight(s.who, 0)
		}
		time.Sleep(s.late)
		l.Resume(peers...)
	}
	l.waitRecovered(s.who, !s.newVolume)
}

// peerHasEveryBlock reports whether the data of a stopped validator is redundant. It is not if the validator committed
// a block without sending a precommit that the others need.
func (l *lifetime) peerHasEveryBlock(who int) bool {
	stored, peer, deadline := l.storedHeight(who), l.completeNode(), time.Now().Add(deliveryTime)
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

// keepOnly deletes everything else in a directory.
func (l *lifetime) keepOnly(dir string, kept ...string) {
	entries, err := os.ReadDir(dir)
	l.must(err)
	for _, e := range entries {
		if path := filepath.Join(dir, e.Name()); !slices.Contains(kept, path) {
			l.must(os.RemoveAll(path))
		}
	}
}

// waitRecovered waits until a validator votes again. The operator intervenes only if the chain needs that vote, and then
// does what /readyz advises. Advice that has not helped is not followed twice.
func (l *lifetime) waitRecovered(who int, hasLastSignState bool) {
	resumed := false
	l.await(l.validators[who].name()+" has recovered", func() error {
		err := l.voting(who)
		if err == nil || !l.needsEveryVote() {
			return err
		}
		pending := l.WaitHeight(who, 0).Height + 1
		report, _ := l.Monitor(who, "/readyz") // it fails during a pause
		says := func(text string) bool { return strings.Contains(string(report), text) && l.allAt(pending-1) }
		switch {
		case !resumed && says(fmt.Sprintf("voting is paused at height %d until", pending)) && l.stopBefore(who, pending):
			l.resumeVotes(who, pending)
			resumed = true
		case hasLastSignState && says("Continuing without lost blocks") && l.stopBefore(who, pending):
			l.discardLastSignState(who)
			resumed, hasLastSignState = false, false
		}
		return err
	})
	l.run(who, "health", "--voting")
}

func (l *lifetime) allAt(height uint64) bool {
	return !slices.ContainsFunc(l.members, func(i int) bool { return l.WaitHeight(i, 0).Height != height })
}

// stopBefore stops a node, and reports whether it still lacks the pending block. Votes from before the loss can commit that
// block at any moment. The operator then starts the node again, as `tally resume-votes` advises.
func (l *lifetime) stopBefore(who int, pending uint64) bool {
	if l.Stop(who); l.storedHeight(who) < pending {
		return true
	}
	l.Start(who)
	return false
}

// resumeVotes follows "Resuming voting" in KEYS.md.
func (l *lifetime) resumeVotes(who int, pending uint64) {
	l.t.Logf("resuming voting at height %d", pending)
	l.run(who, "resume-votes", "--height", fmt.Sprint(pending))
	// A vote that never left the lost disk may now be contradicted. All others are read again from the peers' WALs.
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
