//go:build long

package compat

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"testing"

	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"

	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/lastsign"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/validator/remotesigner"
	"github.com/tallystick/tallystick/test/compat/homes"
	"github.com/tallystick/tallystick/test/compat/released"
)

// The current remote signer opens a directory that an old release wrote. It must refuse a conflicting vote at the last
// signed height, and sign new blocks for its node.
func TestRemoteSignerKeepsItsLastSignStateAfterUpgrade(t *testing.T) {
	forEach(t, sinceSecond, func(t *testing.T, r released.Release) {
		n := unpack(t, r, homes.SignerNode)
		g, err := genesis.Read(nodehome.Dir(n.home).GenesisFile())
		if err != nil {
			t.Fatal(err)
		}
		signer, err := remotesigner.Open(remotesigner.Home(filepath.Join(n.dir, homes.Signer)), nil, 0)
		if err != nil {
			t.Fatal(err)
		}
		n.serveSigner(signer, g.Doc.ChainID)

		last := signer.Keeper.Last()
		if last <= int64(n.was.Height) {
			t.Errorf("the last signed height is %d, want more than %d", last, n.was.Height)
		}
		if signer.Keeper.SignVote(g.Doc.ChainID, &cmtproto.Vote{Type: cmtproto.PrecommitType, Height: last}) == nil {
			t.Fatalf("the signer signed a conflicting vote at height %d", last)
		}
		n.start()
		if height := n.pay(); signer.Keeper.Last() < int64(height) {
			t.Errorf("the signer did not sign block %d", height)
		}
	})
}

// serveSigner runs the signer for the node until the test ends, and then closes it.
func (n *opened) serveSigner(signer *remotesigner.Opened, chainID string) {
	n.t.Helper()
	key, err := nodehome.ReadNodeKey(nodehome.Dir(n.home))
	if err != nil {
		n.t.Fatal(err)
	}
	address := devnettest.FreeAddress(n.t)
	n.settings.Signer.Listen = address

	server := &remotesigner.Server{Keeper: signer.Keeper, Key: signer.Key.PrivKey, ChainID: chainID, Log: slog.New(slog.DiscardHandler)}
	ctx, stop := context.WithCancel(context.Background()) // outlives the node, unlike t.Context
	done := make(chan error, 1)
	go func() { done <- server.Run(ctx, []remotesigner.Node{{ID: key.ID(), Address: address}}) }()
	n.t.Cleanup(func() {
		stop()
		if err := errors.Join(<-done, signer.Close()); err != nil {
			n.t.Errorf("stop the signer: %v", err)
		}
	})
}

// The checksum that an old release wrote into priv_validator_state.json must be valid, and must detect an edited height.
// The test reads the file directly, because a node would rebuild a corrupt file from its WAL.
func TestLastSignStateOfOldReleasesHasAValidChecksum(t *testing.T) {
	forEach(t, sinceFourth, func(t *testing.T, r released.Release) {
		n := unpack(t, r, homes.Stopped)
		for _, home := range []string{homes.Stopped, homes.Killed} {
			file := filepath.Join(n.dir, home, "data", "priv_validator_state.json")
			_, lost, err := lastsign.Read(file)
			check(t, errors.Join(lost, err))

			text, err := os.ReadFile(file)
			check(t, err)
			check(t, os.WriteFile(file, bytes.Replace(text, []byte(`"height":"`), []byte(`"height":"1`), 1), 0o600))
			if _, lost, err := lastsign.Read(file); lost == nil {
				t.Errorf("%s: a changed height is not detected: %v", home, err)
			}
		}
	})
}
