package backend

import (
	"bytes"
	"errors"
	"slices"
	"testing"

	cometdb "github.com/cometbft/cometbft-db"
	sm "github.com/cometbft/cometbft/state"
	cometstore "github.com/cometbft/cometbft/store"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/feed"
)

// storedBlock is a block store whose block 1 spans several parts. It counts the reads of parts and whole blocks.
type storedBlock struct {
	sm.BlockStore
	db            cometdb.DB
	txs           [][]byte
	parts, wholes int
}

func (s *storedBlock) LoadBlockPart(height int64, i int) *types.Part {
	s.parts++
	return s.BlockStore.LoadBlockPart(height, i)
}

func (s *storedBlock) LoadBlock(height int64) *types.Block {
	s.wholes++
	return s.BlockStore.LoadBlock(height)
}

// storeBlock stores the block's encoding after a prefix. The first transaction is the one that crowdedChain indexes.
func storeBlock(t *testing.T, prefix []byte, padding int) *storedBlock {
	s := &storedBlock{db: cometdb.NewMemDB()}
	s.txs = [][]byte{[]byte("1 0"), make([]byte, padding), bytes.Repeat([]byte("long"), 40_000), {}, {7}}
	block := types.MakeBlock(1, types.ToTxs(s.txs), &types.Commit{}, nil)
	block.ProposerAddress, block.ValidatorsHash = make([]byte, 20), make([]byte, 32)
	message, err1 := block.ToProto()
	encoded, err2 := message.Marshal()
	if err := errors.Join(err1, err2); err != nil {
		t.Fatal(err)
	}
	s.BlockStore = cometstore.NewBlockStore(s.db)
	s.SaveBlock(block, types.NewPartSetFromData(append(prefix, encoded...), types.BlockPartSizeBytes), &types.Commit{Height: 1})
	return s
}

func indexedBackend(t *testing.T) *Backend {
	genesis, err := ledgertest.Genesis(ledger.PolicyOpen, "payer").Build()
	if err != nil {
		t.Fatal(err)
	}
	c := &crowdedChain{genesis.Network.Settlement, ledgertest.Address("payer"), payee, customerPayments, 1}
	return &Backend{Index: c.index(t, genesis), Failed: func(err error) { t.Error(err) }}
}

func TestTransactionsAreReadWithoutLoadingTheirBlock(t *testing.T) {
	b := indexedBackend(t)
	check := func(s *storedBlock) {
		b.Blocks = s
		for i, want := range s.txs {
			first, err1 := b.Raw(1, i+1)
			raw, err2 := b.RawAt(ledger.Place{Height: 1, Index: uint32(i)}, crypto.Keccak256(want))
			if !slices.EqualFunc(first, s.txs[:i+1], bytes.Equal) || !bytes.Equal(raw, want) {
				t.Fatalf("transaction %d differs: %v, %v", i, err1, err2)
			}
			if i == 0 && s.parts != 2 {
				t.Errorf("two reads of the first transaction loaded %d parts", s.parts)
			}
		}
	}
	// A part ends at each byte around the tag and length of the long transaction.
	const guess = 60_000
	aligned := guess + int(types.BlockPartSizeBytes) - bytes.Index(storeBlock(t, nil, guess).LoadBlockPart(1, 0).Bytes, []byte("long"))
	for shift := -1; shift <= 5; shift++ {
		s := storeBlock(t, nil, aligned+shift)
		if check(s); s.wholes > 0 {
			t.Errorf("shift %d: the whole block was loaded", shift)
		}
	}
	check(storeBlock(t, []byte{0x78, 1}, 0)) // early releases accepted unknown protobuf fields
}

func TestDamagedBlockPartStopsTheNode(t *testing.T) {
	b := indexedBackend(t)
	for damage, spoil := range map[string]func([]byte) []byte{
		"lost":           func([]byte) []byte { return []byte{} },
		"truncated":      func(part []byte) []byte { return part[:100] },
		"changed byte":   func(part []byte) []byte { return bytes.Replace(part, []byte("1 0"), []byte("1 1"), 1) },
		"changed length": func(part []byte) []byte { return bytes.Replace(part, []byte("\x031 0"), []byte("\xff1 0"), 1) },
	} {
		s, key := storeBlock(t, nil, 0), []byte("P:1:0")
		part, err := s.db.Get(key)
		if err := errors.Join(err, s.db.Set(key, spoil(part))); err != nil {
			t.Fatal(err)
		}
		failures := 0
		b.Blocks, b.Failed = s, func(error) { failures++ }
		_, err1 := b.Transaction(crypto.Keccak256(s.txs[0]))
		_, err2 := b.Raw(1, 1)
		_, err3 := b.Block(1)
		if failures != 3 || err1 == nil || err2 == nil || err3 == nil {
			t.Errorf("%s: %d failures: %v; %v; %v", damage, failures, err1, err2, err3)
		}
	}
}

func TestPartialReadsOfAPrunedBlockDoNotStopTheNode(t *testing.T) {
	b := indexedBackend(t)
	b.Blocks = cometstore.NewBlockStore(cometdb.NewMemDB())
	if err := b.Index.Prune(t.Context(), 5); err != nil {
		t.Fatal(err)
	}
	_, err1 := b.Summary(1)
	_, err2 := b.Raw(1, 1)
	_, err3 := b.RawAt(ledger.Place{Height: 1}, crypto.Hash{})
	_, err4 := b.ResultsAt(ledger.Place{Height: 1})
	_, err5 := b.ResultsAt(ledger.FirstPlace(1))
	for i, err := range []error{err1, err2, err3, err4, err5, b.ScanReceipts(1, 0, 1, nil), b.SkimReceipts(1, 1, nil, nil)} {
		if !errors.Is(err, feed.ErrNotKept) {
			t.Errorf("read %d: %v", i, err)
		}
	}
}
