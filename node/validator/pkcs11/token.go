//go:build cgo

package pkcs11

import (
	"errors"
	"fmt"
	"slices"

	"github.com/miekg/pkcs11"

	"github.com/tallystick/tallystick/node/validator/remotesigner"
)

var errSeveralTokens = errors.New("the HSM has several tokens with that label: " +
	"use its tools to give each token a different label, or to delete the unused ones")

// slot returns the slot of the token that has the key, or in which to create it.
//
// If several tokens have the label, it selects the one that shows the public key. That needs no login, so the PIN is not
// tried on another token, which it could lock.
func (k *key) slot(m remotesigner.Module, create bool) (uint, error) {
	slots, err := k.labelledSlots(m.Token)
	switch {
	case err != nil:
		return 0, err
	case len(slots) == 1:
		return slots[0], nil
	case create:
		return 0, errSeveralTokens
	}
	showing := slices.DeleteFunc(slices.Clone(slots), func(slot uint) bool { return !k.showsPublicKey(slot, m.Label) })
	if len(showing) == 1 {
		return showing[0], nil
	}
	if k.algorithm.keyType != edwards.keyType {
		return 0, errSeveralTokens
	}
	// A validator must not stop voting because its tokens are replicas, or hide their public keys. The first token is
	// safe to try, because a signer and its node check which consensus key they get.
	k.guessed = true
	return append(showing, slots...)[0], nil
}

// labelledSlots returns the slots of the tokens with the given label. There is at least one.
func (k *key) labelledSlots(label string) (labelled []uint, err error) {
	slots, err := k.context.GetSlotList(true)
	if err != nil {
		return nil, err
	}
	var others []string
	for _, slot := range slots {
		token, err := k.context.GetTokenInfo(slot)
		switch {
		case err != nil && len(labelled) == 0:
			return nil, err
		case err != nil: // a fault in a later token does not prevent the use of this one
		case token.Label == label:
			labelled = append(labelled, slot)
		case token.Label != "":
			others = append(others, token.Label)
		}
	}
	switch {
	case len(labelled) > 0:
		return labelled, nil
	case len(others) == 0:
		return nil, fmt.Errorf("%w: no token is present", remotesigner.ErrHSMUnavailable)
	}
	return nil, fmt.Errorf("the HSM has no token with that label; its tokens are %q", others)
}

// showsPublicKey reports whether the token in a slot lists a public key with the given label before a login.
func (k *key) showsPublicKey(slot uint, label string) bool {
	session, err := k.context.OpenSession(slot, pkcs11.CKF_SERIAL_SESSION)
	if err != nil {
		return false
	}
	probe := key{context: k.context, session: session, algorithm: k.algorithm}
	_, err = probe.object(pkcs11.CKO_PUBLIC_KEY, label)
	_ = k.context.CloseSession(session) // the session changed nothing
	return err == nil
}
