package query

import (
	"context"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Status reports the index's progress and whether it agrees with the node.
type Status struct {
	NetworkID   string          `json:"networkId"`
	ChainID     uint64          `json:"chainId"`
	GenesisTime uint64          `json:"genesisTime" doc:"Distinguishes a network from an earlier one with the same ID; 0 if the index is empty"`
	Height      uint64          `json:"height"`    // the last block in the index
	BlockTime   uint64          `json:"blockTime"` // the time of that block
	Source      uint64          `json:"source"`    // the node's last known height
	Lag         uint64          `json:"lag"`       // Source - Height, in blocks
	LagSecs     uint64          `json:"lagSeconds"`
	Behind      bool            `json:"behind"`          // the lag is large enough to warn users
	Error       string          `json:"error,omitempty"` // the reason, while indexing is stalled
	Checked     *Reconciliation `json:"reconciliation"`  // null before the first reconciliation, and for a bound key
	// Differences counts the unresolved differences from the node's proven state. If it is above 0,
	// the index is unreliable.
	Differences uint64 `json:"differences"`

	Predecessor *ledger.Predecessor `json:"predecessor,omitempty" doc:"The network and the block whose state this network continues. The predecessor's transactions are not in this index. Omitted if there is none, and for a bound key"`
	Successor   bool                `json:"-"` // the network has a predecessor; also set for a bound key
}

// Reconciliation is a comparison of the index with proofs of the node's state.
type Reconciliation struct {
	Height      uint64 `json:"height"` // the height of the compared state
	Time        uint64 `json:"time"`   // by the local clock
	Compared    uint64 `json:"compared"`
	Differences uint64 `json:"differences"`
	TotalRuns   uint64 `json:"totalRuns"`
}

// BlockFilter selects blocks.
type BlockFilter struct {
	From, To *ledger.UnixTime         // inclusive block times
	Proposer *ledger.ConsensusAddress // not indexed, so pages can be short
	NonEmpty bool                     // only blocks with transactions; pages can be short
	// Pinned makes all pages reflect the block of the first page, so that later blocks are never listed.
	Pinned bool `json:"-"`
}

// Block is a committed block.
type Block struct {
	Height       uint64      `json:"height"`
	Hash         crypto.Hash `json:"hash"`
	ParentHash   crypto.Hash `json:"parentHash"`
	Time         uint64      `json:"time"`
	Millis       uint16      `json:"millis"`      // the fraction of a second after Time
	IntervalMs   uint64      `json:"intervalMs"`  // time since the previous block
	Proposer     wire.Bytes  `json:"proposer"`    // consensus address; 0x for genesis
	AppHash      crypto.Hash `json:"appHash"`     // the state root after the previous block
	ResultsHash  crypto.Hash `json:"resultsHash"` // the hash of the previous block's results
	SizeBytes    uint64      `json:"sizeBytes"`
	Transactions uint64      `json:"transactions"`
	Refused      uint64      `json:"refused"`   // number of refused transactions
	Transfers    uint64      `json:"transfers"` // movements of an asset from one account to another
	Events       uint64      `json:"events"`    // number of block-level events

	Predecessor *ledger.Predecessor `json:"predecessor,omitempty" doc:"The network and the block whose state this network continues. Omitted except in block 0 of a successor network"`
}

const blockColumns = "height, hash, parent_hash, app_hash, results_hash, time_ms, interval_ms, proposer, size_bytes, transactions, refused, transfers, events"

func scanBlock(scan store.Scanner) (b Block, err error) {
	var ms int64
	err = scan(&b.Height, store.Bytes(b.Hash[:]), store.Bytes(b.ParentHash[:]), store.Bytes(b.AppHash[:]), store.Bytes(b.ResultsHash[:]), &ms, &b.IntervalMs,
		(*[]byte)(&b.Proposer), &b.SizeBytes, &b.Transactions, &b.Refused, &b.Transfers, &b.Events)
	b.Time, b.Millis = uint64(ms/1000), uint16(ms%1000)
	return b, err
}

// Status returns the status of the index.
func (r *Reader) Status(ctx context.Context) (*Status, error) {
	return view(ctx, r, func(q *reading) *Status {
		s, checked := &Status{}, &Reconciliation{}
		var chain, ms int64
		q.find("the cursor", "SELECT p.network_id, p.chain_id, p.height, b.time_ms FROM progress p JOIN blocks b ON b.height = p.height WHERE p.id = 1",
			nil, &s.NetworkID, &chain, &s.Height, &ms)
		s.ChainID = uint64(chain)
		s.BlockTime = uint64(ms / 1000)
		s.Source = s.Height
		if q.find("the last comparison", "SELECT height, time, compared, differences, runs FROM reconciliation WHERE id = 1", nil,
			&checked.Height, &checked.Time, &checked.Compared, &checked.Differences, &checked.TotalRuns) {
			s.Checked = checked
		}
		q.row("differences", "SELECT count(*) FROM differences WHERE resolved = 0", nil, &s.Differences)
		s.GenesisTime, s.Predecessor = uint64(q.origin().time), q.origin().predecessor
		s.Successor = s.Predecessor != nil
		r.lag(s)
		if q.binding() != nil {
			return s.ForBoundKey()
		}
		return s
	})
}

// The index counts as behind if it lags by at least behindBlocks and its newest block is at least
// behindSeconds old.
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

// WaitHeight waits until height is indexed or ctx ends. It does not poll the database.
func (r *Reader) WaitHeight(ctx context.Context, height ledger.Height) error {
	return r.db.Wait(ctx, height)
}

// Blocks lists blocks.
func (r *Reader) Blocks(ctx context.Context, f BlockFilter, p Page) (*List[Block], error) {
	return view(ctx, r, func(q *reading) *List[Block] {
		p := q.matchCursor(p, f)
		if f.Pinned {
			p = q.pin(p)
		}
		times := q.during(f.From, f.To)
		l := &list{
			letter:  'b',
			what:    "blocks",
			from:    "blocks",
			where:   "1 = 1",
			numbers: []string{"height"},
			span:    span{max(times.low>>20, 1), times.high >> 20},
			columns: blockColumns,
		}
		if f.Proposer != nil {
			l.only("proposer = ?", f.Proposer[:])
		}
		if f.NonEmpty {
			l.only("transactions > 0")
		}
		return page(q, l, p, scanBlock)
	})
}

// Block returns a block by height.
func (r *Reader) Block(ctx context.Context, height ledger.Height) (*Block, error) {
	if uint64(height) > ledger.MaxJSONInteger {
		return nil, ErrNotFound
	}
	return r.oneBlock(ctx, "WHERE height = ?", int64(height))
}

// LatestBlock returns the newest indexed block.
func (r *Reader) LatestBlock(ctx context.Context) (*Block, error) {
	return r.oneBlock(ctx, "ORDER BY height DESC LIMIT 1")
}

// BlockByHash returns a block by hash.
func (r *Reader) BlockByHash(ctx context.Context, hash crypto.Hash) (*Block, error) {
	return r.oneBlock(ctx, "WHERE hash = ? LIMIT 1", hash[:])
}

func (r *Reader) oneBlock(ctx context.Context, where string, args ...any) (*Block, error) {
	return peek(ctx, r, func(q *reading) *Block {
		b := one(q, "block", scanBlock, "SELECT "+blockColumns+" FROM blocks "+where, args...)
		if b.Height == 0 {
			b.Predecessor = q.origin().predecessor
		}
		return b
	})
}
