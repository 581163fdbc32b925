package ledger

import "github.com/tallystick/tallystick/crypto"

// Block contains the parts of a block that Apply needs.
type Block struct {
	Height Height
	Time   UnixTime
	Txs    []*Tx // as returned by Decode, including invalid ones
	// Evidence lists the consensus addresses for which CometBFT has proof of double
	// signing: two different blocks signed at one height.
	Evidence []ConsensusAddress
	// OffenceHeights gives the height of the offence for each entry of Evidence. From ProtocolGrowthLimit, an offence
	// from before the member's last punishment is ignored. An entry without a height is a new offence.
	OffenceHeights []Height
	// WithoutUpgrade means that the validators have agreed to skip the upgrade scheduled at this height. The
	// upgrade is cancelled and the protocol version does not change. The field is ignored if no upgrade is due.
	WithoutUpgrade bool
}

// BlockResult is the result of executing a block.
type BlockResult struct {
	Events  []Event    // block-level events: those before the transactions, then EventPowerMoved
	Results []TxResult // one for each transaction, in order
	Changes []Change   // sorted by key, with no duplicates or no-op changes
	// Validators lists the changes in voting power, at most one per consensus key.
	Validators []ValidatorUpdate
	// Upgrade is the scheduled upgrade as of the end of the block, or nil.
	Upgrade *Upgrade
	// Growth is the net number of records that each member's accounts added, with the zero address for accounts
	// without a sponsor. It is a diagnostic on every protocol version, and omits scheduled governance steps.
	Growth map[crypto.Address]int64
}

// Apply executes a block against the committed state in r and returns the changes
// without writing them. Scheduled items are processed first, and voting power is
// adjusted last. Each transaction is validated against the state left by the earlier
// ones, and has no effect if it is not includable in that state. A transaction whose
// signers are already recovered takes a few microseconds.
func Apply(net *Network, b Block, r Reader) (*BlockResult, error) {
	s, err := newState(net, b.Time, r)
	if err != nil {
		return nil, err
	}
	s.height = b.Height
	events := s.begin(&b)
	results := make([]TxResult, len(b.Txs))
	for i, tx := range b.Txs {
		if s.err != nil {
			return nil, s.err
		}
		results[i] = s.run(tx)
	}
	s.movePower()
	events = append(events, s.takeEvents()...)
	s.recordEvents(events)
	result := &BlockResult{Events: events, Results: results, Changes: s.changes(), Validators: s.validatorUpdates(), Growth: s.growth}
	if scheduled := s.upgradeTable.get(s, single{}); scheduled.present {
		result.Upgrade = &scheduled.value
	}
	if s.err != nil {
		return nil, s.err
	}
	return result, nil
}

// begin performs the steps that precede a block's transactions: it applies a due
// upgrade, removes the power of validators that double-signed, and processes scheduled
// items. It returns the resulting events.
func (s *state) begin(b *Block) []Event {
	s.upgrade(b.WithoutUpgrade)
	s.punish(b)
	s.processDue()
	s.payRefunds()
	s.reportRefunds()
	s.keep()
	return s.takeEvents()
}

// Simulate returns the result that tx would have as the only transaction in the next block: not includable,
// refused or applied. Simulate changes nothing, and does not process scheduled items first. It also cannot
// check that an upgrade height is in the future, because the block's height is unknown.
func Simulate(net *Network, time UnixTime, r Reader, tx *Tx) (TxResult, error) {
	s, err := newState(net, time, r)
	if err != nil {
		return TxResult{}, err
	}
	defer s.release()
	return s.runAlone(tx)
}

// runAlone runs tx as the only transaction on s. The state must not be used for another transaction.
func (s *state) runAlone(tx *Tx) (TxResult, error) {
	result := s.run(tx)
	if s.err != nil {
		return TxResult{}, s.err
	}
	return result, nil
}

// run applies one transaction.
func (s *state) run(tx *Tx) TxResult {
	if code := s.includable(tx); code != Applied {
		bodyHash := tx.BodyHash
		if code == CodeZeroAmount && tx.emptyCall || s.supported(tx) != Applied {
			bodyHash = crypto.Hash{} // as in releases that cannot decode tx, and whether or not its signer was recovered
		}
		return TxResult{Code: code, BodyHash: bodyHash}
	}
	sender := s.accountTable.edit(s.account(tx.Sender))
	sender.Window = sender.Window.spend(tx.Nonce)
	s.accountTable.keep() // the only table changed since the last state.keep
	code := s.applyWithinBudget(&tx.Body, sender.Member)
	if code != Applied {
		s.undo()
	}
	s.keep()
	return TxResult{Code: code, BodyHash: tx.BodyHash, Events: s.takeEvents()}
}

// BlockVerdict is the result of CheckBlock. For an invalid block, it gives the first problem found.
type BlockVerdict struct {
	Code  Code // Applied if the block is valid
	Index int  // index of the offending transaction
}

// CheckBlock validates a proposed block against the committed state in r. Every
// transaction must be includable in that state, no two may have the same sender and
// nonce, and the block must be within its limits.
func CheckBlock(net *Network, b Block, r Reader) (BlockVerdict, error) {
	c, err := NewBlockCheck(net, b.Time, r)
	if err != nil {
		return BlockVerdict{}, err
	}
	for i, tx := range b.Txs {
		code, err := c.Admit(tx)
		if err != nil || code != Applied {
			return BlockVerdict{code, i}, err
		}
	}
	return BlockVerdict{}, nil
}
