//go:build long

package node

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/tallystick/tallystick/ledger"
)

// A payer whose payment was in a lost block must not get its receipt.
func TestIndexThatIsAheadOfTheBlocksIsRebuilt(t *testing.T) {
	t.Parallel()
	net := paidChain(t, 1)
	home, saved := net.files.Home(0), t.TempDir()
	noErrors(t, os.CopyFS(saved, os.DirFS(home.DataDir())))
	net.startAll()
	network := net.nodes[0].Network()
	net.commit(0, 1)
	net.stop()

	// Every store except the index loses the second payment.
	savedIndex := filepath.Join(saved, filepath.Base(home.IndexDir()))
	noErrors(t, os.RemoveAll(savedIndex), os.Rename(home.IndexDir(), savedIndex), os.RemoveAll(home.DataDir()), os.Rename(saved, home.DataDir()))
	net.startAll()
	net.reach(0, net.nodes[0].data.Ledger.Height())
	for nonce, want := range []bool{true, false} {
		receipt, err := net.nodes[0].data.Index.Receipt(net.transfer(network, ledger.Nonce(nonce)).Hash)
		if found := receipt != nil; err != nil || found != want {
			t.Fatalf("payment %d has a receipt: %t, want %t; error: %v", nonce, found, want, err)
		}
	}
	net.commit(0, 1)
}
