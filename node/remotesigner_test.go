package node

import (
	"context"
	"crypto/ed25519"
	"fmt"
	"log/slog"
	"path/filepath"
	"testing"

	cometed25519 "github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/privval"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node/blockreaders"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/validator/remotesigner"
)

// A stopped node releases its remote signer, so that the next node in the same process can use it.
func TestStopReleasesTheRemoteSigner(t *testing.T) {
	t.Parallel()
	testnet := newTestnet(t, 1)
	home := testnet.files.Home(0)
	key, err := nodehome.ReadValidatorKey(home)
	if err != nil {
		t.Fatal(err)
	}
	devnettest.Replace(t, home.ValidatorKeyFile(), nil)
	c := testnet.o.Configuration(0, testnet.files.Identities)
	c.Signer = config.Signer{Listen: devnettest.FreeAddress(t), Key: fmt.Sprintf("0x%x", key.PubKey.Bytes())}
	keeper, err := remotesigner.NewKeeper(ed25519.PrivateKey(key.PrivKey.Bytes()), filepath.Join(t.TempDir(), "record"), privval.FilePVLastSignState{})
	if err != nil {
		t.Fatal(err)
	}
	document, err := genesis.Read(home.GenesisFile())
	if err != nil {
		t.Fatal(err)
	}
	s := remotesigner.Server{Keeper: keeper, Key: cometed25519.GenPrivKey(), ChainID: document.Doc.ChainID, Log: slog.New(slog.DiscardHandler)}
	ctx, cancel := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() {
		ended <- s.Run(ctx, []remotesigner.Node{{ID: p2p.ID(testnet.files.Identities[0].NodeID), Address: c.Signer.Listen}})
	}()
	for range 2 {
		n, err := New(c, string(home), Options{BlockReaders: new(blockreaders.Services), Logger: testnet.log})
		if err != nil {
			t.Fatal(err)
		}
		if err := n.Stop(t.Context()); err != nil {
			t.Error(err)
		}
	}
	cancel()
	if err := <-ended; err != nil {
		t.Error(err)
	}
}
