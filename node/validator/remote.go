package validator

import (
	"context"
	"crypto"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"time"

	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/privval"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/setup/lastsign"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/validator/remotesigner"
	"github.com/tallystick/tallystick/node/validator/signer"
)

// signerTimeout is how long a starting node waits for its remote signer.
const signerTimeout = 20 * time.Second

// loadKey loads the last-sign state and the consensus key. If a remote signer is configured, it loads only
// the key's public part. If the last-sign state cannot be read, `lost` says why.
func (v *Validator) loadKey() (key *privval.FilePV, lost, err error) {
	s := v.o.Data.Config.Signer
	if s.Listen == "" {
		return lastsign.LoadValidator(v.o.Data.Home)
	}
	if err := CheckConfig(v.o.Data.Config, v.o.Data.Home); err != nil {
		return nil, nil, err
	}
	v.remote, err = listenForSigner(s, v.o.NodeKey, v.o.Data.Genesis.Doc.ChainID, v.log)
	if err != nil {
		return nil, nil, err
	}
	v.log.Info("waiting for the validator's signer", "listen", s.Listen, "key", s.Key)
	if s.ID == "" {
		v.log.Warn("signer.id is empty, so anything that reaches signer.listen can displace the signer; " +
			"set signer.id, or, if the signer is Horcrux, restrict the port with a firewall")
	}
	if err := waitForSigner(v.remote); err != nil {
		return nil, nil, fmt.Errorf("signer.listen = %s: %w", s.Listen, err)
	}
	return lastsign.LoadWithoutKey(v.o.Data.Home, s.ConsensusKey())
}

// CheckConfig rejects a configuration in which the consensus key has two sources.
func CheckConfig(c config.Config, home nodehome.Dir) error {
	if c.Signer.Listen == "" {
		return nil
	}
	if c.Comet["priv_validator_laddr"] != nil {
		return fmt.Errorf("%w: signer.listen and comet.priv_validator_laddr are both set, "+
			"but a validator can have only one signer",
			remotesigner.ErrWrongSigner)
	}
	if _, err := os.Lstat(home.ValidatorKeyFile()); !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w: signer.listen is set, but the node also has a consensus key in %s: "+
			"move the key to the signer with `tally signer send`, or out of the home directory if it is no longer used",
			remotesigner.ErrWrongSigner, home.ValidatorKeyFile())
	}
	return nil
}

func waitForSigner(c *remotesigner.Client) error {
	ctx, cancel := awake.WithTimeout(context.Background(), signerTimeout)
	defer cancel()
	return c.WaitReady(ctx)
}

func listenForSigner(s config.Signer, key *p2p.NodeKey, chainID string, log *slog.Logger) (*remotesigner.Client, error) {
	return remotesigner.Listen(remotesigner.ClientOptions{
		Listen: s.Listen, NodeKey: key.PrivKey, ChainID: chainID, Public: s.ConsensusKey(), Signer: p2p.ID(s.ID), Log: log,
	})
}

// castMissedVotes gives consensus the votes that the signer did not sign at the first request, until ctx ends.
func (v *Validator) castMissedVotes(ctx context.Context) {
	defer chaindb.OnDatabaseFailure(v.o.Fail)
	v.signer.Retry(ctx, func(vote *types.Vote) {
		_, _ = v.engine.Consensus.AddVote(vote, "") // never fails
	})
}

// signerProblem describes a disconnected or failing signer, or returns "".
func (v *Validator) signerProblem() string {
	const prefix = "this validator cannot vote: its remote signer "
	err := v.signer.Failing()
	if v.remote != nil && !v.remote.Connected() {
		cause := fmt.Sprintf("no signer that matches signer.key and signer.id has connected to signer.listen (%s)", v.remote.Address())
		if errors.Is(err, signer.ErrDisconnected) {
			cause = "it closed its connection to signer.listen during a request, so check the signer's log"
		}
		return prefix + "is disconnected; " + cause
	}
	if err != nil {
		return fmt.Sprintf("%sis failing (%v); check the signer's log while the node retries", prefix, err)
	}
	return ""
}

// CardSigner waits for a stopped node's remote signer to connect, and returns a key that signs member cards
// through that signer. home is the node's home directory.
func CardSigner(c config.Config, home nodehome.Dir, log *slog.Logger) (key crypto.Signer, closeSigner func() error, err error) {
	node, err := nodehome.ReadNodeKey(home)
	if err != nil {
		return nil, nil, err
	}
	client, err := listenForSigner(c.Signer, node, remotesigner.CardChain, log)
	if err != nil {
		return nil, nil, fmt.Errorf("%w: the node must be stopped", err)
	}
	if err := waitForSigner(client); err != nil {
		return nil, nil, errors.Join(fmt.Errorf("signer.listen = %s: %w", c.Signer.Listen, err), client.Close())
	}
	return client.CardKey(), client.Close, nil
}
