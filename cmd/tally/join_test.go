package main

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/cometbft/cometbft/p2p"

	"github.com/tallystick/tallystick/node/peers/statesync"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

func TestJoinReadsPeersFromTheEnvironment(t *testing.T) {
	const peer = "0123456789012345678901234567890123456789@127.0.0.1:1"
	t.Setenv(peersVariable, peer)
	settings, err := prepareJoin(nodehome.Dir(t.TempDir()), documentWithoutCards(t), nil)
	if err != nil || !slices.Equal(settings.P2P.Peers, []string{peer}) {
		t.Errorf("the peers are %v: %v", settings.P2P.Peers, err)
	}
}

// documentWithoutCards writes a genesis document that lists no nodes, and returns its path.
func documentWithoutCards(t *testing.T) (path string) {
	t.Helper()
	text, err := os.ReadFile("../../test/compat/testdata/b3fdabc/homes/genesis.json")
	if err != nil {
		t.Fatal(err)
	}
	var document map[string]json.RawMessage
	if err := json.Unmarshal(text, &document); err != nil {
		t.Fatal(err)
	}
	delete(document, "cards")
	if text, err = json.Marshal(document); err != nil {
		t.Fatal(err)
	}
	path = filepath.Join(t.TempDir(), "genesis.json")
	if err := os.WriteFile(path, text, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// A rejected join must not leave a home directory, which the next attempt would mistake for an existing node.
func TestRejectedJoinCommandLeavesNoHomeDirectory(t *testing.T) {
	t.Parallel()
	text, err := os.ReadFile("../../test/compat/testdata/b3fdabc/homes/genesis.json")
	if err != nil {
		t.Fatal(err)
	}
	alone, err := os.ReadFile(documentWithoutCards(t))
	if err != nil {
		t.Fatal(err)
	}
	dir, peer := t.TempDir(), []string{"0123456789012345678901234567890123456789@127.0.0.1:1"}
	for name, c := range map[string]struct {
		document []byte
		peers    []string
		code     int
	}{
		"no document":         {nil, peer, exitConfig},
		"half a document":     {text[:len(text)/2], peer, exitConfig},
		"a peer that is none": {text, []string{"somebody"}, exitUsage},
		"no peer":             {alone, nil, exitUsage},
	} {
		path, home := filepath.Join(dir, name+".json"), nodehome.Dir(filepath.Join(dir, name))
		if c.document != nil {
			if err := os.WriteFile(path, c.document, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		if _, err := prepareJoin(home, path, c.peers); err == nil || asFailure(err).code != c.code {
			t.Errorf("%s: %v", name, err)
		}
		if _, err := os.Stat(string(home)); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("%s: the home is left: %v", name, err)
		}
	}
}

func TestJoinSuggestsACommandForEachGroupOfConflictingPeers(t *testing.T) {
	conflict := &statesync.ConflictError{Sides: []statesync.Side{{Peers: []p2p.ID{"b", "c"}}, {Peers: []p2p.ID{"a"}}}}
	text := chooseSideText(conflict, []string{"a@[::1]:1", "b@[::1]:2", "c@[::1]:3", "d@[::1]:4"}, "Bank A")
	for _, peers := range []string{"'b@[::1]:2,c@[::1]:3'", "'a@[::1]:1'"} {
		if !strings.Contains(text, "\n  tally join --home 'Bank A' --only --peers "+peers) {
			t.Errorf("there is no command for %s in: %s", peers, text)
		}
	}
}

func TestJoinCommandDoesNotSaveAMalformedPeerAddress(t *testing.T) {
	home, valid := nodehome.Dir(t.TempDir()), strings.Repeat("a", 40)+"@127.0.0.1:1"
	for _, peer := range []string{valid, valid[1:], valid} {
		if _, err := prepareJoin(home, documentWithoutCards(t), []string{peer}); (err == nil) != (peer == valid) {
			t.Errorf("%s: %v", peer, err)
		}
	}
}
