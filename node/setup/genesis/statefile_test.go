package genesis

import (
	"bytes"
	"crypto/sha256"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/internal/fuzztest"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
)

func encodeState(t testing.TB, state ledger.SortedState) []byte {
	var data bytes.Buffer
	if err := WriteState(&data, state); err != nil {
		t.Fatal(err)
	}
	return data.Bytes()
}

var sampleState = ledger.SortedState{{Key: []byte("a"), Value: []byte{1}}, {Key: []byte("bc"), Value: []byte{2, 3}}}

func TestMissingOrCorruptGenesisStateFileIsRejected(t *testing.T) {
	good := encodeState(t, sampleState)
	if want := "tallystick-state-1\n\x01a\x01\x01\x02bc\x02\x02\x03"; string(good) != want {
		t.Fatalf("the encoding is %q, want %q", good, want)
	}
	edited := bytes.Replace(good, []byte{2, 3}, []byte{2, 4}, 1)
	for _, c := range []struct {
		file, recorded []byte // the state file on disk, and the content whose hash is in the genesis document
		want           string
	}{
		{good, good, ""}, {nil, good, "is missing"}, {edited, good, "is damaged"}, {edited, edited, "does not have the state root"},
		{good[:len(good)-1], good[:len(good)-1], "record 2 is incomplete"},
	} {
		p := &ledger.Predecessor{StateRoot: store.RootOf(sampleState), StateFile: sha256.Sum256(c.recorded)}
		g := &Document{Doc: &types.GenesisDoc{}, Ledger: &ledger.Genesis{Predecessor: p}, dir: t.TempDir()}
		if c.file != nil {
			if err := os.WriteFile(filepath.Join(g.dir, StateFileName), c.file, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		state, err := g.readStateFile()
		if c.want == "" && !reflect.DeepEqual(state, sampleState) || c.want != "" && (err == nil || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("got %v and the error %v, want the error %q", state, err, c.want)
		}
		target := t.TempDir()
		err = g.CopyStateFile(target)
		if copied, _ := os.ReadDir(target); (err == nil) != bytes.Equal(c.file, c.recorded) || (err == nil) != (len(copied) == 1) {
			t.Errorf("%q: the copy has %v, with the error %v", c.want, copied, err)
		}
	}
}

func FuzzStateFile(tf *testing.F) {
	f := fuzztest.New(tf)
	f.Add(encodeState(tf, sampleState))
	f.Fuzz(func(t *testing.T, data []byte) {
		if state, err := decodeState(data); err == nil && len(state) > 0 && !bytes.Equal(encodeState(t, state), data) {
			t.Errorf("%x is accepted, but is not the encoding of its records", data)
		}
	})
}
