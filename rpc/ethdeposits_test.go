package rpc

import (
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/common/hexutil"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/eth"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/wire"
)

func TestERC20CallsAreSimulatedAcrossBanks(t *testing.T) {
	k := newInterbank(t)
	h := k.unbound()
	k.must(bob, &ledger.Approve{Asset: k.a, Spender: alice, Amount: ledger.NewAmount(5000)})
	expect := func(amount int, want ledger.Code) {
		t.Helper()
		for from, data := range map[crypto.Address]hexutil.Bytes{
			bob: tokenData(t, "transfer", k.shop, amount), alice: tokenData(t, "transferFrom", bob, k.shop, amount),
		} {
			for method, success := range map[string]string{"eth_call": hexutil.Encode(eth.True()), "eth_estimateGas": hexutil.EncodeUint64(eth.GasCall)} {
				a := h.call(t, method, map[string]any{"from": from, "to": k.a, "data": data})
				reverts := a.Error != nil && a.Error.Code == jsonrpc.CodeReverted && strings.HasSuffix(a.Error.Message, want.Info().Meaning)
				if want == ledger.Applied && string(a.Result) != `"`+success+`"` || want != ledger.Applied && !reverts {
					t.Errorf("%s of %d from %s: got %s %+v, want %s", method, amount, from, a.Result, a.Error, want)
				}
			}
		}
	}
	expect(1000, ledger.Applied)
	expect(1001, ledger.CodeBankCannotSettle)
	k.must(k.bankB, &ledger.PauseAsset{Asset: k.b})
	expect(1, ledger.CodeBankCannotReceive)
}

func TestERC20TransferAcrossBanksIsLoggedAsABurnATransferAndAMint(t *testing.T) {
	k := newInterbank(t)
	h := k.unbound()
	send := func(amount uint64) hexutil.Bytes {
		call := ledgertest.EthereumInner(k.node.net, ledger.EnvelopeDynamicFee, k.nonces[bob], k.shop, k.a, ledger.NewAmount(amount))
		return ledgertest.EthereumRaw(k.node.net, bobKey, call)
	}
	h.refused(t, wire.CodeInvalidInput, "bankCannotSettle", "eth_sendRawTransaction", send(1001))
	var r eth.Receipt
	h.result(t, &r, "eth_sendRawTransactionSync", send(7))
	want := [][3]crypto.Address{{k.a, bob, {}}, {k.node.net.Settlement, k.notary, k.bankB}, {k.b, {}, k.shop}}
	if len(r.Logs) != len(want) {
		t.Fatalf("got %d logs", len(r.Logs))
	}
	for i, l := range r.Logs {
		got := [3]crypto.Address{crypto.Address(l.Address), crypto.Address(l.Topics[1][12:]), crypto.Address(l.Topics[2][12:])}
		if l.Topics[0] != eth.TransferTopic || got != want[i] || common.Hash(l.Data) != (common.Hash{31: 7}) || !r.LogsBloom.Test(l.Address[:]) {
			t.Errorf("log %d is %+v, want %v", i, l, want[i])
		}
	}
}

func TestDelegatedPurposesAreNotERC20Allowances(t *testing.T) {
	k := newInterbank(t)
	for _, purpose := range []ledger.Purpose{ledger.PurposeRedeem, ledger.PurposeApprove, ledger.PurposeFreeze, ledger.PurposeUnfreeze} {
		terms := k.terms(k.shop, 5)
		terms.Purpose, terms.Asset = purpose, k.a
		k.must(k.notary, terms)
	}
	h := k.unbound()
	if got := h.text(t, "eth_call", map[string]any{"to": k.a, "data": tokenData(t, "allowance", k.notary, k.shop)}); got != (common.Hash{}).Hex() {
		t.Errorf("the allowance is %s", got)
	}
	k.must(k.notary, &ledger.RevokeAllAllowances{})
	var logs []*eth.Log
	if h.result(t, &logs, "eth_getLogs", map[string]any{"fromBlock": "0x0", "topics": []any{eth.ApprovalTopic}}); len(logs) != 0 {
		t.Errorf("got %d Approval logs", len(logs))
	}
}
