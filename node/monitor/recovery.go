package monitor

import (
	"context"
	"slices"
	"strconv"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// CancelRecoveryAdvice tells a member how to stop the recovery of its admin account.
const CancelRecoveryAdvice = "run `tally member cancel-recovery` with the current admin keys; see docs/recover/admin-keys.md#cancelling-a-recovery"

// Recovery is a pending replacement of the keys of a member's admin account.
type Recovery struct {
	Admin  crypto.Address
	Name   string
	Nodes  map[crypto.Address][]ledger.NodeID // the lists of all members, by admin account
	Effect ledger.UnixTime                    // when the keys are replaced, unless the chain halts before then
}

// ReadRecoveries returns the pending recoveries in a state. It costs two reads per member.
func ReadRecoveries(state ledger.Reader) (pending []Recovery, err error) {
	members, err := ledger.ReadMembers(state)
	if err != nil {
		return nil, err
	}
	nodes := map[crypto.Address][]ledger.NodeID{}
	for _, admin := range members {
		m, _, err := ledger.ReadMember(state, admin)
		if err != nil {
			return nil, err
		}
		nodes[admin] = m.Nodes
		r, ok, err := ledger.ReadRecovery(state, admin)
		if err != nil {
			return nil, err
		}
		if ok {
			pending = append(pending, Recovery{admin, m.Name, nodes, r.Effect})
		}
	}
	return pending, nil
}

// Own reports whether the node in home belongs to the member: either the home names the member's admin account, or
// the member lists the node, as it does for a replica. Any member can list the node, so the list of the member that the
// home names takes precedence.
func (r *Recovery) Own(home nodehome.Dir) bool {
	owner, _ := nodehome.ReadOrganisation(home) // a replica has none
	if owner.Admin == r.Admin {
		return true
	}
	key, err := nodehome.ReadNodeKey(home)
	isNode := func(id ledger.NodeID) bool { return id.String() == string(key.ID()) }
	return err == nil && slices.ContainsFunc(r.Nodes[r.Admin], isNode) && !slices.ContainsFunc(r.Nodes[owner.Admin], isNode)
}

// EffectTime formats Effect for a message.
func (r *Recovery) EffectTime() string {
	return time.Unix(int64(r.Effect), 0).UTC().Format(time.RFC3339)
}

// WatchRecoveries logs pending recoveries and exports them as a metric, until ctx ends. It polls the state instead of
// following events, so that a node also reports a recovery that started before a restart or a snapshot.
func (m *Monitor) WatchRecoveries(ctx context.Context) {
	var reported []Recovery
	for ok := true; ok; ok = awake.Sleep(ctx, checkInterval) {
		pending, err := ReadRecoveries(m.Data.Ledger.Latest())
		if err != nil {
			m.Data.Log.Warn("cannot check for admin key recoveries", "err", err)
			continue
		}
		m.reportRecoveries(reported, pending)
		reported = pending
	}
}

// reportRecoveries reports the differences between two lists of pending recoveries.
func (m *Monitor) reportRecoveries(before, now []Recovery) {
	for _, r := range before {
		if !slices.ContainsFunc(now, func(other Recovery) bool { return other.Admin == r.Admin }) {
			m.recoveries.DeletePartialMatch(map[string]string{"admin": r.Admin.String()})
			m.Data.Log.Info("an admin key recovery is no longer pending", "member", r.Name, "admin", r.Admin)
		}
	}
	for _, r := range now {
		if slices.ContainsFunc(before, func(other Recovery) bool { return other.Admin == r.Admin && other.Effect == r.Effect }) {
			continue
		}
		own := r.Own(m.Data.Home)
		m.Data.Log.Warn("an admin key recovery is pending", "member", r.Name, "admin", r.Admin, "own", own, "effect", r.EffectTime(),
			"advice", "if the member did not request it, the member must "+CancelRecoveryAdvice)
		m.recoveries.DeletePartialMatch(map[string]string{"admin": r.Admin.String()}) // its other labels may have changed
		m.recoveries.WithLabelValues(r.Name, r.Admin.String(), strconv.FormatBool(own)).Set(float64(r.Effect))
	}
}
