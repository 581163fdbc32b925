package query

import (
	"context"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Status is how far the index is and how sure.
type Status struct {
	NetworkID string          `json:"networkId"`
	ChainID   uint64          `json:"chainId"`
	Height    uint64          `json:"height"`    // the last block in the index
	BlockTime uint64          `json:"blockTime"` // its time
	Source    uint64          `json:"source"`    // the last block that the node has, as far as is known
	Lag       uint64          `json:"lag"`       // Source - Height, in blocks
	LagSecs   uint64          `json:"lagSeconds"`
	Behind    bool            `json:"behind"`          // the lag is one that readers should be told of
	Error     string          `json:"error,omitempty"` // why the index does not go on, while it does not
	Checked   *Reconciliation `json:"reconciliation"`  // null before the first
	// Differences are where the index does not agree with the node's proven state
	// now; above 0 nothing here can be relied upon.
	Differences uint64 `json:"differences"`
}

// Reconciliation is a comparison of the index with the node's state, by proof.
type Reconciliation struct {
	Height      uint64 `json:"height"` // of the state
	Time        uint64 `json:"time"`   // when, on this machine's clock
	Compared    uint64 `json:"compared"`
	Differences uint64 `json:"differences"`
	TotalRuns   uint64 `json:"totalRuns"`
}

// BlockFilter chooses blocks.
type BlockFilter struct {
	From, To *ledger.UnixTime         // times, both included
	Proposer *ledger.ConsensusAddress // no index serves it: pages may be short
	NonEmpty bool                     // with transactions only; pages may be short
}

// Block is a block.
type Block struct {
	Height       uint64      `json:"height"`
	Hash         crypto.Hash `json:"hash"`
	ParentHash   crypto.Hash `json:"parentHash"`
	Time         uint64      `json:"time"`
	Millis       uint16      `json:"millis"`      // the part of the second that time leaves out
	IntervalMs   uint64      `json:"intervalMs"`  // since the block before
	Proposer     wire.Bytes  `json:"proposer"`    // consensus address; 0x for genesis
	AppHash      crypto.Hash `json:"appHash"`     // the state's root after the block before
	ResultsHash  crypto.Hash `json:"resultsHash"` // of the block before
	SizeBytes    uint64      `json:"sizeBytes"`
	Transactions uint64      `json:"transactions"`
	Refused      uint64      `json:"refused"`   // of them
	Transfers    uint64      `json:"transfers"` // movements of an asset from one account to another
	Events       uint64      `json:"events"`    // of the block itself
}

const blockColumns = "height, hash, parent_hash, app_hash, results_hash, time_ms, interval_ms, proposer, size_bytes, transactions, refused, transfers, events"

func scanBlock(scan store.Scanner) (b Block, err error) {
	var ms int64
	err = scan(&b.Height, store.Bytes(b.Hash[:]), store.Bytes(b.ParentHash[:]), store.Bytes(b.AppHash[:]), store.Bytes(b.ResultsHash[:]), &ms, &b.IntervalMs,
		(*[]byte)(&b.Proposer), &b.SizeBytes, &b.Transactions, &b.Refused, &b.Transfers, &b.Events)
	b.Time, b.Millis = uint64(ms/1000), uint16(ms%1000)
	return b, err
}

// Status is how far the index is and how sure.
func (r *Reader) Status(ctx context.Context) (*Status, error) {
	s, err := view(ctx, r, func(q *reading) *Status {
		s, checked := &Status{}, &Reconciliation{}
		var chain, ms int64
		q.find("the cursor", "SELECT p.network_id, p.chain_id, p.height, b.time_ms FROM progress p JOIN blocks b ON b.height = p.height WHERE p.id = 1",
			nil, &s.NetworkID, &chain, &s.Height, &ms)
		s.ChainID, s.BlockTime, s.Source = uint64(chain), uint64(ms/1000), s.Height
		if q.find("the last comparison", "SELECT height, time, compared, differences, runs FROM reconciliation WHERE id = 1", nil,
			&checked.Height, &checked.Time, &checked.Compared, &checked.Differences, &checked.TotalRuns) {
			s.Checked = checked
		}
		q.row("differences", "SELECT count(*) FROM differences WHERE resolved = 0", nil, &s.Differences)
		return s
	})
	if err == nil {
		r.lag(s)
	}
	return s, err
}

// Lags that readers are told of: so many blocks, if the last one indexed is also so
// old.
const (
	behindBlocks  = 5
	behindSeconds = 10
)

func (r *Reader) lag(s *Status) {
	if r.follower == nil {
		return
	}
	s.Source = max(s.Source, uint64(r.follower.Head()))
	s.Lag = s.Source - s.Height
	if s.Lag > 0 {
		s.LagSecs = uint64(max(r.now().Unix()-int64(s.BlockTime), 0))
	}
	s.Error = r.follower.Problem()
	s.Behind = s.Error != "" || s.Lag >= behindBlocks && s.LagSecs >= behindSeconds
}

// WaitHeight waits until the index has height, or for ctx. Cost: none while it
// waits.
func (r *Reader) WaitHeight(ctx context.Context, height ledger.Height) error {
	return r.db.Wait(ctx, height)
}

// Blocks lists blocks.
func (r *Reader) Blocks(ctx context.Context, f BlockFilter, p Page) (*List[Block], error) {
	return view(ctx, r, func(q *reading) *List[Block] {
		times := q.during(f.From, f.To)
		l := &list{letter: 'b', what: "blocks", from: "blocks", where: "1 = 1", numbers: []string{"height"}, span: span{max(times.low>>20, 1), times.high >> 20}, columns: blockColumns}
		if f.Proposer != nil {
			l.only("proposer = ?", f.Proposer[:])
		}
		if f.NonEmpty {
			l.only("transactions > 0")
		}
		return page(q, l, p, scanBlock)
	})
}

// Block is the block of a height.
func (r *Reader) Block(ctx context.Context, height ledger.Height) (*Block, error) {
	if uint64(height) > ledger.MaxJSONInteger {
		return nil, ErrNotFound
	}
	return r.oneBlock(ctx, "WHERE height = ?", int64(height))
}

// BlockByHash is a block by its hash.
func (r *Reader) BlockByHash(ctx context.Context, hash crypto.Hash) (*Block, error) {
	return r.oneBlock(ctx, "WHERE hash = ? LIMIT 1", hash[:])
}

func (r *Reader) oneBlock(ctx context.Context, where string, args ...any) (*Block, error) {
	return glance(ctx, r, func(q *reading) *Block {
		return one(q, "a block", scanBlock, "SELECT "+blockColumns+" FROM blocks "+where, args...)
	})
}
