package ledger

import (
	"slices"

	"github.com/tallystick/tallystick/crypto"
)

// Includable checks whether tx can be included in a block with the given time, on top of the state in r. It
// returns Applied or the code of the first failed check, and never a refusal code. Includable modifies tx if it
// has to recover the signers, so recover them before sharing tx between goroutines.
func Includable(net *Network, time UnixTime, r Reader, tx *Tx) (Code, error) {
	s, err := newState(net, time, r)
	if err != nil {
		return 0, err
	}
	defer s.release()
	return s.verdict(s.includable(tx))
}

// includable implements Includable. The cheapest checks come first: bytes, sender,
// nonce, time and number of signatures, and only then the signatures. An Ethereum
// envelope is the exception, because only its signature identifies its sender.
func (s *state) includable(tx *Tx) Code {
	if tx.Envelope != EnvelopeNative {
		if code := s.supported(tx); code != Applied {
			return code
		}
		if code := s.emptyCall(tx); code != Applied {
			return code
		}
		if code := tx.RecoverSigners(); code != Applied {
			return code
		}
	}
	c, code := s.unsigned(tx)
	if code != Applied {
		return code
	}
	if code := tx.RecoverSigners(); code != Applied {
		return code
	}
	return s.authorised(tx, c)
}

// emptyCall rejects a zero-amount token call if the active protocol version does not allow such calls.
func (s *state) emptyCall(tx *Tx) Code {
	if tx.emptyCall && s.protocol() < protocolEmptyCalls {
		return CodeZeroAmount
	}
	return Applied
}

// claim contains a transaction's sender and the other accounts that must authorise it,
// sorted and without duplicates.
type claim struct {
	sender *Account
	others []crypto.Address
}

// unsigned performs the checks for block inclusion that need no signature recovery. The transaction must use
// the native envelope, or its signers must already be recovered.
func (s *state) unsigned(tx *Tx) (claim, Code) {
	if code := s.supported(tx); code != Applied {
		return claim{}, code
	}
	if tx.fault != Applied {
		return claim{}, tx.fault
	}
	if code := s.emptyCall(tx); code != Applied {
		return claim{}, code
	}
	sender := s.account(tx.Sender)
	switch {
	case !sender.present:
		return claim{}, CodeUnknownSender
	case sender.value.Status != StatusActive || !s.memberActs(sender.value.Member):
		return claim{}, CodeSenderInactive
	}
	if code := sender.value.Window.Usable(tx.Nonce); code != Applied {
		return claim{}, code
	}
	if tx.ValidUntil != 0 && tx.ValidUntil < s.time {
		return claim{}, CodeExpired
	}
	c := claim{sender: &sender.value, others: authorisers(tx.Op, tx.Sender)}
	slices.SortFunc(c.others, crypto.Address.Compare)
	c.others = slices.Compact(c.others)
	return c, s.countSignatures(tx, c)
}

// countSignatures rejects a transaction that has no signatures. It also rejects a transaction with more
// signatures than its authorising accounts have keys, since some signatures must then be superfluous. It reads
// accounts other than the sender's only if it needs their key counts to decide.
func (s *state) countSignatures(tx *Tx, c claim) Code {
	count := tx.SignatureCount()
	keys := c.sender.keys()
	switch {
	case count == 0:
		return CodeUnauthorized
	case count <= keys:
		return Applied
	case count > keys+MaxAuthorityKeys*len(c.others):
		return CodeTooManySignatures
	}
	for _, a := range c.others {
		if other := s.account(a); other.present {
			keys += other.value.keys()
		}
	}
	if count > keys {
		return CodeTooManySignatures
	}
	return Applied
}

// keys counts the keys that could sign for the account.
func (a *Account) keys() int { return max(1, len(a.Authority.Keys)) }

// authorised checks the recovered signers. The sender and then each other authorising account must reach its
// threshold, and every signature must be necessary for at least one of those accounts.
func (s *state) authorised(tx *Tx, c claim) Code {
	var needed [MaxSignatures]bool
	if !c.sender.markNeeded(tx.Sender, tx.Signers, &needed) {
		return CodeUnauthorized
	}
	for _, a := range c.others {
		other := s.account(a)
		if !other.present || !other.value.markNeeded(a, tx.Signers, &needed) {
			return CodeUnauthorized
		}
	}
	if slices.Contains(needed[:len(tx.Signers)], false) {
		return CodeSuperfluous
	}
	return s.lifetime(tx, c.sender)
}

// markNeeded marks the signers without which the account at address `self` would fall below its threshold. ok
// is false if all signers together do not reach the threshold. Both the keys and the signers must be in
// ascending order.
func (a *Account) markNeeded(self crypto.Address, signers []crypto.Address, needed *[MaxSignatures]bool) (ok bool) {
	own := [1]Key{{self, 1}}
	keys := a.Authority.Keys
	if len(keys) == 0 {
		keys = own[:]
	}
	var weights [MaxAuthorityKeys]uint64 // weights of the keys that signed
	var places [MaxAuthorityKeys]int     // their indexes in signers
	var total uint64
	signed, at := 0, 0
	for _, k := range keys {
		for at < len(signers) && signers[at].Compare(k.Address) < 0 {
			at++
		}
		if at < len(signers) && signers[at] == k.Address {
			weights[signed], places[signed] = uint64(k.Weight), at
			total += uint64(k.Weight)
			signed++
		}
	}
	threshold := a.Authority.threshold()
	if total < threshold {
		return false
	}
	for i := range signed {
		if total-weights[i] < threshold {
			needed[places[i]] = true
		}
	}
	return true
}

// lifetime limits validUntil if anyone other than the sender signs, so that one party cannot keep another's
// signature and submit the transaction at any later time. The same holds for a choice of a deposit asset, which a
// customer hands to a bank to submit. The caller has checked that validUntil is 0 or not before the block time.
func (s *state) lifetime(tx *Tx, sender *Account) Code {
	foreign := slices.ContainsFunc(tx.Signers, func(a crypto.Address) bool {
		return sender.Authority.weight(tx.Sender, a) == 0
	})
	switch {
	case !foreign && tx.Op.Kind() != KindChooseDeposit:
		return Applied
	case tx.ValidUntil == 0:
		return CodeLifetimeRequired
	case uint64(tx.ValidUntil-s.time) > s.params.MaxMultiPartyLifetime:
		return CodeLifetimeTooLong
	}
	return Applied
}
