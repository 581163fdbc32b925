//go:build long

package web

import (
	"errors"
	"net/http"
	"testing"

	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/explorer/explorertest/indextest"
	"github.com/tallystick/tallystick/explorer/query"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
)

// helpDesk is an explorer whose chain and mempool the test controls. Its payments are in BOND, which has no decimals.
type helpDesk struct {
	*explorertest.Chain
	mempool explorertest.Mempool
	staff   *http.ServeMux
	index   func()
}

func eachHelpDesk(t *testing.T, test func(*testing.T, *helpDesk)) {
	explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
		h, db := &helpDesk{Chain: explorertest.New(t, 78), staff: http.NewServeMux()}, d.Open(t)
		h.index = func() { indextest.Update(t, db, h.Chain) }
		q := query.New(db, nil)
		h.staff.Handle(api.Prefix+"/", api.New(api.Options{Queries: q, Mempool: &h.mempool}))
		h.staff.Handle("/", New(Options{Queries: q, Mempool: &h.mempool}))
		h.Block()
		h.index()
		test(t, h)
	})
}

// pay returns a signed transfer from alice that pays amount+i to payees[i].
func (h *helpDesk) pay(amount uint64, payees ...string) *ledger.Tx {
	op := &ledger.Transfer{}
	for i, payee := range payees {
		op.Legs = append(op.Legs, ledger.Leg{From: ledgertest.Address("alice"), To: ledgertest.Address(payee),
			Asset: h.AssetOf("BOND"), Amount: ledger.NewAmount(amount + uint64(i)), Reference: "INVOICE"})
	}
	return h.Sign("alice", op, "")
}

func TestTransactionStatusGoesFromUnknownToPendingToApplied(t *testing.T) {
	eachHelpDesk(t, func(t *testing.T, h *helpDesk) {
		tx := h.pay(4321, "bob")
		page, list := "/transactions/"+tx.Hash.String(), "/accounts/"+addressOf("alice")+"/pending"
		status, payee := api.Prefix+page+"/status", asCustomer(h.staff, "bob")
		expect(t, h.staff, page, http.StatusNotFound, "rejected leaves no record", "!fail")
		unknownPage := expect(t, payee, page, http.StatusNotFound, "only after it has been applied", "!fail")
		unknown := expect(t, payee, status, http.StatusOK, `"status":"unknown","final":false`, "!fail")

		h.mempool.Txs = []*ledger.Tx{tx}
		for _, viewer := range []http.Handler{h.staff, asCustomer(h.staff, "alice")} {
			expect(t, viewer, "/search?q="+tx.Hash.String(), http.StatusFound, page)
			expect(t, viewer, page, http.StatusOK, "Pending transaction", "4,321 BOND", addressOf("bob"), list)
			expect(t, viewer, list, http.StatusOK, page)
			expect(t, viewer, status, http.StatusOK, `"status":"pending","final":false`, `"symbol":"BOND"`)
			expect(t, viewer, api.Prefix+list, http.StatusOK, tx.Hash.String(), `"reason":"queued"`)
			expect(t, viewer, api.Prefix+page, http.StatusNotFound)
		}
		expect(t, h.staff, "/search?q=see+/tx/"+tx.Hash.String(), http.StatusFound, page)
		expect(t, payee, page, http.StatusNotFound, unknownPage)
		expect(t, payee, status, http.StatusOK, unknown)
		expect(t, payee, list, http.StatusForbidden)

		h.mempool.Committed = true
		expect(t, h.staff, page, http.StatusOK, "does not know yet whether it was applied or refused")
		expect(t, h.staff, status, http.StatusOK, `"status":"committed","final":false`)

		h.mempool.Err = errors.New("SECRET-HOST is down")
		expect(t, h.staff, page, http.StatusNotFound, "could not ask its node", "!No record of", "!fail", "!SECRET")
		expect(t, h.staff, list, http.StatusOK, "could not ask its node", "!has no pending")
		expect(t, h.staff, status, http.StatusBadGateway, "does not know", "!SECRET")
		expect(t, h.staff, api.Prefix+list, http.StatusBadGateway, "does not know")

		h.Apply(tx)
		h.index()
		expect(t, payee, page, http.StatusOK, "<strong>Applied</strong>")
		expect(t, payee, status, http.StatusOK, `"status":"applied","final":true`, "!requested")
	})
}

func TestRefusedTransferShowsItsReasonAndIsNotListedAsAPayment(t *testing.T) {
	eachHelpDesk(t, func(t *testing.T, h *helpDesk) {
		tx, account := h.pay(7_654_321, "bob"), "/accounts/"+addressOf("alice")
		h.Block(tx)
		h.index()
		page, payee := "/transactions/"+tx.Hash.String(), asCustomer(h.staff, "bob")
		for _, viewer := range []http.Handler{h.staff, asCustomer(h.staff, "alice")} {
			for _, path := range []string{"/transactions?result=refused", account + "/pending", page} {
				expect(t, viewer, path, http.StatusOK, "7,654,321 BOND</s>", addressOf("bob"), "balance is too small", "!money paid")
			}
			for _, path := range []string{"/transactions?status=refused", page, page + "/status"} {
				expect(t, viewer, api.Prefix+path, http.StatusOK, `"amount":"7654321","legs":1`, "insufficientBalance", `!"first":{`)
			}
			for _, path := range []string{"/payments", "/search?q=INVOICE", account + "/statement?asset=BOND"} {
				expect(t, viewer, path, http.StatusOK, "!7,654,321", "!"+page)
			}
		}
		expect(t, payee, "/transactions?result=refused", http.StatusOK, "!"+page)
		h.mempool = explorertest.Mempool{Txs: []*ledger.Tx{tx}, Committed: true}
		expect(t, payee, api.Prefix+page+"/status", http.StatusOK, `"status":"unknown"`, "!7654321")
	})
}

func TestAccountsOfASuspendedMemberAreNotShownAsActive(t *testing.T) {
	eachHelpDesk(t, func(t *testing.T, h *helpDesk) {
		h.Decide(&ledger.SuspendMemberAction{Member: ledgertest.Address("m0")})
		h.index()
		account, member := "/accounts/"+addressOf("alice"), addressOf("m0")
		for _, path := range []string{account, account + "/pending", "/accounts?member=" + member, "/members/" + member} {
			expect(t, h.staff, path, http.StatusOK, ">member suspended<", "!chip-active")
		}
		for _, path := range []string{"/", account, account + "/overview"} {
			expect(t, asCustomer(h.staff, "alice"), path, http.StatusOK, "cannot pay,", "member is suspended", "!chip-active")
		}
	})
}

func TestPagesStillLinkToAnAssetsStatementAfterItsBalanceReachesZero(t *testing.T) {
	eachHelpDesk(t, func(t *testing.T, h *helpDesk) {
		h.Apply(h.pay(100_000, "bob"))
		h.index()
		account := "/accounts/" + addressOf("alice")
		for _, path := range []string{"/", account, account + "/overview"} {
			expect(t, asCustomer(h.staff, "alice"), path, http.StatusOK, account+"?asset=BOND#statement")
		}
	})
}

func TestListFilteredByAccountShowsThatAccountsPartOfABatchTransfer(t *testing.T) {
	eachHelpDesk(t, func(t *testing.T, h *helpDesk) {
		h.Apply(h.pay(1001, "dave", "carol", "bob", "bob"))
		h.index()
		list := "/transactions?account=" + addressOf("bob")
		for _, viewer := range []http.Handler{h.staff, asCustomer(h.staff, "bob"), asCustomer(h.staff, "bob", "carol")} {
			expect(t, viewer, list, http.StatusOK, "1,003 BOND", "!"+addressOf("dave"), "!"+addressOf("carol"))
		}
		expect(t, h.staff, api.Prefix+list, http.StatusOK, `"first":{"id":"P2-1-0"`, `"firstOfAccount":{"id":"P2-1-2"`)
	})
}

func TestRefusedBatchBlamesNoParty(t *testing.T) {
	eachHelpDesk(t, func(t *testing.T, h *helpDesk) {
		h.Apply(h.Sign("issuer", &ledger.FreezeHolder{Asset: h.AssetOf("BOND"), Account: ledgertest.Address("carol")}, ""))
		batch := h.pay(4321, "bob", "carol")
		settlement := h.Sign("alice", &ledger.Settle{ // its only leg is valid
			Captures: []ledger.Capture{{Hold: ledgertest.Address("no hold"), By: ledgertest.Address("alice"), Amount: ledger.NewAmount(1)}},
			Legs:     batch.Body.Op.(*ledger.Transfer).Legs[:1],
		}, "")
		h.Block(batch, settlement)
		h.index()
		const note = "does not say which payment caused the refusal"
		for _, viewer := range []http.Handler{h.staff, asCustomer(h.staff, "alice")} {
			for _, tx := range []*ledger.Tx{batch, settlement} {
				page := "/transactions/" + tx.Hash.String()
				for _, list := range []string{"/transactions?result=refused", "/accounts/" + addressOf("alice") + "/pending"} {
					expect(t, viewer, list, http.StatusOK, page, "frozen the recipient", note, "!"+addressOf("bob"), "!4,321")
				}
				expect(t, viewer, page, http.StatusOK, note, "!Requested from")
			}
		}
	})
}

func TestFrozenPayeeIsMarkedAlthoughItHasNoBalance(t *testing.T) {
	eachHelpDesk(t, func(t *testing.T, h *helpDesk) {
		h.Apply(h.pay(100_000, "bob"))
		h.Apply(h.Sign("issuer", &ledger.FreezeHolder{Asset: h.AssetOf("BOND"), Account: ledgertest.Address("alice")}, ""))
		h.index()
		const note = "cannot receive BOND"
		account, owner, other := "/accounts/"+addressOf("alice"), asCustomer(h.staff, "alice"), asCustomer(h.staff, "bob")
		for _, path := range []string{account, account + "/overview", account + "/pending"} {
			expect(t, h.staff, path, http.StatusOK, note)
			expect(t, owner, path, http.StatusOK, note)
			expect(t, other, path, http.StatusForbidden, "!"+note)
		}
		expect(t, owner, "/", http.StatusOK, note)
		expect(t, other, "/", http.StatusOK, "!"+note)
	})
}

func TestLookupOfAPaidBodyHashSaysThatBodyHashesAreNotSearched(t *testing.T) {
	eachHelpDesk(t, func(t *testing.T, h *helpDesk) {
		tx := h.pay(1, "bob")
		h.Apply(tx)
		h.index()
		page := "/transactions/" + tx.BodyHash.String()
		for _, viewer := range []http.Handler{h.staff, asCustomer(h.staff, "alice")} {
			expect(t, viewer, page, http.StatusNotFound, "Body hashes are not searched", "!does not have")
			expect(t, viewer, api.Prefix+page+"/status", http.StatusOK, `"status":"unknown"`, "body hashes are not searched")
			expect(t, viewer, "/search?q="+tx.BodyHash.String()[:20], http.StatusOK, "Body hashes are not searched")
		}
	})
}

func TestFrozenAccountIsShownAsUnableToReceive(t *testing.T) {
	eachHelpDesk(t, func(t *testing.T, h *helpDesk) {
		h.Apply(h.Sign("m0", &ledger.FreezeAccount{Account: ledgertest.Address("alice")}, ""))
		h.Decide(&ledger.FreezeAccountAction{Account: ledgertest.Address("bob")})
		h.index()
		for _, name := range []string{"alice", "bob"} {
			account := "/accounts/" + addressOf(name)
			for _, path := range []string{account, account + "/overview", account + "/pending"} {
				expect(t, h.staff, path, http.StatusOK, "cannot pay or receive")
			}
			expect(t, asCustomer(h.staff, name), "/", http.StatusOK, "cannot pay or receive")
			expect(t, asCustomer(h.staff, "carol"), account, http.StatusForbidden, "!frozen")
		}
	})
}
