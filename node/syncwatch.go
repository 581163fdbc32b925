package node

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/tallystick/tallystick/node/backend"
	"github.com/tallystick/tallystick/node/retention"

	cstypes "github.com/cometbft/cometbft/consensus/types"
	"github.com/cometbft/cometbft/types"
)

// refreshRangesEvery is how often a node that is not current asks which blocks its peers retain.
const refreshRangesEvery = 10 * time.Second

// watchSyncStatus logs changes of the sync status, and whose votes are missing while the chain is
// halted, until ctx ends.
func (n *Node) watchSyncStatus(ctx context.Context) {
	type report struct {
		state   syncState
		missing string
		gap     bool
	}
	logged, missingBefore, refreshed := report{state: -1}, "", time.Now()
	for pause(ctx, time.Second) {
		status := n.syncStatus()
		now := report{state: status.state, gap: retention.IsGap(status.reason)}
		if now.state == stalled {
			now.missing = n.missing()
		}
		if now.state != current && time.Since(refreshed) >= refreshRangesEvery {
			retention.Refresh(n.peers())
			refreshed = time.Now()
		}
		settled := now.missing == missingBefore // votes arrive one by one when a round begins
		missingBefore = now.missing
		if !settled || now == logged {
			continue
		}
		logged = now
		n.status.missing.Store(&now.missing)
		n.tell(status, now.missing)
	}
}

// tell logs a new sync status.
func (n *Node) tell(now syncStatus, missing string) {
	height := n.store.Height()
	switch {
	case now.state == current:
		n.log.Info("this node has the network's newest block", "height", height)
	case now.state == stalled:
		n.log.Warn("blocks have stopped", "reason", now.reason, "height", height, "missing", missing)
	case retention.IsGap(now.reason):
		n.log.Error("this node cannot catch up", "reason", now.reason, "height", height)
	default:
		level := slog.LevelWarn
		if n.syncing() { // normal after each start
			level = slog.LevelInfo
		}
		n.log.Log(context.Background(), level, "this node may be behind the network: its answers may be stale, and it rejects transactions",
			"reason", now.reason, "height", height)
	}
}

// explain describes the node's problems for `tally status`, or returns "" if it has none.
func (n *Node) explain() string {
	if why := n.commitStuck(); why != "" {
		return why // the other checks may be blocked too
	}
	now := n.syncStatus()
	reasons := []string{now.reason}
	if missing := n.status.missing.Load(); now.state == stalled && missing != nil && *missing != "" {
		reasons = append(reasons, "votes are missing of "+*missing)
	}
	if why := n.keyRotated(); why != "" {
		reasons = append(reasons, why)
	} else if held := n.votesHeld(); held != "" {
		reasons = append(reasons, held)
	}
	return strings.TrimPrefix(strings.Join(reasons, "; "), "; ")
}

// missing names the other validators whose votes on the next block are not here, and the last
// block that each is known to have signed.
func (n *Node) missing() string {
	round := n.consensus.GetRoundState()
	names := map[string]string{}
	if voters, err := n.app.Voters(); err == nil {
		for _, m := range voters {
			address := m.Key.Address()
			names[string(address[:])] = m.Name
		}
	}
	signed, last := map[string]uint64{}, map[string]uint64{}
	height := int64(n.store.Height())
	for h := max(height-backend.LivenessWindow+1, n.env.BlockStore.Base()); h <= height; h++ {
		backend.CountSigners(n.env.BlockStore, h, signed, last)
	}
	var out []string
	for i, v := range round.Validators.Validators {
		if bytes.Equal(v.Address, n.env.PubKey.Address()) || voted(round.Votes, round.Round, i) || voted(round.Votes, round.Round-1, i) {
			continue
		}
		name := names[string(v.Address)]
		if name == "" {
			name = v.Address.String()
		}
		if at, has := last[string(v.Address)]; has {
			name += fmt.Sprintf(" (last signed block %d%s)", at, n.timeOf(int64(at)))
		}
		out = append(out, name)
	}
	return strings.Join(out, ", ")
}

// voted reports whether there is any vote of a validator in a round.
func voted(votes *cstypes.HeightVoteSet, round int32, validator int) bool {
	for _, set := range []*types.VoteSet{votes.Prevotes(round), votes.Precommits(round)} {
		if set != nil && set.GetByIndex(int32(validator)) != nil {
			return true
		}
	}
	return false
}

// timeOf is the time of a block, for a sentence.
func (n *Node) timeOf(height int64) string {
	meta := n.env.BlockStore.LoadBlockMeta(height)
	if meta == nil {
		return ""
	}
	return " of " + meta.Header.Time.UTC().Format(time.RFC3339)
}
