package signer

import (
	"bytes"
	"os"
	"reflect"
	"testing"
	"time"

	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/internal/fuzztest"
)

const goldenLockFile = "testdata/priv_validator_lock.json"

func goldenLockRecord() (LockRecord, types.Address) {
	address, at := bytes.Repeat([]byte{7}, 20), time.Date(2026, 1, 2, 3, 4, 5, 6, time.UTC)
	parts := types.NewPartSetFromData([]byte("a block"), types.BlockPartSizeBytes)
	id := types.BlockID{Hash: block(1).Hash, PartSetHeader: parts.Header()}
	return LockRecord{
		Request: Request{HRS{812, 2, StepPrevote}, id, at}, Previous: HRS{812, 1, StepPrecommit}, Lock: &Lock{1, id}, Parts: parts,
		Votes: []*types.Vote{{Type: prevote, Height: 812, Round: 1, BlockID: id, Timestamp: at, ValidatorAddress: address, Signature: make([]byte, 64)}},
	}, address
}

func TestSavedConsensusLockMatchesTheGoldenFile(t *testing.T) {
	v := newValidator(t)
	want, address := goldenLockRecord()
	v.check(want.write(v.path("lock"), chainID, address))
	written, _ := os.ReadFile(v.path("lock"))
	if golden, _ := os.ReadFile(goldenLockFile); !bytes.Equal(written, golden) {
		t.Fatalf("wrote %s", written)
	}
	if got, damage, err := readLockRecord(goldenLockFile, chainID, address); !reflect.DeepEqual(got, want) {
		t.Errorf("read %+v, %v, %v", got, damage, err)
	}
}

func TestCorruptConsensusLockFileNeverDecodesToWrongValues(t *testing.T) {
	want, _ := goldenLockRecord()
	golden, err := os.ReadFile(goldenLockFile)
	if err != nil {
		t.Fatal(err)
	}
	for i := range golden {
		flipped := bytes.Clone(golden)
		flipped[i] ^= 1
		for _, damaged := range [][]byte{flipped, golden[:i]} {
			f, err := decodeLockFile(damaged)
			if f.Parts == nil { // if only the saved block is damaged, the other fields must still be read
				f.Parts = want.Parts
			}
			if err == nil && !reflect.DeepEqual(f.LockRecord, want) {
				t.Fatalf("%s was read as %+v", damaged, f)
			}
		}
	}
}

func FuzzLockRecord(tf *testing.F) {
	f := fuzztest.New(tf)
	golden, _ := os.ReadFile(goldenLockFile)
	f.Add(golden)
	f.Fuzz(func(t *testing.T, in []byte) {
		if file, err := decodeLockFile(in); err == nil && file.Parts != nil && !file.Parts.HasHeader(file.Lock.ID.PartSetHeader) {
			t.Error("the record has another block than its lock")
		}
	})
}
