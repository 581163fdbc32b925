//go:build long

package network

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cometbft/cometbft/crypto/ed25519"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/lastsign"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/validator/signer"
)

// Approximate numbers of disk writes and syncs in each phase. The tests cut the power at a random
// operation within that number.
const (
	blockOperations   = 60  // while a validator commits a few blocks
	startupOperations = 300 // while a node opens its stores and catches up
)

// grid is a network in which each validator has a simulated disk that can lose power.
type grid struct {
	*Network
	random *rand.Rand
	disks  []*Disk
	cuts   int
}

func newGrid(n *Network, random *rand.Rand) *grid {
	g := &grid{Network: n, random: random}
	for _, i := range n.All() {
		g.disks = append(g.disks, NewDisk(n.t, string(n.Home(i)), random))
	}
	// Stop the nodes before their disks are unmounted. Otherwise, I/O errors would bury a real failure in the logs.
	n.t.Cleanup(func() {
		for i, v := range n.validators {
			if p := v.process.Load(); p != nil {
				g.disks[i].cut(p)
			}
		}
	})
	return g
}

// busyStorage makes a node flush, compact and take snapshots within seconds. The first node also runs an explorer.
func busyStorage(t *testing.T) func(int, *config.Config) {
	return func(i int, c *config.Config) {
		c.State.BufferBytes, c.Snapshot.Interval = 1<<20, 2*time.Second
		if i == 0 {
			c.Explorer.Listen = devnettest.FreeAddress(t)
		}
	}
}

// cut cuts the power of the given validators once validators[0] has made a random number of disk operations, fewer than
// `within`. Unsynced writes are reordered only on validators[0], because reordering can make a validator pause voting
// (docs/internals/decisions/0027).
func (g *grid) cut(within int, loss Loss, validators ...int) {
	g.t.Helper()
	first := validators[0]
	g.cuts++
	g.t.Logf("cut %d: validators %v, %s", g.cuts, validators, loss)
	g.disks[first].cutAfter(g.random.IntN(within))
	g.disks[first].waitCut(g.validators[first].process.Load())
	for _, i := range validators {
		g.mustRun(i, "a power cut")
		g.disks[i].cut(g.validators[i].process.Load())
	}
	for _, i := range validators {
		g.disks[i].restorePower(loss, g.validators[i].process.Load())
		if loss == Reordered {
			loss = Torn
		}
	}
}

// outage cuts the power of validators, checks their disks, and restarts them.
func (g *grid) outage(loss Loss, validators ...int) {
	g.t.Helper()
	reported := map[int]uint64{}
	for _, i := range validators {
		reported[i] = g.WaitHeight(i, 1).Height
	}
	g.cut(blockOperations, loss, validators...)
	g.VotedOnce()
	for _, i := range validators {
		g.checkLastSignState(i, g.Home(i), loss == Torn || loss == Reordered && i != validators[0])
		g.checkLedgerHeight(i, reported[i])
	}
	for _, i := range validators {
		g.Start(i)
	}
}

// checkLastSignState checks that the last-sign state on disk is at least as recent as every known vote of validator i.
// It runs before the restart, because recovery from the WAL would hide a missing fsync.
func (n *Network) checkLastSignState(i int, home nodehome.Dir, mayBeTorn bool) {
	n.t.Helper()
	key := ed25519.PubKey(n.Identity(i).ConsensusKey)
	state, lost, err := lastsign.LoadWithoutKey(home, key)
	if err != nil || lost != nil && !mayBeTorn {
		n.t.Fatalf("the last-sign state in %s: %v, %v", home, lost, err)
	}
	if lost != nil {
		return
	}
	last := signer.RecordHRS(&state.LastSignState)
	for vote := range n.votes {
		at := signer.VoteHRS(&cmtproto.Vote{Height: vote.height, Round: vote.round, Type: vote.kind})
		if vote.validator == n.Identity(i).ValidatorAddress && at.Compare(last) > 0 {
			n.t.Fatalf("validator%d released a %s, but the last-sign state in %s is a %s", i, at, home, last)
		}
	}
	if s := state.LastSignState; s.Height > 0 && !key.VerifySignature(s.SignBytes, s.Signature) {
		n.t.Fatalf("the torn last-sign state in %s was accepted: %+v", home, s)
	}
}

// checkLedgerHeight checks that the stopped validator i has the ledger state for the height `reported` on disk. It runs
// before the restart, because block replay would hide a missing fsync. It opens a copy of the store, so that the node
// still has to recover the original.
func (n *Network) checkLedgerHeight(i int, reported uint64) {
	n.t.Helper()
	dir := n.t.TempDir()
	defer os.RemoveAll(dir)
	copyDir(n, n.Home(i).LedgerDir(), dir)
	s, err := store.Open(dir, store.Options{})
	if err != nil {
		n.t.Fatal(err)
	}
	defer s.Close()
	if uint64(s.Height()) < reported {
		n.t.Fatalf("validator%d reported height %d, but its stored state has height %d", i, reported, s.Height())
	}
}

// waitVoting waits until all validators have caught up, and none has voting paused.
func (g *grid) waitVoting() {
	g.t.Helper()
	g.WaitCaughtUp(g.All()...)
	for _, i := range g.All() {
		g.Until("voting resumes", func() error {
			if pause, err := os.ReadFile(g.Home(i).ValidatorPauseFile()); err == nil {
				return fmt.Errorf("validator%d: %s", i, pause)
			}
			return nil
		})
	}
}

// Under load, the test cuts the power of all validators, of two, of one, and of a remote signer. The single validator
// loses power a second time during its restart. No receipt may be lost, and no validator may double sign.
func TestPowerCutsCauseNoDataLossOrDoubleSigning(t *testing.T) {
	t.Parallel()
	const remote = 3
	n, random := New(t, 4, Options{Config: busyStorage(t)}), Random(t)
	s := n.moveKeyToSigner(remote)
	g, signerDisk := newGrid(n, random), NewDisk(t, n.signerHome(remote), random)
	s.start()
	n.StartAll()
	load := n.StartLoad(LoadOptions{Seed: random.Uint64()})
	outages := []func(loss Loss, order []int){
		func(loss Loss, order []int) { g.outage(loss, order...) },
		func(loss Loss, order []int) { g.outage(loss, order[:2]...) },
		func(loss Loss, order []int) {
			g.outage(loss, order[0])
			g.cut(startupOperations, loss, order[0])
			n.Start(order[0])
		},
		func(loss Loss, _ []int) {
			g.cuts++
			signerDisk.cutAfter(random.IntN(blockOperations))
			signerDisk.waitCut(s.process)
			signerDisk.restorePower(loss, s.process)
			n.VotedOnce()
			n.checkLastSignState(remote, s.home, false)
			s.start()
			s.waitSigned(1)
		},
	}
	for round := 0; g.cuts < Rounds(t, 5, 5, 200); round++ {
		load.WaitReceipts(20 + random.IntN(50))
		loss, order := Losses[round%len(Losses)], random.Perm(4)
		pauses := n.pauses()
		outages[round%len(outages)](loss, order)
		g.waitVoting()
		if loss != Reordered && !slices.Equal(pauses, n.pauses()) {
			t.Fatalf("the validators' numbers of pauses rose from %v to %v", pauses, n.pauses())
		}
	}
	load.Stop()
	load.Verify(n.All()...)
	n.VotedOnce()
	t.Logf("%d power cuts, %d transfers in %d blocks, pauses %v", g.cuts, load.Receipts(), n.SameChain(n.All()...), n.pauses())
}

// pauses counts how often each validator has paused voting.
func (n *Network) pauses() (counts []int) {
	for _, i := range n.All() {
		counts = append(counts, strings.Count(n.FullLog(i), "voting is paused until more blocks"))
	}
	return counts
}

// A sole validator must recover from power cuts without peers to supply lost blocks or end a voting pause. The
// test also cuts the power during the first start, and during a restart after a kill, when the node can read
// data that was never synced.
func TestPowerCutsOfASoleValidatorLoseNoData(t *testing.T) {
	t.Parallel()
	n, random := New(t, 1, Options{Config: busyStorage(t)}), Random(t)
	g := newGrid(n, random)
	n.Start(0)
	g.cut(startupOperations, Torn, 0)
	n.Start(0)
	load := n.StartLoad(LoadOptions{Seed: random.Uint64()})
	for round := 0; g.cuts < Rounds(t, 4, 4, 100); round++ {
		load.WaitReceipts(20 + random.IntN(200))
		if loss := []Loss{Discarded, Torn}[round%2]; round%3 < 2 {
			g.outage(loss, 0)
		} else {
			n.Kill(0)
			n.Start(0)
			g.cut(startupOperations, loss, 0)
			n.Start(0)
		}
		n.WaitCaughtUp(0)
	}
	load.Stop()
	load.Verify(0)
	n.forgotNothing()
	t.Logf("%d power cuts, %d transfers in %d blocks", g.cuts, load.Receipts(), n.Height())
}

// CometBFT does not fsync the WAL's directory when it creates a new WAL file. That file must still survive a power cut.
func TestPowerCutAfterWALRotationKeepsSyncedRecords(t *testing.T) {
	t.Parallel()
	n := New(t, 1, Options{})
	g, head := newGrid(n, Random(t)), n.Home(0).ConsensusLogFile()
	n.StartAll()
	// Simulate a WAL rotation by renaming the file, which CometBFT recreates within a second. A real rotation needs 10
	// MiB.
	if err := os.Rename(head, head+".000"); err != nil {
		t.Fatal(err)
	}
	n.Until("the WAL has a new file", func() error { _, err := os.Stat(head); return err })
	n.WaitHeight(0, n.Height()+2)
	before, err := os.ReadFile(head)
	n.WaitHeight(0, n.Height()+2)
	g.cut(1, Discarded, 0)
	if after, _ := os.ReadFile(head); err != nil || !bytes.HasPrefix(after, before) {
		t.Fatalf("the WAL lost synced records (%v)", err)
	}
	n.Start(0)
	n.WaitCaughtUp(0)
	n.forgotNothing()
}
