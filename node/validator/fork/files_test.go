package fork

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/types"
)

func TestForkEvidenceFilesAreLimitedInNumberAndNeverOverwritten(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "conflicts")
	for i := range 2 * maxConflicts {
		for height := range int64(2) {
			must(t, SaveConflict(dir, Conflict{Peer: p2p.ID(fmt.Sprintf("%040d", i)), Height: height + 1}))
		}
	}
	must(t, os.WriteFile(filepath.Join(dir, "damaged.json"), []byte("{"), 0o600))
	conflicts, err := ReadConflicts(dir)
	if err == nil || len(conflicts) != maxConflicts || conflicts[0].Height != 1 {
		t.Errorf("read %v, %v", conflicts, err)
	}
}

func TestChainCountsAsStartedIfItsMarkerFileMatchesOrIsCorrupt(t *testing.T) {
	file := filepath.Join(t.TempDir(), "chain-started")
	marker := func(network, state string) Marker {
		m, err := NewMarker(file, &types.GenesisDoc{ChainID: network, AppState: []byte(state)})
		must(t, err)
		return m
	}
	ours := marker("one", `{"a":1}`)
	if ours.Started() {
		t.Error("a new home counts as started")
	}
	must(t, ours.Write())
	if !ours.Started() || !marker("one", "{\r\n  \"a\": 1\r\n}").Started() {
		t.Error("the marker is not recognised for the same network")
	}
	if marker("two", `{"a":1}`).Started() || marker("one", `{"a":2}`).Started() {
		t.Error("the marker applies to another network")
	}
	for _, damaged := range []string{"", "abcd\n", "not hexadecimal"} {
		must(t, os.WriteFile(file, []byte(damaged), 0o600))
		if !ours.Started() {
			t.Errorf("the marker %q is ignored", damaged)
		}
	}
}
