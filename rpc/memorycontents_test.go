package rpc

import (
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/native"
	"github.com/tallystick/tallystick/rpc/wire"
)

func (m *memory) Header(height ledger.Height) (*wire.BlockContents, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.fail != nil || int(height) > len(m.blocks) {
		return nil, m.fail
	}
	out := &wire.BlockContents{Votes: []wire.CommitVote{}, Events: []wire.Event{}, Transactions: []wire.BlockTransaction{}}
	if height == 0 {
		out.Block = wire.Block{Hash: m.done[0].Hash, Time: uint64(m.done[0].Time), Proposer: make(wire.Bytes, 20)}
		out.Params = &wire.Params{Protocol: 1, Parameters: []wire.Parameter{}, Thresholds: []wire.ParameterThreshold{}}
	} else {
		out.Block, out.Millis = *m.blocks[height-1], 250
		out.Votes = append(out.Votes, wire.CommitVote{ConsensusAddress: make(wire.Bytes, 20), Power: 5, Vote: "signed"})
	}
	out.Block.Transactions = []crypto.Hash{}
	return out, nil
}

func (m *memory) Prove(key []byte) (*wire.StateProof, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.fail != nil || len(m.states) < 3 {
		if m.fail != nil {
			return nil, m.fail
		}
		return nil, native.ErrCatchingUp
	}
	at := len(m.states) - 2
	value := wire.Bytes(m.states[at][string(key)])
	if value == nil {
		value = wire.Bytes{}
	}
	return &wire.StateProof{Height: uint64(at), Key: key, Value: value, Proof: wire.Bytes{1}}, nil
}

// ReceiptProof returns a well-formed but unverifiable proof, because this node signs nothing.
func (m *memory) ReceiptProof(hash crypto.Hash) (*wire.ReceiptProof, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	r := m.receipts[hash]
	switch {
	case m.fail != nil || r == nil:
		return nil, m.fail
	case r.Height == uint64(len(m.blocks)):
		return nil, &native.NotYetProvableError{Height: r.Height}
	case r.Height <= m.pruned:
		return nil, native.ErrBlockPruned
	}
	return &wire.ReceiptProof{
		Format:   wire.ReceiptProofFormat,
		Hash:     hash,
		Raw:      m.raws[hash].Raw,
		Network:  &wire.ProofNetwork{ChainID: m.net.ChainID},
		Code:     r.Code,
		BodyHash: r.BodyHash,
		Events:   r.Events, Outcome: wire.Bytes{1}, TransactionPath: []wire.MerkleStep{}, ResultPath: []wire.MerkleStep{},
		Header: wire.ProofHeader{Height: r.Height}, NextHeader: wire.ProofHeader{Height: r.Height + 1}, Validators: []wire.ProofValidator{},
	}, nil
}

func (m *memory) FullReceiptProof(hash crypto.Hash) (*wire.FullReceiptProof, error) {
	p, err := m.ReceiptProof(hash)
	if err != nil || p == nil {
		return nil, err
	}
	return &wire.FullReceiptProof{Format: wire.FullReceiptProofFormat, Genesis: "{}", Links: []wire.ProofLink{}, Receipt: *p}, nil
}
