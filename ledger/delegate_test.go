package ledger_test

import (
	"testing"

	"github.com/tallystick/tallystick/ledger"
)

func TestEachDelegatedPurposePermitsOnlyItsOwnOperations(t *testing.T) {
	s := newBanks(t)
	bob := addr("bob")
	s.do("bankB", &ledger.RevokeHolder{Asset: s.b, Account: bob})
	s.want(ledger.CodeNotIssuer, "onlineB", &ledger.ApproveHolder{Asset: s.b, Account: bob})
	s.want(ledger.CodeNotIssuer, "bob", delegating(s.b, "onlineB", ledger.PurposeApprove, 1))
	for _, p := range []ledger.Purpose{ledger.PurposeApprove, ledger.PurposeFreeze, ledger.PurposeRedeem} {
		s.do("bankB", delegating(s.b, "onlineB", p, 3))
	}
	s.wantEvents(s.do("onlineB", &ledger.ApproveHolder{Asset: s.b, Account: bob}), "allowanceUsed holderApproved")
	s.do("alice", payingIn(s.a, "alice", "bob", 100))

	redeem := &ledger.Redeem{Asset: s.b, From: bob, Amount: units(2)}
	s.together(ledger.Applied, redeem, "onlineB", "bob")
	s.together(ledger.CodeExceedsAllowance, redeem, "onlineB", "bob")

	s.do("onlineB", &ledger.FreezeBalance{Asset: s.b, Account: bob, Amount: units(50)})
	s.want(ledger.CodeNotIssuer, "onlineB", &ledger.FreezeBalance{Asset: s.b, Account: bob, Amount: units(49)})
	s.do("onlineB", &ledger.FreezeHolder{Asset: s.b, Account: bob})
	s.want(ledger.CodeNotIssuer, "onlineB", &ledger.UnfreezeHolder{Asset: s.b, Account: bob})
	s.do("bankB", delegating(s.b, "erin", ledger.PurposeUnfreeze, 1))
	s.wantEvents(s.do("erin", &ledger.UnfreezeHolder{Asset: s.b, Account: bob}), "allowanceUsed holderUnfrozen allowanceEnded:exhausted")
	s.want(ledger.CodeNotIssuer, "onlineB", &ledger.PauseAsset{Asset: s.b})

	s.do("m1", &ledger.FreezeAccount{Account: addr("bankB")})
	s.want(ledger.CodeSourceInactive, "onlineB", &ledger.RevokeHolder{Asset: s.b, Account: bob})
	s.do("m1", &ledger.UnfreezeAccount{Account: addr("bankB")})
	s.sendSigned(ledger.CodeUnauthorized, s.Sign(t, "onlineB", redeem).Body, "onlineB")
}

func TestFormerIssuersAllowancesHaveNoEffect(t *testing.T) {
	s := bankScene(t, ledger.ProtocolDeposits)
	s.do("issuer", delegating(bondAsset, "onlineB", ledger.PurposeApprove, 2))
	s.do("onlineB", &ledger.ApproveHolder{Asset: bondAsset, Account: addr("bob")})
	s.together(ledger.Applied, &ledger.ChangeIssuer{Asset: bondAsset, To: addr("m1")}, "issuer", "m1")
	s.want(ledger.CodeNotIssuer, "onlineB", &ledger.RevokeHolder{Asset: bondAsset, Account: addr("bob")})
}

func TestReadDelegatedUseNamesTheIssuersAllowance(t *testing.T) {
	s, bob := newBanks(t), addr("bob")
	s.do("bankB", &ledger.FreezeBalance{Asset: s.b, Account: bob, Amount: units(50)})
	for _, c := range []struct {
		by      string
		op      ledger.Operation
		purpose ledger.Purpose // empty if the operation uses no allowance
		amount  uint64
	}{
		{"onlineB", &ledger.Redeem{Asset: s.b, From: bob, Amount: units(7)}, ledger.PurposeRedeem, 7},
		{"onlineB", &ledger.ApproveHolder{Asset: s.b, Account: bob}, ledger.PurposeApprove, 1},
		{"onlineB", &ledger.RevokeHolder{Asset: s.b, Account: bob}, ledger.PurposeApprove, 1},
		{"onlineB", &ledger.FreezeHolder{Asset: s.b, Account: bob}, ledger.PurposeFreeze, 1},
		{"onlineB", &ledger.UnfreezeHolder{Asset: s.b, Account: bob}, ledger.PurposeUnfreeze, 1},
		{"onlineB", &ledger.FreezeBalance{Asset: s.b, Account: bob, Amount: units(51)}, ledger.PurposeFreeze, 1},
		{"onlineB", &ledger.FreezeBalance{Asset: s.b, Account: bob, Amount: units(50)}, ledger.PurposeFreeze, 1},
		{"onlineB", &ledger.FreezeBalance{Asset: s.b, Account: bob, Amount: units(49)}, ledger.PurposeUnfreeze, 1},
		{"bankB", &ledger.FreezeHolder{Asset: s.b, Account: bob}, "", 0},
		{"onlineB", &ledger.FreezeHolder{Asset: addr("no asset"), Account: bob}, "", 0},
		{"onlineB", &ledger.PauseAsset{Asset: s.b}, "", 0},
	} {
		want := ledger.AllowanceUse{
			AllowanceID: ledger.AllowanceID{Owner: addr("bankB"), Spender: addr(c.by), Purpose: c.purpose, Asset: s.b}, Payee: bob, Amount: units(c.amount),
		}
		got, ok, err := ledger.ReadDelegatedUse(s.State, &ledger.Body{Sender: addr(c.by), Op: c.op})
		if err != nil || ok != (c.purpose != "") || ok && got != want {
			t.Errorf("%s %+v from %s uses %+v (%t, %v), want %+v", c.op.Kind(), c.op, c.by, got, ok, err, want)
		}
	}
}

func TestDeadlineBetweenFindsTheRenewalAndExpiryOfADelegatedAllowance(t *testing.T) {
	bob := addr("bob")
	for purpose, op := range map[ledger.Purpose]ledger.Operation{
		ledger.PurposeRedeem:   &ledger.Redeem{Asset: bondAsset, From: bob, Amount: units(1)},
		ledger.PurposeApprove:  &ledger.ApproveHolder{Asset: bondAsset, Account: bob},
		ledger.PurposeFreeze:   &ledger.FreezeHolder{Asset: bondAsset, Account: bob},
		ledger.PurposeUnfreeze: &ledger.UnfreezeHolder{Asset: bondAsset, Account: bob},
	} {
		s := sceneAt(t, ledger.ProtocolDeposits, equal(4)...)
		grant, start := delegating(bondAsset, "dave", purpose, 5), s.Time+1
		grant.Period, grant.Expiry = 100, start+150
		s.do("issuer", grant)
		for span, crosses := range map[[2]ledger.UnixTime]bool{{0, 99}: false, {99, 100}: true, {100, 149}: false, {149, 150}: true, {150, 300}: false} {
			for _, by := range []string{"dave", "carol", "issuer"} {
				got, err := ledger.DeadlineBetween(s.State, &ledger.Body{Sender: addr(by), Op: op}, start+span[0], start+span[1])
				if want := crosses && by == "dave"; err != nil || got != want {
					t.Errorf("%s from %s in %v: %t, error %v; want %t", purpose, by, span, got, err, want)
				}
			}
		}
	}
}
