//go:build long

package node

import (
	"fmt"
	"os"
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/blockreaders"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// A payer whose payment was in a lost block must not get its receipt.
func TestIndexOfLostBlocksIsRebuilt(t *testing.T) {
	t.Parallel()
	for name, replaced := range map[string]bool{"the chain is shorter": false, "the chain has other blocks": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			net := paidChain(t, 1)
			home, before, lost := net.files.Home(0), nodehome.Dir(t.TempDir()), nodehome.Dir(t.TempDir())
			noErrors(t, os.CopyFS(before.DataDir(), os.DirFS(home.DataDir())))
			net.startAll()
			network := net.nodes[0].Network()
			net.commit(0, 1)
			net.stop()
			lostHeight := heightOfOpenedIndex(t, net)
			if lostHeight == 0 {
				t.Fatal("an intact index is rebuilt")
			}

			noErrors(t, os.Rename(home.DataDir(), lost.DataDir()), os.Rename(before.DataDir(), home.DataDir()))
			if replaced {
				net.o.Configure = devnettest.Quick // frequent empty blocks
				net.startAll()
				net.reach(0, lostHeight)
				net.stop()
			}
			noErrors(t, os.RemoveAll(home.IndexDir()), os.Rename(lost.IndexDir(), home.IndexDir()))

			net.startAll()
			net.reach(0, net.nodes[0].data.Ledger.Height())
			for nonce, want := range []bool{true, false} {
				receipt, err := net.nodes[0].data.Index.Receipt(net.transfer(network, ledger.Nonce(nonce)).Hash)
				if found := receipt != nil; err != nil || found != want {
					t.Fatalf("payment %d has a receipt: %t, want %t; error: %v", nonce, found, want, err)
				}
			}
			net.commit(0, 1)
		})
	}
}

// heightOfOpenedIndex opens the first validator without starting it, so that nothing is indexed.
func heightOfOpenedIndex(t *testing.T, net *testnet) ledger.Height {
	t.Helper()
	node, err := New(net.configuration(0), string(net.files.Home(0)), Options{BlockReaders: new(blockreaders.Services), Logger: net.log})
	noErrors(t, err)
	height := node.data.Index.Height()
	noErrors(t, node.Stop(t.Context()))
	return height
}

func TestUnreadableLastIndexedBlockIsReportedWithoutAPanic(t *testing.T) {
	t.Parallel()
	net := paidChain(t, 1)
	home, behind, indexed := net.files.Home(0), t.TempDir(), heightOfOpenedIndex(t, net)
	noErrors(t, os.CopyFS(behind, os.DirFS(home.IndexDir())))
	net.startAll()
	for nonce := range ledger.Nonce(3) { // CometBFT reads the newest blocks before the index is opened
		net.commit(0, 1+nonce)
	}
	net.stop()
	noErrors(t, os.RemoveAll(home.IndexDir()), os.Rename(behind, home.IndexDir()))
	dbs := &chaindb.Databases{Dir: home.DataDir()}
	chain, err := dbs.Chain()
	noErrors(t, err)
	noErrors(t, chain.BlockDB.SetSync(fmt.Appendf(nil, "H:%d", indexed), []byte("junk")), dbs.Close())

	_, err = New(net.configuration(0), string(home), Options{BlockReaders: new(blockreaders.Services), Logger: net.log})
	errorContains(t, err, "read the stored blocks for the receipt index")
}
