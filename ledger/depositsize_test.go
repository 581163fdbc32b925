package ledger_test

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// largeLegs funds alice and her bank, and returns 4,096 payments to bob with long amounts and the longest references.
func (s *banks) largeLegs() []ledger.Leg {
	funds, _ := ledger.AmountFromBytes(slices.Repeat([]byte{0x7f}, 16))
	amount, _ := ledger.AmountFromBytes(slices.Repeat([]byte{0x7f}, 14))
	s.do("issuer", &ledger.CreateAsset{Symbol: "RES", Name: "Reserves"})
	reserves := s.Asset("RES")
	for _, bank := range [][4]string{{"m0", "onlineA", "BIGA", "alice"}, {"m1", "onlineB", "BIGB", "bob"}} {
		s.together(ledger.Applied, &ledger.CreateDeposit{Symbol: bank[2], Name: "Big", ReserveAsset: reserves, Member: addr(bank[0])}, bank[1], bank[0])
		s.join(bank[1], s.Asset(bank[2]), bank[3])
	}
	s.do("issuer", &ledger.Issue{Asset: reserves, To: addr("onlineA"), Amount: funds})
	s.do("onlineA", &ledger.Issue{Asset: s.Asset("BIGA"), To: addr("alice"), Amount: funds})
	leg := ledger.Leg{From: addr("alice"), To: addr("bob"), Asset: s.Asset("BIGA"), Amount: amount, Reference: strings.Repeat("r", ledger.MaxReferenceBytes)}
	return slices.Repeat([]ledger.Leg{leg}, ledger.MaxLegs)
}

// applyFull fills a block with copies of an operation, until a limit rejects the next. Each must be applied with the
// given number of events, and its outcome must decode. It returns the number of copies.
func (s *banks) applyFull(by string, op ledger.Operation, events int) int {
	block := ledger.Block{Height: s.Height + 1, Time: s.Time + 1}
	for range s.Params.MaxBlockLegs/ledger.MaxLegs + 1 {
		block.Txs = append(block.Txs, s.Sign(s.t, by, op))
	}
	verdict, err := ledger.CheckBlock(s.Net, block, s.State)
	if err != nil || verdict.Code != ledger.CodeBlockLimit {
		s.t.Fatalf("the block has the verdict %+v, error %v", verdict, err)
	}
	block.Txs = block.Txs[:verdict.Index]
	result, err := ledger.Apply(s.Net, block, s.State)
	if err != nil {
		s.t.Fatal(err)
	}
	for _, r := range result.Results {
		if size := len(r.Outcome()); r.Code != ledger.Applied || len(r.Events) != events || size > 3<<20 {
			s.t.Fatalf("%s with %d events in %d bytes, want %d events in at most 3 MiB", r.Code, len(r.Events), size, events)
		}
	}
	last := result.Results[len(result.Results)-1]
	if parsed, ok := ledger.ParseOutcome(last.Outcome()); !ok || !reflect.DeepEqual(parsed, last) {
		s.t.Fatal("the outcome does not decode to its result")
	}
	s.t.Logf("%d outcomes of %d bytes", len(result.Results), len(last.Outcome()))
	return len(block.Txs)
}

func TestBlockFullOfTheLongestConversionsIsApplied(t *testing.T) {
	s := newBanks(t)
	legs := s.largeLegs()
	grant := delegating(legs[0].Asset, "bob", ledger.PurposePay, 0)
	grant.Amount, _ = ledger.MaxAmount.Sub(units(1))
	s.do("alice", grant)
	if n := s.applyFull("alice", &ledger.Transfer{Legs: legs}, 3*ledger.MaxLegs); n != 8 {
		t.Errorf("a block has %d transfers, but its bytes allow 8", n)
	}
	s.applyFull("bob", &ledger.TransferFrom{Legs: legs}, 4*ledger.MaxLegs)
}

// Captures are the shortest items, so a block of them reaches maxBlockLegs before maxBlockBytes.
func TestConvertingCaptureCountsAsOneLegOfABlock(t *testing.T) {
	s := newBanks(t)
	s.do("issuer", issuing(goldAsset, "bankA", 100_000))
	s.do("bankA", issuing(s.a, "alice", 100_000))
	capture := ledger.Capture{Hold: s.holdFor("bob", crypto.Address{}, 100_000), By: addr("bob"), Amount: units(1)}
	n := s.applyFull("bob", &ledger.Settle{Captures: slices.Repeat([]ledger.Capture{capture}, ledger.MaxLegs)}, 3*ledger.MaxLegs)
	if got := uint64(n) * ledger.MaxLegs; got != s.Params.MaxBlockLegs {
		t.Errorf("a block has %d captures, want %d", got, s.Params.MaxBlockLegs)
	}
}
