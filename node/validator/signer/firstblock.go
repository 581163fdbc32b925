package signer

// A missing last-sign state normally pauses voting until the others have committed blocks. At height 1 that cannot work,
// because all founders of a new network may start on empty volumes. So may the founders of an old network, and they would
// then sign a second history. This file has the pause that lasts until a founder knows which network it is in.

const (
	// FirstBlockReason is the reason of that pause.
	FirstBlockReason = "it has no last-sign state and could start a second history"
	// FirstBlockRemedy is the advice for a founder that has that pause and no peers.
	FirstBlockRemedy = "if the network has blocks, restore a backup or, if other nodes have the blocks, add them to p2p.peers; " +
		"only if it has never committed a block, start this node with --new-chain-until (under Helm, set newChainUntil), " +
		"or stop it and run `tally resume-votes --height 1`"
)

// PauseFirstBlock pauses voting at height 1, if the node has no blocks and no record of what its key has signed.
func (s *Signer) PauseFirstBlock(commitsAlone bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	// A new home that uses a remote signer never has a state for that signer's key, but the signer has one.
	replaced := s.KeyReplaced && (s.Remote == nil || commitsAlone)
	lacksLastSignState := s.Lost || replaced
	if lacksLastSignState && s.hold == nil && s.blank() {
		s.hold = &VoteHold{Kind: PauseBeforeFirstBlock, Height: 1, Reason: FirstBlockReason}
		s.waitsAt(1)
	}
}

// AwaitsFirstBlock reports whether the pause of PauseFirstBlock applies, and no block or own vote has arrived since.
func (s *Signer) AwaitsFirstBlock() bool {
	if s.chain.Height() > 0 {
		return false // without mu, which can be held while a remote signer is awaited
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.awaitsFirstBlock()
}

func (s *Signer) awaitsFirstBlock() bool {
	return s.hold != nil && s.hold.Kind == PauseBeforeFirstBlock && !s.hold.overridden() && s.blank()
}

// AllowFirstBlock ends the pause if AwaitsFirstBlock is true. Call it when the network is known to be new.
func (s *Signer) AllowFirstBlock() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.awaitsFirstBlock() {
		if err := s.release(1); err != nil {
			s.Stop(err)
		}
	}
}

// blank reports whether the node knows of no block and no own vote. The caller must hold mu.
func (s *Signer) blank() bool { return s.chain.Height() == 0 && s.file.LastSignState.Height == 0 }
