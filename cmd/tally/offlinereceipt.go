package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/wallet/clearsign"
)

// nodeMarker names the empty file which shows that a command with this node URL has reported the key as paid. One store
// can serve several networks, and only the URL tells them apart while no node answers.
func (f *sendFlags) nodeMarker(url string) string {
	address, _ := client.SplitKey(url)
	digest := crypto.Keccak256([]byte(address))
	return filepath.Join(f.store.KeyDir(f.key), fmt.Sprintf("node-%x", digest[:16]))
}

func (f *sendFlags) isMarked(url string) bool {
	_, err := os.Stat(f.nodeMarker(url))
	return err == nil
}

// markNodes records the command's nodes after the key has paid. If it fails, only a repeat that reaches no node fails.
func (f *sendFlags) markNodes() {
	for _, url := range f.node.urls {
		if !f.isMarked(url) {
			_ = atomicfile.WriteFile(f.nodeMarker(url), 0o600, nil)
		}
	}
}

// resumeOffline prints the key's stored receipt if no node serves the command, and the receipt is for the same payment
// on the same nodes.
func (f *sendFlags) resumeOffline(o *operationBuilder) error {
	e, fromNode := errors.AsType[*client.Error](o.err)
	noNodeServes := fromNode && e.Node != "" && e.Name != client.NameNetwork
	if !noNodeServes || !slices.ContainsFunc(f.node.urls, f.isMarked) {
		return o.err
	}
	from, err := f.sender()
	if err != nil {
		return o.err
	}
	body, known := ledger.Body{Sender: from.Address, Memo: f.memo, Op: o.built}, true
	if o.built == nil {
		body, known = f.loadBuilt(from.Address)
	}
	if !known {
		return o.err
	}
	receipt, err := client.StoredReceipt(o.c.Context(), f.store, f.key, body)
	if err != nil || receipt == nil {
		return o.err
	}
	warn(o.c, "the receipt comes from the store, and no node has confirmed it: %s", e.Message)
	return reportOutcome(o.c, clearsign.Offline, receipt, nil, nil)
}
