//go:build long

package main

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"time"

	cometcrypto "github.com/cometbft/cometbft/crypto"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/node/validator/signer"
	"github.com/tallystick/tallystick/test/simulation/checker"
	"github.com/tallystick/tallystick/test/simulation/report"
)

// remoteKind is the behaviour of a remote signer.
type remoteKind struct {
	name    string
	fault   error // its response during an outage, which can begin before or after it signs
	tmkms   bool  // it refuses a second block in a round, and disconnects if a request is outdated
	horcrux bool  // once it has failed to sign a message, it never signs the same bytes
}

var remoteKinds = []remoteKind{
	{name: "lossy", fault: signer.ErrUnreachable},
	{name: "Horcrux", fault: errors.New("the shares do not combine"), horcrux: true},
	{name: "tmkms", fault: signer.ErrDisconnected, tmkms: true},
}

// errRemote marks every error of a remoteSigner.
var errRemote = errors.New("simulated signer")

// remoteSigner holds an honest member's key across the restarts of its node.
type remoteSigner struct {
	remoteKind
	key cometcrypto.PrivKey

	mu        sync.Mutex // guards the fields below
	dice      dice
	faultRate int // the percentage of requests, and of responses, at which an outage begins
	outageEnd time.Time
	asked     map[signer.HRS]checker.Value
	failed    map[string]bool // by sign bytes
	last      signer.HRS
	lastValue checker.Value
}

// addRemoteSigners gives each honest member a signer, if the profile has them. Such a network has every kind.
func (w *world) addRemoteSigners() {
	if !w.profile.remoteSigners {
		return
	}
	for i, m := range w.honest {
		m.remote = &remoteSigner{
			remoteKind: remoteKinds[i%len(remoteKinds)], key: m.key.PrivKey,
			dice: dice{rand.New(rand.NewPCG(w.Uint64(), 0))}, asked: map[signer.HRS]checker.Value{}, failed: map[string]bool{},
		}
	}
}

// disturbSigners lets the signers fail until the network is healed.
func (w *world) disturbSigners() {
	if w.profile.remoteSigners {
		w.log.count(report.RemoteEpisodes)
		w.setSignerFaults(oneOf(w.dice, 0, 2, 5, 15))
	}
}

// setSignerFaults ends the signers' outages, and sets the rate of new ones.
func (w *world) setSignerFaults(percent int) {
	for _, m := range w.honest {
		if r := m.remote; r != nil {
			r.mu.Lock()
			r.faultRate, r.outageEnd = percent, time.Time{}
			r.mu.Unlock()
		}
	}
}

// rivalProposals makes one validator prevote for another block than the majority.
func (w *world) rivalProposals() {
	misled, precommits := oneOf(w.dice, w.honest...), oneOf(w.dice, silent, voteNil)
	w.attack(func(_ *round, m *member) view {
		v := view{proposal: fresh, prevotes: complete, precommits: precommits}
		if m == misled {
			v.proposal = rival
		}
		return v
	}).runRounds(len(w.roster) + 1)
}

// excusesPause reports whether a remote signer can explain why the node is not voting. The liveness check finds such a
// pause if it lasts.
func (p *process) excusesPause() bool { return p.signer.Remote != nil && !p.signer.Stale() }

// remoteClient implements types.PrivValidator. It is one process's connection to its signer.
type remoteClient struct {
	*remoteSigner
	p *process
}

func (c remoteClient) GetPubKey() (cometcrypto.PubKey, error) { return c.key.PubKey(), nil }

func (c remoteClient) SignVote(chainID string, v *cmtproto.Vote) (err error) {
	v.Signature, err = c.request(signer.VoteHRS(v), c.p.roster.message(v), types.VoteSignBytes(chainID, v))
	return err
}

func (c remoteClient) SignProposal(chainID string, p *cmtproto.Proposal) (err error) {
	m := checker.Message{Signer: c.p.name, Height: p.Height, Round: p.Round, Step: checker.Proposal, Value: valueOf(p.BlockID)}
	p.Signature, err = c.request(signer.ProposalHRS(p), m, types.ProposalSignBytes(chainID, p))
	return err
}

func (c remoteClient) request(at signer.HRS, m checker.Message, message []byte) ([]byte, error) {
	if c.p.killed.Load() {
		return nil, signer.ErrUnreachable
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	err := c.handle(at, m)
	if c.horcrux && (err != nil || c.failed[string(message)]) {
		c.failed[string(message)] = true
		err = cmp.Or(err, c.fault)
	}
	c.p.log.note(c.p.name, "asks its %s signer for %s (error: %v; last signature: %s)", c.name, m, err, c.last)
	if err != nil {
		return nil, fmt.Errorf("%w: %w", errRemote, err)
	}
	return c.key.Sign(message)
}

// handle checks every request and every signature, including probes, retries and those whose response is lost.
func (c remoteClient) handle(at signer.HRS, m checker.Message) error {
	log := c.p.log
	if first, repeated := c.asked[at]; repeated && first != m.Value {
		log.fail(report.Failf(report.DoubleSign, "%s was requested after a request for %s", m, first))
	}
	c.asked[at] = m.Value
	if c.fails("before signing") {
		return c.fault
	}
	if err := c.refusal(at, m.Value); err != nil {
		log.fail(report.Failf(report.Refusal, "the %s signer refused %s: %v", c.name, m, err))
		return err
	}
	c.last, c.lastValue = at, m.Value
	log.fail(c.p.checker.Signed(m, c.p.roster.powers(must(c.p.engine.Chain.LoadValidators(m.Height)))))
	if c.fails("after signing") {
		return c.fault
	}
	return nil
}

// fails reports whether the signer has an outage, and may begin one.
func (c remoteClient) fails(when string) bool {
	if time.Now().Before(c.outageEnd) {
		return true
	}
	if !c.dice.chance(c.faultRate) {
		return false
	}
	c.p.log.count(fmt.Sprintf("outages of a %s signer %s", c.name, when))
	c.outageEnd = time.Now().Add(c.dice.upTo(oneOf(c.dice, time.Millisecond, 2*time.Second)))
	return true
}

func (r *remoteSigner) refusal(at signer.HRS, v checker.Value) error {
	sameRound := at.Height == r.last.Height && at.Round == r.last.Round
	switch order := at.Compare(r.last); {
	case order < 0 && r.tmkms:
		return signer.ErrDisconnected
	case order < 0, order == 0 && v != r.lastValue:
		return errors.New("double signing")
	case r.tmkms && sameRound && v != r.lastValue && !v.IsNil() && !r.lastValue.IsNil():
		return errors.New("two blocks in one round")
	}
	return nil
}
