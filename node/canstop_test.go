//go:build long

package node

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/monitor"
	"github.com/tallystick/tallystick/node/monitor/stopcheck"
)

func TestStopCheckFollowsTheVotingPowers(t *testing.T) {
	t.Parallel()
	n := newTestnet(t, 2)
	n.startAll()
	answers := func(i int, answer stopcheck.Answer, reason string) {
		t.Helper()
		n.until("the answer is "+string(answer), func() bool {
			var h monitor.Health
			w := httptest.NewRecorder()
			n.nodes[i].monitor.Handler().ServeHTTP(w, httptest.NewRequest(http.MethodGet, "/canstopz", nil))
			noErrors(t, json.Unmarshal(w.Body.Bytes(), &h))
			if w.Code == http.StatusOK && answer != stopcheck.Yes {
				t.Fatalf("validator %d may stop: %+v", i, h)
			}
			return h.Answer == answer && strings.Contains(strings.Join(h.Reasons, ""), reason)
		})
	}
	setPower := func(shares uint64) ledger.Action {
		return &ledger.SetPowerAction{Member: n.admin(0).Address(), Power: shares * ledger.MinFoundingPower}
	}
	answers(1, stopcheck.No, "halts without a third")
	n.pass(2, setPower(4))
	answers(1, stopcheck.Yes, "")

	n.apply(n.act(0, &ledger.Propose{Actions: ledger.ActionList{setPower(1)}, VotingPeriod: 3600, Delay: 86400}))
	n.apply(n.act(1, &ledger.CastVote{Proposal: 2, Choice: ledger.ChoiceYes}))
	n.reach(1, n.nodes[0].Height())
	answers(1, stopcheck.Unknown, "proposal 2 has passed")
}
