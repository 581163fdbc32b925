//go:build long

package web

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// largestChain is a test chain that produces the largest possible web pages. All of its accounts belong to members,
// because a member's name can be longer than an address. Member m0 has the busiest account.
type largestChain struct {
	*explorertest.Chain
	admins []crypto.Address
	asset  crypto.Address
	amount ledger.Amount
	values map[string][]string // the values to substitute for each route wildcard, such as {hash}
}

// longest pads prefix with soft hyphens to at most n bytes. This maximises the HTML size, because each 2-byte soft
// hyphen is escaped as 12 bytes.
func longest(prefix string, n int) string {
	return prefix + strings.Repeat("\u00ad", (n-len(prefix))/2)
}

func largestSymbol(i int) string { return fmt.Sprintf("A%0*d", ledger.MaxSymbolBytes-1, i) }

func newLargestChain(t *testing.T) *largestChain {
	c := &largestChain{}
	c.amount, _ = ledger.ParseAmount(strings.Repeat("9", 34))
	c.Chain = explorertest.NewOf(t, 74, c.genesis)
	events := c.At(0).Events
	c.asset = events[slices.IndexFunc(events, func(e ledger.Event) bool { return e.Symbol == largestSymbol(0) })].Asset
	m0, validator := []string{c.admins[0].String()}, ledgertest.ConsensusKey("m0").Address()
	c.values = map[string][]string{
		"": {""}, "{$}": {""}, "{account}": m0, "{address}": m0, "{member}": m0, "{asset}": {largestSymbol(0)},
		"{validator}": {fmt.Sprintf("0x%x", validator[:])}, "{proposal}": {"1", "2"}, "{block}": {"0"},
	}
	c.propose()
	c.grantAndHold()
	c.pay()
	c.includeInvalid()
	c.addBlockEvents()
	return c
}

func (c *largestChain) remember(wildcard string, value any) {
	c.values[wildcard] = append(c.values[wildcard], fmt.Sprint(value))
}

func (c *largestChain) sign(member int, op ledger.Operation) *ledger.Tx {
	return c.Sign(fmt.Sprint("m", member), op, longest("memo ", ledger.MaxMemoBytes))
}

func (c *largestChain) genesis(g *ledger.Genesis) {
	const assets = 1200 // enough that listing a total for each asset would exceed the page size limit
	council := ledgertest.CouncilGenesis(slices.Repeat([]uint64{1 << 40}, ledger.MaxMembers)...)
	g.Protocol = ledger.Protocol
	g.Members = council.Members
	g.Accounts = council.Accounts
	g.Balances = nil
	for i, m := range g.Members {
		g.Members[i].Name, c.admins = longest(fmt.Sprintf("%x", i), ledger.MaxNameBytes), append(c.admins, m.Admin)
	}
	for i := range assets {
		g.Assets = append(g.Assets, ledger.GenesisAsset{Symbol: largestSymbol(i), Name: longest("", ledger.MaxNameBytes), Issuer: c.admins[0]})
		g.Balances = append(g.Balances, ledger.GenesisBalance{Account: c.admins[0], Symbol: largestSymbol(i), Amount: ledger.MaxAmount})
	}
}

// propose adds enough proposals of maximum size to fill a list page. Every member votes on the first proposal.
func (c *largestChain) propose() {
	resolution := &ledger.ResolutionAction{Text: longest("", ledger.MaxResolutionBytes), Hash: crypto.Hash{1}}
	actions := slices.Repeat(ledger.ActionList{resolution}, ledger.MaxActions)
	threshold := c.At(0).Params.Threshold(actions)
	var txs []*ledger.Tx
	for i := range rows {
		txs = append(txs, c.sign(i/ledger.MaxOwnProposals, &ledger.Propose{Actions: actions, VotingPeriod: 86400, Delay: 86400}))
	}
	for i := 1; i < len(c.admins); i++ {
		choice := ledger.ChoiceYes
		if uint64(i)*threshold.Denominator > ledger.MaxMembers*threshold.Numerator { // the proposal has passed
			choice = ledger.ChoiceVeto
		}
		txs = append(txs, c.sign(i, &ledger.CastVote{Proposal: 1, Choice: choice}))
	}
	c.Apply(txs...)
	c.remember("{hash}", txs[0].Hash)
}

func (c *largestChain) grantAndHold() {
	expiry, payees := c.At(0).Time+86400, slices.SortedFunc(slices.Values(c.admins[:ledger.MaxPayees]), crypto.Address.Compare)
	grant := func(owner, spender int) *ledger.Tx {
		return c.sign(owner, &ledger.GrantAllowance{
			Spender: c.admins[spender], Purpose: ledger.PurposePay, Asset: c.asset, Amount: c.amount, Period: 3661, Payees: payees, Expiry: expiry,
		})
	}
	hold := ledger.Hold{
		From: c.admins[0], To: c.admins[1], Arbiter: c.admins[2], Asset: c.asset, Amount: c.amount, Expiry: expiry,
		Reference: longest("R", ledger.MaxReferenceBytes),
	}
	txs := []*ledger.Tx{c.sign(0, &ledger.Settle{Holds: slices.Repeat([]ledger.Hold{hold}, rows)})}
	for i := 1; i <= accountRows; i++ {
		txs = append(txs, grant(0, i), grant(i, 0))
	}
	c.remember("{hold}", c.Apply(txs...).Results[0].Events[0].Other)
}

// pay adds a batch transfer with the maximum number of payments.
func (c *largestChain) pay() {
	batch := &ledger.Transfer{}
	for i := range ledger.MaxLegs {
		batch.Legs = append(batch.Legs, ledger.Leg{
			From: c.admins[0], To: c.admins[i%len(c.admins)], Asset: c.asset, Amount: c.amount, Reference: longest("R", ledger.MaxReferenceBytes),
		})
	}
	tx := c.sign(0, batch)
	c.remember("{hash}", tx.Hash)
	c.remember("{id}", fmt.Sprintf("P%d-1-1", c.Apply(tx).Height))
}

// includeInvalid adds a block of transactions that exceed the ledger's size limits, as a faulty block proposer could.
func (c *largestChain) includeInvalid() {
	text := strings.Repeat("\x7f", 30_000) // each byte is escaped as 12 bytes on the page
	var txs []*ledger.Tx
	add := func(op ledger.Operation, memo string) crypto.Hash {
		body := ledger.Body{Sender: c.admins[0], Nonce: ledger.Nonce(len(txs)), Op: op, Memo: memo}
		tx, _ := ledger.Decode(c.Network(), ledger.EncodeNative(c.Network(), &body, nil))
		tx.RecoverSigners()
		txs = append(txs, tx)
		return tx.Hash
	}
	c.remember("{hash}", add(&ledger.SetKeys{Keys: make([]ledger.Key, 2000)}, text))
	c.remember("{hash}", add(&ledger.Transfer{Legs: slices.Repeat([]ledger.Leg{{Reference: text[:maxTextBytes]}}, effectRows)}, text))
	for range query.MaxHits {
		add(&ledger.SetKeys{}, "memo "+text[:maxTextBytes])
	}
	c.Block(txs...)
}

// addBlockEvents adds a block with many governance events: resolutions, and a key recovery for every member. It inserts
// the events directly, because passing real proposals would take tens of thousands of votes.
func (c *largestChain) addBlockEvents() {
	b := c.Block()
	for range effectRows {
		b.Events = append(b.Events, ledger.Event{Type: ledger.EventResolution, Reference: longest("", ledger.MaxResolutionBytes)})
	}
	var keys []string
	for _, key := range slices.SortedFunc(slices.Values(c.admins[:ledger.MaxAuthorityKeys]), crypto.Address.Compare) {
		keys = append(keys, strings.ToLower(key.String())+"=4000000000")
	}
	for _, admin := range c.admins {
		b.Events = append(b.Events, ledger.Event{
			Type:   ledger.EventRecoveryStarted,
			Other:  admin,
			Number: 1,
			Keys:   strings.Join(keys, ","),
			Until:  b.Time + 86400,
		})
	}
	c.remember("{block}", b.Height)
}
