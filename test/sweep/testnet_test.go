//go:build long

package sweep

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/cometbft/cometbft/crypto"
	"github.com/cometbft/cometbft/crypto/ed25519"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/card"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/snapshot"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/test/network"
)

// Node indexes. Nodes 0 to 2 are honest validators. The faulty node has no process, because the test sends its messages.
// The replica is the new node in the sync and join tests.
const (
	faulty  = 3
	replica = 4
)

var honest = []int{0, 1, 2}

const timeoutPropose = 500 * time.Millisecond

// oneProcessor limits a node to one CPU, so that idle Go scheduler threads do not waste time spinning.
const oneProcessor = "GOMAXPROCS=1"

func memberName(i int) string { return fmt.Sprint("validator", i) }

// testnet is a network of processes with one faulty member.
type testnet struct {
	*network.Network
	t       *testing.T
	tally   string
	configs [replica + 1]config.Config
	genesis *genesis.Document
	member  *Member

	restarting sync.Mutex // held while the validators are stopped on purpose

	logRead   [replica + 1]int // the bytes of each log that were checked
	checks    int
	proposals uint64
	started   bool // whether the replica was started since the last check of its state
	joined    bool // the replica's data comes from a snapshot
}

func newTestnet(t *testing.T, route Route) *testnet {
	n, cometRPC := &testnet{t: t, tally: *program}, "tcp://"+devnettest.FreeAddress(t)
	if n.tally == "" {
		n.tally = network.Build(t)
	}
	programs := map[int][]string{}
	for i := range n.configs {
		programs[i] = []string{n.tally, "start"}
	}
	n.Network = network.New(t, len(n.configs), network.Options{
		Program: programs,
		Genesis: func(g *ledger.Genesis) { g.Protocol = *protocol },
		Power:   func(i int) uint64 { return card.DefaultPower * uint64(min(1, replica-i)) },
		Config: func(i int, c *config.Config) {
			c.P2P.Peers, c.Snapshot.Interval = c.P2P.Peers[:len(honest)-1], 0
			c.Consensus.TimeoutPropose, c.Consensus.TimeoutPrecommit = timeoutPropose, 10*time.Millisecond
			c.Consensus.HeartbeatInterval = 5 * time.Second
			if i == 0 {
				c.Comet = map[string]any{"rpc": map[string]any{"laddr": cometRPC}}
			}
			n.configs[i] = *c
		},
	})
	keys := n.listNodes()
	o := Options{
		Genesis: n.genesis.Doc, Key: must(nodehome.ReadValidatorKey(n.Home(faulty))).PrivKey, NodeKeys: keys,
		CometRPC: cometRPC, TimeoutPropose: timeoutPropose, Restart: n.restart, Reinstate: n.reinstate, Newcomer: newcomer{n},
		Transfer: func(account int, nonce ledger.Nonce) []byte { return n.Transfer(account, nonce, 1, 0) },
	}
	for _, i := range honest {
		n.Start(i, oneProcessor)
		o.Validators = append(o.Validators, n.configs[i].P2P.Listen)
	}
	n.member = NewMember(o)
	t.Cleanup(n.member.Close)
	n.must(n.watch(n.member.Start))
	if n.member.Snapshot = n.takeSnapshot(0); route == Joining {
		n.member.Snapshot = n.takeSnapshot(2)
	}
	if route >= Syncing {
		n.behave(2)
	}
	return n
}

func (n *testnet) must(err error) {
	n.t.Helper()
	if err != nil {
		n.t.Fatal(err)
	}
}

// listNodes registers the maximum number of node IDs for the faulty member in the genesis document, and returns their
// keys. It removes the signed member cards from the document, because a card can list only one node ID.
func (n *testnet) listNodes() (keys []crypto.PrivKey) {
	var ids []string
	for range ledger.MaxNodes {
		key := ed25519.GenPrivKey()
		keys, ids = append(keys, key), append(ids, fmt.Sprintf("%x", key.PubKey().Address().Bytes()))
	}
	slices.Sort(ids)
	var fields map[string]json.RawMessage
	n.must(json.Unmarshal(must(os.ReadFile(n.Home(0).GenesisFile())), &fields))
	delete(fields, "cards")
	document := bytes.Replace(must(json.Marshal(fields)), must(json.Marshal([]string{n.Identity(faulty).NodeID})), must(json.Marshal(ids)), 1)
	for _, i := range n.All() {
		n.must(os.WriteFile(n.Home(i).GenesisFile(), document, 0o600))
	}
	n.genesis = must(genesis.Read(n.Home(0).GenesisFile()))
	return keys
}

// watch runs an action of the faulty member, and cancels it if an honest validator exits or the timeout expires.
func (n *testnet) watch(action func(context.Context) error) error {
	ctx, cancel := awake.WithTimeout(n.t.Context(), devnettest.Patience)
	defer cancel()
	stopped := func(i int) bool {
		n.restarting.Lock()
		defer n.restarting.Unlock()
		return !n.Running(i)
	}
	go func() {
		for !slices.ContainsFunc(honest, stopped) && awake.Sleep(ctx, retryDelay) {
		}
		cancel()
	}()
	err := action(ctx)
	for _, i := range honest {
		err = errors.Join(n.checkRunning(i), err)
	}
	return err
}

func (n *testnet) deliver(batch []Case) error {
	return n.watch(func(ctx context.Context) error {
		return n.member.Deliver(ctx, batch, func() error { return n.checkValidators(ctx) })
	})
}

func (n *testnet) behave(turns int) {
	n.t.Helper()
	n.must(n.watch(func(ctx context.Context) error { return n.member.Behave(ctx, turns) }))
}

func (n *testnet) restart(timeoutPropose time.Duration) {
	n.t.Log("restarting the validators with timeout_propose =", timeoutPropose)
	n.restarting.Lock()
	defer n.restarting.Unlock()
	n.Kill(honest...)
	for _, i := range honest {
		n.configs[i].Consensus.TimeoutPropose = timeoutPropose
		n.must(config.Write(n.Home(i).ConfigFile(), n.configs[i]))
		n.Start(i, oneProcessor)
	}
}

// command runs tally, and returns its output.
func (n *testnet) command(arguments ...string) (string, error) {
	out, err := exec.CommandContext(n.t.Context(), n.tally, arguments...).CombinedOutput()
	if err != nil {
		err = fmt.Errorf("tally %v: %w\n%s", arguments, err, out)
	}
	return string(out), err
}

func (n *testnet) takeSnapshot(i int) *snapshot.Snapshot {
	done := make(chan error, 1)
	go func() {
		_, err := n.command("snapshot", "create", "--home", string(n.Home(i)))
		done <- err
	}()
	for len(done) == 0 {
		n.behave(1)
	}
	n.must(<-done)
	all := must(snapshot.List(n.Home(i).SnapshotsDir()))
	return all[len(all)-1]
}

// reinstate has the members vote until the faulty member's power is restored.
func (n *testnet) reinstate() {
	restore := &ledger.SetPowerAction{Member: ledgertest.Address(memberName(faulty)), Power: card.DefaultPower}
	n.act(0, &ledger.Propose{Actions: ledger.ActionList{restore}, VotingPeriod: 3600})
	n.proposals++
	for _, i := range n.All() {
		var p wire.Proposal
		if n.Read(0, &p, network.Ask("ledger_getProposal", n.proposals)); p.Status == "open" && len(p.Votes) == i {
			n.act(i, &ledger.CastVote{Proposal: n.proposals, Choice: ledger.ChoiceYes})
		}
	}
}

// act signs an operation with member i's admin key, and waits until it is applied.
func (n *testnet) act(i int, op ledger.Operation) {
	key := ledgertest.Key(memberName(i))
	var account wire.Account
	n.Read(0, &account, network.Ask("ledger_getAccount", key.Address()))
	tx, _ := ledger.Sign(n.Ledger, ledger.Body{Sender: key.Address(), Nonce: ledger.Nonce(account.NextNonce), Op: op}, ledger.SchemeBodyHash, key)
	var receipt wire.Receipt
	if n.Read(0, &receipt, network.Ask("ledger_sendRawTransactionSync", wire.Bytes(tx.Raw))); receipt.Code != 0 {
		n.t.Fatalf("%s of %s: %s", op.Kind(), memberName(i), receipt.Message)
	}
}
