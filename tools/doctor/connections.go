package doctor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/nodeowner"
	"github.com/tallystick/tallystick/rpc/wire"
)

const listNode = "its member must list it with `tally member nodes set`; for a new node key, see \"Replacing a node key\" in docs/operate/keys.md"

// listed reports whether the node's ledger lets a node connect. It returns true if no members are known.
func (e *evidence) listed(id string) bool {
	return len(e.members) == 0 || slices.ContainsFunc(e.ownersOf(id), func(m nodeowner.Member) bool { return m.Active })
}

// unlisted reports whether this node has no connections, and its own ledger explains why.
func (e *evidence) unlisted() bool {
	return e.status != nil && len(e.peers) == 0 && len(e.disconnected()) > 0 && !e.listed(e.status.NodeID)
}

// disconnected returns the disconnected peers that are listed by the running node, its configuration file or both.
func (e *evidence) disconnected() []wire.MissingPeer {
	out := slices.Clone(e.absent)
	for _, entry := range e.settings.P2P.Peers {
		id, address, _ := strings.Cut(entry, "@")
		if id != e.status.NodeID && // founders share one list, which includes this node
			!slices.ContainsFunc(e.peers, func(p wire.Peer) bool { return p.NodeID == id }) &&
			!slices.ContainsFunc(out, func(p wire.MissingPeer) bool { return p.NodeID == id }) {
			out = append(out, wire.MissingPeer{NodeID: id, Address: address})
		}
	}
	return out
}

// rejectedNode finds that peers do not accept this node. Its own ledger need not show why: a new node has none, and a
// removed node may be disconnected before it receives the block that removes it.
func rejectedNode(e *evidence) []Finding {
	var rejecting []string
	for _, p := range e.absent {
		if p.Rejects && e.listed(p.NodeID) {
			entry := p.NodeID + "@" + p.Address
			if p.MemberName != "" {
				entry += " (" + p.MemberName + ")"
			}
			rejecting = append(rejecting, entry)
		}
	}
	f := Finding{Severity: Warning, Cost: "this node receives no blocks from peers that reject it",
		Remedy: "check this node's ID with `tally member show` on a node that is in sync. If its member awaits admission or is suspended, " +
			"wait for the vote; if the member was removed, stop this node; otherwise " + listNode}
	switch {
	case e.unlisted():
		f.Problem = fmt.Sprintf("as of block %d, no active member lists this node, %s", e.status.Height, e.status.NodeID)
	case len(rejecting) > 0:
		f.Problem = fmt.Sprintf("these peers are reachable, but reject this node, %s: %s", e.status.NodeID, strings.Join(rejecting, ", "))
		f.Remedy += ". If the ID is listed, or the network has no members, ask the peers' operators for the reason in their logs"
	default:
		return nil
	}
	return []Finding{f}
}

// missingPeers finds disconnected peers, except those that rejectedNode or missingValidators explains.
func missingPeers(e *evidence) (out []Finding) {
	if e.validators == nil {
		return nil
	}
	for _, p := range e.disconnected() {
		entry, missing := p.NodeID+"@"+p.Address, "is not connected"
		if since, known := e.disconnectedAt[p.NodeID]; known {
			missing = "has been disconnected since " + since.UTC().Format(time.RFC3339)
		}
		f := Finding{Severity: Warning, Problem: "the peer " + entry + " " + missing, Cost: "this node receives blocks from fewer peers", Remedy: checkPeer}
		undialled := e.absent != nil && !slices.Contains(e.absent, p)
		switch owners := e.ownersOf(p.NodeID); {
		case !slices.Contains(e.settings.P2P.Peers, entry), undialled && (e.listed(p.NodeID) || e.status.CatchingUp):
			f.Problem += ", and its entry in p2p.peers differs between the running node and the settings"
			f.Remedy = reloadSettings + "; if the node gets its peers from TALLY_P2P_PEERS, run this command with the same value"
		case p.Rejects && e.listed(p.NodeID), e.unlisted() && (p.Rejects || p.Reason == ""):
			continue // reported by rejectedNode
		case len(owners) == 0 && (e.status.CatchingUp || e.pauseReason() != ""): // the members' lists may be outdated
			f.Cost = "the peer may have blocks that this node lacks"
		case !e.listed(p.NodeID):
			f.Problem += ", and no active member lists it"
			f.Cost, f.Remedy = "the peer cannot connect", e.unlistedPeerRemedy(p.NodeID)
		case slices.ContainsFunc(e.validators.Items, func(v wire.Validator) bool { return e.mayRun(&v, p.NodeID) && e.unreachable(&v) && e.missing(&v) }):
			continue // reported by missingValidators
		case len(owners) > 0:
			f.Problem = fmt.Sprintf("the node of %s (%s) %s", nodeowner.Names(owners), entry, missing)
		}
		out = append(out, f)
	}
	return out
}

// unlistedPeerRemedy says what to do about a peer that no active member lists, as happens in every admission and removal.
func (e *evidence) unlistedPeerRemedy(id string) string {
	remove := fmt.Sprintf("remove the peer with `tally config remove-peers %s`, and %s", id, reloadSettings)
	if len(divergedPeers(e)) > 0 || len(conflictingHistories(e)) > 0 {
		return compareHistory + ". Only if the hashes match, " + remove
	}
	for _, m := range e.members {
		if !slices.ContainsFunc(m.NodeIDs, func(n ledger.NodeID) bool { return n.String() == id }) {
			continue
		}
		if m.Status == ledger.MemberSuspended.String() {
			return m.Name + " is suspended: wait for its reinstatement, or " + remove
		}
		return m.Name + " is no longer a member: " + remove
	}
	return "if its member awaits admission, wait for the vote. If the member has retired the node, " + remove +
		". Otherwise keep the peer: " + listNode
}
