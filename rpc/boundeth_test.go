package rpc

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/big"
	"reflect"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"
	"github.com/ethereum/go-ethereum/ethclient"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/eth"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

// These tests use an API key that is bound to the supplier's account. Alice, Bob and the rival are other customers,
// whose data that key must not reveal.
var (
	supplierKey     = ledgertest.Key("supplier")
	supplier, rival = supplierKey.Address(), ledgertest.Address("rival")
)

// walletNode is a node that requires API keys, and commits blocks only on request. Each key's secret is its name. The
// keys "supplier" and "rival" are restricted (bound) to those accounts; "staff" and "auditor" are unrestricted.
type walletNode struct {
	*harness
	nonces map[crypto.Address]ledger.Nonce
}

// newWalletNode returns a node on which the supplier has 100 TALLY and 200 EUR, and the rival has rivalBalance TALLY.
func newWalletNode(t testing.TB, o jsonrpc.Options, rivalBalance uint64) *walletNode {
	t.Helper()
	g := memoryGenesis()
	g.Assets[1].Flags = uint32(ledger.FlagFreezable)
	g.Accounts = append(g.Accounts, ledger.GenesisAccount{Address: supplier}, ledger.GenesisAccount{Address: rival})
	g.Balances = append(g.Balances,
		ledger.GenesisBalance{Account: rival, Symbol: "TALLY", Amount: ledger.NewAmount(rivalBalance)},
		ledger.GenesisBalance{Account: supplier, Symbol: "TALLY", Amount: ledger.NewAmount(100)},
		ledger.GenesisBalance{Account: supplier, Symbol: "EUR", Amount: ledger.NewAmount(200)})
	w := &walletNode{newHarnessOf(t, o, newMemoryOf(t, g)), map[crypto.Address]ledger.Nonce{}}
	w.node.hold = true
	w.bindSupplier(apikey.Bind(supplier))
	return w
}

func (w *walletNode) bindSupplier(b *apikey.Binding) {
	access := jsonrpc.Access{KeysRequired: true}
	for name, binding := range map[string]*apikey.Binding{"supplier": b, "rival": apikey.Bind(rival), "staff": nil, "auditor": nil} {
		access.Keys = append(access.Keys, apikey.Key{Name: name, Hash: apikey.HashOf(name), Scopes: apikey.Read | apikey.Submit, Binding: binding})
	}
	w.SetAccess(access)
}

// ask calls a method with a key, and checks the answer against the OpenRPC document and Ethereum's specification.
func (w *walletNode) ask(t testing.TB, key, method string, params ...any) answer {
	t.Helper()
	a := readAnswer(t, w.as(key, request(method, params...)).Body.Bytes())
	standard := a
	standard.Result = bytes.ReplaceAll(a.Result, []byte(`,"partial":true`), nil) // the only non-standard field
	w.contract.check(t, method, standard)
	return a
}

// walletResult calls a method that must succeed.
func walletResult[T any](t testing.TB, w *walletNode, key, method string, params ...any) (result T) {
	t.Helper()
	a := w.ask(t, key, method, params...)
	if a.Error != nil {
		t.Fatalf("%s: %s", method, a.Error.Message)
	}
	if err := json.Unmarshal(a.Result, &result); err != nil {
		t.Fatal(err)
	}
	return result
}

func (w *walletNode) tally(from, to crypto.Address, amount uint64) ledger.Leg {
	return ledger.Leg{From: from, To: to, Asset: w.node.net.Settlement, Amount: ledger.NewAmount(amount)}
}

// sign returns a transaction of the first key's account, under its next nonce.
func (w *walletNode) sign(t testing.TB, op ledger.Operation, keys ...*crypto.PrivateKey) *ledger.Tx {
	t.Helper()
	body := ledger.Body{Sender: keys[0].Address(), Nonce: w.nonces[keys[0].Address()], Memo: "a memo", Op: op}
	if len(keys) > 1 {
		body.ValidUntil = genesisTime + 100
	}
	w.nonces[body.Sender]++
	tx, code := ledger.Sign(w.node.net, body, ledger.SchemeBodyHash, keys...)
	if code != ledger.Applied {
		t.Fatal(code)
	}
	return tx
}

// pend puts a transaction into the mempool without validating it.
func (w *walletNode) pend(tx *ledger.Tx) *ledger.Tx {
	w.node.mu.Lock()
	defer w.node.mu.Unlock()
	w.node.pending = append(w.node.pending, tx)
	return tx
}

// alicePays puts a transfer from alice into the mempool.
func (w *walletNode) alicePays(t testing.TB, legs ...ledger.Leg) *ledger.Tx {
	t.Helper()
	return w.pend(w.sign(t, &ledger.Transfer{Legs: legs}, aliceKey))
}

// supplierPaysEuro returns the supplier's first transaction, as a wallet signs it.
func (w *walletNode) supplierPaysEuro(to crypto.Address) []byte {
	inner := ledgertest.EthereumInner(w.node.net, ledger.EnvelopeDynamicFee, 0, to, w.euro(), ledger.NewAmount(1))
	return ledgertest.EthereumRaw(w.node.net, supplierKey, inner)
}

// payroll commits a block in which the supplier receives 7 units in a batch transfer from Alice, and then pays 3.
// `others` is the number of unrelated payments before the batch, and also the number of unrelated legs in it.
func (w *walletNode) payroll(t testing.TB, others int) (batch, own *ledger.Tx) {
	t.Helper()
	var legs []ledger.Leg
	for i := range uint64(others) {
		w.pend(w.sign(t, &ledger.Transfer{Legs: []ledger.Leg{{From: bob, To: rival, Asset: w.euro(), Amount: ledger.NewAmount(1 + i)}}}, bobKey))
		legs = append(legs, w.tally(alice, rival, 1000+i))
	}
	batch = w.alicePays(t, append(legs, w.tally(alice, supplier, 7))...)
	own = w.pend(w.sign(t, &ledger.Transfer{Legs: []ledger.Leg{w.tally(supplier, rival, 3)}}, supplierKey))
	w.node.commit(t)
	return batch, own
}

func logAmounts(logs []*eth.Log) string {
	var amounts []*big.Int
	for _, l := range logs {
		amounts = append(amounts, new(big.Int).SetBytes(l.Data))
	}
	return fmt.Sprint(amounts)
}

func TestEthResponsesToACustomerDoNotDependOnOtherCustomers(t *testing.T) {
	transcript := func(others int, rivalBalance uint64) (answers []string) {
		w := newWalletNode(t, jsonrpc.Options{}, rivalBalance)
		batch, own := w.payroll(t, others)
		w.alicePays(t, w.tally(alice, rival, rivalBalance))
		w.node.commit(t)
		// The batch's hash depends on all of its legs, and the transaction root and the placeholder signature depend on that hash.
		root := walletResult[eth.RPCBlock](t, w, "supplier", "eth_getBlockByNumber", "0x1").TransactionsRoot
		s := hexutil.EncodeBig(new(big.Int).Rsh(common.Hash(batch.Hash).Big(), 2))
		hide := strings.NewReplacer(batch.Hash.String(), "BATCH", root.String(), "ROOT", s, "S")
		for _, call := range [][]any{
			{"eth_getBlockByNumber", "0x0", true}, {"eth_getBlockByNumber", "0x1", true}, {"eth_getBlockByNumber", "latest", true},
			{"eth_getBlockByHash", w.node.blocks[0].Hash, false}, {"eth_feeHistory", "0x3", "latest"},
			{"eth_getTransactionByHash", batch.Hash}, {"eth_getTransactionReceipt", batch.Hash},
			{"eth_getTransactionByHash", own.Hash}, {"eth_getTransactionReceipt", own.Hash},
			{"eth_getTransactionByHash", w.node.done[0].Hash}, {"eth_getTransactionReceipt", w.node.done[0].Hash},
			{"eth_getLogs", map[string]any{"fromBlock": "0x0"}},
			{"eth_getLogs", map[string]any{"fromBlock": "0x0", "topics": []any{nil, nil, topic(rival)}}},
			{"eth_estimateGas", map[string]any{"from": supplier, "to": rival, "value": "0x5"}},
			{"eth_estimateGas", map[string]any{"from": supplier, "to": rival, "value": "0x500"}},
			{"eth_getCode", rival}, {"eth_getStorageAt", rival, "0x0"},
		} {
			text := w.as("supplier", request(call[0].(string), call[1:]...)).Body.String()
			answers = append(answers, fmt.Sprint(call[0], hide.Replace(text)))
		}
		return answers
	}
	few, many := transcript(1, 1), transcript(9, 5000)
	for i := range few {
		if few[i] != many[i] {
			t.Errorf("strangers changed an answer:\n%s\n%s", few[i], many[i])
		}
	}
}

func TestEthAPIShowsAPayeeOnlyItsOwnPaymentInABatchTransfer(t *testing.T) {
	w := newWalletNode(t, jsonrpc.Options{}, 1)
	batch, own := w.payroll(t, 3)
	whole := string(w.ask(t, "staff", "eth_getBlockByNumber", "0x1", true).Result)

	tx := walletResult[eth.Transaction](t, w, "supplier", "eth_getTransactionByHash", batch.Hash)
	if !tx.Partial || len(tx.Input) != 0 || tx.From != common.Address(alice) || *tx.To != common.Address(supplier) || tx.Value.String() != "0x7" {
		t.Errorf("the batch: %+v", tx)
	}
	paid := walletResult[eth.Receipt](t, w, "supplier", "eth_getTransactionReceipt", batch.Hash)
	if !paid.Partial || logAmounts(paid.Logs) != "[7]" || *paid.To != *tx.To || paid.LogsBloom.Test(topic(rival).Bytes()) {
		t.Errorf("the batch's receipt: %+v", paid)
	}
	sent := walletResult[eth.Receipt](t, w, "supplier", "eth_getTransactionReceipt", own.Hash)
	if sent.Partial || sent.TransactionIndex != 1 || sent.Logs[0].LogIndex != 1 || sent.CumulativeGasUsed != paid.GasUsed+sent.GasUsed {
		t.Errorf("the supplier's own receipt: %+v", sent)
	}
	logs := walletResult[[]*eth.Log](t, w, "supplier", "eth_getLogs", map[string]any{"fromBlock": "0x1"})
	if !reflect.DeepEqual(logs, append(paid.Logs, sent.Logs...)) {
		t.Errorf("the logs differ from the receipts': %+v", logs)
	}
	if got := string(w.ask(t, "staff", "eth_getBlockByNumber", "0x1", true).Result); got != whole || strings.Contains(got, "partial") {
		t.Errorf("an unbound key's block changed: %s", got)
	}

	// Filtered blocks must be consistent: go-ethereum's client verifies the transaction root, and libraries use the
	// bloom filter to skip blocks.
	client, err := ethclient.Dial(listening(t, w.harness).URL + "/key/supplier")
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	w.alicePays(t, w.tally(alice, rival, 1))
	w.node.commit(t)
	for height, want := range []int{1, 2, 0} {
		b, err := client.BlockByNumber(t.Context(), big.NewInt(int64(height)))
		if err != nil {
			t.Fatal(err)
		}
		if len(b.Transactions()) != want || types.BloomLookup(b.Bloom(), topic(supplier)) != (want > 0) {
			t.Errorf("block %d has %d transactions, want %d, or the wrong bloom", height, len(b.Transactions()), want)
		}
	}
}

func TestEthReturnsNullForOtherCustomersTransactions(t *testing.T) {
	w := newWalletNode(t, jsonrpc.Options{}, 1)
	committed := w.alicePays(t, w.tally(alice, rival, 1))
	refused := w.alicePays(t, w.tally(alice, supplier, 2_000_000))
	w.node.commit(t)
	pending := w.alicePays(t, w.tally(alice, supplier, 1))
	for _, method := range []string{"eth_getTransactionByHash", "eth_getTransactionReceipt"} {
		for name, hash := range map[string]crypto.Hash{"committed": committed.Hash, "refused": refused.Hash, "pending": pending.Hash, "missing": {1}} {
			if got := w.ask(t, "supplier", method, hash); string(got.Result) != "null" {
				t.Errorf("%s of a %s transaction: %s %v", method, name, got.Result, got.Error)
			}
		}
	}
	w.node.commit(t)
	got, want := w.ask(t, "supplier", "eth_getTransactionByHash", pending.Hash), w.ask(t, "staff", "eth_getTransactionByHash", pending.Hash)
	if string(got.Result) != string(want.Result) {
		t.Errorf("a payment that concerns nobody else is not shown whole: %s", got.Result)
	}
}

func TestEthAPIShowsPendingAndFailedTransactionsToACoSigner(t *testing.T) {
	w := newWalletNode(t, jsonrpc.Options{}, 1)
	swap := &ledger.Transfer{Legs: []ledger.Leg{w.tally(supplier, alice, 1), w.tally(alice, rival, 2_000_000)}}
	tx := w.pend(w.sign(t, swap, aliceKey, supplierKey))
	if got := walletResult[eth.Transaction](t, w, "supplier", "eth_getTransactionByHash", tx.Hash); !got.Partial || len(got.Input) != 0 {
		t.Errorf("pending: %+v", got)
	}
	w.node.commit(t)
	if got := walletResult[eth.Transaction](t, w, "supplier", "eth_getTransactionByHash", tx.Hash); !got.Partial || len(got.Input) != 0 {
		t.Errorf("refused: %+v", got)
	}
	if got := walletResult[*eth.Receipt](t, w, "supplier", "eth_getTransactionReceipt", tx.Hash); got == nil || got.Status != 0 {
		t.Errorf("the receipt: %+v", got)
	}
}

func TestCustomerAPIKeyCannotQueryOtherAccountsThroughEthMethods(t *testing.T) {
	w := newWalletNode(t, jsonrpc.Options{}, 1)
	w.node.commit(t)
	token := func(from crypto.Address, function string, args ...any) map[string]any {
		return map[string]any{"from": from, "to": w.euro(), "data": hexOf(packed(t, function, args...))}
	}
	calls := func(a crypto.Address) [][]any {
		return [][]any{
			{"eth_getBalance", a}, {"eth_getTransactionCount", a, "pending"},
			{"eth_call", token(crypto.Address{}, "balanceOf", common.Address(a))},
			{"eth_call", token(supplier, "balanceOf", common.Address(a)), "0x0"},
			{"eth_call", token(a, "transfer", common.Address(bob), big.NewInt(1))},
			{"eth_estimateGas", token(a, "transfer", common.Address(bob), big.NewInt(1))},
			{"eth_estimateGas", map[string]any{"from": a, "to": bob, "value": "0x1"}},
		}
	}
	for _, c := range append(calls(supplier), []any{"eth_call", token(crypto.Address{}, "symbol")}) {
		got, want := w.ask(t, "supplier", c[0].(string), c[1:]...), w.ask(t, "staff", c[0].(string), c[1:]...)
		if !reflect.DeepEqual(got, want) || got.Error != nil {
			t.Errorf("%v: got %s %v, want %s", c, got.Result, got.Error, want.Result)
		}
	}
	for _, c := range append(calls(rival), calls(strangerAddress)...) {
		if got := w.ask(t, "supplier", c[0].(string), c[1:]...); got.Error == nil || got.Error.Message != jsonrpc.KindBound.Meaning {
			t.Errorf("%v: %s %v", c, got.Result, got.Error)
		}
	}
}

func TestEthErrorsDoNotTellACustomerThatThePayeeIsFrozen(t *testing.T) {
	w := newWalletNode(t, jsonrpc.Options{}, 1)
	w.pend(w.sign(t, &ledger.FreezeHolder{Asset: w.euro(), Account: rival}, bobKey))
	w.node.commit(t)
	call := map[string]any{"from": supplier, "to": w.euro(), "data": hexOf(packed(t, "transfer", common.Address(rival), big.NewInt(1)))}
	raw := w.supplierPaysEuro(rival)
	for method, param := range map[string]any{"eth_call": call, "eth_estimateGas": call, "eth_sendRawTransaction": hexOf(raw)} {
		got, staff := w.ask(t, "supplier", method, param).Error, w.ask(t, "staff", method, param).Error
		if got == nil || !strings.Contains(got.Message, "the recipient cannot receive") ||
			!strings.Contains(staff.Message, "frozen") || got.Code != staff.Code {
			t.Errorf("%s: the customer gets %+v, and staff get %+v", method, got, staff)
		}
	}
}

func TestCustomerCanSubmitOnlyEthTransactionsThatItSendsOrCoSigns(t *testing.T) {
	w := newWalletNode(t, jsonrpc.Options{}, 1)
	name := func(method string, raw []byte) string {
		if e := w.ask(t, "supplier", method, hexutil.Encode(raw)).Error; e != nil {
			return e.Data.Name
		}
		return ""
	}
	own := w.supplierPaysEuro(bob)
	committed := w.alicePays(t, w.tally(alice, supplier, 1))
	swap := w.pend(w.sign(t, &ledger.Transfer{Legs: []ledger.Leg{w.tally(supplier, alice, 1), w.tally(alice, rival, 2)}}, aliceKey, supplierKey))
	first, second := name("eth_sendRawTransaction", own), name("eth_sendRawTransaction", own)
	if first != "" || second != jsonrpc.KindAlreadyKnown.Name {
		t.Errorf("sending twice: %q, %q", first, second)
	}
	w.node.commit(t)
	pending, unsent := w.alicePays(t, w.tally(alice, rival, 1)), w.sign(t, &ledger.Transfer{Legs: []ledger.Leg{w.tally(alice, rival, 1)}}, aliceKey)
	for _, method := range []string{"eth_sendRawTransaction", "eth_sendRawTransactionSync"} {
		for _, tx := range []*ledger.Tx{committed, pending, unsent} {
			if got := name(method, tx.Raw); got != jsonrpc.KindBound.Name {
				t.Errorf("%s of a stranger's transaction: %q", method, got)
			}
		}
		if got := name(method, swap.Raw); got != "" {
			t.Errorf("%s of a co-signed transaction: %q", method, got)
		}
	}
	e := w.ask(t, "supplier", "eth_sendRawTransaction", hexOf(own)).Error
	if e == nil || e.Code != wire.CodeInvalidInput || !strings.HasPrefix(e.Message, "nonce too low") {
		t.Errorf("resending a committed transaction: %+v", e)
	}
	if got := walletResult[eth.Receipt](t, w, "supplier", "eth_sendRawTransactionSync", hexOf(swap.Raw)); !got.Partial || logAmounts(got.Logs) != "[1]" {
		t.Errorf("a co-signer's receipt: %+v", got)
	}
}
