//go:build long

package node

import (
	"context"
	"regexp"
	"testing"

	"github.com/cometbft/cometbft/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/validator/signer"
)

// Four validators commit transfers and agree on the state at every height. The chain survives a restart of all validators
// and an outage of one. That validator catches up when it returns.
func TestNetworkKeepsCommittingBlocksAfterValidatorsRestart(t *testing.T) {
	t.Parallel()
	net := newTestnet(t, 4)
	net.startAll()
	height := net.commit(0, 0)
	net.agree(height + 1)
	for i := range net.nodes {
		if got := net.balance(i); got != "100000001" {
			t.Errorf("validator %d: balance %s after one cent", i, got)
		}
	}

	net.stop()
	net.startAll()
	if again := net.commit(2, 1); again <= height {
		t.Errorf("after a restart the chain is at height %d, before it was at %d", again, height)
	}

	net.stop(3)
	var last ledger.Height
	for nonce := ledger.Nonce(2); nonce < 6; nonce++ {
		last = net.commit(int(nonce)%3, nonce)
	}
	net.start(3)
	net.reach(3, last)
	net.agree(last)
	if got := net.balance(3); got != "100000006" {
		t.Errorf("the validator that was away has balance %s after six cents", got)
	}

	net.ready(3)
	net.commit(3, 6) // the restarted validator accepts transactions again
	home := net.nodes[3].home
	net.stop(3)
	readsVotesBack(t, home)
}

// readsVotesBack checks that the WAL marks the start of each height for which it has votes. Crash recovery replays from
// that marker.
func readsVotesBack(t *testing.T, home nodehome.Dir) {
	t.Helper()
	votes, err := signer.VotesInWAL(home.ConsensusLogFile())
	if err != nil || len(votes) == 0 {
		t.Fatalf("%d votes in the log, %v", len(votes), err)
	}
	log, err := consensus.NewWAL(home.ConsensusLogFile())
	if err != nil {
		t.Fatal(err)
	}
	looked := map[int64]bool{}
	for _, v := range votes {
		// Peers also send precommits for the previous block, which the node may have got from block sync.
		if looked[v.Height] || v.Type == cmtproto.PrecommitType {
			continue
		}
		looked[v.Height] = true
		from, found, err := log.SearchForEndHeight(v.Height-1, &consensus.WALSearchOptions{})
		if err != nil || !found {
			t.Errorf("height %d has votes in the log, but no beginning: %v", v.Height, err)
			continue
		}
		if err := from.Close(); err != nil {
			t.Error(err)
		}
	}
}

// An idle network produces at most one block per heartbeat interval. A block with a transaction is followed immediately
// by one more block, whose header has the new state root.
func TestIdleNetworkMakesOneBlockPerHeartbeat(t *testing.T) {
	t.Parallel()
	net := newTestnet(t, 1)
	net.startAll()
	n := net.nodes[0]
	busy := net.commit(0, 0)
	last := busy + 4
	net.reach(0, last)
	at := func(h ledger.Height) *int64 {
		meta := n.engine.Chain.BlockStore.LoadBlockMeta(int64(h))
		if meta == nil {
			t.Fatalf("no block %d", h)
		}
		if empty := meta.NumTxs == 0; empty != (h != busy) {
			t.Errorf("block %d has %d transactions", h, meta.NumTxs)
		}
		ms := meta.Header.Time.UnixMilli()
		return &ms
	}
	// A header's time is the time at which the previous block was signed. Block busy+1 is produced immediately, so the
	// heartbeat interval first shows between headers busy+2 and busy+3.
	heartbeat := n.data.Config.Consensus.HeartbeatInterval.Milliseconds()
	for h := busy + 2; h+1 <= last; h++ {
		if gap := *at(h + 1) - *at(h); gap < heartbeat*9/10 {
			t.Errorf("blocks %d and %d are %d ms apart, and the heartbeat is %d ms", h-1, h, gap, heartbeat)
		}
	}
}

// A node whose storage fails exits with the reason, and can still be stopped.
func TestStorageFailureStopsTheNode(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name   string
		damage func(*Node) error
		want   string // a regular expression
	}{
		// Either consensus or the receipt index notices the failure first.
		{"block store", func(n *Node) error { return n.data.Databases.Close() }, "consensus stopped|missing from the block store"},
		{"ledger", func(n *Node) error { return n.data.Ledger.Close() }, "application failed"},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			net := newTestnet(t, 1)
			net.startAll()
			n := net.nodes[0]
			if err := c.damage(n); err != nil {
				t.Fatal(err)
			}
			ended := make(chan error, 1)
			go func() { ended <- n.Wait() }()
			ctx, cancel := context.WithTimeout(t.Context(), devnettest.Patience)
			defer cancel()
			select {
			case err := <-ended:
				if err == nil || !regexp.MustCompile(c.want).MatchString(err.Error()) {
					t.Errorf("ended with %v, want something about %q", err, c.want)
				}
			case <-ctx.Done():
				t.Fatal("the node runs on")
			}
			if reasons := n.monitor.Unhealthy(); len(reasons) == 0 {
				t.Error("the node calls itself healthy")
			}
		})
	}
}
