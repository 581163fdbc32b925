package blocksync

import (
	"bytes"
	"reflect"
	"runtime"
	"testing"

	cometsync "github.com/cometbft/cometbft/blocksync"
	"github.com/cometbft/cometbft/p2p"
	bcproto "github.com/cometbft/cometbft/proto/tendermint/blocksync"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
	"github.com/cometbft/cometbft/version"
	"github.com/cosmos/gogoproto/proto"

	"github.com/tallystick/tallystick/internal/fuzztest"
)

func marshal(t testing.TB, m proto.Message) []byte {
	t.Helper()
	if w, is := m.(p2p.Wrapper); is {
		m = w.Wrap()
	}
	data, err := proto.Marshal(m)
	if err != nil {
		t.Fatal(err)
	}
	return data
}

// decode decodes a message as CometBFT's connection does.
func decode(data []byte) (proto.Message, error) {
	m := proto.Clone(&Message{})
	if err := proto.Unmarshal(data, m); err != nil {
		return nil, err
	}
	return m.(p2p.Unwrapper).Unwrap()
}

func testBlock(txs ...[]byte) *cmtproto.Block {
	b := &cmtproto.Block{Data: cmtproto.Data{Txs: txs}, LastCommit: &cmtproto.Commit{}}
	b.Header.Version.Block = version.BlockProtocol
	b.Header.Height = 7
	b.Header.ProposerAddress = make([]byte, 20)
	return b
}

func TestMessageEncodingIsCompatibleWithCometBFT(t *testing.T) {
	const largest = 1<<63 - 1
	for _, m := range []proto.Message{
		&bcproto.StatusRequest{}, &bcproto.StatusResponse{Base: largest, Height: largest},
		&bcproto.BlockRequest{Height: largest}, &bcproto.NoBlockResponse{Height: largest},
	} {
		if got, err := decode(marshal(t, m)); err != nil || !reflect.DeepEqual(got, m) {
			t.Errorf("%T was decoded as %v, %v", m, got, err)
		}
	}
	block := testBlock(make([]byte, 300))
	data := marshal(t, &bcproto.BlockResponse{Block: block})
	got, err := decode(data)
	if err != nil || !bytes.Equal(got.(*Block).Encoded, marshal(t, block)) || !bytes.Equal(marshal(t, got), data) {
		t.Fatalf("a block was decoded as %v, %v", got, err)
	}
	clear(data) // the connection reuses its buffer
	if head, err := got.(*Block).Head(); err != nil || head.Header.Height != 7 {
		t.Errorf("the head is %v, %v", head, err)
	}
}

// decodeHead decodes and validates a peer's message as the node does, and returns the number of bytes allocated.
func decodeHead(data []byte) (allocated uint64, err error) {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	m, err := decode(data)
	if block, is := m.(*Block); is {
		_, err = block.Head()
	} else if err == nil {
		err = cometsync.ValidateMsg(m)
	}
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc, err
}

func TestDecodingHugeRepeatedFieldsUsesBoundedMemory(t *testing.T) {
	emptyTxs := marshal(t, &bcproto.BlockResponse{Block: testBlock(make([][]byte, 1<<20)...)})
	withCommit := func(signatures int, signature []byte) []byte {
		b := testBlock()
		for range signatures {
			b.LastCommit.Signatures = append(b.LastCommit.Signatures, cmtproto.CommitSig{Signature: signature})
		}
		return marshal(t, &bcproto.BlockResponse{Block: b})
	}
	for name, c := range map[string]struct {
		data  []byte
		valid bool
	}{
		"empty transactions":     {emptyTxs, true},
		"a block after a status": {append(marshal(t, &bcproto.StatusRequest{}), emptyTxs...), false},
		"a status after a block": {append(bytes.Clone(emptyTxs), marshal(t, &bcproto.StatusRequest{})...), false},
		"empty signatures":       {withCommit(10*types.MaxVotesCount, nil), false},
		"a large commit":         {withCommit(10*types.MaxVotesCount, make([]byte, 30)), false},
		"an extended commit":     {marshal(t, &bcproto.BlockResponse{Block: testBlock(), ExtCommit: &cmtproto.ExtendedCommit{}}), false},
		"no block":               {marshal(t, &bcproto.BlockResponse{}), false},
	} {
		if allocated, err := decodeHead(c.data); (err == nil) != c.valid || allocated > uint64(3*len(c.data)+1<<20) {
			t.Errorf("%s: decoding %d bytes allocated %d, and returned %v", name, len(c.data), allocated, err)
		}
	}
}

func FuzzMessage(tf *testing.F) {
	f := fuzztest.New(tf)
	f.Add(marshal(tf, &bcproto.StatusResponse{Base: 1, Height: 2}))
	f.Add(marshal(tf, &bcproto.BlockResponse{Block: testBlock([]byte("tx"))}))
	f.Fuzz(func(t *testing.T, data []byte) {
		m, _ := decode(data)
		block, is := m.(*Block)
		if !is {
			return
		}
		head, err := block.Head()
		var whole cmtproto.Block
		if err != nil || whole.Unmarshal(block.Encoded) != nil {
			return
		}
		if !bytes.Equal(marshal(t, head.Header.ToProto()), marshal(t, &whole.Header)) ||
			!bytes.Equal(marshal(t, head.LastCommit.ToProto()), marshal(t, whole.LastCommit)) {
			t.Errorf("the head %v differs from that of the block %v", head, whole)
		}
	})
}
