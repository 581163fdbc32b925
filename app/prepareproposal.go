package app

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"math/bits"
	"slices"
	"time"

	abci "github.com/cometbft/cometbft/abci/types"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// minTxBytes is a lower bound on the size of an includable transaction. A block with
// less space left is full.
const minTxBytes = 64

// PrepareProposal builds a block from the pending transactions. The block lists them in order of arrival,
// except that each sender's transactions are sorted by nonce. If not all fit, members share the space fairly
// (see candidates). A transaction that does not fit is skipped, and smaller ones after it may still be
// included. PrepareProposal takes a few microseconds per transaction whose signers are cached.
//
// Before protocol 4, node/comet builds the request, and sets only Height, Time, ProposerAddress and MaxTxBytes.
func (a *Application) PrepareProposal(ctx context.Context, req *abci.RequestPrepareProposal) (*abci.ResponsePrepareProposal, error) {
	if err := a.checkNextBlock(); err != nil {
		return nil, err
	}
	if a.options.Decided == nil || !a.options.Decided(req.Height) { // otherwise waiting would only delay catching up
		a.linger(ctx)
	}
	a.fill(ctx)
	defer a.leave()
	if err := a.enter(); err != nil {
		return nil, err
	}
	defer a.timed("prepare")()
	if a.options.Propose != nil {
		a.proposer = bytes.Clone(req.ProposerAddress)
		req.Txs = a.pending.raws()
		return &abci.ResponsePrepareProposal{Txs: a.options.Propose(req)}, nil
	}
	c := a.latest.Load()
	if c.net == nil || req.Height != c.next() || req.Time.Unix() < 0 {
		a.log.Warn("proposing an empty block: the requested block does not follow the committed state",
			"height", req.Height, "committed", c.height)
		return &abci.ResponsePrepareProposal{}, nil
	}
	if a.skips(c) {
		return &abci.ResponsePrepareProposal{Txs: [][]byte{SkipMark}}, nil
	}
	if age := a.timeGuard.age(time.Now(), req.Time); a.timeGuard.needsCatchUp(age, a.options.MaxBlockTimeAge, req.ProposerAddress) {
		a.log.Info("proposing an empty block so that block time catches up", "height", req.Height, "age", age.Round(time.Second))
		return &abci.ResponsePrepareProposal{}, nil
	}
	txs, err := a.choose(c, req)
	if err != nil {
		return nil, a.fail(fmt.Errorf("prepare proposal %d: %w", req.Height, err))
	}
	return &abci.ResponsePrepareProposal{Txs: txs}, nil
}

// choose selects the transactions for PrepareProposal, applying the pacing and
// congestion limits. It considers only two blocks' worth of candidates, so that a large
// mempool does not slow down proposing. A skipped transaction keeps its position for
// the next block. The request's Txs are ignored, because CometBFT's mempool contains
// only Token.
func (a *Application) choose(c *committed, req *abci.RequestPrepareProposal) ([][]byte, error) {
	params, err := ledger.ReadParams(c.reader)
	if err != nil {
		return nil, err
	}
	space := &blockSpace{params: &params, wire: req.MaxTxBytes, weights: weightsOf(&params)}
	now := time.Now()
	space.maxWeight = a.congestion.weightLimit(now, a.pending.oldest())
	if paced, light := a.pacer.weightLimit(now); paced > 0 && a.pending.hasHeavierMember(paced, light) && (space.maxWeight == 0 || paced < space.maxWeight) {
		a.metrics.paced.Inc()
		space.maxWeight = paced
	}
	bytes, signatures := params.MaxBlockBytes, params.MaxBlockSignatures
	if limit := space.maxWeight; limit > 0 {
		bytes = min(bytes, limit+ledger.MaxTxBytes) // one transaction may exceed the limit
		signatures = min(signatures, limit/space.weights.signature+ledger.MaxSignatures)
	}
	at, present := blockTime(req.Time), req.Time.Add(a.timeGuard.age(now, req.Time))
	candidates := withoutExpired(a.pending.candidates(&params, 2*bytes, 2*signatures), now)
	if candidates, err = withoutMissedDeadlines(c.reader, candidates, at, blockTime(present)); err != nil {
		return nil, err
	}
	return a.pick(c, at, space, candidates)
}

// withoutExpired removes the transactions that have expired according to this node's clock. The ledger uses
// block time, and the first block after a halt is dated at the start of the halt. Without this filter, that
// block could include a payment that its sender has already given up on and sent again.
func withoutExpired(from []*pendingTx, now time.Time) []*pendingTx {
	return slices.DeleteFunc(from, func(e *pendingTx) bool {
		return e.tx.ValidUntil != 0 && uint64(e.tx.ValidUntil) < uint64(now.Unix())
	})
}

// pick builds a block with the given time on top of the committed state c. It allocates space in the order
// of the candidates in `from`, but returns the transactions in order of arrival.
func (a *Application) pick(c *committed, at ledger.UnixTime, space *blockSpace, from []*pendingTx) ([][]byte, error) {
	check, err := ledger.NewBlockCheck(c.net, at, c.reader)
	if err != nil {
		return nil, err
	}
	space.check = check
	orderByNonce(from)
	chosen := make([]*pendingTx, 0, len(from))
	// If other members leave no space for a member's first transaction, that member waits for the next block. Its
	// smaller transactions would use up its turn, and the large one might never be included.
	included, deferred := map[*group]bool{}, map[*group]bool{}
	for _, e := range from {
		if space.full() {
			break
		}
		member := e.sender.group // only a commit changes it
		if deferred[member] || space.tooHeavy(e.tx) {
			deferred[member] = true
			continue
		}
		code, err := space.take(e.tx)
		if err != nil {
			return nil, err
		}
		switch code {
		case ledger.Applied:
			chosen, included[member] = append(chosen, e), true
		case ledger.CodeBlockLimit:
			deferred[member] = len(chosen) > 0 && !included[member]
		default:
			a.pending.markForRecheck(e.tx)
		}
	}
	slices.SortFunc(chosen, func(x, y *pendingTx) int { return cmp.Compare(x.seq, y.seq) })
	orderByNonce(chosen)
	raws := make([][]byte, len(chosen))
	for i, e := range chosen {
		raws[i] = e.tx.Raw
	}
	return raws, nil
}

// orderByNonce sorts each sender's transactions by nonce, within the positions that
// they already occupy in list.
func orderByNonce(list []*pendingTx) {
	places := make(map[crypto.Address][]int)
	for i, e := range list {
		places[e.tx.Sender] = append(places[e.tx.Sender], i)
	}
	for _, at := range places { // the positions are disjoint, so map order does not matter
		if len(at) == 1 {
			continue
		}
		own := make([]*pendingTx, len(at))
		for i, place := range at {
			own[i] = list[place]
		}
		slices.SortStableFunc(own, func(x, y *pendingTx) int {
			return cmp.Compare(x.tx.Nonce, y.tx.Nonce)
		})
		for i, place := range at {
			list[place] = own[i]
		}
	}
}

// blockSpace tracks the remaining capacity of a block.
type blockSpace struct {
	check      *ledger.BlockCheck
	params     *ledger.Params
	wire       int64 // bytes of the block's protobuf message still available for transactions
	weights    weights
	maxWeight  uint64 // the paced or congested size; 0 for no limit
	weight     uint64 // excludes the one transaction that reached maxWeight
	exceeded   bool   // the block has that transaction
	bytes      uint64
	signatures uint64
	legs       uint64
}

// full reports whether no further transaction can fit.
func (r *blockSpace) full() bool {
	return r.wire < minTxBytes || r.bytes+minTxBytes > r.params.MaxBlockBytes ||
		r.signatures >= r.params.MaxBlockSignatures || r.legs >= r.params.MaxBlockLegs
}

// tooHeavy reports whether tx would be the second transaction to reach maxWeight. The first does not end the block,
// or a member with small payments would get only one of them into each block of another member's payroll.
func (r *blockSpace) tooHeavy(tx *ledger.Tx) bool {
	return r.exceeded && r.weight+r.weights.of(tx) >= r.maxWeight
}

// take adds tx to the block if tx is includable and fits. Otherwise take returns the
// reason, which is CodeBlockLimit if tx may fit in another block.
func (r *blockSpace) take(tx *ledger.Tx) (ledger.Code, error) {
	size := wireSize(tx.Raw)
	if size > r.wire {
		return ledger.CodeBlockLimit, nil
	}
	code, err := r.check.Admit(tx)
	if err != nil || code != ledger.Applied {
		return code, err
	}
	r.wire -= size
	if weight := r.weight + r.weights.of(tx); r.maxWeight > 0 && weight >= r.maxWeight {
		r.exceeded = true
	} else {
		r.weight = weight
	}
	r.bytes += uint64(len(tx.Raw))
	r.signatures += uint64(tx.SignatureCount())
	r.legs += uint64(tx.Legs())
	return ledger.Applied, nil
}

// wireSize returns the size of raw in a block's protobuf message: a tag, a varint
// length and the bytes. CometBFT uses the same calculation.
func wireSize(raw []byte) int64 {
	length := (bits.Len64(uint64(len(raw))|1) + 6) / 7
	return int64(1 + length + len(raw))
}

// blockTime truncates t to whole seconds. t must not be before 1970.
func blockTime(t time.Time) ledger.UnixTime { return ledger.UnixTime(t.Unix()) }

// timed starts timing a step. Call the returned function when the step ends.
func (a *Application) timed(step string) func() {
	begin := time.Now()
	return func() { a.metrics.seconds.WithLabelValues(step).Observe(time.Since(begin).Seconds()) }
}
