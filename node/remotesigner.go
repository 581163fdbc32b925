package node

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

	"github.com/tallystick/tallystick/client/awake"
	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node/nodehome"
	"github.com/tallystick/tallystick/node/remotesigner"
)

// signerWithin is how long a start waits for the validator's signer.
const signerWithin = 20 * time.Second

// ErrWrongSigner says that the validator's signer and this node do not belong together.
var ErrWrongSigner = remotesigner.ErrWrongSigner

// ErrSignerAway says that no signer has connected, or none that answers.
var ErrSignerAway = remotesigner.ErrAway

// loadValidator loads what the validator signed last, with its key or with who has it.
func (n *Node) loadValidator() (validator *privval.FilePV, lost, err error) {
	s := n.config.Signer
	if s.Listen == "" {
		return nodehome.LoadValidator(n.home)
	}
	if err := checkSigner(n.config, n.home); err != nil {
		return nil, nil, err
	}
	n.remote, err = listenForSigner(s, n.key, n.genesis.Doc.ChainID, n.log, n.voteLate)
	if err != nil {
		return nil, nil, err
	}
	n.log.Info("waiting for the validator's signer", "listen", s.Listen, "key", s.Key)
	if s.ID == "" {
		n.log.Warn("signer.id is empty, so anything that reaches signer.listen can displace the signer; set signer.id, or with Horcrux restrict the port with a firewall")
	}
	if err := waitForSigner(n.remote); err != nil {
		return nil, nil, fmt.Errorf("signer.listen = %s: %w", s.Listen, err)
	}
	return nodehome.LoadRecord(n.home, s.ConsensusKey())
}

// checkSigner finds a validator key in two places.
func checkSigner(c config.Config, home nodehome.Dir) error {
	if c.Signer.Listen == "" {
		return nil
	}
	if c.Comet["priv_validator_laddr"] != nil {
		return fmt.Errorf("%w: signer.listen and comet.priv_validator_laddr are both set, and a validator has one signer", ErrWrongSigner)
	}
	if _, err := os.Lstat(home.ValidatorKeyFile()); !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("%w: signer.listen is set, and the node has a key too, %s: `tally signer send` moves it to the signer; one that is not used any more goes where no node is",
			ErrWrongSigner, home.ValidatorKeyFile())
	}
	return nil
}

func waitForSigner(c *remotesigner.Client) error {
	ctx, cancel := awake.WithTimeout(context.Background(), signerWithin)
	defer cancel()
	return c.WaitReady(ctx)
}

func listenForSigner(s config.Signer, key *p2p.NodeKey, chainID string, log *slog.Logger, back func()) (*remotesigner.Client, error) {
	return remotesigner.Listen(remotesigner.ClientOptions{
		Listen: s.Listen, NodeKey: key.PrivKey, ChainID: chainID, Public: s.ConsensusKey(), Signer: p2p.ID(s.ID), Log: log, Back: back,
	})
}

// voteLate gives consensus the vote for which the signer was not there.
func (n *Node) voteLate() {
	go func() {
		select {
		case <-n.guarded:
		case <-n.quit:
			return
		}
		if vote := n.signer.Missed(); vote != nil {
			_, _ = n.consensus.AddVote(vote, "") // it has no errors
		}
	}()
}

// CardSigner waits for the signer of the validator in home, whose node is stopped, and returns
// its key for identity cards. Close ends it.
func CardSigner(c config.Config, home nodehome.Dir, log *slog.Logger) (key crypto.Signer, closing func() error, err error) {
	node, err := nodehome.ReadNodeKey(home)
	if err != nil {
		return nil, nil, err
	}
	client, err := listenForSigner(c.Signer, node, remotesigner.CardChain, log, nil)
	if err != nil {
		return nil, nil, fmt.Errorf("%w: the node must be stopped", err)
	}
	if err := waitForSigner(client); err != nil {
		return nil, nil, errors.Join(fmt.Errorf("signer.listen = %s: %w", c.Signer.Listen, err), client.Close())
	}
	return client.CardKey(), client.Close, nil
}
