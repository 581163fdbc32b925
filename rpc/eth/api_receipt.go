package eth

import (
	"context"
	"encoding/json"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/apikey"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
)

// ReceiptDelay is how long eth_getTransactionReceipt waits before responding
// if the transaction is pending on this node. The calls of a batch share one
// such wait. The delay accommodates two behaviours of Ethereum libraries designed for slower
// chains.
//
// First, these libraries check for a receipt once, and then on each new block. If they just miss the block
// with the transaction, they must wait for the next one, which on an idle network is a heartbeat block many
// seconds later.
//
// Second, ethers caches reads for 250 ms, including the sender's nonce, which ethers reads before it sends a
// transaction. The cached nonce must expire before wait() returns, or the next transaction reuses the nonce.
// The full delay therefore applies even if the receipt arrives sooner.
const ReceiptDelay = 250 * time.Millisecond

func (a *API) getTransactionReceipt(ctx context.Context, req *jsonrpc.Request, hash crypto.Hash) (any, error) {
	a = a.metered(req.Memory())
	if receipt, err := a.receipt(ctx, req, hash); receipt != nil || err != nil {
		return receipt, err
	}
	known, err := a.native.FindTransaction(ctx, hash)
	if err != nil {
		return nil, err
	}
	if known != nil && known.Height == 0 {
		a.delay(ctx, req)
	}
	return a.receipt(ctx, req, hash)
}

// delay waits until ReceiptDelay has passed since the call began. It returns immediately if half of the
// concurrency slots are already used by such waits.
func (a *API) delay(ctx context.Context, req *jsonrpc.Request) {
	if !a.waiters.TryAcquire() {
		return
	}
	defer a.waiters.Release()
	a.memory.EndWork()
	req.Idle(func() {
		select {
		case <-time.After(time.Until(req.Began().Add(ReceiptDelay))):
		case <-ctx.Done():
		case <-a.native.Stopping.Done():
		}
	})
}

// receipt returns a transaction's receipt, or nil if it is not in the chain.
func (a *API) receipt(ctx context.Context, req *jsonrpc.Request, hash crypto.Hash) (any, error) {
	receipt, err := a.node.Receipt(hash)
	if err != nil {
		return nil, err
	}
	if receipt == nil {
		return a.genesisReceipt(ctx, req, hash)
	}
	b, err := a.outline(ledger.Place{Height: ledger.Height(receipt.Height), Index: receipt.Index})
	if err != nil {
		return nil, err
	}
	shown, ok := b.Receipt(receipt)
	if !ok {
		return nil, nil
	}
	return shown, nil
}

// genesisReceipt returns the receipt of block 0's transaction, or nil for any other hash. On a successor network,
// that receipt can have MaxOpeningLogs logs, so it is built and encoded while holding a heavy-call slot.
func (a *API) genesisReceipt(ctx context.Context, req *jsonrpc.Request, hash crypto.Hash) (any, error) {
	done, err := a.node.BlockResults(0)
	if err != nil || done.Hash != hash {
		return nil, err
	}
	if done.Opening == nil {
		return a.streamGenesisReceipt(genesisEvents{done}), nil
	}
	leave, err := req.AcquireSearch(ctx)
	if err != nil {
		return nil, err
	}
	defer leave()
	shown, err := a.genesisReceiptFor(nil)
	if err != nil {
		return nil, err
	}
	text, err := json.Marshal(shown)
	return jsonrpc.RawResult(text), err
}

// genesisReceiptFor returns the receipt of block 0's transaction, with the logs that a key sees.
func (a *API) genesisReceiptFor(b *apikey.Binding) (*Receipt, error) {
	c, err := a.completeGenesis(b)
	if err != nil {
		return nil, err
	}
	return receiptOfGenesis(c, b != nil), nil
}

// receiptOfGenesis returns the receipt of the transaction in block 0's content.
func receiptOfGenesis(c *Content, partial bool) *Receipt {
	var outline Block
	outline.addReceipt(c.Receipts[0], envelope{gasUsed: genesisTx.Gas(), partial: partial})
	shown, _ := outline.Receipt(c.Receipts[0])
	return shown
}
