package genesis

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/consensuskey"
)

// The CLI rejects invalid consensus keys, but Read must accept them, because an existing network's genesis may contain
// one.
func TestExistingGenesisWithAnInvalidConsensusKeyCanStillBeRead(t *testing.T) {
	for name, key := range map[string]ledger.ConsensusKey{"small order": {1}, "off the curve": {2}} {
		if consensuskey.Check(key) == nil {
			t.Fatalf("%s: the key is valid", name)
		}
		spec := testSpec(t)
		spec.Validators[1].ConsensusKey = key[:]
		data, err := spec.Document()
		if err != nil {
			t.Fatal(err)
		}
		path := filepath.Join(t.TempDir(), "genesis.json")
		if err := os.WriteFile(path, data, 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := Read(path); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
}
