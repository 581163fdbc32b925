//go:build long

package app

import (
	"slices"
	"strings"
	"testing"

	abci "github.com/cometbft/cometbft/abci/types"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// depositOf creates a member's bank, with the settlement asset as its reserve asset, and one customer who chooses it.
func (c *chain) depositOf(member, symbol string) crypto.Address {
	c.t.Helper()
	issuer, customer := member+" bank", member+" customer"
	asset := c.Network().AssetAddress(address(issuer), 0)
	send := func(nonce ledger.Nonce, op ledger.Operation, by ...string) []byte {
		body := ledger.Body{Sender: address(by[0]), Nonce: nonce, ValidUntil: ledger.UnixTime(c.time + 600), Op: op}
		return c.sign(body, ledger.SchemeBodyHash, by...)
	}
	res := c.block(
		send(0, &ledger.CreateDeposit{Symbol: symbol, Name: symbol, ReserveAsset: c.Network().Settlement, Member: address(member)}, issuer, member),
		send(1, &ledger.ApproveHolder{Asset: asset, Account: address(customer)}, issuer),
		send(2, &ledger.Issue{Asset: asset, To: address(customer), Amount: ledger.NewAmount(funds)}, issuer),
		send(0, &ledger.ChooseDeposit{Asset: asset}, customer))
	if codes := slices.Compact(codesOf(res)); !slices.Equal(codes, []ledger.Code{ledger.Applied}) {
		c.t.Fatalf("the bank was founded with the codes %v", codes)
	}
	return asset
}

func TestBlockFullOfConversionsIsProposedAcceptedAndDecodedFromItsStoredResults(t *testing.T) {
	c := openChain(t, t.TempDir(), Options{})
	c.initChain(banks(func(g *ledger.Genesis) {
		g.Protocol = ledger.ProtocolDeposits
		for i := range 2 {
			g.Members[i].Roles, g.Members[i].Power = []string{"validator", "issuer"}, ledger.MinFoundingPower
		}
	}, "alice bank", "alice customer", "bob bank", "bob customer"))
	c.block()
	leg := ledger.Leg{
		From: address("alice customer"), To: address("bob customer"), Asset: c.depositOf("alice", "DEPA"),
		Amount: ledger.NewAmount(1), Reference: strings.Repeat("r", ledger.MaxReferenceBytes),
	}
	c.depositOf("bob", "DEPB")
	var raws [][]byte
	for nonce := range ledger.Nonce(11) {
		body := ledger.Body{Sender: leg.From, Nonce: 1 + nonce, Op: &ledger.Transfer{Legs: slices.Repeat([]ledger.Leg{leg}, ledger.MaxLegs)}}
		raws = append(raws, c.sign(body, ledger.SchemeBodyHash, "alice customer"))
	}
	wantCode(t, "4,096 conversions", c.check(raws[0]), ledger.Applied)
	if proposed := c.prepare(); len(proposed) != 1 {
		t.Errorf("%d transactions were proposed, want 1", len(proposed))
	}
	if c.accepts(c.proposal(raws...)) || !c.accepts(c.proposal(raws[:10]...)) {
		t.Fatal("ten transactions must fill a block")
	}

	stored, err := c.block(raws[:10]...).Marshal()
	var res abci.ResponseFinalizeBlock
	if err == nil {
		err = res.Unmarshal(stored)
	}
	if err != nil || len(res.TxResults) != 10 {
		t.Fatalf("%d results, error %v", len(res.TxResults), err)
	}
	for i, in := range res.TxResults {
		if r, err := ResultFromABCI(in); err != nil || len(r.Events) != 3*ledger.MaxLegs {
			t.Fatalf("result %d is %s with %d events, error %v", i, r.Code, len(r.Events), err)
		}
	}
	t.Logf("the stored results have %d bytes", len(stored))
}
