//go:build long

package sweep

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/node/comet/chaindb"
)

// newcomer implements the Newcomer interface with the test network's replica, which syncs blocks or downloads a snapshot
// from the faulty peer.
type newcomer struct{ *testnet }

func (n newcomer) StartSyncing() string {
	n.erase()
	return n.run("start")
}

func (n newcomer) StartBackfilling(below int64) string {
	if !n.joined {
		n.must(n.watch(func(ctx context.Context) error { return n.join(ctx) }))
		n.Network.Stop(replica)
	}
	n.must(n.withChain(replica, func(c chaindb.Chain) error { return chaindb.RemoveHeaders(c.BlockDB, c.StateDB, 1, below) }))
	return n.run("start")
}

func (n newcomer) Join(ctx context.Context, peer string) error { return n.join(ctx, peer) }

func (n newcomer) join(ctx context.Context, peers ...string) error {
	n.erase()
	n.run("join", append(peers, n.peer(0))...)
	for n.Running(replica) {
		if n.hasPassedSnapshot(ctx) {
			if n.joined = strings.Contains(n.Log(replica), "Restored the snapshot"); !n.joined {
				return errors.New("the node has not used the honest peer's snapshot")
			}
			return nil
		}
		if !awake.Sleep(ctx, retryDelay) {
			return fmt.Errorf("wait for the node to join: %w", ctx.Err())
		}
	}
	return n.checkRunning(replica)
}

func (n newcomer) Stop() error {
	if !n.started {
		return nil
	}
	n.started = false
	if err := n.checkRunning(replica); err != nil {
		return err
	}
	n.Network.Stop(replica)
	return errors.Join(n.checkRecords(replica), n.withChain(replica, n.member.CheckStored))
}

func (n newcomer) CatchUp(ctx context.Context) error {
	backfills := false
	n.must(n.withChain(replica, func(c chaindb.Chain) error {
		backfills = n.joined && c.LoadBlockMeta(1) == nil
		return nil
	}))
	n.run("start", n.peer(0))
	for n.Running(replica) && (!n.hasPassedSnapshot(ctx) || backfills && !strings.Contains(n.Log(replica), "fetched the older headers")) {
		if !awake.Sleep(ctx, retryDelay) {
			return fmt.Errorf("wait for the node to catch up: %w", ctx.Err())
		}
	}
	return n.Stop()
}

func (n newcomer) hasPassedSnapshot(ctx context.Context) bool {
	s, err := n.RPC(replica).Status(ctx)
	return err == nil && s.Height > uint64(n.member.Snapshot.Height)+2
}

func (n newcomer) erase() {
	home := n.Home(replica)
	n.must(errors.Join(os.RemoveAll(home.DataDir()), os.RemoveAll(home.StartedFile()), os.Mkdir(home.DataDir(), 0o700)))
	n.joined = false
}

func (n newcomer) run(command string, peers ...string) (address string) {
	c := n.configs[replica]
	c.P2P.Peers = peers
	n.must(errors.Join(config.Write(n.Home(replica).ConfigFile(), c), os.RemoveAll(n.Home(replica).PeersFile())))
	n.Replace(replica, n.tally, command)
	n.Start(replica, oneProcessor)
	n.started = true
	return c.P2P.Listen
}

func (n *testnet) peer(i int) string { return n.Identity(i).NodeID + "@" + n.configs[i].P2P.Listen }

// withChain opens the block and state databases of the stopped node i, and passes them to `use`.
func (n *testnet) withChain(i int, use func(chaindb.Chain) error) error {
	dbs := &chaindb.Databases{Dir: n.Home(i).DataDir(), BufferBytes: n.configs[i].State.BufferBytes}
	chain, err := dbs.Chain()
	if err == nil {
		err = use(chain)
	}
	return errors.Join(err, dbs.Close())
}
