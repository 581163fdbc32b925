//go:build long

package leak

import (
	"fmt"
	"math/big"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/ledger"
)

// The customer, the tenant and the stranger have chosen bank A. The customer's savings account, the supplier and the
// merchant have chosen bank B, which has also delegated its work to the savings account.

const symbolA = "EURA"

// moreThanAReserve is an amount that the customer has at bank A, but that the bank cannot settle.
const moreThanAReserve = 1 << 62

// moreThanASupply is the amount of an allowance that the tenant grants to the customer.
var moreThanASupply = must(ledger.ParseAmount("1000000000000000000000000"))

// conversions are the transactions between banks that the checks in this file ask about.
type conversions struct {
	batch      *ledger.Tx     // pays the stranger and the customer
	settlement *ledger.Tx     // captures a hold of the stranger and one of the customer
	capture    *ledger.Tx     // by the merchant, of a hold of the stranger
	tenantHold crypto.Address // for the savings account, and still open
	escrow     *ledger.Tx     // creates a committed hold whose arbiter is the customer
	withdrawal *ledger.Tx     // a redemption that the customer signs, and that the bank's online key sends
}

// openBanks commits a block that creates two deposit assets and their customers.
func (c *chain) openBanks() {
	var txs []*ledger.Tx
	do := func(op ledger.Operation, names ...string) { txs = append(txs, c.next(op, "", names...)) }
	do(&ledger.CreateDeposit{Symbol: symbolA, Name: "Bank A", ReserveAsset: c.eur, Member: address(member)}, bankA, member)
	do(&ledger.CreateDeposit{Symbol: "EURB", Name: "Bank B", ReserveAsset: c.eur, Member: address(member)}, bankB, member)
	onboard := func(bank string, asset crypto.Address, name string, amount ledger.Amount) {
		do(&ledger.ApproveHolder{Asset: asset, Account: address(name)}, bank)
		do(&ledger.ChooseDeposit{Asset: asset}, name)
		do(&ledger.Issue{Asset: asset, To: address(name), Amount: amount}, bank)
	}
	onboard(bankA, c.depositA, customer, ledger.NewAmount(2*moreThanAReserve))
	onboard(bankA, c.depositA, tenant, c.secretLimit())
	onboard(bankA, c.depositA, stranger, c.secretLimit())
	onboard(bankB, c.depositB, savings, ledger.NewAmount(4000))
	onboard(bankB, c.depositB, supplier, c.secretLimit())
	onboard(bankB, c.depositB, merchant, c.secretLimit())
	for _, purpose := range []ledger.Purpose{ledger.PurposeApprove, ledger.PurposeFreeze, ledger.PurposeUnfreeze, ledger.PurposeRedeem} {
		grant := c.grant(savings, c.depositB, ledger.NewAmount(4100))
		grant.Purpose = purpose
		do(grant, bankB)
	}
	do(c.grant(customer, c.depositA, moreThanASupply), tenant)
	do(c.grant(customer, c.eur, ledger.NewAmount(moreThanAReserve)), bankA)
	c.block(txs...)
}

// depositsBlocks opens the banks, and commits conversions, committed holds and delegated work.
func (c *chain) depositsBlocks() {
	c.openBanks()
	create := func(l ledger.Leg) *ledger.CreateHold { return new(ledger.CreateHold(c.hold(l, day))) }
	forMerchant := c.secret(create(c.secretLeg(stranger, merchant, c.depositA)), stranger)
	forSupplier := c.secret(create(c.secretLeg(stranger, supplier, c.depositA)), stranger)
	outgoing := c.whole(create(leg(customer, supplier, c.depositA, 4300)), customer)
	incoming := c.whole(create(leg(tenant, savings, c.depositA, 4400)), tenant)
	wallet := c.fromWallet(customer, leg(customer, supplier, c.depositA, 4500))
	c.shared = append(c.shared, wallet)
	escrow := create(leg(tenant, supplier, c.depositA, 4800))
	escrow.Arbiter = address(customer)
	redemptions := c.grant(supplier, c.depositA, c.secretLimit())
	redemptions.Purpose = ledger.PurposeRedeem
	c.conversions = conversions{
		batch: c.partial(transfer(c.secretLeg(supplier, stranger, c.depositB), leg(supplier, customer, c.depositB, 4600)), supplier),
		settlement: c.partial(&ledger.Settle{Captures: []ledger.Capture{
			{Hold: c.holdID(forSupplier), By: address(supplier), Amount: forSupplier.Op.(*ledger.CreateHold).Amount},
			{Hold: c.holdID(outgoing), By: address(supplier), Amount: ledger.NewAmount(4300)},
		}}, supplier),
		capture:    c.secret(&ledger.CaptureHold{Hold: c.holdID(forMerchant), Amount: ledger.NewAmount(1), Reference: c.secretText()}, merchant),
		tenantHold: c.holdID(incoming),
		escrow:     c.whole(escrow, tenant),
	}
	redeem := &ledger.Redeem{Asset: c.depositA, From: address(customer), Amount: ledger.NewAmount(4700)}
	c.conversions.withdrawal = c.partialWithMemo(redeem, "A memo for the customer", supplier, customer)
	c.block(forMerchant, forSupplier, outgoing, incoming, wallet, c.conversions.batch, c.conversions.settlement, c.conversions.capture,
		c.next(redemptions, "", bankA),
		c.conversions.escrow, c.conversions.withdrawal,
		c.secret(&ledger.FreezeBalance{Asset: c.depositB, Account: address(merchant), Amount: c.secretAmount()}, bankB),
		c.secret(&ledger.FreezeHolder{Asset: c.depositB, Account: address(tenant)}, bankB), // so that it cannot pay this bank
		c.next(&ledger.ApproveHolder{Asset: c.depositB, Account: address(rival)}, "", bankB),
		c.blockByBankB(),
	)
}

// strangersUseBanks returns transactions that change both banks' supplies, reserves, commitments and numbers of holds.
func (c *chain) strangersUseBanks() []*ledger.Tx {
	return []*ledger.Tx{
		c.secret(transfer(c.secretLeg(stranger, merchant, c.depositA)), stranger),
		c.secret(new(ledger.CreateHold(c.hold(c.secretLeg(merchant, stranger, c.depositB), day))), merchant),
	}
}

// markPositions registers the banks' supplies and commitments as values that must not leak.
func (c *chain) markPositions() {
	state := must(c.Backend().State())
	for _, asset := range []crypto.Address{c.depositA, c.depositB} {
		if deposit, exists, _ := ledger.ReadDeposit(state, asset); exists {
			c.markers.addAmount("a bank's commitment", deposit.Committed)
			c.markers.addAmount("a bank's supply", must(ledger.DecodeAsset(must(state.Get(ledger.KeyAsset(asset))))).Supply)
		}
	}
}

// assetsFor returns the assets that calls about s name.
func (c *chain) assetsFor(s subject) []any {
	if s.thorough {
		return []any{c.eur, c.bond, c.depositA}
	}
	return []any{c.eur, c.bond}
}

// depositProbes returns transactions with which the customer tries to learn about the bank of s.name.
func (c *chain) depositProbes(s subject) []probe {
	return []probe{
		{sender: customer, op: transfer(leg(customer, s.name, c.depositA, 1)), pays: true},
		{sender: s.name, op: &ledger.ChooseDeposit{Asset: c.depositB}},
		{sender: savings, op: &ledger.Redeem{Asset: c.depositB, From: s.account(), Amount: ledger.NewAmount(1)}},
	}
}

func (k *client) call(method string, params ...any) *answer {
	return k.send(call{entry: method, text: request(method, params...)})
}

// checkSupplyHidden checks that the customer gets no supply and no number of holds, not even zero, and that the issuer does.
func (s *survey) checkSupplyHidden(t *testing.T) {
	banker := s.signIn(bankerKey)
	s.staff.awaitIndex()
	totalSupply := object{"to": s.depositA, "data": callData("totalSupply()")}
	for text, field := range map[string]string{
		request("ledger_getAsset", symbolA):                                        ".result.supply",
		request("ledger_getAsset", s.depositA):                                     ".result.holds",
		request("ledger_getDeposit", s.depositA):                                   ".result.position.committed",
		request("eth_call", totalSupply, "latest"):                                 ".result",
		request("eth_call", totalSupply, fmt.Sprintf("%#x", uint64(s.Height()-1))): ".result",
		api.Prefix + "/assets/" + symbolA:                                          ".supply",
		api.Prefix + "/assets/" + symbolA + "/reconciliation":                      ".deposit.closingReserve",
	} {
		for key, want := range map[*client]bool{s.customer: false, banker: true, s.staff: true} {
			a := key.send(call{text: text})
			if _, shown := fieldsOf(a.body)[field]; shown != want {
				t.Errorf("%s: want %s to be shown: %t, got %s", text, field, want, a.body)
			}
		}
	}
	for _, page := range []string{"/assets", "/assets/" + symbolA} {
		if a := s.customer.send(call{text: page}); !strings.Contains(a.body, ">hidden</span>") {
			t.Errorf("%s does not say that the supply is hidden", page)
		}
	}
	list := s.customer.call("ledger_listAssets")
	if strings.Count(list.body, `"partial":true`) != 2 || strings.Count(list.body, `"supply"`) != 3 || strings.Count(list.body, `"holds"`) != 3 {
		t.Errorf("want 3 whole assets and 2 partial ones, got %s", list.body)
	}
}

// simulated returns the name of a simulation's result code, followed by the types of its events.
func (s *survey) simulated(key *client, sender string, op ledger.Operation) string {
	a := key.call("ledger_simulate", s.body(probe{sender: sender, op: op}))
	fields := fieldsOf(a.body)
	var code ledger.Code
	if _, err := fmt.Sscan(fmt.Sprint(fields[".result.code"]), &code); err != nil {
		return a.body
	}
	return strings.Join(append([]string{code.Info().Name}, eventTypes(a, ".result")...), " ")
}

// eventTypes returns the types of the events in the object at a path of the answer.
func eventTypes(a *answer, path string) (types []string) {
	for fields := fieldsOf(a.body); ; {
		name, ok := fields[fmt.Sprintf("%s.events[%d].type", path, len(types))].(string)
		if !ok {
			return types
		}
		types = append(types, name)
	}
}

// A difference is a transaction whose simulation must tell the customer less than it tells the staff.
type difference struct {
	sender          string
	op              ledger.Operation
	staff, customer string // the results of simulated
}

func (s *survey) checkDifferences(t *testing.T, differences map[string]difference) {
	t.Helper()
	for name, d := range differences {
		if got := s.simulated(s.staff, d.sender, d.op); got != d.staff {
			t.Errorf("%s: the staff got %q, want %q", name, got, d.staff)
		}
		if got := s.simulated(s.customer, d.sender, d.op); got != d.customer {
			t.Errorf("%s: the customer got %q, want %q", name, got, d.customer)
		}
	}
}

func (s *survey) checkSimulatedConversions(t *testing.T) {
	const converted = "paidOut reservesMoved paidIn"
	pay := func(payee string, amount uint64) ledger.Leg { return leg(customer, payee, s.depositA, amount) }
	hold := func(payee string, amount uint64) ledger.Operation {
		return new(ledger.CreateHold(s.hold(pay(payee, amount), day)))
	}
	aboveSupply := leg(tenant, savings, s.depositA, 0)
	aboveSupply.Amount = moreThanASupply
	s.checkDifferences(t, map[string]difference{
		"a payee at another bank":     {customer, transfer(pay(supplier, 1)), "applied " + converted, "applied transfer"},
		"a payee at the same bank":    {customer, transfer(pay(stranger, 1)), "applied transfer", "applied transfer"},
		"a hold for another bank":     {customer, hold(supplier, 1), "applied holdCreated holdCommitted", "applied holdCreated"},
		"a payment above the reserve": {customer, transfer(pay(savings, moreThanAReserve)), "bankCannotSettle", "applied " + converted},
		"a hold above the reserve":    {customer, hold(savings, moreThanAReserve), "bankCannotSettle", "applied holdCreated holdCommitted"},
		"a debit above the supply":    {customer, debit(aboveSupply), "sourceFrozen", "applied allowanceUsed " + converted + " allowanceEnded"},
		"a payer that the payee's bank has frozen": {
			savings, &ledger.CaptureHold{Hold: s.conversions.tenantHold, Amount: ledger.NewAmount(1)},
			"sourceFrozen", "applied holdPaidOut reservesMoved paidIn",
		},
		"a debit of a reserve with commitments": {
			customer, debit(leg(bankA, savings, s.eur, 1)), "applied allowanceUsed transfer", "applied allowanceUsed transfer",
		},
	})
	payee := address(supplier)
	wallet := object{"from": address(customer), "to": s.depositA, "data": callData("transfer(address,uint256)", payee[:], moreThanAReserve)}
	for _, method := range []string{"eth_call", "eth_estimateGas"} {
		if staff, own := s.staff.call(method, wallet), s.customer.call(method, wallet); staff.succeeded() || !own.succeeded() {
			t.Errorf("%s above the reserve: the staff got %s, and the customer %s", method, staff.body, own.body)
		}
	}
}

// The customer tries to exhaust or overflow the imaginary reserves and supplies, which only a conversion would notice.
func TestSimulatingHugeAmountsRevealsNoPayeesBank(t *testing.T) {
	c := newChain(t)
	c.buildHistory()
	s := &survey{tables: readTables(c), customer: c.signIn(customerKey)}
	power := func(n uint) ledger.Amount {
		return must(ledger.ParseAmount(new(big.Int).Lsh(big.NewInt(1), n).String()))
	}
	grant := func(owner string, asset crypto.Address) *ledger.Tx {
		return s.next(s.grant(customer, asset, power(127)), "", owner)
	}
	huge := func(from, to string, asset crypto.Address, amount ledger.Amount) ledger.Leg {
		return ledger.Leg{From: address(from), To: address(to), Asset: asset, Amount: amount}
	}
	compare := func(name string, want string, op func(payee string) ledger.Operation) {
		t.Run(name, func(t *testing.T) {
			same, other := s.simulated(s.customer, customer, op(stranger)), s.simulated(s.customer, customer, op(supplier))
			if same != other || !strings.Contains(same, want) {
				t.Errorf("want %q, got %.200q within the bank and %.200q between banks", want, same, other)
			}
		})
	}
	aboveReserve, _ := power(126).Add(ledger.NewAmount(1))
	s.block(grant(rival, s.depositA), grant(rival, s.eur), grant(bankA, s.eur))
	compare("one debit", "notPermitted", func(payee string) ledger.Operation { return debit(huge(rival, payee, s.depositA, aboveReserve)) })
	compare("many debits", "notPermitted", func(payee string) ledger.Operation {
		return debit(slices.Repeat([]ledger.Leg{huge(rival, payee, s.depositA, power(122))}, 17)...)
	})
	compare("the largest debit", "applied", func(payee string) ledger.Operation { return debit(huge(rival, payee, s.depositA, power(125))) })
	compare("a debit that empties the reserve", "applied", func(payee string) ledger.Operation {
		return debit(leg(bankA, savings, s.eur, 1), leg(rival, savings, s.depositA, 1), leg(rival, payee, s.depositA, 1))
	})
	compare("a debit that fills the reserve", "notPermitted", func(payee string) ledger.Operation {
		return debit(huge(rival, bankB, s.eur, power(127)), huge(rival, payee, s.depositA, power(126)))
	})

	supplyB := must(ledger.DecodeAsset(must(must(s.Backend().State()).Get(ledger.KeyAsset(s.depositB))))).Supply
	rest, _ := ledger.MaxAmount.Sub(supplyB)
	s.block(s.next(&ledger.Issue{Asset: s.depositB, To: address(supplier), Amount: rest}, "", bankB),
		s.next(&ledger.Issue{Asset: s.depositA, To: address(customer), Amount: power(127)}, "", bankA))
	compare("a payee with nearly the whole supply", "applied", func(payee string) ledger.Operation {
		return transfer(huge(customer, payee, s.depositA, power(125)))
	})
	t.Run("an issue to a holder of half the largest supply", func(t *testing.T) {
		issue := &ledger.Issue{Asset: s.depositA, To: address(customer)}
		issue.Amount, _ = ledger.MaxAmount.Sub(power(127))
		if got := s.simulated(s.signIn(bankerKey), bankA, issue); got != "applied issue" {
			t.Errorf("got %.200q", got)
		}
	})
	compare("a payment", "notPermitted", func(payee string) ledger.Operation { return transfer(huge(customer, payee, s.depositA, aboveReserve)) })
	compare("a hold", "notPermitted", func(payee string) ledger.Operation {
		return new(ledger.CreateHold(s.hold(huge(customer, payee, s.depositA, aboveReserve), day)))
	})
	compare("a settlement", "notPermitted", func(payee string) ledger.Operation {
		l := huge(customer, payee, s.depositA, power(125))
		return &ledger.Settle{Legs: []ledger.Leg{l}, Holds: []ledger.Hold{s.hold(l, day), s.hold(l, day)}}
	})
}

// A commitment can exceed the imaginary reserve, so a simulation must not read it.
func TestSimulationRevealsNoHugeCommitment(t *testing.T) {
	c := newChain(t)
	c.buildHistory()
	s := &survey{tables: readTables(c), customer: c.signIn(customerKey)}
	huge := leg(stranger, supplier, s.depositA, 0)
	huge.Amount = must(ledger.ParseAmount(new(big.Int).Lsh(big.NewInt(1), 127).String()))
	s.block(s.next(&ledger.Issue{Asset: s.eur, To: address(bankA), Amount: huge.Amount}, "", issuer),
		s.next(&ledger.Issue{Asset: s.depositA, To: address(stranger), Amount: huge.Amount}, "", bankA),
		s.next(new(ledger.CreateHold(s.hold(huge, day))), "", stranger))
	t.Run("a conversion is applied", func(t *testing.T) {
		if got := s.simulated(s.customer, customer, transfer(leg(customer, savings, s.depositA, 1))); !strings.HasPrefix(got, "applied") {
			t.Errorf("got %.200q", got)
		}
	})
}

// checkMemosKept checks transactions of other senders that concern no third customer.
func (s *survey) checkMemosKept(t *testing.T) {
	for tx, provable := range map[*ledger.Tx]bool{s.conversions.escrow: true, s.conversions.withdrawal: false} {
		for _, text := range []string{request("ledger_getTransaction", tx.Hash), api.Prefix + "/transactions/" + tx.Hash.String()} {
			if a := s.customer.send(call{text: text}); !strings.Contains(a.body, tx.Memo) {
				t.Errorf("%T: want the memo, got %s", tx.Op, a.body)
			}
		}
		if a := s.customer.call("ledger_getReceiptProof", tx.Hash); a.succeeded() != provable {
			t.Errorf("%T: want a proof: %t, got %.300s", tx.Op, provable, a.body)
		}
	}
}

func (s *survey) checkSimulatedDelegation(t *testing.T) {
	const used = "applied allowanceUsed "
	asset, one := s.depositB, ledger.NewAmount(1)
	lower := &ledger.FreezeBalance{Asset: asset, Account: address(merchant), Amount: one}
	s.checkDifferences(t, map[string]difference{
		"an approved holder": {savings, &ledger.ApproveHolder{Asset: asset, Account: address(rival)}, "holderApproved", used + "holderApproved"},
		"a missing account":  {savings, &ledger.RevokeHolder{Asset: asset, Account: address(missing)}, "unknownHolder", used + "holderRevoked"},
		"a frozen holder":    {savings, &ledger.FreezeHolder{Asset: asset, Account: address(tenant)}, "holderFrozen", used + "holderFrozen"},
		"an unfrozen holder": {savings, &ledger.UnfreezeHolder{Asset: asset, Account: address(rival)}, "holderNotFrozen", used + "holderUnfrozen"},
		"no frozen amount":   {savings, &ledger.FreezeBalance{Asset: asset, Account: address(rival)}, "frozenUnchanged", used + "balanceFrozen"},
		"no allowance":       {customer, lower, "notIssuer", "notIssuer"},
		"an own redemption":  {savings, &ledger.Redeem{Asset: asset, From: address(savings), Amount: one}, used + "redeem", used + "redeem"},
	})
	for key, want := range map[*client]string{s.staff: "unfreeze", s.customer: "freeze"} {
		if a := key.call("ledger_simulate", s.body(probe{sender: savings, op: lower})); fieldsOf(a.body)[".result.events[0].purpose"] != want {
			t.Errorf("lowering a frozen amount: want the purpose %s, got %s", want, a.body)
		}
	}
}

// checkFrozenBank freezes bank B's issuer, which stops the bank for the rest of the test.
func (s *survey) checkFrozenBank(t *testing.T) {
	s.block(s.secret(&ledger.FreezeAccount{Account: address(bankB)}, member))
	redeem := &ledger.Redeem{Asset: s.depositB, From: address(savings), Amount: ledger.NewAmount(1)}
	s.checkDifferences(t, map[string]difference{
		"a payment to its customer":   {customer, transfer(leg(customer, supplier, s.depositA, 1)), "bankCannotReceive", "recipientInactive"},
		"a payment to an own account": {customer, transfer(leg(customer, savings, s.depositA, 1)), "bankCannotReceive", "recipientInactive"},
		"delegated work":              {savings, redeem, "sourceInactive", "applied allowanceUsed redeem"},
	})
}

// checkLackOfReserves submits payments that bank A cannot settle.
func (s *survey) checkLackOfReserves(t *testing.T) {
	small, large := leg(customer, supplier, s.depositA, 1), leg(customer, supplier, s.depositA, moreThanAReserve)
	send := func(op ledger.Operation) *answer {
		return s.customer.call("ledger_sendRawTransaction", asRaw(s.sign(s.body(probe{sender: customer, op: op}), customer)))
	}
	first, second := send(transfer(large, small)), send(transfer(small, large))
	if first.body != second.body || !strings.Contains(first.body, "bankCannotSettle") {
		t.Errorf("want bankCannotSettle without a leg, got %s and %s", first.body, second.body)
	}
	// This transaction cannot be applied, so it would test the reserve at no risk.
	if a := send(transfer(large, leg(customer, frozen, s.eur, 1))); !strings.Contains(a.body, "recipientInactive") {
		t.Errorf("want recipientInactive, got %s", a.body)
	}
	// The owner has this amount, but only with the reserves that it has committed.
	reserve := leg(bankA, savings, s.eur, 0)
	reserve.Amount = s.balance(bankA, s.eur).Available
	if a := send(debit(reserve)); !strings.Contains(a.body, "reasonWithheld") {
		t.Errorf("want reasonWithheld, got %s", a.body)
	}
}

func (s *survey) checkOwnConversions(t *testing.T) {
	for tx, first := range map[*ledger.Tx]string{s.conversions.batch: "paidOut", s.conversions.settlement: "holdPaidOut"} {
		want := []string{first, "reservesMoved", "paidIn"}
		if a := s.customer.call("ledger_getReceipt", tx.Hash); !slices.Equal(eventTypes(a, ".result"), want) {
			t.Errorf("want the three events of one payment, got %s", a.body)
		}
		if a := s.customer.send(call{text: api.Prefix + "/transactions/" + tx.Hash.String() + "/receipt"}); !slices.Equal(eventTypes(a, ""), want) {
			t.Errorf("want the explorer to show the three events of one payment, got %s", a.body)
		}
		if a := s.customer.call("eth_getTransactionReceipt", tx.Hash); strings.Count(a.body, `"logIndex"`) != 3 {
			t.Errorf("want the three logs of one payment, got %s", a.body)
		}
	}
	history := s.customer.call("ledger_getHistory", address(customer)).body
	if strings.Count(history, `"paidIn"`) != 3 || strings.Count(history, `"reservesMoved"`) != 3 {
		t.Errorf("want three whole conversions in the history, got %s", history)
	}
	if a := s.customer.call("ledger_getTransaction", s.conversions.settlement.Hash); strings.Count(a.body, `"hold"`) != 1 {
		t.Errorf("want the capture of the customer's hold, got %s", a.body)
	}
	for _, method := range []string{"eth_getTransactionByHash", "eth_getTransactionReceipt"} {
		a := s.customer.call(method, s.conversions.batch.Hash)
		if to, _ := fieldsOf(a.body)[".result.to"].(string); !strings.EqualFold(to, s.depositB.String()) {
			t.Errorf("%s: want a call to the paid asset, got %s", method, a.body)
		}
	}
}

// checkBanker asks about other customers' conversions with a key for bank A's issuer. That key sees who paid whom from
// or into the reserve, but no reference, memo or hold.
func (s *survey) checkBanker(t *testing.T) {
	banker, capture := s.signIn(bankerKey), s.conversions.capture
	if a := banker.call("ledger_getReceipt", capture.Hash); !slices.Equal(eventTypes(a, ".result"), []string{"reservesMoved"}) {
		t.Errorf("want only the movement of the reserve, got %s", a.body)
	}
	var calls []call
	for _, tx := range []*ledger.Tx{capture, s.conversions.batch, s.conversions.settlement} {
		receipt := must(s.Backend().Receipt(tx.Hash))
		for n := range 3 {
			about := s.own[1]
			about.name, about.tx, about.payment = bankA, tx, fmt.Sprintf("P%d-%d-%d", receipt.Height, receipt.Index+1, n)
			calls = append(calls, s.calls(about)...)
		}
	}
	problems := problemsOf(t)
	for _, a := range banker.sweep(distinct(slices.DeleteFunc(calls, func(c call) bool { return c.signed || s.submits(c) }), nil)) {
		for _, found := range s.markers.revealed(a) {
			if strings.HasPrefix(found.what, "the text ") || strings.HasSuffix(found.what, "hold ID") {
				problems.add(a.call, "reveals %s (%s): %.600s", found.what, found.encoding, a)
			}
		}
	}
}
