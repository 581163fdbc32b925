package remotesigner

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

var quiet = slog.New(slog.NewTextHandler(io.Discard, nil))

// signAt opens the signer in directory h, and signs a prevote for test block n at the given height.
func signAt(t *testing.T, h Home, height int64, n byte) error {
	t.Helper()
	o, err := Open(h, nil, 0)
	if err != nil {
		return err
	}
	return errors.Join(o.Keeper.SignVote(chainID, vote(cmtproto.PrevoteType, height, 0, n, 1)), o.Close())
}

func must[T any](v T, err error) func(testing.TB) T {
	return func(t testing.TB) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

// refused checks that err contains the given text.
func refused(t *testing.T, what string, err error, says string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), says) {
		t.Errorf("%s: %v; want %q", what, err, says)
	}
}

// A key moves to exactly one machine, with its last-sign state. Unsafe ways to move it fail with an explanation.
func TestKeyMovesToExactlyOneSigner(t *testing.T) {
	dir := t.TempDir()
	old := Home(filepath.Join(dir, "old"))
	next := Home(filepath.Join(dir, "next"))
	third := Home(filepath.Join(dir, "third"))
	before := must(Init(old, nil, nil, Unknown))(t)
	if err := signAt(t, old, 7, 1); err != nil {
		t.Fatal(err)
	}
	_, err := Invite(old)
	refused(t, "an invitation where a key is", err, "already contains a signer")
	invitation := must(Invite(next))(t)
	if again := must(Invite(next))(t); again != invitation {
		t.Error("a second invitation differs")
	}
	refused(t, "a start before the key is there", signAt(t, next, 8, 1), "no signer found in")

	running := must(Open(old, nil, 0))(t)
	_, err = Send(old.dir(), invitation, quiet)
	refused(t, "a key that is in use", err, "another process")
	if err := running.Close(); err != nil {
		t.Fatal(err)
	}
	_, err = Send(old.dir(), "0x12", quiet)
	refused(t, "a shortened invitation", err, "64 hexadecimal digits")

	// A key that was copied by hand without its last-sign state cannot be used for signing.
	copied := Home(filepath.Join(dir, "copied"))
	if err := errors.Join(os.CopyFS(string(copied), os.DirFS(string(old))), os.Remove(copied.RecordFile())); err != nil {
		t.Fatal(err)
	}
	if err := signAt(t, copied, 8, 1); !errors.Is(err, ErrNoSignState) {
		t.Errorf("a key without its record: %v", err)
	}
	_, err = Send(copied.dir(), invitation, quiet)
	refused(t, "moving a key without its record", err, ErrNoSignState.Error())

	key, err := os.ReadFile(old.dir().ValidatorKeyFile())
	if err != nil {
		t.Fatal(err)
	}
	sealed := must(Send(old.dir(), invitation, quiet))(t)
	refused(t, "the old signer", signAt(t, old, 8, 1), nodehome.ErrMoved.Error())
	// Simulate a crash before Send deleted the key file, or an operator who restores that file.
	if err := os.WriteFile(old.dir().ValidatorKeyFile(), key, 0o600); err != nil {
		t.Fatal(err)
	}
	refused(t, "the old signer with its key put back", signAt(t, old, 8, 1), nodehome.ErrMoved.Error())
	if again := must(Send(old.dir(), invitation, quiet))(t); string(again.Sealed) != string(sealed.Sealed) {
		t.Error("the same key is sealed twice")
	}
	if _, err := os.Stat(old.dir().ValidatorKeyFile()); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the key is still there: %v", err)
	}
	elsewhere := must(Invite(third))(t)
	_, err = Send(old.dir(), elsewhere, quiet)
	refused(t, "a second machine", err, "cannot be sent to another")
	_, err = Receive(third, sealed, nil, nil)
	refused(t, "a file for another machine", err, "is sealed for the invitation")
	_, err = Receive(third, &SealedKey{For: elsewhere, Sealed: sealed.Sealed}, nil, nil)
	refused(t, "a file that says it is for this machine", err, "is damaged")

	opener, err := os.ReadFile(next.invitationFile())
	if err != nil {
		t.Fatal(err)
	}
	after := must(Receive(next, sealed, nil, nil))(t)
	if after.ConsensusKey != before.ConsensusKey || after.ID == before.ID {
		t.Errorf("%+v was moved, and %+v is there", before, after)
	}
	if err := os.WriteFile(next.invitationFile(), opener, 0o600); err != nil { // as after a crash just before the move completes
		t.Fatal(err)
	}
	refused(t, "a second vote on the new machine", signAt(t, next, 7, 2), "already signed a different")
	if err := signAt(t, next, 8, 1); err != nil {
		t.Error(err)
	}
	_, err = Receive(next, sealed, nil, nil)
	refused(t, "the same file again", err, "already contains a signer")
	running = must(Open(next, nil, 0))(t)
	_, err = Receive(next, sealed, nil, nil)
	refused(t, "the same file for a signer that runs", err, "another process")
	if err := running.Close(); err != nil {
		t.Fatal(err)
	}
	if err := os.Remove(next.SettingsFile()); err != nil { // an operator tries to bypass the "already contains a signer" error
		t.Fatal(err)
	}
	_, err = Receive(next, sealed, nil, nil)
	refused(t, "the old record again", err, "has no open invitation")
}

// A node's local key can move to a remote signer, after which the node refuses to start with that key.
func TestKeyMovesFromANodeToASigner(t *testing.T) {
	dir := t.TempDir()
	node, next := nodehome.Dir(filepath.Join(dir, "node")), Home(filepath.Join(dir, "next"))
	identity := must(nodehome.Init(node, config.Default()))(t)
	if err := os.Mkdir(node.LedgerDir(), 0o700); err != nil {
		t.Fatal(err)
	}
	sealed := must(Send(node, must(Invite(next))(t), quiet))(t)
	after := must(Receive(next, sealed, nil, nil))(t)
	if want := fmt.Sprintf("0x%x", identity.ConsensusKey); after.ConsensusKey != want {
		t.Errorf("the signer has the key %s, want %s", after.ConsensusKey, want)
	}
	if _, err := nodehome.ReadIdentity(node); !errors.Is(err, nodehome.ErrMoved) {
		t.Errorf("the node has its key still: %v", err)
	}
	_, err := Invite(Home(node))
	refused(t, "a signer in a node's directory", err, "is a node's directory")

	// The member rotates to a new key, which is stored on the node again.
	other := nodehome.Dir(filepath.Join(dir, "other"))
	must(nodehome.Init(other, config.Default()))(t)
	if err := os.Rename(other.ValidatorKeyFile(), node.ValidatorKeyFile()); err != nil {
		t.Fatal(err)
	}
	if _, err := nodehome.ReadIdentity(node); err != nil {
		t.Errorf("a key that was never moved: %v", err)
	}
	_, err = Send(node, sealed.For, quiet)
	refused(t, "the moved key, where another one is", err, "a different key has been installed")
	key := must(os.ReadFile(node.ValidatorKeyFile()))(t)
	if err := os.WriteFile(node.ValidatorKeyFile(), key[1:], 0o600); err != nil {
		t.Fatal(err)
	}
	_, err = Send(node, sealed.For, quiet)
	refused(t, "the moved key, if its replacement is damaged", err, "cannot be read")
	if _, err := os.Stat(node.ValidatorKeyFile()); err != nil {
		t.Error(err)
	}
}

// The operator replaces a lost last-sign state by stating the highest height that may have been signed.
func TestOperatorCanReplaceALostLastSignState(t *testing.T) {
	h := Home(t.TempDir())
	must(Init(h, nil, nil, Unknown))(t)
	for _, content := range []string{"", "{", "{}", "null", `{"step": 3}`} {
		if err := os.WriteFile(h.RecordFile(), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		if err := signAt(t, h, 10, 1); !errors.Is(err, ErrNoSignState) {
			t.Errorf("the record %q: %v", content, err)
		}
	}
	if err := os.RemoveAll(filepath.Dir(h.RecordFile())); err != nil {
		t.Fatal(err)
	}
	if err := signAt(t, h, 10, 1); !errors.Is(err, ErrNoSignState) {
		t.Errorf("without data: %v", err)
	}
	o := must(Open(h, nil, 20))(t)
	if err := o.Keeper.SignVote(chainID, vote(cmtproto.PrevoteType, 20, 0, 1, 1)); err == nil {
		t.Error("it signs at a height up to which it may have signed")
	}
	if err := errors.Join(o.Keeper.SignVote(chainID, vote(cmtproto.PrevoteType, 21, 0, 1, 1)), o.Close()); err != nil {
		t.Error(err)
	}
	if err := signAt(t, h, 22, 1); err != nil {
		t.Error(err)
	}
	o = must(Open(h, nil, 22))(t)
	if err := o.Keeper.SignVote(chainID, vote(cmtproto.PrecommitType, 22, 5, 1, 1)); err == nil {
		t.Error("it signs in a later round of the height up to which it may have signed")
	}
	if err := o.Close(); err != nil {
		t.Error(err)
	}
}
