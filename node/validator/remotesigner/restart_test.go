package remotesigner

import (
	"errors"
	"io"
	"os"
	"path/filepath"
	"testing"

	"github.com/cometbft/cometbft/crypto/ed25519"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"

	"github.com/tallystick/tallystick/internal/atomicfile"
)

// If signer.id is unset, the node accepts a signer whose connection key changes at every start, as Horcrux's does.
func TestSignerMayChangeItsIDIfNoneIsConfigured(t *testing.T) {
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

// abandonWrite creates the temporary file that a crash during an atomic write would leave in dir, and returns its path.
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

func TestOpenRemovesTemporaryFilesUnlessASignerIsRunning(t *testing.T) {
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
