package app

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"testing"
	"time"

	abci "github.com/cometbft/cometbft/abci/types"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
)

// upgrading returns a chain at height 1 whose members have scheduled an upgrade to an unsupported protocol version at
// height 3.
func upgrading(t *testing.T, o Options) *chain {
	t.Helper()
	const million = ledger.MinFoundingPower
	c := newChain(t, o, membersOf(million, million, million, million))
	c.pass(&ledger.ScheduleUpgradeAction{Version: ledger.Protocol + 1, Height: 3, Name: "v2"})
	return c
}

// FinalizeBlock reports the new protocol version to CometBFT in the block before the upgrade, unless that block cancels
// it.
func TestNewProtocolVersionIsReportedOneBlockBeforeUpgrade(t *testing.T) {
	both := Options{Protocols: []uint64{ledger.FirstProtocol, ledger.Protocol + 1}}
	for _, early := range []bool{true, false} {
		c := upgrading(t, both)
		for height := int64(2); height < 6; height++ {
			p := c.proposal()
			if early && !c.accepts(p) {
				t.Fatal("an empty block was rejected")
			}
			res := c.finalize(p)
			if told := res.ConsensusParamUpdates != nil; told != (height == 2) {
				t.Errorf("early %v: told in block %d: %v", early, height, told)
			} else if told && res.ConsensusParamUpdates.Version.App != ledger.Protocol+1 {
				t.Errorf("told of version %d", res.ConsensusParamUpdates.Version.App)
			}
			c.commit()
			if v, err := ledger.ReadProtocol(c.store.Latest()); err != nil || (v == ledger.Protocol+1) != (height >= 3) {
				t.Errorf("after block %d: version %d, %v", height, v, err)
			}
		}
		c = c.reopen()
		res, err := c.Query(ctx, &abci.RequestQuery{Path: "/network"})
		if err != nil || !strings.Contains(string(res.Value), fmt.Sprintf(`"protocol":%d`, ledger.Protocol+1)) {
			t.Errorf("the network says %s, %v", res.Value, err)
		}
		if info, err := c.Info(ctx, &abci.RequestInfo{}); err != nil || info.AppVersion != ledger.Protocol+1 {
			t.Errorf("Info reports version %d, %v", info.AppVersion, err)
		}
	}
	c := upgrading(t, both)
	vote := &ledger.CastVote{Proposal: 2, Choice: ledger.ChoiceYes}
	res := c.block(
		c.govern("bob", 1, &ledger.Propose{
			Actions:      ledger.ActionList{&ledger.CancelUpgradeAction{Version: ledger.Protocol + 1}},
			VotingPeriod: ledger.MinVotingPeriod,
		}),
		c.govern("carol", 1, vote), c.govern("dave", 1, vote))
	if res.ConsensusParamUpdates != nil || res.TxResults[2].Code != 0 {
		t.Errorf("cancelled: %v, code %d", res.ConsensusParamUpdates, res.TxResults[2].Code)
	}
}

// A binary that lacks the next block's protocol version does not propose, accept or execute that block. It still serves
// reads, reports no storage failure, and refuses to restart.
func TestOutdatedBinaryHaltsAtTheUpgrade(t *testing.T) {
	c := upgrading(t, Options{})
	c.block()
	var outdated *OutdatedError
	p := c.proposal()
	if _, err := c.ProcessProposal(ctx, p); !errors.As(err, &outdated) {
		t.Errorf("vote: %v", err)
	}
	if _, err := c.FinalizeBlock(ctx, decidedBlock(p)); !errors.As(err, &outdated) {
		t.Errorf("run: %v", err)
	}
	if outdated == nil || outdated.Starting || outdated.Committed != 2 || outdated.Needs.Height != 3 {
		t.Errorf("running: %+v", outdated)
	}
	if c.Err() != nil || c.balance("bob") != funds {
		t.Errorf("after it: %v, balance %d", c.Err(), c.balance("bob"))
	}
	c.stop()
	s, err := store.Open(c.dir, store.Options{})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	if _, err := New(s, Options{Logger: quiet()}); !errors.As(err, &outdated) || outdated.Needs.Name != "v2" || !outdated.Starting {
		t.Errorf("started again: %v", err)
	}
}

func TestUnsupportedProtocolErrorStatesTheCauseAndTheRemedy(t *testing.T) {
	next := ledger.Upgrade{Version: 2, Height: 1200, Name: "v2.0.0"}
	const without = "; if no such release exists, the operators can agree to skip the upgrade: each sets consensus.skip_upgrades = [1200] and restarts the node"
	for want, e := range map[string]OutdatedError{
		`block 1200 requires protocol version 2, but this binary (release v1.4.1) supports only version 1: ` +
			`every block up to 1199 is committed and nothing is lost; ` +
			`the node has halted, but still serves reads and sends blocks to peers; ` +
			`install release "v2.0.0" or later and start it on the same directory` + without: {
			Needs: next, Committed: 1199, Known: []uint64{1}, Release: "v1.4.1",
		},
		`block 1200 requires protocol version 2, but this binary supports only version 1, 3: ` +
			`every block up to 1199 is committed and nothing is lost; the node cannot start with this binary; ` +
			`install release "v2.0.0" or later and start it on the same directory` + without: {
			Needs: next, Committed: 1199, Known: []uint64{1, 3}, Starting: true,
		},
		`the stored blocks, up to 1300, require protocol version 2, but this binary (release v1.4.1) supports only version 1: ` +
			`every block up to 1300 is committed and nothing is lost; the node cannot start with this binary; ` +
			`install the release that the other validators run and start it on the same directory`: {
			Needs: ledger.Upgrade{Version: 2, Height: 1300}, Committed: 1300, Known: []uint64{1}, Release: "v1.4.1", Starting: true,
		},
	} {
		if got := e.Error(); got != want {
			t.Errorf("got  %s\nwant %s", got, want)
		}
	}
}

// If a scheduled upgrade needs a protocol version that the binary does not support, the node logs a warning when the vote
// passes and again at startup. A supported upgrade causes no warning.
func TestUnsupportedUpgradeLogsAWarning(t *testing.T) {
	for _, knows := range []bool{false, true} {
		var out strings.Builder
		o := Options{Logger: slog.New(slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelWarn}))}
		if knows {
			o.Protocols = []uint64{ledger.FirstProtocol, ledger.Protocol + 1}
		}
		const million = ledger.MinFoundingPower
		c := newChain(t, o, membersOf(million, million, million, million))
		c.pass(&ledger.ScheduleUpgradeAction{Version: ledger.Protocol + 1, Height: 9, Name: "v2"})
		c.block()
		wantWarnings := func(when string, n int) {
			t.Helper()
			if knows {
				n = 0
			}
			if got := strings.Count(out.String(), fmt.Sprintf(`height=9 protocol=%d release=v2 known="%v"`, ledger.Protocol+1, ledger.Protocols())); got != n {
				t.Errorf("%s, knows %v: %d warnings, want %d:\n%s", when, knows, got, n, &out)
			}
		}
		wantWarnings("agreed", 1)
		c = c.reopen()
		wantWarnings("started again", 2)
		c.block()
		wantWarnings("a block later", 2)
	}
}

// If block sync reaches an unsupported protocol version, FinalizeBlock must not return an error, because CometBFT would
// panic. Instead, it waits until the node stops and then exits its goroutine.
func TestOutdatedBinaryDoesNotPanicInBlockSync(t *testing.T) {
	c := upgrading(t, Options{CatchingUp: func() bool { return true }})
	c.block()
	ended, returned := make(chan struct{}), make(chan struct{})
	p := c.proposal()
	go func() {
		defer close(ended)
		_, _ = c.FinalizeBlock(ctx, decidedBlock(p))
		close(returned)
	}()
	select {
	case <-ended:
		t.Fatal("it did not wait")
	case <-time.After(20 * time.Millisecond):
	}
	c.Release()
	<-ended
	select {
	case <-returned:
		t.Error("FinalizeBlock answered: CometBFT would panic")
	default:
	}
	c.Close() // would block if a lock were still held
}
