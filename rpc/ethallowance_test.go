package rpc

import (
	"bytes"
	"fmt"
	"math/big"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/accounts/abi"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"
	"github.com/ethereum/go-ethereum/core/types"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/eth"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

// newTokenNode returns a wallet node with the given genesis protocol, on which bob has 50,000 EUR. It commits each
// transaction at once, and already has a block.
func newTokenNode(t testing.TB, protocol uint64) *walletNode {
	t.Helper()
	g := memoryGenesis()
	g.Protocol = protocol
	g.Accounts = append(g.Accounts, ledger.GenesisAccount{Address: supplier}, ledger.GenesisAccount{Address: rival})
	w := &walletNode{newHarnessOf(t, jsonrpc.Options{}, newMemoryOf(t, g)), map[crypto.Address]ledger.Nonce{}}
	w.node.commit(t)
	return w
}

// tokenData encodes a call. It converts addresses and small integers to the types that package abi needs.
func tokenData(t testing.TB, name string, args ...any) hexutil.Bytes {
	t.Helper()
	for i, arg := range args {
		switch v := arg.(type) {
		case crypto.Address:
			args[i] = common.Address(v)
		case int:
			args[i] = big.NewInt(int64(v))
		}
	}
	return packed(t, name, args...)
}

func (w *walletNode) euroCall(from crypto.Address, data hexutil.Bytes) map[string]any {
	return map[string]any{"from": from, "to": w.euro(), "data": data}
}

// signEuroCall signs an Ethereum transaction that calls the EUR token. It uses the account's next nonce, but does not
// increment it.
func (w *walletNode) signEuroCall(key *crypto.PrivateKey, data []byte) hexutil.Bytes {
	inner := &types.LegacyTx{Nonce: uint64(w.nonces[key.Address()]), Gas: eth.GasCall, To: new(common.Address(w.euro())), Data: data}
	return ledgertest.EthereumRaw(w.node.net, key, inner)
}

// sendEuroCall simulates, estimates and sends a call that must succeed.
func (w *walletNode) sendEuroCall(t testing.TB, key *crypto.PrivateKey, data hexutil.Bytes) (r *eth.Receipt) {
	t.Helper()
	call := w.euroCall(key.Address(), data)
	if answer, gas := w.text(t, "eth_call", call), w.text(t, "eth_estimateGas", call); answer != hexutil.Encode(eth.True()) || gas != "0xfde8" {
		t.Errorf("the call returns %s, and the estimate is %s", answer, gas)
	}
	w.result(t, &r, "eth_sendRawTransactionSync", w.signEuroCall(key, data))
	w.nonces[key.Address()]++
	return r
}

func (w *walletNode) sendNative(t testing.TB, key *crypto.PrivateKey, op ledger.Operation) (r *eth.Receipt) {
	t.Helper()
	w.result(t, &r, "eth_sendRawTransactionSync", hexOf(w.sign(t, op, key).Raw))
	return r
}

// euroGrant returns bob's grant of 100 EUR per minute, which expires after 100 blocks.
func (w *walletNode) euroGrant(spender crypto.Address) *ledger.GrantAllowance {
	return &ledger.GrantAllowance{
		Spender: spender, Purpose: ledger.PurposePay, Asset: w.euro(), Amount: ledger.NewAmount(100), Period: 60, AnyPayee: true, Expiry: genesisTime + 100,
	}
}

// bobAllows returns what allowance(bob, spender) is at a block.
func (w *walletNode) bobAllows(t testing.TB, spender crypto.Address, block any) uint64 {
	t.Helper()
	return common.HexToHash(w.text(t, "eth_call", w.euroCall(spender, tokenData(t, "allowance", bob, spender)), block)).Big().Uint64()
}

// wantTokenLogs compares logs with a text such as "Approval bob alice 5, Transfer bob rival 3".
func wantTokenLogs(t testing.TB, logs []*eth.Log, want string) {
	t.Helper()
	names := map[common.Hash]string{
		eth.ApprovalTopic: "Approval",
		eth.TransferTopic: "Transfer",
		topic(alice):      "alice",
		topic(bob):        "bob",
		topic(supplier):   "supplier",
		topic(rival):      "rival",
	}
	var lines []string
	for _, l := range logs {
		lines = append(lines, fmt.Sprint(names[l.Topics[0]], " ", names[l.Topics[1]], " ", names[l.Topics[2]], " ", new(big.Int).SetBytes(l.Data)))
	}
	if got := strings.Join(lines, ", "); got != want {
		t.Errorf("the logs are %q, want %q", got, want)
	}
}

func TestERC20ApproveAndTransferFromUpdateTheAllowanceAndEmitLogs(t *testing.T) {
	w := newTokenNode(t, ledger.Protocol)
	for _, step := range []struct {
		key  *crypto.PrivateKey
		data hexutil.Bytes
		logs string
	}{
		{bobKey, tokenData(t, "approve", alice, 10), "Approval bob alice 10"},
		{aliceKey, tokenData(t, "transferFrom", bob, rival, 3), "Transfer bob rival 3"},
		{bobKey, tokenData(t, "approve", alice, 4), "Approval bob alice 4"},
		{aliceKey, tokenData(t, "transferFrom", bob, alice, 4), "Transfer bob alice 4"},
		{bobKey, tokenData(t, "approve", alice, 0), "Approval bob alice 0"},
	} {
		r := w.sendEuroCall(t, step.key, step.data)
		wantTokenLogs(t, r.Logs, step.logs)
		var tx eth.Transaction
		var header eth.Header
		w.result(t, &tx, "eth_getTransactionByHash", r.TransactionHash)
		w.result(t, &header, "eth_getBlockByNumber", r.BlockNumber, false)
		if r.From != common.Address(step.key.Address()) || tx.From != r.From || *r.To != common.Address(w.euro()) || !bytes.Equal(tx.Input, step.data) {
			t.Errorf("%s: transaction %+v, receipt %+v", step.logs, tx, r)
		}
		if header.LogsBloom != r.LogsBloom || r.LogsBloom.Test(eth.ApprovalTopic[:]) != strings.HasPrefix(step.logs, "Approval") {
			t.Errorf("%s: the bloom does not match the logs", step.logs)
		}
	}
	for height, want := range []uint64{0, 0, 10, 7, 4, 0, 0} {
		if got := w.bobAllows(t, alice, hexutil.Uint64(height)); got != want {
			t.Errorf("the allowance at block %d is %d, want %d", height, got, want)
		}
	}
}

// Renewal and expiry change the allowance without a log.
func TestEthAllowanceRenewsAndExpiresWithBlockTime(t *testing.T) {
	w := newTokenNode(t, ledger.Protocol)
	w.sendNative(t, bobKey, w.euroGrant(alice)) // in block 2, at genesisTime + 2
	w.sendEuroCall(t, aliceKey, tokenData(t, "transferFrom", bob, alice, 30))
	w.sendNative(t, bobKey, w.euroGrant(alice))
	for w.node.Height() < 100 {
		w.node.commit(t)
	}
	for height, want := range map[hexutil.Uint64]uint64{61: 70, 62: 100, 99: 100, 100: 0} {
		if got := w.bobAllows(t, alice, height); got != want {
			t.Errorf("the allowance at block %d is %d, want %d", uint64(height), got, want)
		}
	}
	var logs []*eth.Log
	w.result(t, &logs, "eth_getLogs", map[string]any{"fromBlock": "0x1"})
	wantTokenLogs(t, logs, "Approval bob alice 100, Transfer bob alice 30, Approval bob alice 70")
}

func TestNativeAllowanceOperationsAppearAsEthTransactionsAndLogs(t *testing.T) {
	w := newTokenNode(t, ledger.Protocol)
	issuing := w.euroGrant(alice)
	issuing.Purpose = ledger.PurposeIssue
	leg := ledger.Leg{From: bob, To: rival, Asset: w.euro(), Amount: ledger.NewAmount(2)}
	for _, step := range []struct {
		key  *crypto.PrivateKey
		op   ledger.Operation
		call []byte // the expected input field of the Ethereum transaction; nil means the raw native transaction
		logs string
	}{
		{bobKey, &ledger.Approve{Asset: w.euro(), Spender: alice, Amount: ledger.NewAmount(9)}, tokenData(t, "approve", alice, 9), "Approval bob alice 9"},
		{aliceKey, &ledger.TransferFrom{Legs: []ledger.Leg{leg}}, tokenData(t, "transferFrom", bob, rival, 2), "Transfer bob rival 2"},
		{aliceKey, &ledger.TransferFrom{Legs: []ledger.Leg{leg, leg}}, nil, "Transfer bob rival 2, Transfer bob rival 2"},
		{bobKey, issuing, nil, ""},
		{aliceKey, &ledger.IssueFor{Owner: bob, Asset: w.euro(), To: rival, Amount: leg.Amount}, nil, "Transfer  rival 2"},
		{bobKey, &ledger.RevokeAllowance{Spender: alice, Purpose: ledger.PurposePay, Asset: w.euro()}, nil, "Approval bob alice 0"},
		{bobKey, w.euroGrant(rival), nil, "Approval bob rival 100"},
		{bobKey, &ledger.RevokeAllAllowances{}, nil, "Approval bob rival 0"},
	} {
		r := w.sendNative(t, step.key, step.op)
		wantTokenLogs(t, r.Logs, step.logs)
		to, input := w.euro(), step.call
		if input == nil {
			to, input = w.node.net.VerifyingContract(), w.node.raws[crypto.Hash(r.TransactionHash)].Raw
		}
		var tx eth.Transaction
		w.result(t, &tx, "eth_getTransactionByHash", r.TransactionHash)
		if tx.From != common.Address(step.key.Address()) || *tx.To != common.Address(to) || *r.To != *tx.To || !bytes.Equal(tx.Input, input) {
			t.Errorf("%s is shown as %+v", step.op.Kind(), tx)
		}
	}
}

func TestEthFiltersAndSubscriptionsReturnApprovalLogs(t *testing.T) {
	w := newTokenNode(t, ledger.Protocol)
	heard := make(chan types.Log, 4)
	subscription, err := dialEth(t, w.harness).SubscribeFilterLogs(t.Context(), ethereum.FilterQuery{Topics: [][]common.Hash{{eth.ApprovalTopic}}}, heard)
	if err != nil {
		t.Fatal(err)
	}
	defer subscription.Unsubscribe()
	id := w.text(t, "eth_newFilter", map[string]any{"topics": []any{eth.ApprovalTopic}})
	first := w.sendEuroCall(t, bobKey, tokenData(t, "approve", alice, 10))
	w.node.hold = true
	w.pend(w.sign(t, &ledger.TransferFrom{Legs: []ledger.Leg{{From: bob, To: rival, Asset: w.euro(), Amount: ledger.NewAmount(3)}}}, aliceKey))
	w.pend(w.sign(t, w.euroGrant(rival), bobKey))
	last := w.pend(w.sign(t, w.euroGrant(supplier), bobKey))
	w.node.commit(t)

	const approvals = "Approval bob alice 10, Approval bob rival 100, Approval bob supplier 100"
	var logs []*eth.Log
	for want, filter := range map[string]map[string]any{
		approvals:                {"address": w.euro(), "topics": []any{eth.ApprovalTopic}},
		"Approval bob alice 10":  {"topics": []any{nil, nil, topic(alice)}},
		"Approval bob rival 100": {"topics": []any{eth.ApprovalTopic, topic(bob), topic(rival)}},
		"Transfer bob rival 3":   {"topics": []any{eth.TransferTopic, topic(bob)}},
		"":                       {"topics": []any{eth.ApprovalTopic, topic(alice)}},
	} {
		filter["fromBlock"] = "0x1"
		w.result(t, &logs, "eth_getLogs", filter)
		wantTokenLogs(t, logs, want)
	}
	w.result(t, &logs, "eth_getFilterChanges", id)
	wantTokenLogs(t, logs, approvals)
	var r eth.Receipt
	w.result(t, &r, "eth_getTransactionReceipt", last.Hash)
	got := []types.Log{receive(t, heard), receive(t, heard), receive(t, heard)}
	if got[0].TxHash != first.TransactionHash || got[2].Index != 2 || logs[2].LogIndex != 2 || r.Logs[0].LogIndex != 2 {
		t.Errorf("the subscription, filter and receipt disagree: %+v, %+v, %+v", got, logs[2], r.Logs[0])
	}
}

// eth_call, eth_estimateGas and eth_sendRawTransaction must all give the same reason for a rejection.
func TestInvalidEthAllowanceCallsAreRejectedConsistently(t *testing.T) {
	w := newTokenNode(t, ledger.Protocol)
	restricted := w.euroGrant(supplier)
	restricted.AnyPayee, restricted.Payees = false, []crypto.Address{supplier}
	w.sendNative(t, bobKey, restricted)
	w.sendEuroCall(t, bobKey, tokenData(t, "approve", alice, 60_000))
	for _, c := range []struct {
		key  *crypto.PrivateKey
		data hexutil.Bytes
		want ledger.Code
	}{
		{bobKey, tokenData(t, "approve", alice, abi.MaxUint256), ledger.CodeUnlimitedAllowance},
		{bobKey, tokenData(t, "approve", alice, ledger.MaxAmount.Uint256().ToBig()), ledger.CodeUnlimitedAllowance},
		{bobKey, tokenData(t, "approve", strangerAddress, 1), ledger.CodeInvalidSpender},
		{bobKey, tokenData(t, "approve", crypto.Address{}, 1), ledger.CodeInvalidField},
		{bobKey, tokenData(t, "approve", supplier, 1), ledger.CodeAllowanceHasTerms},
		{bobKey, tokenData(t, "approve", alice, 1)[:67], ledger.CodeUnsupportedCall},
		{bobKey, tokenData(t, "transferFrom", alice, bob, 1), ledger.CodeUnknownAllowance},
		{aliceKey, tokenData(t, "transferFrom", bob, alice, 60_001), ledger.CodeExceedsAllowance},
		{aliceKey, tokenData(t, "transferFrom", bob, alice, 50_001), ledger.CodeInsufficientBalance},
		{aliceKey, tokenData(t, "transferFrom", bob, alice, abi.MaxUint256), ledger.CodeAmountOutOfRange},
		{aliceKey, tokenData(t, "transferFrom", bob, alice, 0), ledger.CodeZeroAmount},
		{aliceKey, tokenData(t, "transferFrom", bob, w.euro(), 1), ledger.CodeRecipientIsAsset},
		{supplierKey, tokenData(t, "transferFrom", bob, alice, 1), ledger.CodePayeeNotPermitted},
	} {
		meaning := c.want.Info().Meaning
		w.wantRevert(t, w.euroCall(c.key.Address(), c.data), meaning)
		if e := w.refused(t, wire.CodeInvalidInput, c.want.String(),
			"eth_sendRawTransaction", w.signEuroCall(c.key, c.data)); !strings.HasPrefix(e.Message, meaning) {
			t.Errorf("%s: %s", c.want, e.Message)
		}
	}
	w.wantRevert(t, w.euroCall(crypto.Address{}, tokenData(t, "approve", alice, 1)), ledger.CodeUnknownSender.Info().Meaning)
	w.wantRevert(t, w.euroCall(alice, tokenData(t, "transferFrom", bob, w.node.net.VerifyingContract(), 1)), ledger.CodeKeylessRecipient.Info().Meaning)
	w.sendNative(t, bobKey, &ledger.SetKeys{Threshold: 1, Keys: []ledger.Key{{Address: alice, Weight: 1}}})
	w.wantRevert(t, w.euroCall(bob, tokenData(t, "approve", alice, 1)), ledger.CodeUnauthorized.Info().Meaning)
}

// wantRevert checks that eth_call and eth_estimateGas revert with a reason that starts with the given text.
func (w *walletNode) wantRevert(t testing.TB, call map[string]any, want string) {
	t.Helper()
	for _, method := range []string{"eth_call", "eth_estimateGas"} {
		if reason := revertReason(t, w.refused(t, jsonrpc.CodeReverted, "executionReverted", method, call)); !strings.HasPrefix(reason, want) {
			t.Errorf("%s: the reason is %q, want %q", method, reason, want)
		}
	}
}

func TestEthAllowanceCallsFailBeforeProtocolUpgrade(t *testing.T) {
	w := newTokenNode(t, ledger.ProtocolAllowances-1)
	hint := must(native.UpgradeHint(w.node.top(), ledger.KindApprove))
	for name, data := range map[string]hexutil.Bytes{
		"approve": tokenData(t, "approve", alice, abi.MaxUint256), "transferFrom": tokenData(t, "transferFrom", alice, bob, 1),
	} {
		call := w.euroCall(bob, data)
		w.wantRevert(t, call, name+" is not possible: "+hint)
		call["to"] = alice
		if reason := revertReason(t,
			w.refused(t, jsonrpc.CodeReverted, "executionReverted", "eth_estimateGas", call),
		); reason != ledger.CodeUnsupportedCall.Info().Meaning {
			t.Errorf("%s on an account: %s", name, reason)
		}
	}
	raw := w.signEuroCall(bobKey, tokenData(t, "approve", alice, 1))
	if e := w.refused(t, wire.CodeInvalidInput, "unsupportedCall", "eth_sendRawTransaction", raw); !strings.Contains(e.Message, hint) {
		t.Errorf("wallets show only the message, which does not say how to upgrade: %s", e.Message)
	}
}

// withoutOldStates is a node that has pruned the state of every block but the latest.
type withoutOldStates struct{ *memory }

func (n withoutOldStates) StateAt(height ledger.Height) (ledger.Reader, ledger.UnixTime, error) {
	if height < n.Height() {
		return nil, 0, native.ErrUnknownHeight
	}
	return n.memory.StateAt(height)
}

func TestEthAllowanceAtPrunedHeightReturnsAnError(t *testing.T) {
	for _, protocol := range []uint64{ledger.ProtocolAllowances - 1, ledger.Protocol} {
		w := newTokenNode(t, protocol)
		w.node.commit(t)
		w.harness = newHarnessOver(t, jsonrpc.Options{}, w.node, withoutOldStates{w.node})
		a := w.call(t, "eth_call", w.euroCall(bob, tokenData(t, "allowance", bob, alice)), "0x1")
		if unknown := a.Error != nil && a.Error.Code == wire.CodeNotFound; unknown != (protocol == ledger.Protocol) {
			t.Errorf("protocol %d: %s %+v", protocol, a.Result, a.Error)
		}
	}
}

// upgradedAtBlock2 is a pruned node whose protocol version supports allowances only from block 2.
type upgradedAtBlock2 struct{ withoutOldStates }

func (n upgradedAtBlock2) ProtocolAt(height ledger.Height) (uint64, error) {
	if height < 2 {
		return ledger.ProtocolAllowances - 1, nil
	}
	return n.memory.ProtocolAt(height)
}

func TestERC20AllowanceIsZeroAtHeightsBeforeTheProtocolUpgrade(t *testing.T) {
	w := newTokenNode(t, ledger.Protocol)
	w.sendEuroCall(t, bobKey, tokenData(t, "approve", alice, 10))
	w.node.commit(t)
	w.harness = newHarnessOver(t, jsonrpc.Options{}, w.node, upgradedAtBlock2{withoutOldStates{w.node}})
	if before, now := w.bobAllows(t, alice, "0x1"), w.bobAllows(t, alice, "latest"); before != 0 || now != 10 {
		t.Errorf("the allowance is %d before the upgrade, and %d now", before, now)
	}
	if a := w.call(t, "eth_call", w.euroCall(bob, tokenData(t, "allowance", bob, alice)), "0x2"); a.Error == nil || a.Error.Code != wire.CodeNotFound {
		t.Errorf("the pruned allowance is %s %+v", a.Result, a.Error)
	}
}

// Bob grants an allowance to the account "supplier", which uses it to pay the account "rival". The payee must see the
// payment, but not the allowance.
func TestCustomerAPIKeysSeeOnlyTheirAllowances(t *testing.T) {
	w := newTokenNode(t, ledger.Protocol)
	other := w.sendEuroCall(t, bobKey, tokenData(t, "approve", alice, 77))
	w.sendEuroCall(t, bobKey, tokenData(t, "approve", supplier, 10))
	used := w.sendEuroCall(t, supplierKey, tokenData(t, "transferFrom", bob, rival, 3))
	w.bindSupplier(apikey.Bind(supplier))
	read := func(owner, spender crypto.Address) map[string]any {
		return w.euroCall(crypto.Address{}, tokenData(t, "allowance", owner, spender))
	}
	if left := walletResult[common.Hash](t, w, "supplier", "eth_call", read(bob, supplier)); left.Big().Uint64() != 7 {
		t.Errorf("the spender reads %s", left)
	}
	walletResult[common.Hash](t, w, "supplier", "eth_call", read(supplier, bob))
	for _, call := range []map[string]any{
		read(bob, supplier),
		read(bob, alice),
		w.euroCall(bob, tokenData(t, "approve", rival, 1)),
		w.euroCall(supplier, tokenData(t, "transferFrom", bob, rival, 1)),
	} {
		if a := w.ask(t, "rival", "eth_call", call); a.Error == nil || a.Error.Message != jsonrpc.KindBound.Plain().Message {
			t.Errorf("%v: %s %+v", call, a.Result, a.Error)
		}
	}
	// Bob has EUR, Alice has none, and the stranger has no account.
	for _, owner := range []crypto.Address{bob, alice, strangerAddress} {
		a := w.ask(t, "rival", "eth_estimateGas", w.euroCall(rival, tokenData(t, "transferFrom", owner, rival, 1)))
		if a.Error == nil || revertReason(t, a.Error) != ledger.CodeUnknownAllowance.Info().Meaning {
			t.Errorf("owner %s: %s %+v", owner, a.Result, a.Error)
		}
	}
	walletResult[string](t, w, "supplier", "eth_estimateGas", w.euroCall(supplier, tokenData(t, "transferFrom", bob, rival, 7)))
	walletResult[string](t, w, "supplier", "eth_estimateGas", w.euroCall(supplier, tokenData(t, "approve", rival, 7)))

	all := map[string]any{"fromBlock": "0x1"}
	wantTokenLogs(t, walletResult[[]*eth.Log](t, w, "supplier", "eth_getLogs", all), "Approval bob supplier 10, Transfer bob rival 3")
	wantTokenLogs(t, walletResult[[]*eth.Log](t, w, "rival", "eth_getLogs", all), "Transfer bob rival 3")
	if r := walletResult[*eth.Receipt](t, w, "supplier", "eth_getTransactionReceipt", other.TransactionHash); r != nil {
		t.Errorf("the supplier sees another spender's approval: %+v", r)
	}
	tx := walletResult[eth.Transaction](t, w, "rival", "eth_getTransactionByHash", used.TransactionHash)
	r := walletResult[eth.Receipt](t, w, "rival", "eth_getTransactionReceipt", used.TransactionHash)
	if !tx.Partial || !r.Partial || len(tx.Input) > 0 || *tx.To != common.Address(w.euro()) || *r.To != *tx.To {
		t.Errorf("the payee sees %+v and %+v", tx, r)
	}
}
