package doctor

import (
	"slices"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/comet"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// noListedPeer finds a node that has none of the network's other nodes in p2p.peers, typically a founder that was once
// alone. Such a node works, because the others dial it, until it loses its data and no longer knows them.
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
	if len(others) == 0 || slices.ContainsFunc(others, func(id ledger.NodeID) bool { return slices.Contains(configured, id.String()) }) {
		return nil
	}
	return []Finding{{Severity: Warning, Problem: "the network has other nodes, but p2p.peers lists none of them",
		Cost:   "after a loss of data, this node may be unable to catch up; a sole founder would start a second history",
		Remedy: "run `tally config add-peers` with the other members' cards, or edit p2p.peers, and update your saved copies of config.toml"}}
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
