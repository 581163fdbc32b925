package rpc

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

// bank is a test node on which each customer has an API key that is restricted (bound) to its account. Alice issues the
// settlement asset, and can freeze it and claw it back. Bob, the shop and the notary each start with 1000 units.
type bank struct {
	*harness
	t            *testing.T
	options      jsonrpc.Options
	shop, notary crypto.Address
	keys         map[crypto.Address]*crypto.PrivateKey
	secrets      map[crypto.Address]string
	nonces       map[crypto.Address]ledger.Nonce
}

// bobAndShop is a dummy address. bank.secrets maps it to an API key that can access both Bob's and the shop's accounts.
var bobAndShop = crypto.Address{19: 2}

func newBank(t *testing.T, edits ...func(*ledger.Genesis)) *bank {
	shop, notary := mustKey(strings.Repeat("51", 32)), mustKey(strings.Repeat("52", 32))
	k := &bank{
		t: t, shop: shop.Address(), notary: notary.Address(), secrets: map[crypto.Address]string{}, nonces: map[crypto.Address]ledger.Nonce{},
		keys: map[crypto.Address]*crypto.PrivateKey{alice: aliceKey, bob: bobKey, shop.Address(): shop, notary.Address(): notary},
	}
	g := memoryGenesis()
	g.Assets[0].Flags = ledger.FlagFreezable | ledger.FlagClawback
	g.Accounts = append(g.Accounts, ledger.GenesisAccount{Address: k.shop}, ledger.GenesisAccount{Address: k.notary})
	for _, account := range []crypto.Address{bob, k.shop, k.notary} {
		g.Balances = append(g.Balances, ledger.GenesisBalance{Account: account, Symbol: "TALLY", Amount: ledger.NewAmount(1000)})
	}
	for _, edit := range edits {
		edit(g)
	}
	access := jsonrpc.Access{KeysRequired: true}
	bind := func(name crypto.Address, accounts ...crypto.Address) {
		k.secrets[name] = apikey.NewSecret()
		access.Keys = append(access.Keys, apikey.Key{
			Name: name.String(), Scopes: apikey.Read | apikey.Submit, Hash: apikey.HashOf(k.secrets[name]), Binding: apikey.Bind(accounts...),
		})
	}
	for account := range k.keys {
		bind(account, account)
	}
	bind(bobAndShop, bob, k.shop)
	k.options.Access = access
	k.harness = newHarnessOf(t, k.options, newMemoryOf(t, g))
	return k
}

// ask calls a method with a customer's key, and checks a result against the OpenRPC document.
func (k *bank) ask(customer crypto.Address, method string, params ...any) answer {
	k.t.Helper()
	a := readAnswer(k.t, k.as(k.secrets[customer], request(method, params...)).Body.Bytes())
	if a.Error == nil {
		k.contract.check(k.t, method, a)
	}
	return a
}

// askFor is like ask for a call that must succeed. It returns nil for a null result.
func askFor[T any](k *bank, customer crypto.Address, method string, params ...any) (result *T) {
	k.t.Helper()
	a := k.ask(customer, method, params...)
	if a.Error != nil {
		k.t.Fatalf("%s: %s", method, a.Error.Message)
	}
	if err := json.Unmarshal(a.Result, &result); err != nil {
		k.t.Fatalf("%s: %v in %s", method, err, a.Result)
	}
	return result
}

// fails calls a method that must return the named error.
func (k *bank) fails(name string, customer crypto.Address, method string, params ...any) *answerError {
	k.t.Helper()
	a := k.ask(customer, method, params...)
	if a.Error == nil || a.Error.Data.Name != name {
		k.t.Fatalf("%s%v: want the error %s, got %s %+v", method, params, name, a.Result, a.Error)
	}
	return a.Error
}

func (k *bank) leg(from, to crypto.Address, amount uint64, reference string) ledger.Leg {
	return ledger.Leg{From: from, To: to, Asset: k.node.net.Settlement, Amount: ledger.NewAmount(amount), Reference: reference}
}

func transferOfLegs(legs ...ledger.Leg) *ledger.Transfer { return &ledger.Transfer{Legs: legs} }

// body returns a body with the sender's next nonce. Block n has the time genesisTime + n.
func (k *bank) body(sender crypto.Address, op ledger.Operation) ledger.Body {
	return ledger.Body{Sender: sender, Nonce: k.nonces[sender], ValidUntil: genesisTime + 100, Memo: "memo", Op: op}
}

// sign signs a body for the given accounts, which default to its authorisers.
func (k *bank) sign(body ledger.Body, signers ...crypto.Address) *ledger.Tx {
	k.t.Helper()
	if signers == nil {
		signers = body.Authorisers()
	}
	var keys []*crypto.PrivateKey
	for _, signer := range signers {
		keys = append(keys, k.keys[signer])
	}
	tx, code := ledger.Sign(k.node.net, body, ledger.SchemeBodyHash, keys...)
	if code != ledger.Applied {
		k.t.Fatal(code)
	}
	return tx
}

// queue adds a transaction to the mempool, even if the ledger will refuse it.
func (k *bank) queue(sender crypto.Address, op ledger.Operation) *ledger.Tx {
	k.t.Helper()
	tx := k.sign(k.body(sender, op))
	k.nonces[sender]++
	k.node.mu.Lock()
	defer k.node.mu.Unlock()
	k.node.pending = append(k.node.pending, tx)
	return tx
}

// do commits a block that ends with a new transaction.
func (k *bank) do(sender crypto.Address, op ledger.Operation) *ledger.Tx {
	k.t.Helper()
	tx := k.queue(sender, op)
	k.node.commit(k.t)
	return tx
}

// hold commits a hold of 50 units that expires in the given block, and returns its ID.
func (k *bank) hold(from, to, arbiter crypto.Address, block ledger.UnixTime) crypto.Address {
	k.t.Helper()
	tx := k.do(from, &ledger.CreateHold{
		From: from, To: to, Arbiter: arbiter, Asset: k.node.net.Settlement, Amount: ledger.NewAmount(50), Expiry: genesisTime + block,
	})
	return k.node.net.HoldID(from, tx.Nonce, 0)
}

func (k *bank) freeze(account crypto.Address) {
	k.do(alice, &ledger.FreezeHolder{Asset: k.node.net.Settlement, Account: account})
}

// payroll commits a transfer from Alice to the shop and the notary.
func (k *bank) payroll() *ledger.Tx {
	return k.do(alice, transferOfLegs(k.leg(alice, k.notary, 7, "other"), k.leg(alice, k.shop, 5, "mine")))
}

func TestNativeSubscriptionsAreFilteredForCustomerAPIKeys(t *testing.T) {
	want := map[string]apikey.Policy{native.FollowBlocks: apikey.Filtered, native.FollowReceipts: apikey.Filtered}
	if got := native.SubscriptionPolicies(); !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestCustomerAPIKeyReadsOnlyItsAccounts(t *testing.T) {
	k := newBank(t)
	k.payroll()
	asset := k.node.net.Settlement
	for method, params := range map[string]func(crypto.Address) []any{
		"ledger_getAccountInfo":    func(a crypto.Address) []any { return []any{a} },
		"ledger_listBalances":      func(a crypto.Address) []any { return []any{a} },
		"ledger_findPayment":       func(a crypto.Address) []any { return []any{a, crypto.Hash{1}} },
		"ledger_listDebits":        func(a crypto.Address) []any { return []any{a, a} },
		"ledger_getAccount":        func(a crypto.Address) []any { return []any{a} },
		"ledger_getAuthority":      func(a crypto.Address) []any { return []any{a} },
		"ledger_getHistory":        func(a crypto.Address) []any { return []any{a} },
		"ledger_getBalance":        func(a crypto.Address) []any { return []any{a, asset} },
		"ledger_getHolder":         func(a crypto.Address) []any { return []any{asset, a} },
		"ledger_getReceiptByNonce": func(a crypto.Address) []any { return []any{a, 0} },
		"ledger_pending":           func(a crypto.Address) []any { return []any{wire.PendingFilter{Account: &a}} },
		"ledger_getOutcome":        func(a crypto.Address) []any { return []any{k.body(a, transferOfLegs(k.leg(a, k.shop, 1, "")))} },
	} {
		if askFor[json.RawMessage](k, alice, method, params(alice)...) == nil {
			t.Errorf("%s returns null for the key's account", method)
		}
		existing := k.fails("notPermitted", k.shop, method, params(alice)...)
		if missing := k.fails("notPermitted", k.shop, method, params(strangerAddress)...); !reflect.DeepEqual(existing, missing) {
			t.Errorf("%s: %+v for an existing account, but %+v for a missing one", method, existing, missing)
		}
	}
	k.fails("notPermitted", k.shop, "ledger_getHistory", map[string]string{"reference": "mine"})
	k.fails("notPermitted", k.shop, "ledger_getHistory", map[string]string{"asset": "TALLY"})
}

func TestPayeeSeesOnlyItsOwnPaymentsInABatchTransfer(t *testing.T) {
	k := newBank(t)
	tx := k.payroll()
	history := askFor[wire.HistoryPage](k, k.shop, "ledger_getHistory", k.shop)
	for _, r := range []*wire.Receipt{
		askFor[wire.Receipt](k, k.shop, "ledger_getReceipt", tx.Hash), askFor[wire.Receipt](k, k.shop, "ledger_waitReceipt", tx.Hash), history.Items[0].Receipt,
	} {
		if !r.Partial || len(r.Events) != 1 || r.Events[0].To != k.shop || r.BodyHash != (crypto.Hash{}) {
			t.Errorf("the payee's receipt is %+v", r)
		}
	}
	for _, e := range history.Items[1].Events {
		if e.Account != k.shop && e.To != k.shop {
			t.Errorf("the payee sees the genesis event %+v", e)
		}
	}
	seen := askFor[wire.Transaction](k, k.shop, "ledger_getTransaction", tx.Hash)
	if !seen.Partial || !reflect.DeepEqual(seen.Tx.Op, transferOfLegs(k.leg(alice, k.shop, 5, "mine"))) ||
		seen.Tx.Memo != "" || len(seen.Raw) > 0 || len(seen.Signatures) > 0 || seen.BodyHash != (crypto.Hash{}) {
		t.Errorf("the payee's transaction is %+v", seen)
	}
	if r := askFor[wire.Receipt](k, alice, "ledger_getReceipt", tx.Hash); r.Partial || len(r.Events) != 2 || r.BodyHash != tx.BodyHash {
		t.Errorf("the sender's receipt is %+v", r)
	}
	if b := askFor[wire.Block](k, alice, "ledger_getBlock", 1); !b.Partial || len(b.Transactions) > 0 || b.SizeBytes > 0 || b.Height != 1 {
		t.Errorf("the block is %+v", b)
	}
}

func TestReceiptProofIsDeniedIfTheCustomerSeesOnlyPartOfTheTransaction(t *testing.T) {
	k := newBank(t)
	batch, single := k.payroll(), k.do(alice, transferOfLegs(k.leg(alice, k.shop, 1, "")))
	k.node.commit(t)
	k.fails("notPermitted", k.shop, "ledger_getReceiptProof", batch.Hash)
	k.fails("notPermitted", alice, "ledger_getFullReceiptProof", batch.Hash)
	if askFor[wire.ReceiptProof](k, alice, "ledger_getReceiptProof", batch.Hash) == nil ||
		askFor[wire.ReceiptProof](k, k.shop, "ledger_getReceiptProof", single.Hash) == nil {
		t.Error("the sender or the only payee gets no proof")
	}
}

func TestOtherCustomersTransactionsAreReportedAsNotFound(t *testing.T) {
	k := newBank(t)
	committed := k.payroll() // in the latest block, so it is not provable yet
	pending := k.queue(alice, transferOfLegs(k.leg(alice, bob, 1, "")))
	for _, hash := range []crypto.Hash{committed.Hash, pending.Hash, {1}} {
		for _, method := range []string{"ledger_getReceipt", "ledger_getTransaction", "ledger_getReceiptProof"} {
			if got := askFor[json.RawMessage](k, bob, method, hash); got != nil {
				t.Errorf("%s(%s) returns %s", method, hash, *got)
			}
		}
		k.fails("timeout", bob, "ledger_waitReceipt", hash, 1)
	}
	if askFor[wire.Transaction](k, alice, "ledger_getTransaction", pending.Hash) == nil {
		t.Error("the sender does not see its pending transaction")
	}
}

func TestHoldIsVisibleToItsParties(t *testing.T) {
	k := newBank(t)
	id := k.hold(bob, k.shop, k.notary, 3)
	k.hold(alice, bob, crypto.Address{}, 3)
	parties := []crypto.Address{bob, k.shop, k.notary}
	for _, party := range parties {
		if askFor[wire.OpenHold](k, party, "ledger_getHold", id) == nil {
			t.Errorf("%s does not see its hold", party)
		}
	}
	if askFor[wire.OpenHold](k, alice, "ledger_getHold", id) != nil {
		t.Error("a stranger sees the hold")
	}
	k.node.commit(t) // both holds expire
	for _, party := range parties {
		items := askFor[wire.HistoryPage](k, party, "ledger_getHistory", id).Items
		if len(items) != 2 || len(items[0].Events) != 1 || items[0].Events[0].Other != id {
			t.Errorf("%s sees the history %+v", party, items)
		}
	}
	k.fails("notPermitted", alice, "ledger_getHistory", id)
	k.node.gone = 1
	k.fails("notPermitted", alice, "ledger_getHistory", id)
	if items := askFor[wire.HistoryPage](k, bob, "ledger_getHistory", id).Items; len(items) != 1 {
		t.Errorf("after pruning, the payer sees the history %+v", items)
	}
}

func TestCustomerAPIKeyListsOnlyItsOwnPendingTransactions(t *testing.T) {
	k := newBank(t)
	for _, sender := range []crypto.Address{alice, alice, bob, alice, bob} {
		k.queue(sender, transferOfLegs(k.leg(sender, k.shop, 1, "")))
	}
	first := askFor[wire.PendingPage](k, bob, "ledger_pending", nil, wire.Page{Limit: 1})
	if !first.Partial || first.Total != 2 || len(first.Items) != 1 || first.Items[0].Reason != wire.PendingQueued || *first.Next != "1" {
		t.Fatalf("the first page is %+v", first)
	}
	last := askFor[wire.PendingPage](k, bob, "ledger_pending", nil, wire.Page{Limit: 1, Cursor: *first.Next})
	if len(last.Items) != 1 || last.Items[0].Sender != bob || last.Items[0].Nonce != 1 || last.Next != nil {
		t.Errorf("the last page is %+v", last)
	}
	k.fails("notPermitted", bobAndShop, "ledger_pending")
}
