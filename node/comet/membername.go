package comet

import (
	"bytes"
	"cmp"

	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/app"
)

// MemberName returns the name of the member that has a consensus address or lists a node. Either argument may be empty.
// If no member matches, MemberName returns the node ID or the address.
func MemberName(a *app.Application, validator types.Address, node p2p.ID) string {
	members, _ := a.Members() // if the members cannot be read, use the fallback
	for _, m := range members {
		if bytes.Equal(ed25519.PubKey(m.Key[:]).Address(), validator) || listsNode(m, node) {
			return m.Name
		}
	}
	return cmp.Or(string(node), validator.String())
}
