package comet

import (
	"bytes"
	"cmp"

	"github.com/cometbft/cometbft/crypto/ed25519"
	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/ledger/nodeowner"
)

// MemberName returns the name of the member that runs a node or, if `node` is empty, that has a consensus address. With a
// node, `validator` is the address that the node claims, or nil. If several members may run the node, MemberName names
// them all. If no member matches, it returns the node ID or the address.
func MemberName(a *app.Application, validator types.Address, node p2p.ID) string {
	voters, _ := a.Members() // if the members cannot be read, use the fallback
	var members []nodeowner.Member
	for _, m := range voters {
		if node == "" && bytes.Equal(ed25519.PubKey(m.Key[:]).Address(), validator) {
			return m.Name
		}
		members = append(members, nodeowner.Member{Name: m.Name, Active: m.Active, Key: m.Key, Nodes: m.Nodes})
	}
	return cmp.Or(nodeowner.Names(nodeowner.Of(members, string(node), validator)), string(node), validator.String())
}
