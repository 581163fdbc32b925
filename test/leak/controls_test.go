//go:build long

package leak

import (
	"net/url"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/ledger"
)

// ownControls returns the controls of the customer's account. The customer sees each, but not its reference or memo.
func (c *chain) ownControls() []*ledger.Tx {
	own := address(customer)
	c.clawback = &ledger.Clawback{Asset: c.bond, From: own, To: address(issuer), Amount: ledger.NewAmount(2700), Reason: 1, Reference: c.secretText()}
	return []*ledger.Tx{
		c.partial(c.clawback, issuer),
		c.partial(&ledger.FreezeBalance{Asset: c.bond, Account: own, Amount: ledger.NewAmount(2800), Reference: c.secretText()}, issuer),
		c.partial(&ledger.FreezeAccount{Account: own, Reference: c.secretText()}, member),
		c.partial(&ledger.UnfreezeAccount{Account: own, Reference: c.secretText()}, member),
	}
}

// blockByBankB returns a freeze of an account that is not bank B's customer.
func (c *chain) blockByBankB() *ledger.Tx {
	return c.secret(&ledger.FreezeBalance{Asset: c.depositB, Account: address(customer), Amount: c.secretAmount(), Reference: c.secretText()}, bankB)
}

// checkCaseSearch checks that the customer cannot confirm a guess of a clawback's reference.
func (s *survey) checkCaseSearch(t *testing.T) {
	for _, list := range []string{"/payments", "/movements"} {
		search := call{text: api.Prefix + list + "?account=" + address(customer).String() + "&reference=" + url.QueryEscape(s.clawback.Reference)}
		for key, want := range map[*client]bool{s.staff: true, s.customer: false} {
			if a := key.send(search); !a.succeeded() || strings.Contains(a.body, `"clawback"`) != want {
				t.Errorf("%s: want a match: %t, got %s", list, want, a.body)
			}
		}
	}
}

// checkBlocked makes bank B freeze the customer as a holder, which lasts for the rest of the test.
func (s *survey) checkBlocked(t *testing.T) {
	own := address(customer)
	s.block(s.secret(&ledger.FreezeHolder{Asset: s.depositB, Account: own}, bankB))
	s.staff.awaitIndex()
	spend := s.body(probe{sender: customer, op: transfer(leg(customer, supplier, s.depositB, 1))})
	for text, sign := range map[string]string{
		request("ledger_getHolder", s.depositB, own): `"frozen":true`,
		request("ledger_simulate", spend):            "frozen",
		"/accounts/" + own.String():                  "has frozen the account",
	} {
		for key, want := range map[*client]bool{s.staff: true, s.customer: false} {
			if a := key.send(call{text: text}); !a.succeeded() || strings.Contains(a.body, sign) != want {
				t.Errorf("%.100s: want %s to be shown: %t, got %.600s", text, sign, want, a.body)
			}
		}
	}
}
