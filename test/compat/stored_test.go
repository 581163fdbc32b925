//go:build long

package compat

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/node/setup/card"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/test/compat/homes"
	"github.com/tallystick/tallystick/test/compat/released"
	"github.com/tallystick/tallystick/test/network"
)

// sinceSecond lists the releases from 0.2.0, which added backups, archives, snapshots, the remote signer and full receipt
// proofs.
var sinceSecond = released.All[1:]

// sinceThird lists the releases from 0.3.0, which added protocol 3, successor networks, backup generations, payment
// journals, payment records and account-bound API keys.
var sinceThird = released.All[2:]

// sinceFourth lists the releases from 0.4.0, which added protocol 4, Pebble format 13, the last-sign state's checksum,
// idempotency keys, the approvals service and the TypeScript package.
var sinceFourth = released.All[3:]

// sinceFifth lists the releases from 0.5.0, which added explorer schema 9, the tag index, cursors with block hashes and
// consensus key proofs.
var sinceFifth = released.All[4:]

// sinceEighth lists the releases from 0.8.0, whose clients can pay in a deposit asset.
var sinceEighth = released.All[7:]

// sinceNinth lists the releases from 0.9.0, which added protocol 5, the marks of kept stores, uploads to the approvals service,
// the saved mempool, and the records of copies and of lost blocks.
var sinceNinth = released.All[8:]

// A release's backup verifies, restores to a node that gives the recorded responses, and
// can be updated incrementally.
func TestBackupOfAnOldReleaseCanBeRestoredAndUpdated(t *testing.T) {
	forEach(t, sinceSecond, func(t *testing.T, r released.Release) {
		n := unpack(t, r, homes.Stopped)
		n.removeData()
		verified := n.number("height", "restore", "--check", homes.Backup)
		n.tally("restore", "--home", n.home, homes.Backup)
		n.start()
		n.ask(isRPC)

		n.tally("backup", "--home", homes.Killed, homes.Backup)
		if height := n.number("height", "restore", "--check", homes.Backup); height <= verified {
			t.Errorf("the updated backup is verified up to height %d, want more than %d", height, verified)
		}
	})
}

// An old release's backup directory holds the latest and the previous backup. Each must verify, and restore the block
// and state that the node had at that time.
func TestLatestAndPreviousBackupOfAnOldReleaseCanBeRestored(t *testing.T) {
	forEach(t, sinceThird, func(t *testing.T, r released.Release) {
		var verified uint64
		for i, flag := range []string{"--previous=true", "--previous=false"} {
			n := unpack(t, r, homes.Stopped)
			want := n.was.Generations[i]
			if other := n.was.Generations[1-i]; want.AppHash == other.AppHash {
				t.Fatalf("the generations have the same state: %+v and %+v", want, other)
			}
			older := verified
			if verified = n.number("height", "restore", "--check", flag, homes.Backup); verified <= older || verified > want.Height {
				t.Errorf("%s: the backup is verified up to height %d, want %d to %d", flag, verified, older+1, want.Height)
			}
			n.removeData()
			n.tally("restore", flag, "--home", n.home, homes.Backup)
			n.settings.Explorer.Listen = ""
			n.start()
			var got homes.Status
			check(t, json.Unmarshal(n.answer(homes.Question{Method: "ledger_status", Params: []byte("[]")}), &got))
			if got != want {
				t.Errorf("%s: the restored node is at %+v, want %+v", flag, got, want)
			}
		}
	})
}

// A release's archive can be extended, passes an audit, and rebuilds a node that gives the
// recorded responses.
func TestArchiveOfAnOldReleaseCanBeExtendedAndRestored(t *testing.T) {
	forEach(t, sinceSecond, func(t *testing.T, r released.Release) {
		n := unpack(t, r, homes.Stopped)
		genesis := r.Testdata("homes/genesis.json")
		n.tally("archive", "create", "--home", homes.Killed, homes.Archive)
		if last := n.number("last", "archive", "verify", "--genesis", genesis, homes.Archive); last <= n.was.Height {
			t.Errorf("the extended archive ends at height %d, want more than %d", last, n.was.Height)
		}
		n.tally("audit", "--genesis", genesis, homes.Archive)

		n.removeData()
		n.tally("archive", "restore", "--home", n.home, homes.Archive)
		n.start()
		n.ask(func(q homes.Question) bool { return isRPC(q) && !q.Newest })
	})
}

// A release's snapshot verifies both as an exported file and inside the home. A node that
// imports it and replays the remaining blocks reaches the recorded state.
func TestSnapshotOfAnOldReleaseCanBeImported(t *testing.T) {
	forEach(t, sinceSecond, func(t *testing.T, r released.Release) {
		n := unpack(t, r, homes.Stopped)
		n.tally("snapshot", "export", "--home", n.home, "exported")
		for _, file := range []string{homes.Snapshot, "exported"} {
			n.tally("snapshot", "verify", "--genesis", r.Testdata("homes/genesis.json"), file)
		}
		n.removeData()
		n.tally("snapshot", "import", "--home", n.home, homes.Snapshot)
		n.tally("archive", "restore", "--home", n.home, homes.Archive)
		n.start()
		// Skip the methods whose responses differ because this node lacks the history before the snapshot and
		// the final, empty block.
		differ := []string{"ledger_getHistory", "ledger_findPayment", "ledger_listDebits", "ledger_listValidators", "eth_blockNumber"}
		n.ask(func(q homes.Question) bool { return isRPC(q) && q.Newest && !slices.Contains(differ, q.Method) })
	})
}

// A release's key files, card, genesis document, transaction file and receipt proof can
// be read.
func TestFilesWrittenByOldReleasesCanBeRead(t *testing.T) {
	forEach(t, released.All, func(t *testing.T, r released.Release) {
		n := unpack(t, r, homes.Stopped)
		genesis := r.Testdata("homes/genesis.json")
		n.tally("genesis", "verify", genesis, r.Testdata("homes/card.json"))
		n.tally("receipt", "verify", r.Testdata("homes/receipt.json"), "--genesis", genesis)
		shown := n.tally("tx", "show", r.Testdata("homes/tx.json"))
		for _, name := range []string{"alice", "bob"} {
			address := ledgertest.Address(name).String()
			n.tally("key", "show", "--check", address, "--keys", r.Testdata("homes/keys"))
			if !strings.Contains(shown, address+"  signed") {
				t.Errorf("the transaction file lacks %s's signature:\n%s", name, shown)
			}
		}
	})
}

// A release's full receipt proof verifies against the genesis hash alone.
func TestFullReceiptProofOfAnOldReleaseVerifies(t *testing.T) {
	forEach(t, sinceSecond, func(t *testing.T, r released.Release) {
		genesis, err := os.ReadFile(r.Testdata("homes/genesis.json"))
		if err != nil {
			t.Fatal(err)
		}
		unpack(t, r, homes.Stopped).tally("receipt", "verify", r.Testdata("homes/full-receipt.json"),
			"--genesis-hash", fmt.Sprintf("%#x", sha256.Sum256(genesis)))
	})
}

// A proof of possession that an old release made for a consensus key rotation must verify, and contain the new key.
func TestConsensusKeyProofOfAnOldReleaseVerifies(t *testing.T) {
	forEach(t, sinceFifth, func(t *testing.T, r released.Release) {
		want, err := nodehome.ReadConsensusKey(filepath.Join(unpack(t, r, homes.Stopped).home, "keys/priv_validator_key.json"))
		check(t, err)
		proof, err := os.ReadFile(r.Testdata("homes/key-proof.json"))
		check(t, err)
		if got, err := card.ParseKeyProof(proof); err != nil || got != want {
			t.Errorf("got key %s, want %s: %v", got, want, err)
		}
	})
}

func isRPC(q homes.Question) bool { return q.Method != "" }

// removeData leaves only the keys and settings in the home.
func (n *opened) removeData() {
	n.t.Helper()
	if err := os.RemoveAll(filepath.Join(n.home, "data")); err != nil {
		n.t.Fatal(err)
	}
}

// tally runs the current binary in the fixture's directory and returns its standard
// output. The command must succeed.
func (n *opened) tally(arguments ...string) string {
	n.t.Helper()
	return n.tallyExits(0, arguments...)
}

// tallyExits is like tally, but the command must exit with the given code.
func (n *opened) tallyExits(code int, arguments ...string) string {
	n.t.Helper()
	cmd := exec.CommandContext(n.t.Context(), network.Build(n.t), arguments...)
	cmd.Dir, cmd.Env = n.dir, []string{"HOME=" + n.dir, "TMPDIR=" + n.dir, "TALLY_PASSPHRASE=" + n.was.Passphrase}
	if n.rpc != "" {
		cmd.Env = append(cmd.Env, "TALLY_RPC="+n.rpc, "TALLY_API_KEY="+n.was.APIKey)
	}
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if cmd.ProcessState.ExitCode() != code {
		n.t.Fatalf("tally %s: got %v, want exit code %d\n%s%s", strings.Join(arguments, " "), err, code, out, &stderr)
	}
	return string(out)
}

// number runs a command with --json and returns a numeric field of its output.
func (n *opened) number(field string, arguments ...string) uint64 {
	n.t.Helper()
	out := n.tally(append(arguments, "--json")...)
	var fields map[string]any
	err := json.Unmarshal([]byte(out), &fields)
	value, ok := fields[field].(float64)
	if err != nil || !ok {
		n.t.Fatalf("no numeric field %q in %s: %v", field, out, err)
	}
	return uint64(value)
}
