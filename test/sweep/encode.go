package sweep

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"slices"

	"github.com/cometbft/cometbft/p2p"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cosmos/gogoproto/proto"
	gogotypes "github.com/cosmos/gogoproto/types"
)

// marshal returns a message as it is sent.
func marshal(message any) (data []byte) {
	switch m := message.(type) {
	case interface{ encode() []byte }:
		return m.encode()
	case p2p.Wrapper:
		data = must(proto.Marshal(m.Wrap()))
	case proto.Message:
		data = must(proto.Marshal(m))
	default:
		return append(must(json.MarshalIndent(m, "", "  ")), '\n')
	}
	return bytes.ReplaceAll(data, binary.AppendUvarint(nil, uint64(beyondLastTime.Unix())), binary.AppendUvarint(nil, uint64(lastTime.Unix()+1)))
}

func appendDelimited(out, data []byte) []byte {
	return append(binary.AppendUvarint(out, uint64(len(data))), data...)
}

// The following types mirror the messages that have their own encodings, and can also encode invalid values. Each tag
// names the field that is mirrored.

// The kinds of message on the channels for histories and for latest votes.
const (
	kindRequest  = 1
	kindResponse = 2
)

// The kinds of gossip message.
const (
	kindTxs = 1 + iota
	kindHave
	kindWant
	kindGreet
)

type gossipMessage struct {
	Kind   byte     `row:"gossip.Message.kind"`
	Txs    [][]byte `row:"gossip.Message.txs"`
	Hashes [][]byte `row:"gossip.Message.hashes"`
}

func (m *gossipMessage) encode() []byte {
	out := []byte{m.Kind}
	for _, tx := range m.Txs {
		out = appendDelimited(out, tx)
	}
	return append(out, slices.Concat(m.Hashes...)...)
}

type voteRequest struct {
	Kind    byte   `row:"signer.Message.kind"`
	Address []byte `row:"signer.Message.address"`
}

func (m *voteRequest) encode() []byte { return append([]byte{m.Kind}, m.Address...) }

type voteResponse struct {
	Kind byte           `row:"signer.Message.kind"`
	Vote *cmtproto.Vote `row:"signer.Message.vote"`
}

func (m *voteResponse) encode() []byte { return append([]byte{m.Kind}, optional(m.Vote)...) }

type historyRequest struct {
	Kind   byte  `row:"fork.message.kind"`
	Height int64 `row:"fork.message.height"`
}

func (m *historyRequest) encode() []byte {
	return binary.BigEndian.AppendUint64([]byte{m.Kind}, uint64(m.Height))
}

type historyResponse struct {
	Kind   byte             `row:"fork.message.kind"`
	Height int64            `row:"fork.message.height"`
	Commit *cmtproto.Commit `row:"fork.message.commit"`
}

func (m *historyResponse) encode() []byte {
	return append(marshal(&historyRequest{m.Kind, m.Height}), optional(m.Commit)...)
}

type presenceReport struct {
	Format  byte            `row:"presence.report.format"`
	Entries []presenceEntry `row:"presence.report.entries"`
}

type presenceEntry struct {
	Address []byte `row:"presence.entry.address"`
	Hops    byte   `row:"presence.entry.hops"`
}

func (m *presenceReport) encode() []byte {
	out := []byte{m.Format}
	for _, e := range m.Entries {
		out = append(append(out, e.Address...), e.Hops)
	}
	return marshal(&gogotypes.BytesValue{Value: out})
}

type snapshotProof struct {
	Block   *cmtproto.Block          `row:"chainproof.Proof.Block"`
	Signed  []*cmtproto.LightBlock   `row:"chainproof.Proof.Signed"`
	After   *cmtproto.ValidatorSet   `row:"chainproof.Proof.After"`
	Headers []*cmtproto.SignedHeader `row:"chainproof.Proof.Headers"`
}

func (m *snapshotProof) encode() []byte {
	out := appendDelimited(nil, optional(m.Block))
	for _, signed := range m.Signed {
		out = appendDelimited(out, marshal(signed))
	}
	out = appendDelimited(out, optional(m.After))
	for _, header := range m.Headers {
		out = appendDelimited(out, marshal(header))
	}
	return out
}

func optional[T any](message *T) []byte {
	if message == nil {
		return nil
	}
	return marshal(message)
}
