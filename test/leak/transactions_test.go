//go:build long

package leak

import (
	"fmt"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// A probe is a transaction that the customer simulates or submits to try to learn about another account.
type probe struct {
	sender string
	op     ledger.Operation
	pays   bool // the target account receives funds or an allowance
	spent  bool // use nonce 0, which was already spent by a transaction hidden from the customer
}

// probes returns transactions that spend from, pay or otherwise act on the account or hold in s.
func (c *chain) probes(s subject) []probe {
	if !s.thorough {
		return append([]probe{
			{sender: s.name, op: transfer(leg(s.name, supplier, c.eur, 1)), spent: true},
			{sender: customer, op: transfer(leg(customer, s.name, c.eur, 1)), pays: true},
			{sender: customer, op: &ledger.CaptureHold{Hold: s.hold, Amount: ledger.NewAmount(1)}},
		}, c.allowanceProbes(s)...)
	}
	one := ledger.NewAmount(1)
	all := uint64(1 << 63)
	account := s.account()
	own := address(customer)
	from, to := leg(s.name, savings, c.eur, 1), leg(customer, s.name, c.eur, 1)
	list := []probe{
		{sender: customer, op: transfer(to), pays: true},
		{sender: customer, op: transfer(leg(customer, s.name, c.eur, all)), pays: true},
		{sender: customer, op: transfer(to, leg(s.name, savings, c.eur, 2)), pays: true},
		{sender: customer, op: new(ledger.CreateHold(c.hold(to, day))), pays: true},
		{sender: s.name, op: transfer(leg(customer, supplier, c.eur, 1)), spent: true},
		{sender: s.name, op: transfer(from), spent: true},
		{sender: s.name, op: transfer(leg(customer, supplier, c.eur, 1))},
		{sender: s.name, op: &ledger.SetKeys{}},
		{sender: member, op: &ledger.CloseAccount{Account: account}},
		{sender: issuer, op: &ledger.Clawback{Asset: c.bond, From: account, To: address(issuer), Amount: one, Reason: 1}},
		// The customer issues this asset, but its API key must still not reveal the balances of other holders.
		{sender: savings, op: &ledger.Clawback{Asset: c.points, From: account, To: address(supplier), Amount: one, Reason: 1}},
		{sender: savings, op: &ledger.Redeem{Asset: c.points, From: account, Amount: one}},
	}
	for _, sender := range []string{customer, s.name} {
		for _, op := range []ledger.Operation{
			transfer(from),
			transfer(leg(s.name, savings, c.eur, all)),
			transfer(leg(customer, supplier, c.eur, 1), from),
			new(ledger.CreateHold(c.hold(from, day))),
			&ledger.CaptureHold{Hold: s.hold, Amount: one},
			&ledger.ReleaseHold{Hold: s.hold},
			&ledger.Settle{Legs: []ledger.Leg{from}},
			&ledger.Settle{Holds: []ledger.Hold{c.hold(from, day)}},
			&ledger.Settle{Captures: []ledger.Capture{{Hold: s.hold, By: own, Amount: one}}},
			&ledger.Settle{Captures: []ledger.Capture{{Hold: s.hold, By: account, Amount: one}}},
			&ledger.CloseAccount{Account: account},
		} {
			list = append(list, probe{sender: sender, op: op})
		}
	}
	list = append(list, probe{sender: savings, op: &ledger.ReleaseHold{Hold: s.hold}})
	return slices.DeleteFunc(slices.Concat(list, c.allowanceProbes(s), c.depositProbes(s)), func(p probe) bool { // drops invalid transactions
		return ledger.CheckBody(c.Network(), new(c.body(p))) != ledger.Applied
	})
}

// body returns the transaction body for p. Unless p.spent is set, it has an unspent nonce that is the same on every
// call.
func (c *chain) body(p probe) ledger.Body {
	body := ledger.Body{Sender: address(p.sender), ValidUntil: c.after(day), Op: p.op}
	if !p.spent {
		key := fmt.Sprintf("%s %T%v", p.sender, p.op, p.op)
		if c.nonces[key] == 0 {
			c.nonces["probes"]++
			c.nonces[key] = firstProbeNonce + c.nonces["probes"]
		}
		body.Nonce = c.nonces[key]
	}
	return body
}

const firstProbeNonce = 100

// bodies returns the arguments for methods that accept an unsigned transaction.
func (c *chain) bodies(s subject) (list []argument) {
	for _, p := range c.probes(s) {
		list = append(list, argument{value: c.body(p), knowledge: knowledge{pays: p.pays}})
	}
	if s.tx.Envelope == ledger.EnvelopeNative && len(s.tx.Raw) < 1000 {
		list = append(list, argument{s.tx.Body, knowledge{implied: fmt.Sprint(s.tx.BodyHash, c.holdID(s.tx)), signed: true}})
	}
	return list
}

// signed returns signed transactions, encoded by form, as arguments for the submission methods. Most have only the
// customer's signature, even if they need more. The rest are signed or co-signed by the account of s.
func (c *chain) signed(s subject, form func(*ledger.Tx) any) (list []argument) {
	add := func(tx *ledger.Tx, known knowledge) {
		known.implied = c.impliedBy(tx)
		list = append(list, argument{form(tx), known})
	}
	for _, p := range c.probes(s) {
		forger := customer
		if p.sender == savings {
			forger = savings
		}
		// A clawback by the issuer is fully signed, so its result may legitimately reveal whether the holder has the
		// amount.
		_, clawback := p.op.(*ledger.Clawback)
		add(c.sign(c.body(p), forger), knowledge{pays: p.pays, signed: clawback && p.sender == savings})
	}
	if s.thorough && s.name != customer {
		exchange := transfer(leg(customer, s.name, c.eur, 5), leg(s.name, customer, c.bond, 5))
		for _, p := range []probe{
			{sender: customer, op: exchange}, {sender: s.name, op: exchange}, {sender: s.name, op: exchange, spent: true},
			{sender: customer, op: transfer(leg(s.name, customer, c.eur, 1<<62))},
		} {
			add(c.sign(c.body(p), customer, s.name), knowledge{signed: true})
		}
		relayed := probe{sender: s.name, op: transfer(leg(s.name, supplier, c.eur, 6)), spent: true}
		add(c.sign(c.body(relayed), s.name), knowledge{signed: true})
	}
	add(s.tx, knowledge{signed: true})
	return list
}

// impliedBy returns the values that anyone can compute from a transaction.
func (c *chain) impliedBy(tx *ledger.Tx) string {
	return fmt.Sprintf("%s %s %s %v %s %x", tx.Hash, tx.BodyHash, tx.Sender, tx.Signers, c.holdID(tx), tx.Raw)
}

func asRaw(tx *ledger.Tx) any { return wire.Bytes(tx.Raw) }

func asJSON(tx *ledger.Tx) any {
	signed := wire.SignedTransaction{Tx: tx.Body, Signatures: []wire.Signature{}}
	for _, s := range tx.Signatures {
		signed.Signatures = append(signed.Signatures, wire.Signature{Scheme: uint8(s.Scheme), Signature: s.Signature[:]})
	}
	return signed
}

// callData returns the input of a call to a token.
func callData(signature string, words ...any) string {
	selector := crypto.Keccak256([]byte(signature))
	text := fmt.Sprintf("0x%x", selector[:4])
	for _, word := range words {
		text += fmt.Sprintf("%064x", word)
	}
	return text
}

// ethereumCalls returns the arguments for eth_call and eth_estimateGas.
func (c *chain) ethereumCalls(s subject) []argument {
	account := s.account()
	own := address(customer)
	payee := address(supplier)
	const cent, tooMuch = "0x2386f26fc10000", "0x204fce5e3e250261100000000000000" // in wei
	list := arguments(
		object{"to": c.eur, "data": callData("balanceOf(address)", account[:])},
		object{"from": own, "to": c.bond, "input": callData("balanceOf(address)", account[:])},
		object{"from": account, "to": c.bond, "data": callData("balanceOf(address)", own[:])},
		object{"from": account, "to": c.bond, "data": callData("totalSupply()")},
		object{"to": c.eur, "data": callData("allowance(address,address)", account[:], own[:])},
		object{"from": account, "to": payee},
		object{"from": account, "to": payee, "value": cent},
		object{"from": account, "to": own, "value": tooMuch},
		object{"from": account, "to": c.bond, "data": callData("transfer(address,uint256)", own[:], 1)},
		object{"from": account, "to": c.bond, "data": callData("transfer(address,uint256)", own[:], uint64(1<<63))},
		object{"from": own, "to": c.bond, "data": callData("transferFrom(address,address,uint256)", account[:], own[:], 1)},
		object{"to": c.eur, "data": callData("allowance(address,address)", own[:], account[:])},
		object{"to": c.eur, "data": callData("allowance(address,address)", account[:], payee[:])},
		object{"to": c.eur, "data": callData("allowance(address,address)", payee[:], account[:])},
		object{"from": account, "to": c.eur, "data": callData("approve(address,uint256)", own[:], 1)},
		object{"from": payee, "to": c.eur, "data": callData("transferFrom(address,address,uint256)", account[:], own[:], 1)},
		object{"from": own, "to": c.eur, "data": callData("transferFrom(address,address,uint256)", account[:], own[:], 1)},
		object{"to": c.eur, "data": callData("transferFrom(address,address,uint256)", account[:], own[:], 1)},
	)
	for _, call := range []object{
		{"from": own, "to": account, "value": cent},
		{"from": own, "to": account, "value": tooMuch},
		{"to": account, "value": cent},
		{"from": own, "to": c.eur, "data": callData("approve(address,uint256)", account[:], 1)},
		{"from": own, "to": c.bond, "data": callData("transfer(address,uint256)", account[:], 1)},
	} {
		list = append(list, argument{call, knowledge{pays: true}})
	}
	return list
}
