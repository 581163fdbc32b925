package lastsign

import (
	"bytes"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"testing"

	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/privval"
)

func TestCometBFTCanReadEverySavedLastSignState(t *testing.T) {
	dir := t.TempDir()
	key, path := filepath.Join(dir, "key"), filepath.Join(dir, "state")
	privval.NewFilePV(ed25519.GenPrivKey(), key, path).Save()
	for i, c := range []struct {
		name      string
		before    func() error
		signBytes int
		inPlace   bool
	}{
		{name: "a file that CometBFT wrote", signBytes: 120},
		{name: "the usual case", signBytes: 130, inPlace: true},
		{name: "a shorter state", signBytes: 30, inPlace: true},
		{name: "a state larger than a sector", signBytes: sectorBytes},
		{name: "after a large state", signBytes: 120},
		{name: "a deleted file", signBytes: 120, before: func() error { return os.Remove(path) }},
	} {
		old, err := os.Open(path) // keep the file open, so that a replacement gets a different inode
		if err == nil && c.before != nil {
			err = c.before()
		}
		want := privval.FilePVLastSignState{
			Height:    int64(i + 1),
			Round:     2,
			Step:      2,
			Signature: make([]byte, 64),
			SignBytes: bytes.Repeat([]byte{7}, c.signBytes),
		}
		if err == nil {
			err = Save(path, &want)
		}
		if err != nil {
			t.Fatalf("%s: %v", c.name, err)
		}
		got := privval.LoadFilePV(key, path).LastSignState
		if got.Height != want.Height || got.Round != want.Round || got.Step != want.Step ||
			!bytes.Equal(got.SignBytes, want.SignBytes) || !bytes.Equal(got.Signature, want.Signature) {
			t.Errorf("%s: read %+v, want %+v", c.name, got, want)
		}
		before, _ := old.Stat()
		if after, _ := os.Stat(path); os.SameFile(before, after) != c.inPlace || after.Mode().Perm() != 0o600 {
			t.Errorf("%s: overwritten in place: %t, want %t; mode %s", c.name, !c.inPlace, c.inPlace, after.Mode())
		}
		old.Close()
	}
}

// If a crash interrupts overwriting height 199 with 200 after one digit, the file says 299. The checksum must detect
// this.
func TestPartiallyWrittenLastSignStateIsDetected(t *testing.T) {
	path := filepath.Join(t.TempDir(), "state")
	var states []privval.FilePVLastSignState
	var files [][]byte
	for _, height := range []byte{199, 200} {
		state := privval.FilePVLastSignState{
			Height:    int64(height),
			Step:      3,
			Signature: bytes.Repeat([]byte{height}, 64),
			SignBytes: bytes.Repeat([]byte{height}, 120),
		}
		saveErr := Save(path, &state)
		data, err := os.ReadFile(path)
		if saveErr != nil || err != nil {
			t.Fatal(saveErr, err)
		}
		states, files = append(states, state), append(files, data)
	}
	for at := range sectorBytes + 1 {
		for first := range files {
			torn := slices.Concat(files[first][:at], files[1-first][at:])
			if err := os.WriteFile(path, torn, 0o600); err != nil {
				t.Fatal(err)
			}
			var want privval.FilePVLastSignState
			intact := slices.IndexFunc(files, func(file []byte) bool { return bytes.Equal(file, torn) })
			if intact >= 0 {
				want = states[intact]
			}
			if got, lost, err := Read(path); err != nil || (lost == nil) != (intact >= 0) || !reflect.DeepEqual(got, want) {
				t.Fatalf("%s: read %+v, %v, %v", torn, got, lost, err)
			}
		}
	}
}
