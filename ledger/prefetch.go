package ledger

import "github.com/tallystick/tallystick/crypto"

// Warmer is a Reader that supports prefetching. Warm loads the records for the given
// keys into the CPU cache. It does not affect the results of Get, and does not retain
// the keys.
//
// The records of a large state are scattered in memory, so each sequential read waits
// for a cache miss, whereas batched reads overlap. With 200,000 accounts, prefetching
// reduces the CPU time per transfer, including Stage and Commit, from 20 µs to 15 µs in
// blocks of 10,000, and from 28 µs to 21 µs in blocks of 500 (medians of five
// alternating runs each of go test ./ledger/store -run xxx -bench Block).
type Warmer interface {
	Reader
	Warm(keys [][]byte)
}

// Apply prefetches keys for prefetchTxs transactions at a time, covering the first prefetchLegs legs of each
// transaction. The limits are low enough that the records stay in the CPU cache until used.
const (
	prefetchTxs  = 16
	prefetchLegs = 4
)

// prefetcher tells a Warmer which keys upcoming transactions will read.
type prefetcher struct {
	warmer     Warmer // nil if the reader is not a Warmer
	bytes      []byte // the concatenated keys
	keys       [][]byte
	prefetched byte // sink that stops the compiler from removing prefetch reads
}

func newPrefetcher(r Reader) prefetcher {
	w, ok := r.(Warmer)
	if !ok {
		return prefetcher{}
	}
	const keys = prefetchTxs * (1 + 4*prefetchLegs)
	return prefetcher{warmer: w, bytes: make([]byte, 0, keys*(len(prefixBalance)+2*crypto.AddressSize)), keys: make([][]byte, 0, keys)}
}

// read prefetches records for the first prefetchTxs transactions in txs: each sender's account, and the
// accounts and balances used by transfers. Other operations are rare.
func (p *prefetcher) read(txs []*Tx) {
	if p.warmer == nil {
		return
	}
	p.bytes, p.keys = p.bytes[:0], p.keys[:0]
	for _, tx := range txs[:min(len(txs), prefetchTxs)] {
		p.account(tx.Sender)
		if len(tx.Signers) > 0 {
			p.prefetched += tx.Signers[0][0]
		}
		if t, ok := tx.Op.(*Transfer); ok {
			p.legs(tx.Sender, t.Legs[:min(len(t.Legs), prefetchLegs)])
		}
	}
	p.warmer.Warm(p.keys)
}

func (p *prefetcher) legs(sender crypto.Address, legs []Leg) {
	for i := range legs {
		l := &legs[i]
		if l.From != sender {
			p.account(l.From)
		}
		p.account(l.To)
		p.balance(l.From, l.Asset)
		p.balance(l.To, l.Asset)
	}
}

func (p *prefetcher) account(address crypto.Address) {
	begin := len(p.bytes)
	p.bytes = append(append(p.bytes, prefixAccount...), address[:]...)
	p.keys = append(p.keys, p.bytes[begin:])
}

func (p *prefetcher) balance(account, asset crypto.Address) {
	begin := len(p.bytes)
	p.bytes = appendBalanceID(append(p.bytes, prefixBalance...), balanceID{account, asset})
	p.keys = append(p.keys, p.bytes[begin:])
}
