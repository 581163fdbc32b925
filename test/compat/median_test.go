//go:build long

package compat

import (
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cometbft/cometbft/crypto/ed25519"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	cometrpc "github.com/cometbft/cometbft/rpc/client/http"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/node/comet/screen"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/card"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/test/byzantine"
	"github.com/tallystick/tallystick/test/network"
	"github.com/tallystick/tallystick/tools/successor"
)

// testMedianSwitch tests the change of block time from the legacy to the strict median of vote times in protocol 4. It
// runs two validators of a release, a current one, and a faulty one that always proposes the wrong median. The last two
// have three quarters of the voting power, so such a block would be committed if the current validator accepted
// it. The network then upgrades to protocol 4, and a new node syncs and audits the chain.
func testMedianSwitch(t *testing.T, old string) {
	const (
		faulty   = 2
		current  = 3
		newcomer = 4
	)
	m := newDated(t, current, 1, 1, 2, 4, 0)
	relay := m.Corrupt(faulty, 1, byzantine.Member{OnlyAlters: m.swapMedian}, 1)
	m.useRelease(0, old)
	m.useRelease(1, old)
	honest := []int{0, 1, current}
	for _, i := range honest {
		m.Start(i)
	}
	m.StartFaulty(faulty)
	for i := range newcomer {
		m.WaitHeight(i, 1)
	}
	load := m.StartLoad(network.LoadOptions{To: honest})
	load.WaitReceipts(16)
	relay.Start(0)
	m.rejectsWrongMedian()
	m.proposesUnderLoad()
	m.SameChain(honest...)

	for i := range faulty {
		m.install(i)
		m.WaitCaughtUp(i)
	}
	m.lastLegacy = m.vote(ledger.ProtocolGrowthLimit, "with the strict median")
	m.WaitHeight(current, m.lastLegacy)
	m.rejectsWrongMedian()
	m.proposesUnderLoad()
	load.Stop()

	m.Start(newcomer)
	load.Verify(0, 1, current, newcomer)
	m.SameChain(0, 1, current, newcomer)
	m.Stop(newcomer)
	m.Stop(current)
	m.Kill(m.All()...)
	if out, err := exec.Command(network.Build(t), "audit", "--home", string(m.Home(newcomer)), "--work", t.TempDir()).CombinedOutput(); err != nil {
		t.Fatalf("audit: %v\n%s", err, out)
	}
	testSuccessorMedian(t, m.Home(current), network.Build(t))
}

// testSuccessorMedian checks the block times of a successor network that starts from a stopped node's state. One
// validator runs the given binary, and the other runs the current code. With two validators of equal power, the legacy
// and the strict median of the vote times always differ.
func testSuccessorMedian(t *testing.T, old nodehome.Dir, binary string) {
	m := newDated(t, 1, 1, 1)
	terms := genesis.Succession{NetworkID: "second"}
	for _, i := range m.All() {
		settings, err := config.Load(m.Home(i).ConfigFile())
		check(t, errors.Join(err, os.Remove(m.Home(i).GenesisFile())))
		c, err := nodehome.SignCard(m.Home(i), card.Card{
			Name: settings.Moniker, Address: settings.P2P.Listen, Roles: []string{"validator", "issuer", "registrar"},
			Power: card.DefaultPower, Time: ledger.UnixTime(time.Now().Unix()),
		}, ledgertest.Key(settings.Moniker))
		check(t, err)
		terms.Cards = append(terms.Cards, c)
	}
	retireKey(t, string(old))
	output := filepath.Join(t.TempDir(), "out")
	_, err := successor.Export(t.Context(),
		successor.Options{Sources: []string{string(old)}, LastBlock: storedHeight(t, old), AbandonBlocks: true, Progress: func(_, _ ledger.Height) {}},
		terms, output)
	check(t, err)
	for _, i := range m.All() {
		_, err = genesis.Install(m.Home(i), filepath.Join(output, successor.GenesisName), false)
		check(t, err)
	}
	m.lastLegacy = 0
	m.useRelease(0, binary)
	m.StartAll()
	m.checkMedians(func(*types.Block) bool { return true })
}

// dated is a network for checking block times. It reads them from one current validator through CometBFT's RPC, which
// reports them at full precision.
type dated struct {
	*mixed
	watched    int
	rpc        *cometrpc.HTTP
	set        types.ValidatorSet // ordered by node index; never changes
	lastLegacy uint64             // the last height whose block time must use the legacy median rule
	checked    int64              // the last height that checkMedians has read
}

// newDated creates a network for checking block times. shares has each node's voting power as a multiple of the default.
func newDated(t *testing.T, watched int, shares ...uint64) *dated {
	address, power := "tcp://"+devnettest.FreeAddress(t), func(i int) uint64 { return shares[i] * card.DefaultPower }
	rpc, err := cometrpc.New(address, "/websocket")
	check(t, err)
	m := &dated{watched: watched, rpc: rpc, lastLegacy: math.MaxUint64, checked: 1}
	m.mixed = &mixed{t: t, nonces: map[string]ledger.Nonce{}, Network: network.New(t, len(shares), network.Options{
		Power: power,
		Config: func(i int, c *config.Config) {
			// Waiting for late precommits makes the legacy and the strict median time differ more often.
			if i == watched {
				c.Consensus.TimeoutCommit, c.Comet = 20*time.Millisecond, map[string]any{"rpc": map[string]any{"laddr": address}}
			}
		},
	})}
	for i := range shares {
		m.set.Validators = append(m.set.Validators, types.NewValidator(ed25519.PubKey(m.Identity(i).ConsensusKey), int64(power(i))))
	}
	return m
}

// medians returns the median vote time of a commit under the legacy and the strict rule. It is safe for concurrent use.
func (m *dated) medians(commit *types.Commit) (legacy, strict time.Time) {
	legacy, legacyErr := sm.MedianTimeLegacy(commit, &m.set)
	strict, strictErr := sm.MedianTime(commit, &m.set)
	if err := errors.Join(legacyErr, strictErr); err != nil {
		m.t.Error(err)
	}
	return legacy, strict
}

// swapMedian changes an encoded block's time from the legacy median to the strict median, or vice versa.
func (m *dated) swapMedian(encoded []byte) []byte {
	var block cmtproto.Block
	decodeErr := block.Unmarshal(encoded)
	commit, err := types.CommitFromProto(block.LastCommit)
	if err := errors.Join(decodeErr, err); err != nil {
		m.t.Error(err)
		return encoded
	}
	if legacy, strict := m.medians(commit); block.Header.Time.Equal(legacy) {
		block.Header.Time = strict
	} else {
		block.Header.Time = legacy
	}
	if encoded, err = block.Marshal(); err != nil {
		m.t.Error(err)
	}
	return encoded
}

// rejectsWrongMedian waits until the watched validator rejects another block for its time. Its metrics must attribute
// faults only to validator 2.
func (m *dated) rejectsWrongMedian() {
	m.t.Helper()
	faults := func() []string {
		metrics, err := m.Monitor(m.watched, "/metrics")
		check(m.t, err)
		return regexp.MustCompile(screen.Metric+`\{.*`).FindAllString(string(metrics), -1)
	}
	before := faults()
	m.Until("the current validator rejects the wrong median", func() error {
		m.WaitHeight(0, 1) // fails the test if validator 0 has exited
		now := faults()
		if slices.Equal(now, before) || len(now) != 1 || !strings.Contains(now[0], "validator2") || !strings.Contains(m.Log(m.watched), "wrong median") {
			return fmt.Errorf("its faults are %v", now)
		}
		return nil
	})
}

// proposesUnderLoad waits until the watched validator proposes a new, non-empty block for which the legacy and the
// strict median time differ.
func (m *dated) proposesUnderLoad() {
	m.t.Helper()
	from := int64(m.Height())
	m.checkMedians(func(b *types.Block) bool { return b.Height > from && len(b.Txs) > 0 })
}

// checkMedians checks that each new block's time follows the median rule for its height. It stops at the first block
// that the watched validator proposed, that satisfies wanted, and for which the two rules differ. It then waits for
// validators 0 and 1 to commit that block.
func (m *dated) checkMedians(wanted func(*types.Block) bool) {
	m.t.Helper()
	m.Until("the current validator proposes a block whose medians differ", func() error {
		for top := int64(m.WaitHeight(m.watched, 1).Height); m.checked < top; {
			result, err := m.rpc.Block(m.t.Context(), new(m.checked+1))
			if err != nil {
				return err
			}
			m.checked++
			b := result.Block
			want, other := m.medians(b.LastCommit)
			if uint64(b.Height) > m.lastLegacy {
				want, other = other, want
			}
			if !b.Time.Equal(want) {
				m.t.Fatalf("block %d has the time %s, want %s; the other median is %s", b.Height, b.Time, want, other)
			}
			if !want.Equal(other) && slices.Equal(b.ProposerAddress, m.set.Validators[m.watched].Address) && wanted(b) {
				return nil
			}
		}
		return fmt.Errorf("it has not up to height %d", m.checked)
	})
	m.WaitHeight(0, uint64(m.checked))
	m.WaitHeight(1, uint64(m.checked))
}
