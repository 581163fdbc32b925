package approvals

import (
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/rpc/wire"
)

// signatureUse says what became of a signature.
type signatureUse struct {
	Signer  crypto.Address
	Text    string
	Counted bool
}

// signatureUses describes the signatures that a draft's Progress does not list. For a paid draft, it reads those of the
// transaction in the block, because the keys may have changed since, and a copy may have been signed and sent elsewhere.
func (p *page) signatureUses(s *summary) (uses []signatureUse) {
	others, text := s.File.Signers(), "Signed"
	switch {
	case s.Progress != nil && len(s.Progress.Unchecked()) == 0:
		others, text = slices.DeleteFunc(others, s.Progress.Lists), "Signed, but no longer a key"
	case s.Progress != nil:
		others = slices.DeleteFunc(others, s.Progress.Lists)
	case s.Outcome == wire.OutcomePaid && s.Transaction != nil:
		tx, err := p.Node.Transaction(p.Request.Context(), *s.Transaction)
		if err != nil || tx == nil || len(tx.Signatures) == 0 {
			text = "Signed; unknown whether it counted"
			break
		}
		for _, signature := range tx.Signatures {
			if signature.Signer != nil {
				uses = append(uses, signatureUse{*signature.Signer, "Signed and counted", true})
				others = slices.DeleteFunc(others, func(signer crypto.Address) bool { return signer == *signature.Signer })
			}
		}
		text = "Signed, not counted"
	}
	for _, signer := range others {
		uses = append(uses, signatureUse{Signer: signer, Text: text})
	}
	return uses
}
