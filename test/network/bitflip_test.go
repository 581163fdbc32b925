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

// The test flips a bit in each store of a stopped validator. The validator must then either exit with a reason or
// work normally, and must never give a wrong response. priv_validator_state.json is excluded, because it is a text
// file that operators may edit.
func TestBitFlipsOnDiskNeverCauseWrongResponses(t *testing.T) {
	t.Parallel()
	n := New(t, 1, Options{})
	n.StartAll()
	random := Random(t)
	load := n.StartLoad(LoadOptions{Seed: random.Uint64()})
	for range 3 { // opening a database flushes its write-ahead log to tables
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

// storesOf lists the stores in a validator's data directory.
func storesOf(t *testing.T, home nodehome.Dir) (stores []string) {
	t.Helper()
	entries, err := os.ReadDir(home.DataDir())
	if err != nil {
		t.Fatal(err)
	}
	for _, entry := range entries {
		if path := filepath.Join(home.DataDir(), entry.Name()); path != home.ValidatorStateFile() &&
			path != home.CheckpointDir() && path != control.Dir(home.DataDir()) {
			stores = append(stores, path)
		}
	}
	if len(stores) < 6 {
		t.Fatalf("found only the stores %v", stores)
	}
	return stores
}

// flipBit flips a random bit in a store, and returns its location.
func flipBit(t *testing.T, store string, random *rand.Rand) string {
	t.Helper()
	which, flip := bitOf(t, store, random)
	flip()
	return which
}

// bitOf chooses a random bit in a store. It returns the bit's location and a function that flips it.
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

// goesOnOrSaysWhy waits until validator 0 either commits a payment and repeats its earlier responses, or exits with
// a reason. Any wrong response fails the test.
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
	for _, one := range kept { // every successful response must be correct
		if errors.As(load.compare(context.Background(), 0, []answer{one}), &wrong) {
			n.t.Fatal(wrong)
		}
	}
	return "goes on, but " + err.Error()
}

// reason returns the last log line of validator 0, which explains its exit.
func (n *Network) reason() string {
	n.t.Helper()
	p := n.validators[0].process.Load()
	log := n.Log(0)
	if p.code <= 0 || strings.Contains(log, "\ngoroutine ") {
		n.t.Errorf("exit code %d; the log:\n%s", p.code, lastLines(log, shownLines))
	}
	return "ends: " + lastLines(log, 1)
}
