//go:build long

package main

import (
	"errors"
	"fmt"
	"os"

	cometcrypto "github.com/cometbft/cometbft/crypto"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/node/validator/signer"
	"github.com/tallystick/tallystick/test/simulation/checker"
	"github.com/tallystick/tallystick/test/simulation/report"
)

// trap restarts a node at its next signature of one kind.
type trap struct {
	step   checker.Step
	from   position // earlier rounds are ignored
	moment moment
}

// moment is a point in the life of a signature.
type moment string

const (
	// unsaved is a crash after all that the node writes before it signs, but before the last-sign state is saved.
	unsaved  moment = "just before signing"
	unlogged moment = "between signing and logging"
	logged   moment = "after logging"
)

func (t *trap) String() string { return fmt.Sprintf("%s a %s", t.moment, t.step) }

var errKilled = errors.New("the process has been killed")

// checkedSigner implements types.PrivValidator. It sits between consensus and all of the node's signing code.
type checkedSigner struct{ *process }

func (s checkedSigner) GetPubKey() (cometcrypto.PubKey, error) { return s.key.GetPubKey() }

func (s checkedSigner) SignVote(chainID string, v *cmtproto.Vote) error {
	return s.sign(s.roster.message(v), func() error { return s.key.SignVote(chainID, v) })
}

func (s checkedSigner) SignProposal(chainID string, p *cmtproto.Proposal) error {
	m := checker.Message{Signer: s.name, Height: p.Height, Round: p.Round, Step: checker.Proposal, Value: valueOf(p.BlockID)}
	return s.sign(m, func() error { return s.key.SignProposal(chainID, p) })
}

func (s checkedSigner) sign(m checker.Message, sign func() error) error {
	if s.killed.Load() {
		return errKilled
	}
	t := s.trap.Load()
	if t == nil || t.step != m.Step || (position{m.Height, m.Round}).before(t.from) || s.replaying() {
		return s.record(m, sign())
	}
	s.trap.Store(nil)
	s.sprung.Store(t)
	switch t.moment {
	case logged:
		return s.record(m, sign())
	case unlogged:
		_ = s.record(m, sign()) // consensus never learns the result
	case unsaved:
		path := s.home.ValidatorStateFile()
		before := must(os.ReadFile(path))
		s.log.note(s.name, "prepares to sign %s (error: %v)", m, sign())
		check(os.WriteFile(path, before, 0o600))
	}
	s.killed.Store(true)
	<-s.stopping
	return errKilled
}

// record checks the result of signing a message, and returns that result.
func (s checkedSigner) record(m checker.Message, err error) error {
	switch {
	case s.killed.Load(): // while it delayed its first signature, which then reaches neither its files nor a peer
		s.log.count("signatures interrupted by a kill")
		return errKilled
	case err == nil:
		s.log.note(s.name, "SIGNS %s %d/%d for %s", m.Step, m.Height, m.Round, m.Value)
		s.log.count("signatures checked")
		s.log.fail(s.checker.Signed(m, s.roster.powers(s.engine.Consensus.Validators)))
		if m.Step == checker.Proposal {
			s.proposals.Add(1)
		}
	case errors.Is(err, errRemote): // remoteClient has checked the request
	case errors.Is(err, signer.ErrSecondBlock):
		s.log.count(m.Step.String() + "s for a second block replaced by nil")
	case errors.Is(err, signer.ErrPaused):
		s.log.fail(report.Failf(report.Pause, "%s was not signed: %v", m, err))
	case s.replaying() || m.Step == checker.Proposal: // a restarted proposer may have built another block
		s.log.note(s.name, "does not sign %s: %v", m, err)
	default:
		s.log.fail(report.Failf(report.Refusal, "%s was refused outside a replay: %v", m, err))
	}
	return err
}

// roster maps consensus addresses to the members' names. It does not change once a node has started.
type roster map[string]string

func (r roster) message(v *cmtproto.Vote) checker.Message {
	return checker.Message{Signer: r[string(v.ValidatorAddress)], Height: v.Height, Round: v.Round, Step: stepOf(v.Type), Value: valueOf(v.BlockID)}
}

func (r roster) powers(set *types.ValidatorSet) checker.Powers {
	powers := checker.Powers{}
	for _, v := range set.Validators {
		powers[r[string(v.Address)]] = v.VotingPower
	}
	return powers
}

func stepOf(t cmtproto.SignedMsgType) checker.Step {
	if t == cmtproto.PrevoteType {
		return checker.Prevote
	}
	return checker.Precommit
}

func valueOf(id cmtproto.BlockID) checker.Value {
	return checker.Value{Hash: string(id.Hash), PartsHash: string(id.PartSetHeader.Hash), Parts: id.PartSetHeader.Total}
}
