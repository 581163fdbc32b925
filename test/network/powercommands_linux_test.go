//go:build long

package network

import (
	"bytes"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/rpc/wire"
)

// atExit is a disk operation limit so high that Disk.Run cuts the power only after the command exits.
const atExit = math.MaxInt32

// readTree returns the content of all non-empty files below dir, by path.
func readTree(t testing.TB, dir string) map[string][]byte {
	t.Helper()
	files := map[string][]byte{}
	err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || !e.Type().IsRegular() {
			return err
		}
		data, err := os.ReadFile(path)
		if len(data) > 0 {
			files[path] = data
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// Every file that a successful command wrote must survive a power cut, even if the command also created its directory.
func TestPowerCutAfterACommandKeepsTheFilesItWrote(t *testing.T) {
	t.Parallel()
	n, dir := New(t, 1, Options{Config: busyStorage(t)}), t.TempDir()
	d, home := NewDisk(t, dir, Random(t)), string(n.Home(0))
	n.StartAll()
	n.tally(0, "snapshot", "create", "--home", home)
	for _, command := range []string{
		"init --home DIR/a/node",
		"signer init --home DIR/b/signer",
		"signer invite --home DIR/c/signer",
		"key new --light --keys DIR/d/keys",
		"apikey new --name clerk --account all --file DIR/keys.toml",
		"snapshot export --home HOME DIR/ledger.snapshot",
		"archive create --home HOME DIR/e/archive",
		"backup --home HOME DIR/backup",
	} {
		before := len(readTree(t, dir))
		n.tally(0, strings.Fields(strings.NewReplacer("DIR", dir, "HOME", home).Replace(command))...)
		written := readTree(t, dir)
		if len(written) == before {
			t.Errorf("%s wrote no file", command)
		}
		d.restorePower(Discarded)
		kept := readTree(t, dir)
		for path, data := range written {
			if !bytes.Equal(kept[path], data) {
				t.Errorf("%s: %s has %d of %d bytes", command, path, len(kept[path]), len(data))
			}
		}
	}
}

// A payment run loses power at random points, and pays each row exactly once.
func TestPowerCutsDuringPayCommandStillPayEachRowOnce(t *testing.T) {
	t.Parallel()
	n, random := New(t, 1, Options{}), Random(t)
	b := newBackOffice(t, "http://"+n.validators[0].rpc)
	var files []string
	for range Rounds(t, 2, 2, 20) {
		files = append(files, b.writeFile(200))
	}
	d := NewDisk(t, b.home, random)
	cuts := 0
	checked := uint64(0)
	n.StartAll()
	for _, file := range files {
		for limit, code := 0, -1; code < 0; cuts++ {
			limit += 1 + random.IntN(30)
			cmd := b.command(file)
			p, _ := d.run(limit, []Loss{Discarded, Torn}[cuts%2], cmd.Env, cmd.Args)
			if code = p.code; code > 0 && code != 11 { // 11 (duplicates) means that the previous process paid every row
				t.Fatalf("exit code %d: %s", code, p.output())
			}
			checked = n.checkJournals(b, checked)
		}
	}
	t.Logf("%d power cuts, %d transfers in %d runs", cuts, b.check(b.url), len(files))
}

// checkJournals checks that the payment journals contain every committed payment with a nonce of at least `from`,
// and returns the next nonce. Counting payments would not reveal a missing fsync, because `tally pay` also finds
// duplicates on the ledger.
func (n *Network) checkJournals(b *backOffice, from uint64) (next uint64) {
	n.t.Helper()
	var journals []byte
	for path, data := range readTree(n.t, b.home) {
		if filepath.Ext(path) == ".jsonl" {
			journals = append(journals, data...)
		}
	}
	var payer wire.Account
	n.Read(0, &payer, Ask("ledger_getAccount", address(0)))
	for nonce := from; nonce < payer.NextNonce; nonce++ {
		var receipt *wire.Receipt // nil for a nonce that is pending or was skipped
		n.Read(0, &receipt, Ask("ledger_getReceiptByNonce", address(0), nonce))
		if receipt != nil && !bytes.Contains(journals, []byte(receipt.Hash.String())) {
			n.t.Fatalf("transaction %s was paid, but no journal has it", receipt.Hash)
		}
	}
	return payer.NextNonce
}
