package screen

import (
	"bytes"
	"runtime"
	"testing"

	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"
	"google.golang.org/protobuf/encoding/protowire"

	"github.com/tallystick/tallystick/internal/fuzztest"
)

// nested wraps content in nested protobuf messages. path lists their field numbers, outermost first.
func nested(content []byte, path ...protowire.Number) []byte {
	for i := len(path) - 1; i >= 0; i-- {
		content = protowire.AppendBytes(protowire.AppendTag(nil, path[i], protowire.BytesType), content)
	}
	return content
}

// allocated decodes message as a block, and returns the number of bytes allocated.
func allocated(message []byte) uint64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_ = new(cmtproto.Block).Unmarshal(message) // only the allocations matter, not whether decoding succeeds
	runtime.ReadMemStats(&after)
	return after.TotalAlloc - before.TotalAlloc
}

// The test finds every repeated field in CometBFT's block message by trying all field paths. It fails if a CometBFT
// upgrade adds a repeated field that blockSchema does not limit.
func TestBlockSchemaLimitsEveryRepeatedField(t *testing.T) {
	const repeats = 2 * spareItems
	lists := 0
	var explore func(path ...protowire.Number)
	explore = func(path ...protowire.Number) {
		for field := range protowire.Number(8) {
			field++
			// A field is a nested message if malformed content fails to decode. It is a repeated field if a second
			// occurrence makes the decoded block larger.
			decoded := func(content []byte, times int) (int, error) {
				var m cmtproto.Block
				err := m.Unmarshal(nested(bytes.Repeat(nested(content, field), times), path...))
				return m.Size(), err
			}
			once, err := decoded(nil, 1)
			if err != nil {
				continue
			}
			if twice, _ := decoded(nil, 2); twice > once {
				lists++
				if blockSchema.check(nested(bytes.Repeat(nested(nil, field), repeats), path...)) == nil {
					t.Errorf("field %d in %v is a list that is not counted", field, path)
				}
			}
			if _, err := decoded([]byte{0xff}, 1); err != nil {
				explore(append(path[:len(path):len(path)], field)...)
			}
		}
	}
	explore()
	if lists != 6 {
		t.Errorf("found %d lists, want 6", lists)
	}
}

func TestBlockSchemaAcceptsManySmallTransactions(t *testing.T) {
	absent := types.NewCommitSigAbsent()
	block := &cmtproto.Block{LastCommit: &cmtproto.Commit{}}
	for range types.MaxVotesCount {
		block.LastCommit.Signatures = append(block.LastCommit.Signatures, *absent.ToProto())
	}
	for range 200_000 {
		block.Data.Txs = append(block.Data.Txs, make([]byte, bytesPerItem-2))
	}
	encoded, err := block.Marshal()
	if err == nil {
		err = blockSchema.check(encoded)
	}
	if err != nil {
		t.Fatal(err)
	}
}

// FuzzBlockItems repeats arbitrary protobuf fields of a block. A message that is still accepted must be cheap to decode.
func FuzzBlockItems(tf *testing.F) {
	f := fuzztest.New(tf)
	f.Add(nested(nil, 2, 1))
	f.Add(nested(nil, 4, 4))
	f.Add(nested(nil, 3, 1, 1, 1))
	f.Add(append(nested(nil, 3, 1, 2, 3), nested(make([]byte, 90), 15)...))
	f.Fuzz(func(t *testing.T, fields []byte) {
		message := bytes.Repeat(fields, (128<<10)/(len(fields)+1))
		if blockSchema.check(message) != nil {
			return
		}
		if got, limit := allocated(message), uint64(32*len(message)+16<<20); got > limit {
			t.Errorf("decoding %d bytes allocated %d", len(message), got)
		}
	})
}
