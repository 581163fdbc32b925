//go:build long

package network

import (
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"testing"
	"time"

	cometcrypto "github.com/cometbft/cometbft/crypto"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// electingSigner returns errors on demand, as Horcrux does while it elects a leader.
type electingSigner struct {
	types.MockPV
	electing atomic.Bool
	failures atomic.Int64
}

func (s *electingSigner) SignVote(chainID string, vote *cmtproto.Vote) error {
	if s.electing.Load() {
		s.failures.Add(1)
		return errors.New("no leader")
	}
	return s.MockPV.SignVote(chainID, vote)
}

// listenForSigner configures the stopped validator 0 to use a third-party signer, and returns the validator's key.
func (s *installation) listenForSigner(setting, address string) cometcrypto.PrivKey {
	home := s.Home(0)
	c, err := config.Load(home.ConfigFile())
	s.check(err)
	key, err := nodehome.ReadValidatorKey(home)
	s.check(err)
	if setting == "signer.listen" {
		c.Signer = config.Signer{Listen: address, Key: fmt.Sprintf("0x%x", key.PubKey.Bytes())}
		s.check(os.Remove(home.ValidatorKeyFile()))
	} else {
		c.Comet = map[string]any{setting: "tcp://" + address}
	}
	s.check(config.Write(home.ConfigFile(), c))
	return key.PrivKey
}

// useElectingSigner moves the key of the stopped validator 0 to a signer.
func (s *installation) useElectingSigner(setting string) *electingSigner {
	address := devnettest.FreeAddress(s.t)
	ctx, signer := s.t.Context(), &electingSigner{MockPV: types.MockPV{PrivKey: s.listenForSigner(setting, address)}}
	go func() {
		for ; ctx.Err() == nil; time.Sleep(pollInterval) {
			serveSigner(address, s.Ledger.ID, signer)
		}
	}()
	return signer
}

func TestFailingSignerIsReportedAndTheChainResumesWithoutARestart(t *testing.T) {
	t.Parallel()
	for _, setting := range []string{"signer.listen", "priv_validator_laddr"} {
		t.Run(setting, func(t *testing.T) {
			s := &installation{Network: New(t, 1, Options{Config: slowBlocks})}
			signer, home := s.useElectingSigner(setting), string(s.Home(0))
			s.StartFaulty(0) // which starts the node again if its signer connects too slowly
			s.WaitHeight(0, 2)
			signer.electing.Store(true)
			s.Until("the node retries", func() error {
				if n := signer.failures.Load(); n < 3 {
					return fmt.Errorf("it has made %d requests", n)
				}
				return nil
			})
			s.tallyWith(nil, 0, "cannot vote: its remote signer is", "status", "--home", home)
			report, _ := s.tallyWith(nil, 10, "once the signer works", "doctor", "--home", home, "--json")
			t.Log(report)
			halted := s.Height()
			signer.electing.Store(false)
			s.WaitHeight(0, halted+2)
			s.tally(0, "health", "--home", home, "--voting")
			s.Kill(0)
		})
	}
}
