package main

import (
	"context"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/crypto/pasted"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

func newBlockShow() *cobra.Command {
	return lookupCommand(&cobra.Command{
		Use:     "show [HEIGHT|HASH|latest]",
		Short:   "Show a block",
		Example: "  tally block show\n  tally block show 12\n  tally block show latest --json",
	}, parseBlockID, func(node *client.Client, ctx context.Context, id any) (*wire.Block, error) {
		switch id := id.(type) {
		case crypto.Hash:
			return node.BlockByHash(ctx, id)
		case ledger.Height:
			return node.BlockAt(ctx, id)
		}
		return node.LatestBlock(ctx)
	}, blockText)
}

// parseBlockID returns a crypto.Hash, a ledger.Height, or nil for the latest block.
func parseBlockID(name string) (any, error) {
	if name == "" || name == "latest" {
		return nil, nil
	}
	if text, _ := pasted.Find(name); strings.HasPrefix(text, "0x") {
		hash, err := pasted.Hash(name)
		return hash, exitError(exitUsage, err, "give a height, a block hash or latest")
	}
	height, err := parseJSONInteger(name)
	if err != nil {
		return nil, exitError(exitUsage, fmt.Errorf("block %q: expected a height, a block hash or latest", name), "")
	}
	return ledger.Height(height), nil
}

func blockText(b *wire.Block) string {
	var t strings.Builder
	fmt.Fprintf(&t, "height        %d\nhash          %s\nparent        %s\ntime          %s\nproposer      0x%x\n"+
		"app hash      %s (state before this block)\n",
		b.Height, b.Hash, b.ParentHash, describe.UTC(b.Time), b.Proposer, b.AppHash)
	if b.Partial {
		return t.String() + "partial       a bound API key cannot list a block's transactions\n"
	}
	fmt.Fprintf(&t, "size          %d bytes\ntransactions  %d\n", b.SizeBytes, len(b.Transactions))
	for _, hash := range b.Transactions {
		fmt.Fprintf(&t, "  %s\n", hash)
	}
	return t.String()
}
