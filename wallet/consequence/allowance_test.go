package consequence

import (
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

func TestAllowanceExpiringInItsFirstPeriodIsDetected(t *testing.T) {
	const day = 24 * 3600
	now := time.Date(2026, 12, 30, 0, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		period   uint64
		monthly  bool
		lifetime int64
		want     bool
	}{
		{0, true, 720, true}, {0, true, 2 * day, true}, {0, true, 2*day + 1, false},
		{day, false, 720, true}, {day, false, day, true}, {day, false, day + 1, false},
		{0, false, 720, false}, {day, false, -1, false},
	} {
		op := &ledger.GrantAllowance{Period: c.period, Monthly: c.monthly, Expiry: ledger.UnixTime(now.Unix() + c.lifetime)}
		if got := expiresInFirstPeriod(op, now); got != c.want {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}

func TestGrantingAnAllowanceWarnsIfItExpiresInItsFirstPeriod(t *testing.T) {
	op := &ledger.GrantAllowance{Period: 7 * 24 * 3600, Expiry: ledger.UnixTime(time.Now().Add(24 * time.Hour).Unix())}
	expect(t, simulated(op, 0).Assess(t.Context(), nil), "before its first period ends")
}

func TestKeyChangeIsHarmIfAllowancesSurviveIt(t *testing.T) {
	change := &ledger.SetKeys{Threshold: 1, Keys: []ledger.Key{{Address: bob, Weight: 1}}}
	granted := func(list ...wire.Allowance) answers {
		return answers{"getParams": wire.Params{Protocol: ledger.ProtocolAllowances}, "listAllowances": wire.AllowancePage{Items: list}}.withNewKeys()
	}
	thief := granted(wire.Allowance{Spender: euro, Purpose: ledger.PurposePay, Asset: &euro})
	thief.expectHarm(t, change, SurvivingAllowances, "the account's 1 allowance:")
	granted().expectHarm(t, change, "", "")
	answers{"getParams": wire.Params{Protocol: ledger.FirstProtocol}}.withNewKeys().expectHarm(t, change, "", "")

	want := "tally allowance revoke --all --from " + alice.String() + " --also-sign " + bob.String()
	if got := thief.findings(t, change)[0].FollowUp; !strings.Contains(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
	expect(t, thief.findings(t, &ledger.RevokeAllAllowances{}), "revokes     1 allowance")
	expect(t, granted().findings(t, &ledger.RevokeAllAllowances{}), "has no allowances to revoke")
}
