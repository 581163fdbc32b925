package ledger_test

import (
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// A thief would otherwise issue units that take the admin account's later income, even after its keys are recovered.
func TestStolenAdminKeyCannotMakeItsAccountAReserve(t *testing.T) {
	s := newBanks(t)
	s.want(ledger.CodeIssuerIsAdmin, "m3", depositOf("m3", "DEPX"))
}

func TestSpenderCannotMoveCommittedReserves(t *testing.T) {
	s := newBanks(t)
	s.do("bankA", delegating(goldAsset, "onlineA", ledger.PurposePay, 1000))
	hold := s.holdFor("bob", addr("dave"), 600)
	withdrawal := func(amounts ...uint64) (op *ledger.TransferFrom) {
		op = &ledger.TransferFrom{}
		for _, amount := range amounts {
			op.Legs = append(op.Legs, legOf(goldAsset, "bankA", "alice", amount))
		}
		return op
	}
	s.want(ledger.CodeBankCannotSettle, "onlineA", withdrawal(401))
	s.want(ledger.CodeBankCannotSettle, "onlineA", withdrawal(400, 1))
	s.do("onlineA", withdrawal(400))
	s.do("dave", &ledger.CaptureHold{Hold: hold, Amount: units(500)})
	s.do("dave", &ledger.ReleaseHold{Hold: hold})
	s.do("onlineA", withdrawal(100))
}

func TestBankCannotWithholdAChoiceToOverrideALaterOne(t *testing.T) {
	s := newBanks(t)
	s.do("bankA", &ledger.ApproveHolder{Asset: s.a, Account: addr("bob")})
	withheld := s.Sign(t, "bob", choosing(s.a)).Body
	s.do("bob", choosing(s.b))
	limit := ledger.UnixTime(s.Params.MaxMultiPartyLifetime)
	for until, want := range map[ledger.UnixTime]ledger.Code{
		0: ledger.CodeLifetimeRequired, s.Time + 2*limit: ledger.CodeLifetimeTooLong, s.Time + limit: ledger.Applied,
	} {
		withheld.ValidUntil = until
		if result, err := ledger.SimulateBody(s.Net, s.Time+1, s.State, &withheld, nil); err != nil || result.Code != want {
			t.Errorf("a choice that is valid until %d gives %s (error %v), want %s", until, result.Code, err, want)
		}
	}
}

func TestRetiredAssetsCannotBeChosenOrUsedAsReserves(t *testing.T) {
	s := newBanks(t)
	s.join("bankA", s.a, "bob")
	s.do("bankB", &ledger.RetireAsset{Asset: s.b})
	s.want(ledger.CodeAssetRetired, "bob", choosing(s.b))
	s.do("issuer", &ledger.RetireAsset{Asset: goldAsset})
	s.together(ledger.CodeAssetRetired, depositOf("m3", "DEPC"), "frank", "m3")
}

// Frank is no bank's customer, but ERC-20 lets anyone transfer zero.
func TestTransferOfZeroDoesNotConvert(t *testing.T) {
	s := newBanks(t)
	call := ledgertest.EthereumInner(s.Net, ledger.EnvelopeDynamicFee, 0, addr("bob"), s.a, units(0))
	tx, _ := ledger.Decode(s.Net, ledgertest.EthereumRaw(s.Net, ledgertest.Key("frank"), call))
	s.wantEvents(s.Apply(t, tx).Results[0].Events, "transfer")
}

func TestRefusalsOfADelegatedRedemptionNameTheRightAccount(t *testing.T) {
	s := newBanks(t)
	want := func(code ledger.Code, from string, amount uint64, role, account string) {
		t.Helper()
		body := ledger.Body{Sender: addr("onlineA"), Op: &ledger.Redeem{Asset: s.a, From: addr(from), Amount: units(amount)}}
		if at, err := ledger.Locate(s.Net, s.Time+1, s.State, &body, nil, code); err != nil || at.Role != role || at.Address != addr(account) {
			t.Errorf("%s is located at %q (error %v), want the %s %s", code, at, err, role, account)
		}
	}
	grant := delegating(s.a, "onlineA", ledger.PurposeRedeem, 5)
	grant.AnyPayee, grant.Payees = false, []crypto.Address{addr("alice")}
	s.do("bankA", grant)
	want(ledger.CodeExceedsAllowance, "alice", 6, "owner", "bankA")
	want(ledger.CodePayeeNotPermitted, "carol", 1, "payer", "carol")
	s.do("m0", &ledger.FreezeAccount{Account: addr("alice")})
	want(ledger.CodeSourceInactive, "alice", 1, "payer", "alice")
	s.do("m0", &ledger.FreezeAccount{Account: addr("bankA")})
	want(ledger.CodeSourceInactive, "alice", 1, "owner", "bankA")
}
