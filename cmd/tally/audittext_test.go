package main

import (
	"strings"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/storage/archive"
	"github.com/tallystick/tallystick/tools/audit"
)

func TestAuditReportShowsAllowancesAndRecoveries(t *testing.T) {
	asset := crypto.Address{19: 1}
	member := crypto.Address{19: 2}
	key := crypto.Address{19: 3}
	text := reportText(&audit.Report{
		Assets: []audit.Asset{{Address: asset, Symbol: "EUR", Decimals: 2}},
		Periods: []*audit.Period{{Month: "1970-01", AllowanceGrants: 1, AllowanceUses: 2, Amounts: map[crypto.Address]*audit.Amounts{
			asset: {PaidUnderAllowance: ledger.NewAmount(1250)},
		}}},
		Recoveries: []audit.RecoveryStep{
			{
				Height:    4,
				Time:      60,
				Member:    member,
				Step:      "started",
				Threshold: 1,
				Keys:      []ledger.Key{{Address: key, Weight: 1}},
				Effect:    60 + ledger.RecoveryDelay,
			},
			{Height: 9, Time: 120, Member: member, Step: "ended", Cause: ledger.RecoveryCancelled},
		},
	})
	for _, want := range []string{
		", allowance grants 1, allowance uses 2\n",
		"; under allowances: paid 12.50, issued 0.00\n",
		"block 4, 1970-01-01 00:01:00 UTC, member " + member.String() + "\n    started: takes effect at 1970-01-08 00:01:00 UTC\n    new key " + key.String(),
		"ended: cancelled\n",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("the report lacks %q:\n%s", want, text)
		}
	}
}

func TestAuditReportShowsDepositAssetsAndConversions(t *testing.T) {
	asset, reserve := crypto.Address{19: 1}, crypto.Address{19: 2}
	text := reportText(&audit.Report{
		Assets: []audit.Asset{
			{Address: asset, Symbol: "DEPA", Decimals: 2, Supply: ledger.NewAmount(900), Deposit: &audit.Deposit{
				ReserveAsset: reserve, Reserve: ledger.NewAmount(500), Committed: ledger.NewAmount(25),
			}},
			{Address: reserve, Symbol: "EUR", Decimals: 2},
		},
		Periods: []*audit.Period{{Month: "1970-01", Conversions: 3, Amounts: map[crypto.Address]*audit.Amounts{
			asset: {PaidOut: ledger.NewAmount(150), PaidIn: ledger.NewAmount(50), RedeemedUnderAllowance: ledger.NewAmount(7)},
		}}},
	})
	for _, want := range []string{
		"\nDeposit assets:\n\n  DEPA       supply 9.00, reserve 5.00 EUR, committed 0.25\n\n",
		", conversions 3\n",
		"; in conversions: paid out 1.50, paid in 0.50; under allowances: paid 0.00, issued 0.00, redeemed 0.07\n",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("the report lacks %q:\n%s", want, text)
		}
	}
}

func TestAuditReportShowsFaultyBlocks(t *testing.T) {
	member := crypto.Address{19: 2}
	text := reportText(&audit.Report{FaultyBlocks: []audit.FaultyBlock{{
		Height: 7, Flaw: archive.WrongLastCommit, Round: 2,
		Proposers: []audit.Proposer{{ConsensusAddress: "0xaa", Member: member}, {ConsensusAddress: "0xbb"}},
	}, {Height: 9, Flaw: audit.ExpiredEvidence}}, UnverifiedEvidence: 2})
	for _, want := range []string{
		"The chain is valid.",
		"block 7 contains a commit for block 6 with a wrong round",
		"one of the proposers of rounds 0 to 2 is at fault, and the others may be honest\n",
		"proposer: validator 0xaa (member " + member.String() + ")\n",
		"proposer: validator 0xbb\n",
		"snapshot of height 8 or later",
		"block 9 contains evidence of a real offence, but the evidence had expired\n    its proposer may be honest",
		"skipped  2 pieces of evidence",
	} {
		if !strings.Contains(text, want) {
			t.Errorf("the report lacks %q:\n%s", want, text)
		}
	}
}
