package doctor

import (
	"slices"

	"github.com/cometbft/cometbft/crypto/ed25519"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/comet"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// noListedPeer finds a sole founder that has none of the network's other nodes in p2p.peers. It works, because the others
// dial it, until it loses its data and has nobody to ask.
func noListedPeer(e *evidence) []Finding {
	key, err := nodehome.ReadNodeKey(e.home)
	if err != nil || e.configErr != nil {
		return nil // other checks report these errors
	}
	others := slices.Clone(e.stored.nodes)
	for _, m := range e.members {
		if m.Status == ledger.MemberActive.String() {
			others = append(others, m.NodeIDs...)
		}
	}
	others = slices.DeleteFunc(others, func(id ledger.NodeID) bool { return id.String() == string(key.ID()) })
	configured := comet.PeerIDs(e.settings.P2P.Peers)
	if len(others) == 0 ||
		slices.ContainsFunc(others, func(id ledger.NodeID) bool { return slices.Contains(configured, id.String()) }) ||
		!foundedAlone(e.home) {
		return nil
	}
	return []Finding{{Severity: Warning, Problem: "the network has other nodes, but p2p.peers lists none of them",
		Cost:   "this founder could not fetch lost blocks, and would start a second history from an old copy of its data",
		Remedy: "run `tally config add-peers` with the other members' cards, or edit p2p.peers, and update your saved copies of config.toml"}}
}

// foundedAlone reports whether the node's key can commit block 1 alone. Other checks report unreadable files.
func foundedAlone(home nodehome.Dir) bool {
	identity, err := nodehome.ReadIdentity(home)
	if err != nil {
		return false
	}
	g, err := genesis.Read(home.GenesisFile())
	if err != nil {
		return false
	}
	founders := g.Founders()
	_, own := founders.GetByAddress(ed25519.PubKey(identity.ConsensusKey).Address())
	return own != nil && 3*own.VotingPower > 2*founders.TotalVotingPower()
}

// activeNodes returns the nodes that the active members list.
func activeNodes(state ledger.Reader) (nodes []ledger.NodeID, err error) {
	members, err := ledger.ReadMembers(state)
	if err != nil {
		return nil, err
	}
	for _, address := range members {
		m, _, err := ledger.ReadMember(state, address)
		if err != nil {
			return nil, err
		}
		if m.Status == ledger.MemberActive {
			nodes = append(nodes, m.Nodes...)
		}
	}
	return nodes, nil
}
