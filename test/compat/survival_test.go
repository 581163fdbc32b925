//go:build long

package compat

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	cometrpc "github.com/cometbft/cometbft/rpc/client/http"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/card"
	"github.com/tallystick/tallystick/test/byzantine"
	"github.com/tallystick/tallystick/test/network"
)

// Node indexes for the tests in this file. Nodes 0 to 2 are honest, and each has the same voting power as faultyNode.
// Any three of those four form a quorum. The other nodes have too little power to affect a vote.
const (
	upgradedNode   = 3 // a validator that always runs the current code
	faultyNode     = 4
	accompliceNode = 5 // never runs; the faulty member has its consensus key
	newNode        = 6 // a replica that starts last
)

var exposedShares = []uint64{100, 100, 100, 10, 100, 1, 0}

// evidenceAge is the number of blocks after which evidence expires. The faulty validator proposes several
// times in that period.
const evidenceAge = 20

// testUpgradedNodesSurvive sends blocks that crash release 0.4.0 to a network of 0.4.0 and current validators. No
// current validator may exit. Installing the current release must be enough to recover a crashed 0.4.0 validator.
func testUpgradedNodesSurvive(t *testing.T, binary string) {
	cases := []struct{ old, holders int }{{1, 1}, {2, 2}, {3, 2}, {3, 3}}
	for _, c := range cases {
		t.Run(fmt.Sprintf("%d old, %d with expired evidence", c.old, c.holders), func(t *testing.T) {
			t.Parallel()
			testExpiredEvidence(t, binary, c.old, c.holders)
		})
		if c.holders < 3 { // this subtest ignores c.holders, so case {3, 3} would repeat case {3, 2}
			t.Run(fmt.Sprintf("%d old, latest block time", c.old), func(t *testing.T) {
				t.Parallel()
				testLatestBlockTime(t, binary, c.old)
			})
		}
	}
}

// testLatestBlockTime has the faulty member date its blocks at the latest time that can be encoded. Each old validator
// exits with such a block in its WAL.
func testLatestBlockTime(t *testing.T, binary string, old int) {
	m := newExposed(t, time.Second)
	var turns atomic.Int64
	m.start(binary, old, func(b *cmtproto.Block) error {
		b.Header.Time = time.Date(9999, 12, 31, 23, 59, 59, 999_999_999, time.UTC)
		turns.Add(1)
		return nil
	})
	m.upgradeUntil("every old validator has exited", "10000-01-01", func() bool { return len(m.old) == 0 })
	before := turns.Load()
	m.upgradeUntil("the faulty member proposes again", "", func() bool { return turns.Load() > before })
	m.finish(nil)
}

// testExpiredEvidence has the faulty validator propose expired double-signing evidence. The upgraded validators and the
// first `holders` old validators still have that evidence in their pools. If holders is at least 2, the block is
// committed, and any old validator that lacks the evidence exits.
func testExpiredEvidence(t *testing.T, binary string, old, holders int) {
	// The propose timeout is long, because the faulty validator submits evidence before it sends its proposal.
	m := newExposed(t, time.Minute)
	plan := newExpiry(m, slices.Concat(m.rpc[:holders], m.rpc[old:]))
	m.start(binary, old, plan.turn)
	var committed []int64
	if holders == 1 {
		m.upgradeUntil("a proposal with expired evidence is decided", "", func() bool {
			at := plan.proposed.Load()
			return at > 0 && m.Height() >= uint64(at)
		})
		m.install(0) // upgrade validator 0 while the expired evidence is still in its pool
	} else {
		m.upgradeUntil("expired evidence is committed", "too old", func() bool {
			committed = plan.committed()
			return len(committed) > 0 && len(m.old) == holders
		})
	}
	m.finish(committed)
}

// exposed is a network on protocol 4 with old validators and a faulty member.
type exposed struct {
	*mixed
	old []int            // the validators that started on the old release and have not crashed yet
	rpc []*cometrpc.HTTP // CometBFT RPC clients for the honest validators
}

func newExposed(t *testing.T, timeoutPropose time.Duration) *exposed {
	m := new(exposed)
	m.mixed = &mixed{t: t, nonces: map[string]ledger.Nonce{}, Network: network.New(t, len(exposedShares), network.Options{
		People:  []string{payer},
		Genesis: func(g *ledger.Genesis) { g.Protocol = ledger.ProtocolGrowthLimit },
		Power:   func(i int) uint64 { return exposedShares[i] * card.DefaultPower },
		Config: func(i int, c *config.Config) {
			c.Consensus.TimeoutPropose, c.Consensus.TimeoutPrevote = timeoutPropose, time.Second
			if i < faultyNode {
				address := "tcp://" + devnettest.FreeAddress(t)
				rpc, err := cometrpc.New(address, "/websocket")
				check(t, err)
				m.rpc, c.Comet = append(m.rpc, rpc), map[string]any{"rpc": map[string]any{"laddr": address}}
			}
		},
	})}
	age := regexp.MustCompile(`("max_age_(num_blocks|duration)": )"\d+"`) // the duration is in nanoseconds
	for _, i := range m.All() {
		text, err := os.ReadFile(m.Home(i).GenesisFile())
		check(t, err)
		check(t, os.WriteFile(m.Home(i).GenesisFile(), age.ReplaceAll(text, fmt.Appendf(nil, `$1"%d"`, evidenceAge)), 0o600))
	}
	return m
}

// start runs the first `old` validators on a released binary. Once all validators take part, it passes each block that the
// faulty member proposes to `turn`.
func (m *exposed) start(binary string, old int, turn func(*cmtproto.Block) error) {
	relay := m.Corrupt(faultyNode, 1, byzantine.Member{OnlyAlters: func(encoded []byte) []byte {
		var block cmtproto.Block
		err := block.Unmarshal(encoded)
		if err == nil {
			err = turn(&block)
		}
		if err == nil {
			encoded, err = block.Marshal()
		}
		if err != nil {
			m.t.Errorf("the faulty member's turn: %v", err)
		}
		return encoded
	}}, 1)
	for i := range old {
		m.useRelease(i, binary)
		m.old = append(m.old, i)
	}
	m.StartFaulty(faultyNode)
	for i := range faultyNode {
		m.Start(i)
	}
	m.WaitCaughtUp(0, 1, 2, upgradedNode, faultyNode)
	relay.Start(0)
}

// upgradeUntil waits for a condition. If an old validator exits with the given symptom, it starts the current release on the
// unchanged home. Any other exit fails the test.
func (m *exposed) upgradeUntil(what, symptom string, condition func() bool) {
	m.t.Helper()
	m.Until(what, func() error {
		for i := range faultyNode {
			if m.Running(i) {
				continue
			}
			if !slices.Contains(m.old, i) || symptom == "" || !strings.Contains(m.Log(i), symptom) {
				m.t.Fatalf("validator %d has exited; the old validators are %v", i, m.old)
			}
			m.old = slices.DeleteFunc(m.old, func(other int) bool { return other == i })
			m.Replace(i, network.Build(m.t), "start")
			m.Start(i)
		}
		if m.t.Failed() {
			m.t.FailNow()
		}
		if !condition() {
			_, err := m.send(upgradedNode, payer, m.payment()) // a payment triggers the next block sooner
			return errors.Join(errors.New("not yet"), err)
		}
		return nil
	})
}

// finish checks that the chain continues without the faulty validator, which requires nodes 0 to 2 to vote. A new node
// must then sync the chain, and an audit of its data must report exactly the heights in faultyBlocks.
func (m *exposed) finish(faultyBlocks []int64) {
	m.t.Helper()
	m.WaitCaughtUp(0, 1, 2, upgradedNode)
	m.Kill(faultyNode)
	m.mustSend(upgradedNode, payer, m.payment())
	m.Start(newNode)
	honest := []int{0, 1, 2, upgradedNode, newNode}
	m.WaitCaughtUp(honest...)
	m.SameChain(honest...)
	m.Stop(newNode)
	m.Kill(m.All()...)

	audit := exec.Command(network.Build(m.t), "audit", "--json", "--home", string(m.Home(newNode)), "--work", m.t.TempDir())
	audit.Stderr = m.t.Output()
	out, err := audit.Output()
	type block struct{ Height int64 }
	var report struct{ FaultyBlocks []block }
	err = errors.Join(err, json.Unmarshal(out, &report))
	if err != nil || !slices.EqualFunc(report.FaultyBlocks, faultyBlocks, func(b block, height int64) bool { return b.Height == height }) {
		m.t.Fatalf("want an audit that passes and reports the blocks %v: %v\n%s", faultyBlocks, err, out)
	}
}
