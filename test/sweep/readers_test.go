//go:build long

package sweep

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/client/proof"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/storage/chainproof"
	"github.com/tallystick/tallystick/node/storage/snapshot"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/test/network"
)

// affected maps a height to the names of the test cases whose altered data is in that block or in its proof.
type affected map[int64][]string

// checkReaders runs if any test case's altered data was committed to the chain. It checks that the APIs, proofs, new
// nodes, audits, archives and backups can all handle those blocks.
func (n *testnet) checkReaders() {
	if len(n.member.Committed) == 0 {
		return
	}
	n.behave(2) // let the faulty member act honestly for a while, so that pending evidence is committed
	heights := affected{}
	for _, name := range slices.Sorted(maps.Keys(n.member.Committed)) {
		shown := n.member.Committed[name]
		n.t.Logf("block %d shows %s", shown, name)
		for height := shown - 3; height <= shown; height++ {
			heights[height] = append(heights[height], name)
		}
	}
	n.member.Snapshot = n.takeSnapshot(0)
	n.behave(2)
	n.checkAPIs(heights)
	n.checkReceiptProofs(heights)
	n.checkNewNodes()
	n.checkCopies()
	n.checkSnapshotProofs(heights)
}

func (n *testnet) checkAPIs(heights affected) {
	explorer := n.NewExplorer("")
	explorer.Program = n.tally
	explorer.Start([]string{n.RPC(1).URL()})
	defer explorer.Kill()
	explorer.CaughtUp(n.t)
	for _, path := range []string{
		"/", "/blocks", "/validators", "/members", "/network", "/api/v1/validators", "/api/v1/outages",
		fmt.Sprintf("/validators/0x%x", n.member.address),
	} {
		explorer.Page(path)
	}
	for height, cases := range heights {
		if _, err := n.RPC(2).CallAll(n.t.Context(), []network.Question{
			network.Ask("ledger_getBlock", height), network.Ask("ledger_getBlockContents", height, 0), network.Ask("ledger_getSignedBlock", height, 0),
			network.Ask("eth_getBlockByNumber", fmt.Sprintf("%#x", height), true),
		}); err != nil {
			n.t.Errorf("FAULT after %v: JSON-RPC for block %d: %v", cases, height, err)
		}
		for _, path := range []string{"/blocks/", "/api/v1/blocks/"} {
			var status int
			var err error
			n.Until("the explorer's rate limit admits a request", func() error {
				if status, _, err = explorer.Get(fmt.Sprint(path, height)); status == http.StatusTooManyRequests {
					return errors.New(http.StatusText(status))
				}
				return nil
			})
			if status != http.StatusOK {
				n.t.Errorf("FAULT after %v: the explorer's %s%d: status %d, %v", cases, path, height, status, err)
			}
		}
	}
}

// checkReceiptProofs verifies a receipt proof for each affected block. It spreads the requests over the validators,
// because each may have stored different commit signatures for a block.
func (n *testnet) checkReceiptProofs(heights affected) {
	proofs := map[string]string{}
	for height, cases := range heights {
		txs := n.member.Block(height).Txs
		if len(txs) == 0 {
			continue
		}
		name, p := fmt.Sprintf("%v: the receipt proof for block %d", cases, height), new(wire.FullReceiptProof)
		err := n.RPC(int(height)%len(honest)).Read(n.t.Context(), p, network.Ask("ledger_getFullReceiptProof", crypto.Keccak256(txs[0])))
		if err == nil {
			_, err = proof.VerifyFull(p, n.genesis.Hash)
		}
		if proofs[name] = string(must(json.Marshal(p))); err != nil {
			n.t.Errorf("FAULT after %s: %v", name, err)
		}
	}
	n.t.Logf("%d of %d affected blocks have a receipt to prove", len(proofs), len(heights))
	if _, err := exec.LookPath("npm"); err != nil && os.Getenv("CI") != "true" {
		n.t.Log("npm is missing, so the TypeScript client is not tested")
		return
	}
	verify := exec.Command("sh", "-c", `../../scripts/build-typescript </dev/null && node testdata/verify.mjs "$0"`, fmt.Sprintf("%x", n.genesis.Hash[:]))
	verify.Stdin = bytes.NewReader(must(json.Marshal(proofs)))
	if out, err := verify.CombinedOutput(); err != nil {
		n.t.Errorf("verify the proofs in TypeScript: %v\n%s", err, out)
	}
}

// checkNewNodes checks that a new node can sync from the genesis, and can join from a snapshot taken
// after the altered blocks.
func (n *testnet) checkNewNodes() {
	node := newcomer{n}
	node.erase()
	node.run("start", n.peer(0), n.peer(1))
	n.WaitHeight(replica, uint64(n.member.Snapshot.Height))
	n.SameChain(0, 1, 2, replica)
	if log := n.Log(replica); strings.Contains(log, "cannot verify") || strings.Contains(log, "cannot execute") {
		n.t.Errorf("block sync has left a block to consensus:\n%s", log)
	}
	n.Kill(replica)
	n.must(n.watch(func(ctx context.Context) error { return node.join(ctx) }))
	n.Kill(replica)
	n.must(n.checkRecords(replica))
}

// checkCopies stops the validators, and then audits, archives and backs up the chain.
func (n *testnet) checkCopies() {
	n.Stop(0)
	n.Kill(honest...)
	home, dir := string(n.Home(0)), n.t.TempDir()
	archive, backup := filepath.Join(dir, "archive"), filepath.Join(dir, "backup")
	for _, arguments := range [][]string{
		{"audit", "--json", "--home", home, "--work", n.t.TempDir()},
		{"archive", "create", "--home", home, archive},
		{"archive", "verify", "--genesis", n.Home(0).GenesisFile(), archive},
		{"backup", "--home", home, backup},
		{"restore", "--check", backup},
	} {
		if out, err := n.command(arguments...); err != nil {
			n.t.Error("FAULT after the committed cases: ", err)
		} else if strings.Contains(out, "faultyBlocks") {
			n.t.Error("FAULT after the committed cases: the chain has faulty blocks: ", out)
		}
	}
}

// checkSnapshotProofs checks that the proof for a snapshot can be built at each affected height.
func (n *testnet) checkSnapshotProofs(heights affected) {
	n.must(n.withChain(0, func(chain chaindb.Chain) error {
		for height, cases := range heights {
			if _, _, err := snapshot.ProveHeight(n.genesis, chainproof.Links(n.Home(0).LinksDir()), chain, height); err != nil {
				n.t.Errorf("FAULT after %v: the proof of a snapshot at block %d: %v", cases, height, err)
			}
		}
		return nil
	}))
}
