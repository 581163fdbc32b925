package app

import (
	"sync"
	"sync/atomic"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// lookup decodes raw and returns the result of the stateless checks. The result `known` is true if the
// transaction came from the mempool or the cache, in which case tx is shared and its signers are already
// recovered.
func (a *Application) lookup(net *ledger.Network, raw []byte) (tx *ledger.Tx, code ledger.Code, known bool) {
	hash := crypto.Keccak256(raw)
	if tx := a.pending.get(hash); tx != nil {
		return tx, ledger.Applied, true
	}
	if tx := a.cache.get(hash); tx != nil {
		return tx, ledger.Applied, true
	}
	tx, code = ledger.DecodeHashed(net, raw, hash)
	return tx, code, false
}

// recoverSigners recovers the signers of an uncached transaction.
func (a *Application) recoverSigners(tx *ledger.Tx) ledger.Code {
	defer a.count(tx)
	return tx.RecoverSigners()
}

// count adds an uncached transaction's signatures to the metric of recovered signatures, if signer recovery
// was attempted.
func (a *Application) count(tx *ledger.Tx) {
	if tx.Recovered() {
		a.metrics.recovered.Add(float64(tx.SignatureCount()))
	}
}

// batch is the number of items that a goroutine claims at a time: large enough to make claiming cheap, and
// small enough to balance the load among goroutines as the work runs out.
const batch = 16

// parallel calls the `do` function for each index from 0 to n-1, on up to Workers goroutines, including the
// caller's. It stops early if a call returns false.
func (a *Application) parallel(n int, do func(i int) bool) {
	var taken atomic.Int64
	var stopped atomic.Bool
	work := func() {
		for !stopped.Load() {
			end := int(taken.Add(batch))
			if end-batch >= n {
				return
			}
			for i := end - batch; i < min(end, n); i++ {
				if !do(i) {
					stopped.Store(true)
					return
				}
			}
		}
	}
	var wg sync.WaitGroup
	for range min(a.options.Workers, (n+batch-1)/batch) - 1 {
		wg.Go(work)
	}
	work()
	wg.Wait()
}

// decodedBlock contains a block's decoded transactions. Signer recovery is a separate
// step, so that the number of signatures can be checked first.
type decodedBlock struct {
	txs    []*ledger.Tx
	codes  []ledger.Code // results of the stateless checks and, after recoverBlock, of recovery
	unseen []int         // indexes of the valid transactions that were not cached
}

// decodeBlock decodes transactions, valid or not, without recovering their signers.
func (a *Application) decodeBlock(net *ledger.Network, raws [][]byte) *decodedBlock {
	b := &decodedBlock{txs: make([]*ledger.Tx, len(raws)), codes: make([]ledger.Code, len(raws))}
	known := make([]bool, len(raws))
	a.parallel(len(raws), func(i int) bool {
		b.txs[i], b.codes[i], known[i] = a.lookup(net, raws[i])
		return true
	})
	for i := range raws {
		if !known[i] && b.codes[i] == ledger.Applied {
			b.unseen = append(b.unseen, i)
		}
	}
	return b
}

// recoverBlock recovers the signers of the uncached transactions. If stopAtFault is true, it stops at the
// first failure. If stopAtFault is false, it attempts every transaction, so b can be shared afterwards.
func (a *Application) recoverBlock(b *decodedBlock, stopAtFault bool) {
	a.parallel(len(b.unseen), func(n int) bool {
		i := b.unseen[n]
		b.codes[i] = a.recoverSigners(b.txs[i])
		return b.codes[i] == ledger.Applied || !stopAtFault
	})
}

// fault returns an objection for the first transaction known to be invalid, or nil.
func (b *decodedBlock) fault() *objection {
	for i, code := range b.codes {
		if code != ledger.Applied {
			return &objection{index: i, tx: b.txs[i], code: code}
		}
	}
	return nil
}

// firstObjection returns an objection for the first transaction that the `check` function rejects, or
// nil. An error indicates an environment failure.
func (b *decodedBlock) firstObjection(check func(*ledger.Tx) (ledger.Code, error)) (*objection, error) {
	for i, tx := range b.txs {
		code, err := check(tx)
		if err != nil {
			return nil, err
		}
		if code != ledger.Applied {
			return &objection{index: i, tx: tx, code: code}, nil
		}
	}
	return nil, nil
}

// Prefetch decodes and caches the transactions of a block that will be passed to
// FinalizeBlock, and recovers their signers. It can run while an earlier block
// executes. It must not be called before genesis.
func (a *Application) Prefetch(txs [][]byte) {
	b := a.decodeBlock(a.Network(), txs)
	a.recoverBlock(b, false)
	for _, i := range b.unseen {
		if b.codes[i] == ledger.Applied {
			a.cache.put(b.txs[i])
		}
	}
}
