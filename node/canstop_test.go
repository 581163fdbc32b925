//go:build long

package node

import (
	"encoding/json"
	"math"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cometbft/cometbft/crypto"
	"github.com/cometbft/cometbft/crypto/ed25519"
	cometlog "github.com/cometbft/cometbft/libs/log"
	"github.com/cometbft/cometbft/privval"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/monitor"
	"github.com/tallystick/tallystick/node/monitor/stopcheck"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// canStop asks validator i until it gives the answer. A wrong yes fails the test at once.
func (n *testnet) canStop(i int, answer stopcheck.Answer, reason string) {
	n.t.Helper()
	n.until("the answer is "+string(answer), func() bool {
		var h monitor.Health
		w := httptest.NewRecorder()
		n.nodes[i].monitor.Handler().ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/canstopz", nil))
		if err := json.Unmarshal(w.Body.Bytes(), &h); err != nil {
			n.t.Fatal(err)
		}
		if w.Code == http.StatusOK && answer != stopcheck.Yes {
			n.t.Fatalf("validator %d may stop: %+v", i, h)
		}
		return h.Answer == answer && strings.Contains(strings.Join(h.Reasons, ""), reason)
	})
}

func TestStopCheckFollowsTheVotingPowers(t *testing.T) {
	t.Parallel()
	n := newTestnet(t, 2)
	n.startAll()
	setPower := func(shares uint64) ledger.Action {
		return &ledger.SetPowerAction{Member: n.admin(0).Address(), Power: shares * ledger.MinFoundingPower}
	}
	n.canStop(1, stopcheck.No, "halts without a third")
	n.pass(2, setPower(4))
	n.canStop(1, stopcheck.Yes, "")

	n.apply(n.act(0, &ledger.Propose{Actions: ledger.ActionList{setPower(1)}, VotingPeriod: 3600, Delay: 86400}))
	n.apply(n.act(1, &ledger.CastVote{Proposal: 2, Choice: ledger.ChoiceYes}))
	n.reach(1, n.nodes[0].Height())
	n.canStop(1, stopcheck.Unknown, "proposal 2 has passed")
}

// switchingSigner is an external signer whose key can be replaced.
type switchingSigner struct{ key atomic.Pointer[types.MockPV] }

func (s *switchingSigner) GetPubKey() (crypto.PubKey, error) { return s.key.Load().GetPubKey() }

func (s *switchingSigner) SignVote(chainID string, vote *cmtproto.Vote) error {
	return s.key.Load().SignVote(chainID, vote)
}

func (s *switchingSigner) SignProposal(chainID string, proposal *cmtproto.Proposal) error {
	return s.key.Load().SignProposal(chainID, proposal)
}

// startWithSigner starts validator i with comet.priv_validator_laddr. Validator 0 must be running.
func (n *testnet) startWithSigner(i int, key types.PrivValidator) {
	n.t.Helper()
	address := devnettest.FreeAddress(n.t)
	n.o.Configure = func(node int, c *config.Config) {
		devnettest.Quick(node, c)
		if node == i {
			c.Comet = map[string]any{"priv_validator_laddr": "tcp://" + address}
		}
	}
	dialer := privval.NewSignerDialerEndpoint(cometlog.NewNopLogger(), privval.DialTCPFn(address, time.Minute, ed25519.GenPrivKey()),
		privval.SignerDialerEndpointConnRetries(math.MaxInt))
	server := privval.NewSignerServer(dialer, n.nodes[0].Network().ID, key)
	if err := server.Start(); err != nil {
		n.t.Fatal(err)
	}
	n.t.Cleanup(func() {
		n.stop(i) // first, because consensus cannot stop while it waits for the signer
		_ = server.Stop()
	})
	n.start(i)
	n.ready(i)
}

func TestStopCheckIsUnknownFromAChangeOfTheSignersKeyUntilARestart(t *testing.T) {
	t.Parallel()
	n := newTestnet(t, 4)
	n.startAll()
	n.stop(1)
	old, err := nodehome.ReadValidatorKey(n.files.Home(1))
	noErrors(t, err)
	external, rotated := new(switchingSigner), types.NewMockPV()
	external.key.Store(&types.MockPV{PrivKey: old.PrivKey})
	n.startWithSigner(1, external)
	n.canStop(1, stopcheck.Yes, "")

	n.apply(n.act(1, &ledger.RotateValidatorKey{ConsensusKey: ledger.ConsensusKey(rotated.PrivKey.PubKey().Bytes())}))
	n.reach(1, n.nodes[0].Height()+3)
	// The check calls ClockAhead at each poll, so the key changes while it is waiting. The chain then needs validator 1.
	n.nodes[1].monitor.ClockAhead = func() time.Duration {
		if external.key.Swap(&rotated) != &rotated {
			n.reach(1, n.nodes[1].Height()+3)
			n.stop(3)
		}
		return 0
	}
	n.canStop(1, stopcheck.Unknown, "restart the node")

	n.stop(1)
	n.startWithSigner(1, external)
	n.start(3)
	n.canStop(1, stopcheck.Yes, "")
}

// stallingSigner is an external signer that calls a function before it returns its key.
type stallingSigner struct {
	types.MockPV
	stall func()
}

func (s stallingSigner) GetPubKey() (crypto.PubKey, error) {
	s.stall()
	return s.MockPV.GetPubKey()
}

func TestStopCheckAnswersWhileConsensusWaitsForTheSigner(t *testing.T) {
	t.Parallel()
	n := newTestnet(t, 2)
	n.start(0)
	key, err := nodehome.ReadValidatorKey(n.files.Home(1))
	noErrors(t, err)
	var silent, awaited atomic.Bool
	n.startWithSigner(1, stallingSigner{types.MockPV{PrivKey: key.PrivKey}, func() {
		if silent.Load() {
			awaited.Store(true)
			<-t.Context().Done()
		}
	}})
	silent.Store(true)
	n.until("consensus waits for the signer", awaited.Load)

	w := httptest.NewRecorder()
	n.nodes[1].monitor.Handler().ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/canstopz?wait=1ms", nil))
	if body := w.Body.String(); !strings.Contains(body, `"unknown"`) || strings.Contains(body, "key has changed") {
		t.Errorf("the response is %s", body)
	}
}
