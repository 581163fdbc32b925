package explorer

import (
	"fmt"
	"runtime"
	"sync"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

var flags = map[string]VoteFlag{"signed": VoteSigned, "nil": VoteNil, "missing": VoteMissing}

// votes converts the votes of a commit.
func votes(list []wire.CommitVote) (out []Vote, err error) {
	for i, v := range list {
		if len(v.ConsensusAddress) != len(ledger.ConsensusAddress{}) {
			return nil, fmt.Errorf("vote %d has invalid consensus address %x", i, v.ConsensusAddress)
		}
		flag, ok := flags[v.Vote]
		if !ok {
			return nil, fmt.Errorf("vote %d has unknown value %q", i, v.Vote)
		}
		out = append(out, Vote{ledger.ConsensusAddress(v.ConsensusAddress), v.Power, flag})
	}
	return out, nil
}

// FromHeader converts a JSON-RPC block, without its transactions and events.
func FromHeader(c *wire.BlockContents) (*Block, error) {
	out := &Block{
		ExecutedBlock: ledger.ExecutedBlock{Height: ledger.Height(c.Block.Height), Hash: c.Block.Hash, Time: ledger.UnixTime(c.Block.Time)},
		ParentHash:    c.Block.ParentHash, AppHash: c.Block.AppHash, ResultsHash: c.Block.ResultsHash,
		Millis: uint16(c.Millis % 1000), SizeBytes: c.Block.SizeBytes,
	}
	copy(out.Proposer[:], c.Block.Proposer)
	var err error
	if out.LastCommit, err = votes(c.Votes); err != nil {
		return nil, err
	}
	if c.Params != nil {
		out.Params, err = params(c.Params)
	}
	return out, err
}

// FromContents converts a JSON-RPC block. It recovers the signers itself, in parallel, instead of
// trusting the node. It removes the transactions' events from c, so that a large block is not in memory twice.
func FromContents(net *ledger.Network, c *wire.BlockContents) (*Block, error) {
	out, err := FromHeader(c)
	if err != nil {
		return nil, err
	}
	out.Txs = make([]*ledger.Tx, len(c.Transactions))
	out.Results = make([]ledger.TxResult, len(c.Transactions))
	out.Events = FromEvents(c.Events)
	for i, tx := range c.Transactions {
		out.Txs[i], _ = ledger.Decode(net, tx.Raw) // a block can contain malformed transactions
		out.Results[i] = ledger.TxResult{Code: ledger.Code(tx.Code), BodyHash: tx.BodyHash, Events: FromEvents(tx.Events)}
		c.Transactions[i].Events = nil
	}
	recoverAll(out.Txs)
	return out, nil
}

// FromEvents converts JSON-RPC events.
func FromEvents(list []wire.Event) []ledger.Event {
	out := make([]ledger.Event, len(list))
	for i := range list {
		out[i] = list[i].Event
	}
	return out
}

func recoverAll(txs []*ledger.Tx) {
	workers := min(runtime.GOMAXPROCS(0), len(txs))
	var group sync.WaitGroup
	for w := range workers {
		group.Go(func() {
			for i := w; i < len(txs); i += workers {
				txs[i].RecoverSigners()
			}
		})
	}
	group.Wait()
}

// params converts named parameters. All parameters must be present.
func params(p *wire.Params) (*ledger.Params, error) {
	out := &ledger.Params{}
	for _, n := range p.Parameters {
		if !out.Set(n.Name, n.Value) {
			return nil, fmt.Errorf("unknown parameter %q", n.Name)
		}
	}
	for _, t := range p.Thresholds {
		kind, ok := ledger.ParseActionKind(t.Action)
		if !ok {
			return nil, fmt.Errorf("unknown action %q", t.Action)
		}
		out.Thresholds[kind-1] = ledger.Threshold{Numerator: t.Numerator, Denominator: t.Denominator}
	}
	if err := out.Check(); err != nil {
		return nil, fmt.Errorf("parameters: %w", err)
	}
	return out, nil
}
