package remotesigner

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/cometbft/cometbft/crypto/ed25519"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"

	"github.com/tallystick/tallystick/config/atomicfile"
)

// Horcrux generates a new connection key at every start.
func TestSignerWithChangingIDWorksWithoutSignerID(t *testing.T) {
	k, _ := newKeeper(t)
	e := newNode(t, k.Public(), "")
	for height := range int64(2) {
		stop := serve(t, k, ed25519.GenPrivKey(), chainID, e.addressed())
		for !e.client.alive() {
			if err := e.client.WaitReady(soon(t)); err != nil {
				t.Fatal(err)
			}
		}
		if err := e.client.SignVote(chainID, vote(cmtproto.PrevoteType, height+1, 0, 1, 1)); err != nil {
			t.Fatal(err)
		}
		if err := stop(); err != nil {
			t.Fatal(err)
		}
	}
}

// abandonWrite leaves what a writer that was killed in dir would, and returns its path.
func abandonWrite(t *testing.T, dir string) (path string) {
	t.Helper()
	killed := errors.New("killed")
	err := atomicfile.Install(filepath.Join(dir, "file"), 0o600, func(io.Writer) error { return nil }, func(temporary, _ string) error {
		path = temporary
		return killed
	})
	if !errors.Is(err, killed) {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func TestOpenRemovesTemporaryFilesOnlyWithTheLock(t *testing.T) {
	h := Home(t.TempDir())
	must(Init(h, nil, nil, Unknown))(t)
	running := must(Open(h, nil, 0))(t)
	notes := filepath.Join(h.dir().DataDir(), "notes.tmp")
	if err := os.WriteFile(notes, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	files := []string{notes, abandonWrite(t, string(h)), abandonWrite(t, h.dir().DataDir()), abandonWrite(t, h.dir().KeysDir())}
	if _, err := Open(h, nil, 0); !errors.Is(err, ErrInUse) {
		t.Fatal(err)
	}
	for _, file := range files {
		must(os.Stat(file))(t)
	}
	if err := errors.Join(running.Close(), must(Open(h, nil, 0))(t).Close()); err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		if _, err := os.Stat(file); (err == nil) != (file == notes) {
			t.Errorf("%s after a restart: %v", file, err)
		}
	}
}
