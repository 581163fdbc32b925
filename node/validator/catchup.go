package validator

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strings"
	"time"

	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/validator/signer"
)

// A validator with a third of the voting power normally knows that it has the latest block, because no block is
// committed without it. A validator that has lost the record of its votes cannot reason that way: it may have signed
// later blocks, and those may have changed the validator set. This file makes such a validator ask its peers instead.
// A validator that can commit alone always asks, because an old copy of its data looks complete.

// defaultPeersWait is how long block sync waits for a silent peer, if the node has blocks or its operator's consent. Without
// consent, voting stays paused, and a later peer's blocks are fetched while consensus runs.
const defaultPeersWait = 5 * time.Second

// share is a validator's part of the voting power.
type share struct{ own, total int64 }

// essential reports whether the others cannot commit a block without the validator.
func (s share) essential() bool { return s.own > 0 && s.own >= s.total/3 }

// commitsAlone reports whether the validator needs no other vote.
func (s share) commitsAlone() bool { return 3*s.own > 2*s.total }

func (v *Validator) shareIn(set *types.ValidatorSet) share {
	if _, own := set.GetByAddress(v.engine.PubKey.Address()); own != nil {
		return share{own.VotingPower, set.TotalVotingPower()}
	}
	return share{}
}

// standing is what the node knows about the end of the chain.
type standing struct {
	share                // by the local state
	stale       bool     // the validator may have cast votes that it has no record of
	unconfirmed bool     // it is a founder without a last-sign state, and does not know yet whether the network is new
	resumed     bool     // its operator has consented to votes that need no other validator, possibly in error
	height      int64    // of the local state
	highest     int64    // the greatest height that a connected peer reports; unverified
	leader      string   // the peer that reports it
	silent      []string // the configured peers that have not reported a height on a current connection
}

// hear records the height that a peer reports.
func (s *standing) hear(peer string, reported ledger.Height) {
	if height := int64(min(reported, math.MaxInt64)); height > s.highest {
		s.highest, s.leader = height, peer
	}
	s.silent = slices.DeleteFunc(s.silent, func(id string) bool { return id == peer })
}

// endsSync reports whether consensus should start. `caughtUp` means that the connected peers supply no further blocks,
// and `waited` that silent peers have had their time since the start or the latest block.
func (s standing) endsSync(caughtUp, waited bool) bool {
	switch {
	case !s.stale && !s.resumed && s.commitsAlone():
		return waited || len(s.silent) == 0 && s.highest <= s.height
	case !s.stale && !s.resumed:
		return caughtUp || s.essential()
	case !s.commitsAlone() && !s.unconfirmed:
		return caughtUp
	case len(s.silent) > 0 && !waited:
		return false
	case s.highest > s.height:
		return caughtUp
	}
	// Consensus never repeats a withheld vote, so it must not start while a late answer could still allow the first block.
	return s.resumed || s.height > 0 || len(s.silent) == 0
}

// isNewNetwork reports whether every peer has confirmed that no block exists.
func (s standing) isNewNetwork() bool { return s.height == 0 && s.highest == 0 && len(s.silent) == 0 }

// dependsOnPeers reports whether the others cannot end the validator's pause by committing blocks.
func (s standing) dependsOnPeers() bool { return s.stale && (s.essential() || s.unconfirmed) }

// peerAhead reports whether the validator must take one peer's word that it is behind.
func (s standing) peerAhead() bool { return s.dependsOnPeers() && s.highest > s.height }

// awaitsPeers reports whether only silent peers can have further blocks.
func (s standing) awaitsPeers() bool {
	return s.dependsOnPeers() && len(s.silent) > 0 && !s.peerAhead()
}

func (v *Validator) standingAt(height int64, set *types.ValidatorSet) standing {
	s := standing{share: v.shareIn(set), stale: v.signer.Stale(), height: height, silent: v.o.Peers()}
	s.unconfirmed = s.stale && v.signer.AwaitsFirstBlock()
	for id, reported := range v.o.PeerHeights() {
		s.hear(id, reported)
	}
	return s
}

// staleStanding returns the current standing of a stale validator, and otherwise the zero value.
func (v *Validator) staleStanding() standing {
	if !v.signer.Stale() {
		return standing{}
	}
	height := v.engine.Chain.Height()
	set, err := v.engine.Chain.LoadValidators(height + 1)
	if err != nil {
		return standing{} // the store has failed or is closed, so the node is stopping
	}
	return v.standingAt(height, set)
}

// controlSync decides when the engine, which has not started, leaves block sync.
func (v *Validator) controlSync() {
	first := v.engine.Consensus.GetState()
	v.startedAlone = v.shareIn(first.Validators).commitsAlone()
	resumed := v.startedAlone && v.signer.Resumed()
	if v.shareIn(first.Validators).own > 0 && v.guard.Floor().Height == 0 {
		v.signer.PauseFirstBlock(v.startedAlone)
	}
	if v.noticePeers() || v.signer.AwaitsFirstBlock() {
		v.engine.RequireSync()
	}
	if v.signer.AwaitsFirstBlock() && !v.hasConsent() {
		v.logFirstBlockPause()
	}
	wait := cmp.Or(v.o.PeersWait, defaultPeersWait)
	consent := consentWait{wait: wait}
	v.engine.EndSyncWhen(func(state sm.State, caughtUp bool, idle time.Duration) bool {
		if v.startedAlone && state.LastBlockHeight > first.LastBlockHeight && !v.signer.Stale() {
			v.signer.SeeChain() // the fetched blocks have votes that the validator has forgotten
		}
		hasPeers := v.noticePeers()
		s := v.standingAt(state.LastBlockHeight, state.Validators)
		s.resumed = resumed
		switch {
		case s.unconfirmed && hasPeers && s.isNewNetwork():
			v.signer.AllowFirstBlock()
		case s.unconfirmed && v.hasConsent():
			if !consent.ended(s, len(v.o.PeerHeights()) > 0, idle) {
				return false
			}
			v.log.Info("starting a new chain, as --new-chain-until allows", "silentPeers", s.silent, "unprovenHeight", s.highest)
			v.signer.AllowFirstBlock()
			return true
		case s.unconfirmed && !hasPeers && s.highest == 0:
			return false // a reload can still add a peer to ask
		}
		return s.endsSync(caughtUp, idle >= wait)
	})
}

// noticePeers reports whether a peer has been listed, at the start or by a reload during block sync.
func (v *Validator) noticePeers() bool {
	v.asksPeers.Store(len(v.o.Peers()) > 0)
	return v.asksPeers.Load()
}

// logFirstBlockPause explains why a founder on an empty volume waits, if it has no peer to wait for or its consent has expired.
func (v *Validator) logFirstBlockPause() {
	if !v.o.NewChainUntil.IsZero() {
		v.log.Info("--new-chain-until has expired, so this founder does not start a new chain", "deadline", v.o.NewChainUntil)
	}
	if !v.asksPeers.Load() {
		v.log.Warn("voting is paused at height 1: " + signer.FirstBlockReason + "; " + signer.FirstBlockRemedy)
	}
}

func (v *Validator) hasConsent() bool { return time.Now().Before(v.o.NewChainUntil) }

// Unsure reports whether the chain seems to wait for this validator, but may have continued with votes that the
// validator has no record of.
func (v *Validator) Unsure() bool { return v.staleStanding().essential() }

// Behind explains why a validator that is Unsure may lack blocks, or returns "".
func (v *Validator) Behind() string {
	switch s := v.staleStanding(); {
	case s.peerAhead():
		return fmt.Sprintf("the peer %s reports block %d, but this node is at block %d", s.leader, s.highest, s.height)
	case s.awaitsPeers():
		return "newer blocks may exist, because these nodes, which p2p.peers has listed since this node started, have not answered: " + strings.Join(s.silent, ", ")
	}
	return ""
}

// Discounted reports whether the validator has lost votes, so that its voting power does not rule out newer blocks. It omits a
// validator that is Unsure, which Behind covers.
func (v *Validator) Discounted() bool {
	s := v.staleStanding()
	return s.own > 0 && !s.essential()
}

// RecordedHeight returns the latest block that the surviving records of a node with lost data show to exist, or 0.
func (v *Validator) RecordedHeight() ledger.Height {
	return ledger.Height(max(v.signer.LastVotedBlock(), v.guard.Floor().Height))
}
