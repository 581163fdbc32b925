package ledger

import (
	"errors"
	"slices"

	"github.com/tallystick/tallystick/crypto"
)

// A vote can admit any account without a sponsor as a member, without that account's consent. If the members could
// then recover the account, they could seize its funds. An admitted member is therefore unconfirmed, and cannot be
// recovered, until one of its own governance operations is applied. Founders are never unconfirmed.

// ReadUnconfirmed reports whether a member was admitted by vote and has not yet signed a governance operation. The
// result is always false before ProtocolAllowances.
func ReadUnconfirmed(r Reader, member crypto.Address) (bool, error) {
	_, unconfirmed, err := readRecord(r, KeyUnconfirmed(member), decodeMark)
	return unconfirmed, err
}

func (s *state) markUnconfirmed(member crypto.Address) {
	s.unconfirmedTable.set(s.unconfirmedTable.get(s, member), mark)
}

// confirm records that the member has signed a governance operation.
func (s *state) confirm(member crypto.Address) {
	if c := s.unconfirmedTable.get(s, member); c.present {
		s.unconfirmedTable.remove(c)
	}
}

// markEarlierAdmissions marks the unconfirmed members when ProtocolAllowances is activated. Earlier versions did
// not record confirmations, so it reads every proposal once. A member is confirmed if it has proposed or voted,
// has rotated its consensus key, or has changed its nodes. It must run before the block changes any proposal.
func (s *state) markEarlierAdmissions() {
	admissions := map[crypto.Address]*AdmitMemberAction{}
	voted := map[crypto.Address]bool{} // proposing counts as a vote
	var bad error
	err := s.reader.Scan([]byte(prefixProposal), nil, func(_, value []byte) bool {
		var p Proposal
		p, bad = DecodeProposal(value)
		for _, v := range p.Votes {
			voted[v.Member] = true
		}
		for _, action := range p.Actions {
			if a, ok := action.(*AdmitMemberAction); ok && p.Status == ProposalExecuted {
				admissions[a.Admin] = a
			}
		}
		return bad == nil
	})
	s.fail(errors.Join(err, bad))
	for _, m := range s.allMembers() {
		if a := admissions[m.id]; a != nil && !voted[m.id] && m.value.RotatedAt == 0 && slices.Equal(m.value.Nodes, a.NodeIDs) {
			s.markUnconfirmed(m.id)
		}
	}
}
