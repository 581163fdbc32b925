package signer

// A missing last-sign state normally pauses voting. At height 1 it does not, because the validators of a new network
// may all start on empty volumes. That is unsafe for a validator that needs no other vote: it would start a second
// history. This file has the pause for that case.

// FirstBlockReason is the reason of that pause.
const FirstBlockReason = "it has no last-sign state and could start a second history alone"

// PauseFirstBlock pauses voting at height 1, if the node has no blocks and no record of what its key has signed.
func (s *Signer) PauseFirstBlock() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if (s.Lost || s.KeyReplaced) && s.hold == nil && s.blank() {
		s.hold = &VoteHold{Height: 1, Reason: FirstBlockReason}
		s.waitsAt(1)
	}
}

// AllowFirstBlock ends the pause of PauseFirstBlock, unless a block or an own vote has arrived since. Call it when all
// peers have reported that they have no blocks.
func (s *Signer) AllowFirstBlock() {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.hold != nil && s.hold.Reason == FirstBlockReason && s.blank() {
		if err := s.release(1); err != nil {
			s.Stop(err)
		}
	}
}

// blank reports whether the node knows of no block and no own vote. The caller must hold mu.
func (s *Signer) blank() bool { return s.chain.Height() == 0 && s.file.LastSignState.Height == 0 }
