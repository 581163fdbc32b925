package app

import (
	"errors"
	"os"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/ledger"
)

// skipAt3 is a value for Options.SkipUpgrades. The chains in these tests have an upgrade scheduled at height 3.
var skipAt3 = []ledger.Height{3}

// A node with SkipUpgrades proposes a block that skips the upgrade, and keeps its protocol version. All other nodes
// execute that block identically, whatever their settings and supported versions.
func TestBlockThatSkipsAnUpgradeKeepsTheProtocolVersionOnAllNodes(t *testing.T) {
	both := []uint64{ledger.FirstProtocol, ledger.Protocol + 1}
	told := upgrading(t, Options{SkipUpgrades: skipAt3})
	others := map[string]*chain{
		"told nothing":          upgrading(t, Options{}),
		"told, and knows it":    upgrading(t, Options{SkipUpgrades: skipAt3, Protocols: both}),
		"told nothing, knew it": upgrading(t, Options{Protocols: both}),
	}
	told.Admit(told.pay("bob", 1, "carol", 5))
	for height := int64(2); height < 6; height++ {
		var txs [][]byte
		if height != 2 {
			txs = told.prepare()
		}
		if skipped := len(txs) == 1 && string(txs[0]) == string(SkipMark); skipped != (height == 3) {
			t.Fatalf("block %d holds %q", height, txs)
		}
		p := told.proposal(txs...)
		if !told.accepts(p) {
			t.Fatalf("block %d was rejected", height)
		}
		res := told.finalize(p)
		told.commit()
		for who, c := range others {
			same(t, who, c.finalize(p), res)
			c.commit()
		}
		announced := uint64(0)
		if res.ConsensusParamUpdates != nil {
			announced = res.ConsensusParamUpdates.Version.App
		}
		if want := map[int64]uint64{2: ledger.Protocol + 1, 3: ledger.FirstProtocol}[height]; announced != want {
			t.Errorf("in block %d CometBFT is told of version %d, want %d", height, announced, want)
		}
		version, err := ledger.ReadProtocol(told.store.Latest())
		_, scheduled, err2 := ledger.ReadUpgrade(told.store.Latest())
		if err != nil || err2 != nil || version != ledger.FirstProtocol || scheduled != (height == 2) {
			t.Errorf("after block %d: version %d, scheduled %v, %v, %v", height, version, scheduled, err, err2)
		}
	}
	if told.balance("carol") != funds+5 {
		t.Error("what waited is in no block after it")
	}
	told.reopen()
}

// SkipMark is the special transaction that skips an upgrade. It is stored in blocks, so docs/reference/formats.md must specify its
// bytes.
func TestTransactionThatSkipsAnUpgradeIsDocumented(t *testing.T) {
	formats, err := os.ReadFile("../docs/reference/formats.md")
	if err != nil || !strings.Contains(string(formats), "\n    "+string(SkipMark)+"\n") || len(SkipMark) != 49 {
		t.Errorf("docs/reference/formats.md has not the %d bytes of %q (%v)", len(SkipMark), SkipMark, err)
	}
}

func TestProposalIsRejectedIfNodesDisagreeOnSkippingAnUpgrade(t *testing.T) {
	both := []uint64{ledger.FirstProtocol, ledger.Protocol + 1}
	for _, v := range []struct {
		who             string
		o               Options
		skipped, normal bool
	}{
		{"told", Options{SkipUpgrades: skipAt3}, true, false},
		{"told another height", Options{SkipUpgrades: []ledger.Height{4}, Protocols: both}, false, true},
		{"knows the rules", Options{Protocols: both}, false, true},
		{"told, and knows the rules", Options{SkipUpgrades: skipAt3, Protocols: both}, true, false},
	} {
		c := upgrading(t, v.o)
		if c.accepts(c.proposal(SkipMark)) {
			t.Errorf("%s: accepts the mark before the height", v.who)
		}
		c.block()
		if got := c.accepts(c.proposal(SkipMark)); got != v.skipped {
			t.Errorf("%s: accepts a block without the upgrade: %v", v.who, got)
		}
		if got := c.accepts(c.proposal()); got != v.normal {
			t.Errorf("%s: accepts a block with the upgrade: %v", v.who, got)
		}
		if c.accepts(c.proposal(SkipMark, SkipMark)) || c.accepts(c.proposal(c.pay("bob", 1, "carol", 5), SkipMark)) {
			t.Errorf("%s: accepts a block with more than the mark", v.who)
		}
	}
}

// This node is configured to skip an upgrade that it does not support. If the other validators apply the upgrade anyway,
// FinalizeBlock returns an OutdatedError.
func TestNodeConfiguredToSkipAnUpgradeHaltsIfOthersApplyIt(t *testing.T) {
	c := upgrading(t, Options{SkipUpgrades: skipAt3})
	c.block()
	if err := c.Outdated(); err != nil {
		t.Errorf("before the block is decided: %v", err)
	}
	var outdated *OutdatedError
	if _, err := c.FinalizeBlock(ctx, decidedBlock(c.proposal())); !errors.As(err, &outdated) || !errors.Is(c.Outdated(), outdated) {
		t.Errorf("run: %v; then %v", err, c.Outdated())
	}
}
