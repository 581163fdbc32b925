// Package contenthash identifies a payment across the attempts that clients make under one idempotency key. Nodes
// index tagged transactions by this hash. It is no part of the ledger's rules.
package contenthash

import (
	"strings"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
)

// TagPrefix starts the tag of an idempotency key. It is followed by 32 lowercase hex digits.
const TagPrefix = "idem:"

// HasTag reports whether a memo ends with a tag.
func HasTag(memo string) bool {
	digits := len(memo) - 32
	return digits > 0 && strings.HasSuffix(memo[:digits], TagPrefix) && strings.Trim(memo[digits:], "0123456789abcdef") == ""
}

// Of returns the body hash with the nonce, validUntil and the expiry of a hold or allowance set to 0. It does not
// modify the body.
func Of(network *ledger.Network, body *ledger.Body) crypto.Hash {
	content := *body
	content.Nonce, content.ValidUntil = 0, 0
	switch op := body.Op.(type) {
	case *ledger.CreateHold:
		hold := *op
		hold.Expiry, content.Op = 0, &hold
	case *ledger.GrantAllowance:
		grant := *op
		grant.Expiry, content.Op = 0, &grant
	}
	return network.BodyHash(&content)
}
