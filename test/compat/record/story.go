package main

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/ethereum/go-ethereum/core/types"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/test/compat/homes"
)

// people lists the names of the customer accounts, which have well-known test keys.
var people = []string{
	"alice", "bob", "carol", "dave", "erin", "frank", "gina", homes.Payer, goPayer, typeScriptPayer,
	homes.Sender, homes.Customer, homes.Merchant, issuerA, issuerB,
}

type object = map[string]any

// receipt holds the receipt fields that the scenario uses.
type receipt struct {
	Hash, Message string
	Code          uint32
	Height        uint64
	Events        []struct {
		Type, Hold, Asset string
		Proposal          uint64
	}
}

func (m *maker) address(name string) string { return m.keys[name].Address().String() }

// far returns a hold expiry a year ahead, close to the limit. soon returns an expiry that is reached during the
// recording.
func far() int64  { return time.Now().Add(365 * 24 * time.Hour).Unix() }
func soon() int64 { return time.Now().Add(20 * time.Second).Unix() }

// send submits an operation, signed by the sender and others, and returns its receipt. It panics unless
// the operation is applied.
func (m *maker) send(sender, operation string, payload any, others ...string) receipt {
	var hash string
	m.call(&hash, "ledger_sendTransaction", m.sign(sender, operation, payload, others...))
	r := m.wait(hash)
	if r.Code != 0 {
		panic(fmt.Errorf("%s of %s: %d %s", operation, sender, r.Code, r.Message))
	}
	return r
}

// compete produces a failed transaction with the given code by submitting conflicting copies of an operation.
// The copies are sent concurrently, because the node would reject a late copy instead of including it in a
// block.
func (m *maker) compete(code uint32, sender, operation string, payload func() any) {
	for range 50 {
		var group sync.WaitGroup
		var hashes [8]string
		what := payload()
		for i := range hashes {
			signed := m.sign(sender, operation, what)
			group.Go(func() {
				if answer, err := m.try("ledger_sendTransaction", signed); err == nil {
					must(json.Unmarshal(answer, &hashes[i]))
				}
			})
		}
		group.Wait()
		refused := false
		for _, hash := range hashes {
			refused = hash != "" && m.wait(hash).Code == code || refused
		}
		if refused {
			return
		}
	}
	panic(fmt.Errorf("no %s failed in a block with code %d", operation, code))
}

// sign returns a signed transaction in the form that ledger_sendTransaction accepts.
func (m *maker) sign(sender, operation string, payload any, others ...string) object {
	tx := object{"sender": m.address(sender), "nonce": m.nonces[sender], operation: payload}
	if len(others) > 0 || operation == "chooseDeposit" {
		tx["validUntil"] = time.Now().Add(24 * time.Hour).Unix()
	}
	if operation == "transfer" {
		tx["memo"] = "nonce " + fmt.Sprint(m.nonces[sender])
	}
	m.nonces[sender]++
	var toSign struct{ Digest, BodyHash crypto.Hash }
	m.call(&toSign, "ledger_typedData", tx)
	signers := append([]string{sender}, others...)
	if len(others) > 0 && others[0] == only {
		signers = others[1:]
	}
	var signatures []object
	for i, name := range signers {
		digest, scheme := toSign.Digest, 0
		if (int(m.nonces[sender])+i)%2 == 0 {
			digest, scheme = toSign.BodyHash, 1
		}
		signatures = append(signatures, object{"scheme": scheme, "signature": m.keys[name].Sign(digest).String()})
	}
	return object{"tx": tx, "signatures": signatures}
}

// only is a marker. Pass it as the first name in `others` to omit the sender's own signature.
const only = "only"

func (m *maker) wait(hash string) receipt {
	var r receipt
	m.call(&r, "ledger_waitReceipt", hash, 30000)
	m.sent = append(m.sent, hash)
	for _, event := range r.Events {
		if event.Type == "holdCreated" {
			m.holds = append(m.holds, event.Hold)
		}
	}
	return r
}

// ethereum sends an Ethereum transaction: a value transfer for the settlement asset, and an ERC-20 call
// for any other.
func (m *maker) ethereum(envelope ledger.Envelope, from, to, asset string, amount uint64) {
	m.sendEthereum(from, asset, func(network *ledger.Network, nonce ledger.Nonce, token crypto.Address) types.TxData {
		return ledgertest.EthereumInner(network, envelope, nonce, m.keys[to].Address(), token, ledger.NewAmount(amount))
	})
}

// network returns the network that transactions are signed for.
func (m *maker) network() *ledger.Network {
	var status struct {
		ChainID         uint64
		SettlementAsset crypto.Address
	}
	m.call(&status, "ledger_status")
	network, err := ledger.NewNetwork(m.networkID(), status.ChainID, status.SettlementAsset, 2)
	must(err)
	return network
}

// sendEthereum signs and sends the transaction that build returns. It panics unless the transaction is applied.
func (m *maker) sendEthereum(from, asset string, build func(network *ledger.Network, nonce ledger.Nonce, token crypto.Address) types.TxData) {
	network := m.network()
	token, err := crypto.ParseAddress(m.assets[asset])
	must(err)
	inner := build(network, ledger.Nonce(m.nonces[from]), token)
	m.nonces[from]++
	var hash string
	m.call(&hash, "eth_sendRawTransaction", "0x"+hex.EncodeToString(ledgertest.EthereumRaw(network, m.keys[from], inner)))
	if r := m.wait(hash); r.Code != 0 {
		panic(fmt.Errorf("the Ethereum transaction failed: %s", r.Message))
	}
}

func (m *maker) leg(from, to, asset string, amount uint64, reference string) object {
	return object{"from": m.address(from), "to": m.address(to), "asset": m.assets[asset], "amount": fmt.Sprint(amount), "reference": reference}
}

func legs(legs ...object) object { return object{"legs": legs} }

// pay sends one cent from alice to bob.
func (m *maker) pay(reference string) receipt {
	return m.send("alice", "transfer", legs(m.leg("alice", "bob", "EUR", 1, reference)))
}

// newHold creates a hold on alice's euros for bob, and returns its ID.
func (m *maker) newHold(amount uint64, expiry int64, arbiter string) string {
	hold := m.leg("alice", "bob", "EUR", amount, "order 7")
	hold["expiry"] = expiry
	if arbiter != "" {
		hold["arbiter"] = m.address(arbiter)
	}
	m.send("alice", "createHold", hold)
	return m.holds[len(m.holds)-1]
}

// create creates an asset.
func (m *maker) create(issuer, symbol, name string, flags int) {
	m.assets[symbol] = assetOf(m.send(issuer, "createAsset", object{"symbol": symbol, "name": name, "decimals": 3, "cap": "1000000000", "flags": flags}))
}

// assetOf returns the address of the asset that a transaction created.
func assetOf(r receipt) string {
	for _, event := range r.Events {
		if event.Type == "assetCreated" {
			return event.Asset
		}
	}
	panic("no asset was created")
}

// propose submits a proposal and returns its number.
func (m *maker) propose(bank string, votingPeriod, delay int, actions ...object) uint64 {
	return proposalOf(m.send(bank, "propose", object{"actions": actions, "votingPeriod": votingPeriod, "delay": delay}))
}

// proposalOf returns the number of the proposal that a transaction created.
func proposalOf(r receipt) uint64 {
	for _, event := range r.Events {
		if event.Type == "proposalCreated" {
			return event.Proposal
		}
	}
	panic("no proposal was created")
}

const (
	yes  = 1
	no   = 2
	veto = 3
)

func (m *maker) vote(proposal uint64, choice int, banks ...string) {
	for _, bank := range banks {
		m.send(bank, "castVote", object{"proposal": proposal, "choice": choice})
	}
}

// exercise performs every kind of operation, in every envelope. It leaves a hold and some proposals open.
func (m *maker) exercise() {
	var settlement struct{ Asset string }
	m.call(&settlement, "ledger_getAsset", "EUR")
	m.assets["EUR"] = settlement.Asset
	resolution := func(text string) object {
		return object{"resolution": object{"text": text, "hash": crypto.Hash{}.String()}}
	}
	expires := m.propose("Bank D", 60, 0, resolution("Nobody votes on this."))
	expired := time.Now().Add(65 * time.Second)

	m.rotateKey()
	m.accounts()
	m.assetsAndHolders()
	m.payments()
	m.upgrade()
	m.holdsAndSettlements()
	m.allowances()
	m.deposits()
	m.recoveries()
	m.governance(resolution)

	for time.Now().Before(expired) {
		time.Sleep(time.Second)
	}
	for range 2 { // block time lags by one block
		m.pay("")
	}
	var end struct{ Status string }
	if m.call(&end, "ledger_getProposal", expires); end.Status != "expired" {
		panic("the proposal is " + end.Status)
	}
}

// rotateKey rotates the validator's consensus key, following docs/operate/keys.md.
func (m *maker) rotateKey() {
	m.tally("init", "--home", "next", "--moniker", "next")
	next, err := os.ReadFile(filepath.Join(m.dir, "next/keys/priv_validator_key.json"))
	must(err)
	m.write("key-proof.json", m.tally("signer", "prove", "--home", "next"))
	var rotated receipt
	must(json.Unmarshal([]byte(m.tally("member", "rotate-key", "--proof", "key-proof.json",
		"--keys", "bank-a/keys", "--yes", "--json", "--rpc", "http://"+local(rpcPort))), &rotated))
	m.sent = append(m.sent, rotated.Hash)
	m.nonces["Bank A"]++
	var key struct{ Address string }
	must(json.Unmarshal(next, &key))
	until("the new key votes", func() bool {
		var validators json.RawMessage
		m.call(&validators, "ledger_listValidators")
		return strings.Contains(strings.ToLower(string(validators)), strings.ToLower(key.Address))
	})
	m.stop(os.Interrupt)
	must(os.WriteFile(filepath.Join(m.home(), "keys/priv_validator_key.json"), next, 0o600))
	m.start()
}

func (m *maker) accounts() {
	admit := func(bank string, names ...string) {
		for _, name := range names {
			m.send(bank, "admitAccount", object{"account": m.address(name)})
		}
	}
	admit("Bank A", "alice", "bob", "carol")
	admit("Bank B", "dave", "erin", "frank")
	m.send("Bank B", "freezeAccount", object{"account": m.address("frank"), "reference": "case 17"})
	m.send("Bank B", "unfreezeAccount", object{"account": m.address("frank")})
	m.send("Bank B", "closeAccount", object{"account": m.address("frank")})
	for _, name := range []string{"alice", "bob", "carol", "dave"} {
		m.send("Bank A", "issue", object{"asset": m.assets["EUR"], "to": m.address(name), "amount": "1000000", "reference": "start"})
	}
	m.send("carol", "setKeys", object{"threshold": 2, "keys": m.sorted("alice", "carol", "erin")})
	m.send("carol", "transfer", legs(m.leg("carol", "dave", "EUR", 50, "two of three")), "erin")
	m.send("carol", "transfer", legs(m.leg("carol", "dave", "EUR", 51, "two others")), only, "alice", "erin")
}

// sorted returns keys with weight 1, in the order that setKeys requires.
func (m *maker) sorted(names ...string) []object {
	slices.SortFunc(names, func(a, b string) int { return m.keys[a].Address().Compare(m.keys[b].Address()) })
	var keys []object
	for _, name := range names {
		keys = append(keys, object{"address": m.address(name), "weight": 1})
	}
	return keys
}

func (m *maker) assetsAndHolders() {
	m.create("Bank A", "GOLD", "Gold, fine, grams", 7)
	m.create("Bank B", "NOTE", "Note", 0)
	m.create("Bank A", "OLD", "Old paper", 2)
	gold := func(name string) object { return object{"asset": m.assets["GOLD"], "account": m.address(name)} }
	for _, name := range []string{"alice", "bob", "dave"} {
		m.send("Bank A", "approveHolder", gold(name))
	}
	m.send("Bank A", "revokeHolder", gold("dave"))
	m.send("Bank A", "issue", object{"asset": m.assets["GOLD"], "to": m.address("alice"), "amount": "900000"})
	m.send("Bank A", "freezeHolder", gold("alice"))
	m.send("Bank A", "unfreezeHolder", gold("alice"))
	m.send("Bank A", "freezeBalance", object{"asset": m.assets["GOLD"], "account": m.address("alice"), "amount": "1000", "reference": "order 3"})
	m.send("Bank A", "clawback", object{
		"asset":     m.assets["GOLD"],
		"from":      m.address("alice"),
		"to":        m.address("Bank A"),
		"amount":    "500",
		"reason":    3,
		"reference": "order 4",
	})
	terms := sha256.Sum256([]byte("terms"))
	m.send("Bank A", "setMetadata", object{"asset": m.assets["GOLD"], "uri": "https://example.org/gold.pdf", "hash": crypto.Hash(terms).String()})
	m.send("Bank B", "issue", object{"asset": m.assets["NOTE"], "to": m.address("bob"), "amount": "700"})
	m.send("Bank B", "pauseAsset", object{"asset": m.assets["NOTE"]})
	m.send("Bank B", "resumeAsset", object{"asset": m.assets["NOTE"]})
	m.send("Bank B", "redeem", object{"asset": m.assets["NOTE"], "from": m.address("bob"), "amount": "20"}, "bob")
	m.send("Bank B", "changeIssuer", object{"asset": m.assets["NOTE"], "to": m.address("Bank C")}, "Bank C")
	m.send("Bank A", "retireAsset", object{"asset": m.assets["OLD"]})
}

func (m *maker) payments() {
	m.compete(109, "erin", "transfer", func() any {
		m.send("Bank A", "issue", object{"asset": m.assets["EUR"], "to": m.address("erin"), "amount": "10"})
		return legs(m.leg("erin", "bob", "EUR", 10, "once"))
	})
	m.send("alice", "transfer", legs(m.leg("alice", "bob", "EUR", 1250, "INV-2026-0042"), m.leg("bob", "alice", "NOTE", 5, "INV-2026-0042")), "bob")
	m.send("alice", "transfer", legs(object{"from": m.address("alice"), "to": m.address("alice"), "asset": m.assets["EUR"], "amount": "0"}))
	m.ethereum(ledger.EnvelopeLegacy, "alice", "bob", "EUR", 300)
	m.ethereum(ledger.EnvelopeDynamicFee, "alice", "dave", "EUR", 301)
	m.ethereum(ledger.EnvelopeLegacy, "alice", "bob", "GOLD", 302)
	m.ethereum(ledger.EnvelopeDynamicFee, "bob", "dave", "NOTE", 3)
}

// upgrade activates the release's newest protocol version.
func (m *maker) upgrade() {
	height := m.pay("before the upgrade").Height + 12
	action := object{"scheduleUpgrade": object{"version": m.release.Protocol, "height": height, "name": m.release.Name}}
	m.vote(m.propose("Bank A", 3600, 0, action), yes, "Bank B", "Bank C")
	until("the upgrade height", func() bool { return m.pay("").Height >= height })
	m.ethereum(ledger.EnvelopeDynamicFee, "bob", "dave", "NOTE", 0) // invalid under protocol 1
}

func (m *maker) holdsAndSettlements() {
	capture := func(hold string, amount string) object {
		return object{"hold": hold, "amount": amount, "reference": "part"}
	}
	m.newHold(111, soon(), "") // expires
	m.hold = m.newHold(1000, far(), "")
	m.send("bob", "captureHold", capture(m.hold, "400"))
	m.send("bob", "captureHold", capture(m.newHold(20, far(), ""), "20"))
	m.send("bob", "releaseHold", object{"hold": m.newHold(30, far(), "")})
	m.compete(160, "bob", "captureHold", func() any { return capture(m.newHold(25, far(), ""), "25") })
	arbitrated := m.newHold(40, far(), "dave")
	m.send("dave", "captureHold", capture(arbitrated, "15"))
	next := m.leg("alice", "dave", "EUR", 77, "the next order")
	next["expiry"] = far()
	m.send("bob", "settle", object{
		"captures": []object{{"hold": m.hold, "by": m.address("bob"), "amount": "100"}},
		"legs":     []object{m.leg("bob", "dave", "EUR", 60, "share")},
		"holds":    []object{next},
	}, "alice")
}

// governance produces every proposal outcome and every kind of action. It leaves one proposal open and one
// waiting for its delay.
func (m *maker) governance(resolution func(string) object) {
	const long = 90 * 24 * 3600
	gina, alone := m.address("gina"), m.address("erin")
	m.send("Bank B", "setNodes", object{"nodeIds": []string{"0101010101010101010101010101010101010101", "0202020202020202020202020202020202020202"}})
	all := m.propose("Bank A", 3600, 0,
		object{
			"admitMember": object{
				"admin":        gina,
				"name":         "Gina's House",
				"roles":        []string{"auditor"},
				"consensusKey": "",
				"power":        0,
				"nodeIds":      []string{},
			},
		},
		object{"setRoles": object{"member": gina, "roles": []string{"registrar", "auditor"}}},
		object{"suspendMember": object{"member": gina}}, object{"reinstateMember": object{"member": gina}},
		object{"removeMember": object{"member": gina}},
		object{"setPower": object{"member": m.address("Bank A"), "power": 2000000}},
		object{"setParameter": object{"name": "accountPolicy", "value": 2}},
		object{"setParameter": object{"name": "maxNewRecords", "value": 500000}},
		object{"setThreshold": object{"action": "resolution", "numerator": 2, "denominator": 3}},
		object{"freezeAccount": object{"account": alone, "reference": "case 18"}}, object{"unfreezeAccount": object{"account": alone}},
		object{"pauseAsset": object{"asset": m.assets["GOLD"]}}, object{"resumeAsset": object{"asset": m.assets["GOLD"]}},
		object{"scheduleUpgrade": object{"version": 1000, "height": 1 << 40, "name": "never"}}, object{"cancelUpgrade": object{"version": 1000}},
		resolution("We have tried everything."))
	m.vote(all, yes, "Bank B", "Bank C")

	freeze := object{"freezeAccount": object{"account": alone, "reference": "case 19"}}
	first, second := m.propose("Bank A", 3600, 0, freeze), m.propose("Bank B", 3600, 0, freeze)
	m.vote(first, yes, "Bank B", "Bank C")
	m.vote(second, yes, "Bank A", "Bank C") // fails: frozen already

	m.vote(m.propose("Bank A", 3600, 0, resolution("Nobody wants this.")), no, "Bank B", "Bank C")
	m.send("Bank A", "withdrawProposal", object{"proposal": m.propose("Bank A", 3600, 0, resolution("A mistake."))})
	waits := m.propose("Bank A", 3600, long, resolution("To be stopped."))
	m.vote(waits, yes, "Bank B", "Bank C")
	m.vote(waits, veto, "Bank A", "Bank B", "Bank C")
	waits = m.propose("Bank A", 3600, long, object{"setParameter": object{"name": "maxNewAccounts", "value": 5000}})
	m.vote(waits, yes, "Bank B", "Bank D")

	m.proposal = m.propose("Bank B", long, 0, resolution("Let us go on."))
	m.vote(m.proposal, yes, "Bank C")
}

// waitIdle waits until the chain is idle, and the explorer and the webhook have caught up.
func (m *maker) waitIdle() {
	until("the chain is idle", func() bool {
		var newest struct {
			Height       uint64
			Transactions []string
		}
		m.call(&newest, "ledger_getBlock", "latest")
		var explorer struct{ Height uint64 }
		if page, err := m.get("/api/v1/status"); err == nil {
			must(json.Unmarshal(page, &explorer))
		}
		return len(newest.Transactions) == 0 && explorer.Height == newest.Height && m.deliveredAll()
	})
}

// until waits for a condition.
func until(what string, condition func() bool) {
	for range 1200 {
		if condition() {
			return
		}
		time.Sleep(100 * time.Millisecond)
	}
	panic("timed out waiting until " + what)
}
