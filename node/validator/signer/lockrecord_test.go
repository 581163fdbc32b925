package signer

import (
	"bytes"
	"os"
	"path/filepath"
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

// A node ignores a lock record that it cannot decode, so a start on a release's home would not show this.
func TestConsensusLockFilesOfOldReleasesCanBeRead(t *testing.T) {
	files, err := filepath.Glob("../../../test/compat/testdata/*/homes/lock-record.json")
	if err != nil {
		t.Fatal(err)
	}
	locks := 0
	for _, file := range files {
		data, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		f, err := decodeLockFile(data)
		if err == nil && f.Request.Height > f.Previous.Height && f.Request.Step != StepPrecommit {
			continue // the release was stopped at a new height, before it could lock a block
		}
		locks++
		if err != nil || f.Lock == nil || f.Parts == nil || len(f.Votes) == 0 {
			t.Fatalf("%s: got %+v, %v; want a lock with its block and votes", file, f.LockRecord, err)
		}
		if r := f.Request; r.Step != StepPrecommit || r.Round != f.Lock.Round || r.Height != f.Votes[0].Height {
			t.Errorf("%s: the request %+v is not the precommit of the lock %+v", file, r, f.Lock)
		}
	}
	if locks == 0 {
		t.Error("no release has a record with a lock")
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
