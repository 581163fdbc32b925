package upgrade

import (
	"testing"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

var older, newer = &wire.Release{Version: "v6", Protocols: []uint64{6}}, &wire.Release{Version: "v7", Protocols: []uint64{6, 7}}

func peer(id byte, r *wire.Release, validator ...byte) wire.Peer {
	p := wire.Peer{NodeID: ledger.NodeID{id}.String(), Release: r}
	if validator != nil {
		p.ValidatorAddress = new(wire.Bytes(validator))
	}
	return p
}

// In this fixture, the member has a validator (address 9) and three nodes (IDs 1 to 3). Node 3 reports the peer list.
func TestSoftwareVersionOfAMemberIsTakenFromItsValidatorNode(t *testing.T) {
	m := wire.Member{ConsensusAddress: wire.Bytes{9}, NodeIDs: ledger.NodeIDs{{1}, {2}, {3}}}
	for name, c := range map[string]struct {
		peers []wire.Peer
		want  *wire.Release
	}{
		"no connection":           {nil, nil},
		"only a sentry":           {[]wire.Peer{peer(1, newer)}, nil},
		"only the validator":      {[]wire.Peer{peer(2, newer, 9)}, newer},
		"an upgraded replica":     {[]wire.Peer{peer(1, newer), peer(2, older, 9)}, older},
		"no claim, one release":   {[]wire.Peer{peer(1, older), peer(2, older)}, older},
		"no claim, two releases":  {[]wire.Peer{peer(1, newer), peer(2, older)}, nil},
		"conflicting claims":      {[]wire.Peer{peer(1, newer, 9), peer(2, older, 9)}, nil},
		"another member's claim":  {[]wire.Peer{peer(4, newer, 9)}, nil},
		"other validators' nodes": {[]wire.Peer{peer(1, newer, 7), peer(2, newer, 8)}, nil},
		"a malformed release":     {[]wire.Peer{peer(1, newer), peer(2, nil, 9)}, nil},
	} {
		if got := releaseOf(m, c.peers, ledger.NodeID{3}.String()); got != c.want {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}

func TestUpgradeSupportNeedsOverTwoThirdsOfTheVotingPower(t *testing.T) {
	status := &wire.Status{ValidatorAddress: wire.Bytes{0}, Protocols: newer.Protocols}
	members := []wire.Member{{ConsensusAddress: wire.Bytes{1}, NodeIDs: ledger.NodeIDs{{1}}}}
	// Voting power that supports the upgrade, that does not, and whose support is unknown.
	for powers, want := range map[[3]uint64]Outcome{
		{21, 9, 0}: Enough, {21, 0, 9}: Enough, {20, 10, 0}: NotEnough, {1, 10, 19}: NotEnough, {20, 9, 1}: Unknown, {1, 0, 29}: Unknown,
	} {
		validators := &wire.Validators{TotalPower: 30}
		for i, power := range powers {
			validators.Items = append(validators.Items, wire.Validator{ConsensusAddress: wire.Bytes{byte(i)}, Power: power})
		}
		s := NewSupport(7, status, []wire.Peer{peer(1, older)}, members, validators)
		if s.Outcome != want || s.Supported != powers[0] || s.Unsupported != powers[1] {
			t.Errorf("%v: want %s:\n%s", powers, want, s.Text())
		}
	}
}
