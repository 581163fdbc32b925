//go:build long

package web

import (
	"net/http"
	"slices"
	"strings"
	"testing"

	"golang.org/x/net/html"

	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// shownText returns the text of a page's first element with the tag, without what only screen readers get or a user must expand.
func shownText(t *testing.T, page, tag string) string {
	t.Helper()
	document, err := html.Parse(strings.NewReader(page))
	if err != nil {
		t.Fatal(err)
	}
	var text strings.Builder
	var add func(*html.Node)
	add = func(n *html.Node) {
		if n.Type == html.TextNode {
			text.WriteString(n.Data)
		} else if n.Data != "details" && !slices.Contains(n.Attr, html.Attribute{Key: "class", Val: "unseen"}) {
			for child := range n.ChildNodes() {
				add(child)
			}
		}
	}
	for n := range document.Descendants() {
		if n.Type == html.ElementNode && n.Data == tag {
			add(n)
			break
		}
	}
	return strings.Join(strings.Fields(text.String()), " ")
}

// expectInFull checks that a page shows the addresses, and shortens nothing.
func expectInFull(t *testing.T, pages http.Handler, path string, addresses ...string) {
	t.Helper()
	text := shownText(t, expect(t, pages, path, http.StatusOK, `!class="short"`), "main")
	for _, address := range addresses {
		if !strings.Contains(text, address) {
			t.Errorf("%s does not show %s: %s", path, address, text)
		}
	}
}

// The member m1 has a name, and the customer's pages elsewhere call alice "You".
func TestPagesOfOnePaymentShowEveryAddressInFull(t *testing.T) {
	chain, mempool := explorertest.New(t, 78), &explorertest.Mempool{}
	h := &helpDesk{Chain: chain}
	alice, bob, m1, bond := addressOf("alice"), addressOf("bob"), addressOf("m1"), chain.AssetOf("BOND")
	single, toMember, batch := h.pay(1, "bob"), h.pay(2, "m1"), h.pay(3, "bob", "m1")
	hold := chain.Sign("alice", &ledger.CreateHold{
		From: ledgertest.Address("alice"), To: ledgertest.Address("bob"), Arbiter: ledgertest.Address("m1"),
		Asset: bond, Amount: ledger.NewAmount(5), Expiry: chain.At(0).Time + 100_000,
	}, "")
	chain.Apply(single, toMember, batch, hold)
	refused, refusedBatch, pending := h.pay(7_654_321, "m1"), h.pay(7_654_321, "bob", "m1"), h.pay(4, "m1", "bob")
	chain.Block(refused, refusedBatch)
	mempool.Txs = []*ledger.Tx{pending}
	staff := New(Options{Queries: indextest.Indexed(t, explorertest.SQLite(t), chain), Mempool: mempool, Proofs: &prover{genesis: "{}"}})
	customer := asCustomer(staff, "alice")

	for tx, payees := range map[*ledger.Tx][]string{
		single: {bob}, toMember: {m1}, batch: {bob, m1}, hold: {bob, m1}, refused: {m1}, refusedBatch: {bob, m1}, pending: {bob, m1},
	} {
		path, addresses := "/transactions/"+tx.Hash.String(), append(payees, alice, bond.String())
		expectInFull(t, staff, path, addresses...)
		expectInFull(t, customer, path, addresses...)
		if tx != pending {
			expectInFull(t, staff, path+"/proof", addresses...)
			expectInFull(t, staff, path+"/proof?complete=1", addresses...)
		}
	}
	for _, viewer := range []http.Handler{staff, customer} {
		expectInFull(t, viewer, "/payments/P1-1-0", alice, bob, bond.String())
		expectInFull(t, viewer, "/payments?reference=INVOICE", alice, bob, m1)
		expectInFull(t, viewer, "/payments?payee="+bob, alice, bob)
		expectInFull(t, viewer, "/holds/"+chain.Network().HoldID(hold.Sender, hold.Nonce, 0).String(), alice, bob, m1, bond.String())
		expect(t, viewer, "/payments", http.StatusOK, short(bob))
	}
	expectInFull(t, customer, "/search?q=INVOICE", alice, bob, m1)
	expectInFull(t, staff, "/transactions?reference=INVOICE", alice, bob, m1)
	expectInFull(t, asCustomer(staff, "bob"), "/transactions/"+batch.Hash.String(), alice, bob, bond.String())
}

// A payer can place a hold for a merchant, and release it as its arbiter.
func TestHoldsDoNotLookLikePayments(t *testing.T) {
	chain := explorertest.New(t, 79)
	hold := chain.Sign("alice", &ledger.CreateHold{
		From: ledgertest.Address("alice"), To: ledgertest.Address("bob"), Arbiter: ledgertest.Address("m1"),
		Asset: chain.AssetOf("BOND"), Amount: ledger.NewAmount(5), Expiry: chain.At(0).Time + 100_000,
	}, "")
	chain.Apply(hold)
	release := chain.Sign("m1", &ledger.ReleaseHold{Hold: chain.Network().HoldID(hold.Sender, hold.Nonce, 0)}, "released to the merchant")
	terms := ledger.Hold(*hold.Op.(*ledger.CreateHold))
	split := chain.Sign("alice", &ledger.Settle{Holds: []ledger.Hold{terms, terms}}, "")
	chain.Apply(release, split)
	staff := New(Options{Queries: indextest.Indexed(t, explorertest.SQLite(t), chain), Proofs: &prover{genesis: "{}"}})
	expect(t, staff, "/transactions/"+split.Hash.String(), http.StatusOK, "A reserved amount is not a payment")
	for tx, summary := range map[*ledger.Tx]string{hold: "reserved for " + addressOf("bob"), release: "hold returned to " + addressOf("alice")} {
		path := "/transactions/" + tx.Hash.String()
		expect(t, staff, path+"/proof", http.StatusOK, "This is not a payment")
		for _, viewer := range []http.Handler{staff, asCustomer(staff, "bob")} {
			page := expect(t, viewer, path, http.StatusOK, "This is not a payment", `!class="arrow"`)
			if text := shownText(t, page, "main"); !strings.Contains(text, summary) {
				t.Errorf("%q is not in %s", summary, text)
			}
		}
	}
}

func TestPagesOfAnyTransactionAllowanceOrProposalShortenNothing(t *testing.T) {
	pages, h := hostilePages(t)
	for _, name := range []string{"transaction", "payment", "hold", "allowances", "proposal", "references"} {
		expectInFull(t, pages, paths(h.Known)[name])
	}
	for _, tx := range h.Txs {
		expectInFull(t, pages, "/transactions/"+tx.String())
	}
}

func TestEveryPageNamesTheNetworkInItsHeader(t *testing.T) {
	h := indextest.HostileIn(t, explorertest.SQLite(t))
	closed := explorertest.SQLite(t).Open(t)
	closed.Close()
	empty, unavailable := query.New(explorertest.SQLite(t).Open(t), nil), query.New(closed, nil)
	indexed := New(Options{Queries: h.Reader, NetworkID: "configured"})
	targets := []string{"/", "/nothing", "/blocks/x", "/network", "/transactions/" + h.Known["hash"], "/transactions/0x" + strings.Repeat("1", 64)}
	for _, c := range []struct {
		pages http.Handler
		name  string
	}{
		{indexed, h.Chain.Network().ID}, // the data is the index's, even if the node is on another network
		{asCustomer(indexed, "bob"), h.Chain.Network().ID},
		{New(Options{Queries: empty, NetworkID: "configured"}), "configured"},
		{New(Options{Queries: unavailable, NetworkID: "configured"}), "configured"},
	} {
		for _, path := range targets {
			if header := shownText(t, get(c.pages, path).Body.String(), "header"); !strings.HasPrefix(header, "Network "+c.name+" ") {
				t.Errorf("%s does not start with the network %s: %s", path, c.name, header)
			}
		}
	}
}
