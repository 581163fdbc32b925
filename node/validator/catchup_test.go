package validator

import (
	"math"
	"testing"
	"time"

	"github.com/tallystick/tallystick/ledger"
)

func TestNetworkCountsAsNewOnlyIfAllPeersReportHeightZero(t *testing.T) {
	heights := []ledger.Height{0, 1, math.MaxInt64, math.MaxInt64 + 1, math.MaxUint64}
	for _, a := range heights {
		for _, b := range heights {
			s := standing{share: share{1, 1}, stale: true, silent: []string{"a", "b"}}
			if s.hear("a", a); s.isNewNetwork() {
				t.Errorf("the network counts as new after one of two peers reported %d", a)
			}
			s.hear("b", b)
			if empty := a == 0 && b == 0; s.isNewNetwork() != empty || s.peerAhead() == empty {
				t.Errorf("the peers report %d and %d: %+v", a, b, s)
			}
		}
	}
}

// everyStanding calls f for each combination of highest peer height, unresponsive peers and block sync progress. The
// validator has `own` of the network's 4 units of voting power.
func everyStanding(own int64, f func(s standing, caughtUp bool)) {
	for _, highest := range []int64{0, 1, math.MaxInt64} {
		for _, silent := range [][]string{nil, {"a"}} {
			for _, caughtUp := range []bool{false, true} {
				f(standing{share: share{own, 4}, highest: highest, silent: silent}, caughtUp)
			}
		}
	}
}

func TestGenesisValidatorWithoutALastSignStateWaitsForAllPeers(t *testing.T) {
	for own := int64(1); own <= 4; own++ {
		everyStanding(own, func(s standing, caughtUp bool) {
			s.stale, s.unconfirmed = true, true
			if s.highest == 0 && s.endsSync(caughtUp, true) != (len(s.silent) == 0) {
				t.Errorf("caught up: %t, %+v", caughtUp, s)
			}
		})
	}
}

func TestValidatorLimitsItsWaitForPeersIfTheOperatorAllowsANewChain(t *testing.T) {
	const never = 1000
	for _, c := range []struct{ own, connects, reports, signs int64 }{ // own is voting power; the rest are seconds
		{4, never, never, 5},
		{4, 3, 3, 33},
		{1, never, never, never},
		{1, 100, never, 105},
		{1, 100, 104, 134},
	} {
		consent, now := consentWait{wait: defaultPeersWait}, int64(0)
		for ; now < never; now++ {
			s := standing{share: share{c.own, 4}, highest: max(0, now+1-c.reports)}
			if consent.ended(s, now >= c.connects, time.Duration(now)*time.Second) {
				break
			}
		}
		if now != c.signs {
			t.Errorf("%+v: the founder signs after %d s", c, now)
		}
	}
}

func TestSoleValidatorStopsSyncingAfterATimeoutEvenIfPeersAreAhead(t *testing.T) {
	everyStanding(4, func(s standing, caughtUp bool) {
		answered := len(s.silent) == 0 && s.highest == 0
		if !s.endsSync(caughtUp, true) || s.endsSync(caughtUp, false) != answered {
			t.Errorf("caught up: %t, %+v", caughtUp, s)
		}
	})
}
