package rpc

import (
	"context"
	"fmt"
	"math/big"
	"os"
	"strings"
	"testing"

	"github.com/ethereum/go-ethereum"
	"github.com/ethereum/go-ethereum/common"
	"github.com/ethereum/go-ethereum/crypto"
	"github.com/ethereum/go-ethereum/ethclient"

	tallycrypto "github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
)

// deposits returns the amounts of an asset that an account received in a range of blocks, by a unique ID.
func deposits(ctx context.Context, node *ethclient.Client, asset, account common.Address, from, to *big.Int) (map[string]*big.Int, error) {
	transfer := crypto.Keccak256Hash([]byte("Transfer(address,address,uint256)"))
	logs, err := node.FilterLogs(ctx, ethereum.FilterQuery{
		FromBlock: from, ToBlock: to, Addresses: []common.Address{asset},
		Topics: [][]common.Hash{{transfer}, nil, {common.BytesToHash(account[:])}},
	})
	if err != nil {
		return nil, err
	}
	amounts := map[string]*big.Int{}
	for _, log := range logs {
		amounts[fmt.Sprintf("%s-%d", log.TxHash, log.Index)] = new(big.Int).SetBytes(log.Data)
	}
	return amounts, nil
}

func TestEthereumDocsShowTheTestedDepositExample(t *testing.T) {
	page, err := os.ReadFile("../docs/reference/ethereum.md")
	if err != nil {
		t.Fatal(err)
	}
	source, err := os.ReadFile("ethclientdeposits_test.go")
	if err != nil {
		t.Fatal(err)
	}
	_, example, _ := strings.Cut(string(page), "```go\n")
	example, _, _ = strings.Cut(example, "```")
	if !strings.Contains(example, "func deposits(") || !strings.Contains(string(source), example) {
		t.Errorf("the page shows other code:\n%s", example)
	}
}

// Two customers pay the same amount under the same nonce. go-ethereum must not take them for one transaction.
func TestGoEthereumClientKeepsEqualDepositsApart(t *testing.T) {
	g := memoryGenesis()
	g.Balances = append(g.Balances, ledger.GenesisBalance{Account: bob, Symbol: "TALLY", Amount: ledger.NewAmount(5)})
	h := newHarnessOf(t, jsonrpc.Options{}, newMemoryOf(t, g))
	c, shop, asset := h.dial(t), ledgertest.Address("shop"), h.node.net.Settlement
	h.node.hold = true
	for _, key := range []*tallycrypto.PrivateKey{aliceKey, bobKey} {
		leg := ledger.Leg{From: key.Address(), To: shop, Asset: asset, Amount: ledger.NewAmount(5)}
		tx, code := ledger.Sign(h.node.net, ledger.Body{Sender: leg.From, Op: &ledger.Transfer{Legs: []ledger.Leg{leg}}}, ledger.SchemeTypedData, key)
		if code != ledger.Applied {
			t.Fatal(code)
		}
		h.result(t, new(any), "eth_sendRawTransaction", hexOf(tx.Raw))
	}
	h.node.commit(t)
	done, height := h.node.done[1], big.NewInt(1)

	block, err := c.BlockByNumber(t.Context(), height)
	if err != nil {
		t.Fatal(err)
	}
	txs := block.Transactions()
	if len(txs) != 2 || txs[0].Hash() == txs[1].Hash() {
		t.Fatalf("the block's %d transactions do not have two hashes", len(txs))
	}
	if block.Hash() == common.Hash(done.Hash) {
		t.Error("the note on block hashes in docs/reference/ethereum.md is out of date")
	}
	found, err := deposits(t.Context(), c, common.Address(asset), common.Address(shop), height, height)
	if err != nil || len(found) != 2 {
		t.Fatal(found, err)
	}
	for i, r := range done.Receipts {
		if amount := found[fmt.Sprintf("%s-%d", r.Hash, i)]; amount == nil || amount.Int64() != 5 {
			t.Errorf("payment %s is not among %v", r.Hash, found)
		}
		if sender, err := c.TransactionSender(t.Context(), txs[i], common.Hash(done.Hash), uint(i)); err != nil || sender != common.Address(r.Sender) {
			t.Errorf("payment %s has the sender %s: %v", r.Hash, sender, err)
		}
		if alone, _, err := c.TransactionByHash(t.Context(), common.Hash(r.Hash)); err != nil || alone.Hash() != txs[i].Hash() {
			t.Errorf("payment %s differs from its copy in the block: %v", r.Hash, err)
		}
		receipt, err := c.TransactionReceipt(t.Context(), common.Hash(r.Hash))
		if err != nil || receipt.TxHash != common.Hash(r.Hash) || receipt.BlockHash != common.Hash(done.Hash) {
			t.Errorf("%+v: %v", receipt, err)
		}
	}
}
