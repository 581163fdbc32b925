//go:build long

package replay

import (
	"slices"
	"strings"
	"testing"
	"time"

	cometdb "github.com/cometbft/cometbft-db"
	abci "github.com/cometbft/cometbft/abci/types"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/storage/index"
)

// Block-level events are decoded from CometBFT's saved response, and invalid ones cause an error.
func TestSourceDecodesBlockLevelEvents(t *testing.T) {
	want := ledger.Event{
		Type: ledger.EventHoldReleased, Other: crypto.Address{1}, From: crypto.Address{2}, To: crypto.Address{3}, Asset: crypto.Address{4},
		Amount: ledger.NewAmount(5), Number: uint64(ledger.HoldExpired),
	}
	saved := &abci.ResponseFinalizeBlock{AppHash: make([]byte, 32)}
	event := abci.Event{Type: want.Type.Name()}
	for _, a := range want.Attributes() {
		event.Attributes = append(event.Attributes, abci.EventAttribute{Key: a.Key, Value: a.Value})
	}
	saved.Events = []abci.Event{event}
	meta := &types.BlockMeta{BlockID: types.BlockID{Hash: make([]byte, 32)}, Header: types.Header{Height: 9, Time: time.Unix(1_700_000_000, 5)}}
	b, err := new(Source).block(9, meta, new(types.Block), saved)
	if err != nil || !slices.Equal(b.Events, []ledger.Event{want}) || b.Height != 9 || len(b.Txs) != 0 {
		t.Fatalf("%+v, %v", b, err)
	}
	saved.Events[0].Type = "lost"
	if _, err := new(Source).block(9, meta, new(types.Block), saved); err == nil || !strings.Contains(err.Error(), "events of block 9") {
		t.Errorf("error %v", err)
	}
}

// resultless is a fake block store that returns an empty block for every height.
type resultless struct{ sm.BlockStore }

func (resultless) LoadBlockMeta(int64) *types.BlockMeta { return new(types.BlockMeta) }
func (resultless) LoadBlock(int64) *types.Block         { return new(types.Block) }

func TestReadingAStoredBlockFailsIfItsResultsAreMissing(t *testing.T) {
	s := &Source{Blocks: resultless{}, Results: sm.NewStore(cometdb.NewMemDB(), sm.StoreOptions{}), Index: emptyIndex(t)}
	if _, err := s.Stored(9); err == nil || !strings.Contains(err.Error(), "results of block 9 are missing") {
		t.Errorf("got %v", err)
	}
}

// emptyIndex returns an index without blocks.
func emptyIndex(t *testing.T) *index.Index {
	x, err := index.Open(t.TempDir(), index.Options{Network: new(ledger.Network)})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { x.Close() })
	return x
}
