//go:build long

package network

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/cometbft/cometbft/crypto/ed25519"
	cometlog "github.com/cometbft/cometbft/libs/log"
	"github.com/cometbft/cometbft/privval"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// After a restore, a sole validator must pause voting even if its signer is configured through CometBFT's
// priv_validator_laddr.
func TestRestoredValidatorPausesVotingEvenWithAnExternalSigner(t *testing.T) {
	t.Parallel()
	s := totalLoss{installation: &installation{Network: New(t, 1, Options{})}}
	s.StartAll()
	s.WaitHeight(0, 3)
	s.Stop(0)
	backup := s.backUp(0)
	s.removeData(0, true)
	key, err := nodehome.ReadValidatorKey(s.Home(0))
	s.check(err)
	attachSigner := func() {
		address := devnettest.FreeAddress(t)
		c, err := config.Load(s.Home(0).ConfigFile())
		s.check(err)
		c.Comet = map[string]any{"priv_validator_laddr": "tcp://" + address}
		s.check(config.Write(s.Home(0).ConfigFile(), c))
		const redial = 100 * time.Millisecond
		endpoint := privval.NewSignerDialerEndpoint(cometlog.NewNopLogger(), privval.DialTCPFn(address, stallTimeout, ed25519.GenPrivKey()),
			privval.SignerDialerEndpointRetryWaitInterval(redial), privval.SignerDialerEndpointConnRetries(int(stallTimeout/redial)))
		server := privval.NewSignerServer(endpoint, s.Ledger.ID, privval.NewFilePV(key.PrivKey, "", filepath.Join(t.TempDir(), "state")))
		s.check(server.Start())
		t.Cleanup(func() { _ = server.Stop() })
	}
	attachSigner()
	s.restoreAll(backup)
	s.resumeAll(backup.height + 1)
	attachSigner()
	s.Start(0)
	s.WaitHeight(0, uint64(backup.height)+1)
	s.Kill(0)
}
