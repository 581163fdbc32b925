//go:build long

package network

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/node/control"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/rpc/wire"
)

// A bit of any file of a validator's data turns round while it is down, in each store at
// least once. Then either it refuses to start, or stops, and says why, or it goes on as if
// nothing had happened; what it answers is always right. (Not so
// priv_validator_state.json: it is text for people to read and mend, and has no
// checksum.)
func TestBitFlips(t *testing.T) {
	t.Parallel()
	n := New(t, 1, Options{})
	n.StartAll()
	random := Random(t)
	load := n.StartLoad(LoadOptions{Seed: random.Uint64()})
	for range 3 { // a database moves what it holds from its log to tables when it is opened
		load.WaitReceipts(80)
		n.Stop(0)
		n.Start(0)
	}
	load.WaitReceipts(80)
	load.Stop()
	n.Stop(0)
	good := filepath.Join(t.TempDir(), "good")
	if err := os.CopyFS(good, os.DirFS(n.Home(0).DataDir())); err != nil {
		t.Fatal(err)
	}
	stores := storesOf(t, n.Home(0))
	first := random.IntN(len(stores))
	refused := 0
	harmless := 0
	for round := range Rounds(t, 2, len(stores), 300) {
		putBack(t, n.Home(0), good)
		t.Log(flipBit(t, stores[(first+round)%len(stores)], random))
		n.Start(0)
		went := n.goesOnOrSaysWhy(load)
		t.Log(went)
		if went == "goes on" {
			harmless++
		} else {
			refused++
		}
		n.Kill(0)
	}
	t.Logf("%d flips harmless, %d refused", harmless, refused)
	putBack(t, n.Home(0), good)
	n.Start(0)
	n.WaitCaughtUp(0)
	load.Verify(0)
}

// putBack replaces a validator's data by a copy.
func putBack(t *testing.T, home nodehome.Dir, good string) {
	t.Helper()
	if err := os.RemoveAll(home.DataDir()); err != nil {
		t.Fatal(err)
	}
	if err := os.CopyFS(home.DataDir(), os.DirFS(good)); err != nil {
		t.Fatal(err)
	}
}

// storesOf lists what stands in a validator's data directory, each a store of its own.
func storesOf(t *testing.T, home nodehome.Dir) (stores []string) {
	t.Helper()
	entries, err := os.ReadDir(home.DataDir())
	if err != nil {
		t.Fatal(err)
	}
	for _, entry := range entries {
		if path := filepath.Join(home.DataDir(), entry.Name()); path != home.ValidatorStateFile() && path != home.CheckpointDir() && path != control.Dir(home.DataDir()) {
			stores = append(stores, path)
		}
	}
	if len(stores) < 6 {
		t.Fatalf("found only the stores %v", stores)
	}
	return stores
}

// flipBit turns a random bit of a random file of a store round, and says which.
func flipBit(t *testing.T, store string, random *rand.Rand) string {
	t.Helper()
	which, flip := bitOf(t, store, random)
	flip()
	return which
}

// bitOf chooses a random bit of a random file of a store, and says which. flip turns it round.
func bitOf(t *testing.T, store string, random *rand.Rand) (which string, flip func()) {
	t.Helper()
	var paths []string
	err := filepath.WalkDir(store, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() {
			return err
		}
		info, err := entry.Info()
		if err == nil && info.Size() > 0 {
			paths = append(paths, path)
		}
		return err
	})
	if err != nil || len(paths) == 0 {
		t.Fatalf("found %d files in %s: %v", len(paths), store, err)
	}
	path := paths[random.IntN(len(paths))]
	data, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	bit := random.IntN(8 * len(data))
	name, err := filepath.Rel(filepath.Dir(store), path)
	if err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("bit %d of byte %d of %d of %s", bit%8, bit/8, len(data), name), func() {
		data[bit/8] ^= 1 << (bit % 8)
		write(t, path, string(data))
	}
}

// goesOnOrSaysWhy waits until validator 0 either has made a payment, and answers
// everything as before, or has ended with a reason. No answer on the way may be wrong.
func (n *Network) goesOnOrSaysWhy(load *Load) (outcome string) {
	n.t.Helper()
	payment := Ask("ledger_sendRawTransactionSync", wire.Bytes(n.Transfer(loadAccounts, load.nonces[loadAccounts], 1, 0)), receiptWithin)
	n.Until("the damaged validator goes on or says why not", func() error {
		n.t.Helper()
		if !n.Running(0) {
			outcome = n.reason()
			return nil
		}
		if strings.Contains(n.Log(0), "the consensus WAL with those votes is lost or damaged") {
			outcome = "pauses voting"
			return nil
		}
		_, err := n.RPC(0).Call(context.Background(), payment)
		if no, answered := isRPCError(err); answered && no.Code == wire.CodeRejected {
			n.t.Fatalf("it has something against a payment: %v", err)
		}
		outcome = "goes on"
		return err
	})
	if outcome != "goes on" {
		return outcome
	}
	kept, _ := load.kept()
	err := load.compare(context.Background(), 0, kept)
	if err == nil {
		return outcome
	}
	var wrong *WrongAnswerError
	if errors.As(err, &wrong) {
		n.t.Fatal(err)
	}
	for _, one := range kept { // the answers that are still given must be right
		if errors.As(load.compare(context.Background(), 0, []answer{one}), &wrong) {
			n.t.Fatal(wrong)
		}
	}
	return "goes on, but " + err.Error()
}

// reason is why validator 0 has ended: the last line of its log.
func (n *Network) reason() string {
	n.t.Helper()
	p := n.validators[0].process.Load()
	log := n.Log(0)
	if p.code <= 0 || strings.Contains(log, "\ngoroutine ") {
		n.t.Errorf("exit code %d; the log:\n%s", p.code, lastLines(log, shownLines))
	}
	return "ends: " + lastLines(log, 1)
}
