package syncstatus

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"time"

	cstypes "github.com/cometbft/cometbft/consensus/types"

	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/node/monitor/liveness"
	"github.com/tallystick/tallystick/node/peers/retention"
	"github.com/tallystick/tallystick/rpc/wire"
)

// refreshRangesEvery is how often a node that is not up to date asks which blocks its peers retain.
const refreshRangesEvery = 10 * time.Second

// Run logs changes of the sync status until ctx ends. While the chain is halted, it also logs whose votes are
// missing.
func (t *Tracker) Run(ctx context.Context) {
	type report struct {
		state   State
		missing string
		gap     bool
	}
	logged := report{state: -1}
	missingBefore := ""
	refreshed := time.Now()
	for awake.Sleep(ctx, time.Second) {
		status := t.Status()
		now := report{state: status.State, gap: status.Gap != nil}
		if now.state == Stalled {
			now.missing = t.missingVoters()
		}
		if now.state != Current && time.Since(refreshed) >= refreshRangesEvery {
			retention.Refresh(t.o.Engine.Peers())
			refreshed = time.Now()
		}
		settled := now.missing == missingBefore // votes arrive one by one when a round begins
		missingBefore = now.missing
		if !settled || now == logged {
			continue
		}
		logged = now
		t.missing.Store(&now.missing)
		t.logStatus(status, now.missing)
	}
}

// logStatus logs a new sync status.
func (t *Tracker) logStatus(now Status, missing string) {
	height := t.o.Height()
	switch {
	case now.State == Current:
		t.o.Log.Info("this node is up to date", "height", height)
	case now.State == Stalled:
		t.o.Log.Warn("the network is not committing blocks", "reason", now.Reason, "height", height, "missing", missing)
	case now.Gap != nil:
		t.o.Log.Error("this node cannot catch up", "reason", now.Reason, "height", height)
	default:
		level := slog.LevelWarn
		if t.o.Engine.Syncing() { // normal after each start
			level = slog.LevelInfo
		}
		t.o.Log.Log(context.Background(), level, "this node may be behind the network: its answers may be stale, and it rejects transactions",
			"reason", now.Reason, "height", height)
	}
}

// Explain returns the cause of the status, including whose votes are missing if the chain is halted.
func (t *Tracker) Explain() wire.Causes {
	now := t.Status()
	if missing := t.missing.Load(); now.State == Stalled && missing != nil && *missing != "" {
		now.Reason += "; votes are missing from " + *missing
	}
	return now.Causes()
}

// missingVoters names the other validators whose votes on the next block have not arrived, and the last
// block that each is known to have signed.
func (t *Tracker) missingVoters() string {
	round := t.o.Engine.Consensus.GetRoundState()
	names := map[string]string{}
	if voters, err := t.o.Voters(); err == nil {
		for _, m := range voters {
			address := m.Key.Address()
			names[string(address[:])] = m.Name
		}
	}
	_, last, _ := liveness.CountSigners(t.o.Engine.Chain, int64(t.o.Height()))
	var out []string
	for i, v := range round.Validators.Validators {
		if bytes.Equal(v.Address, t.o.Engine.PubKey.Address()) || voted(round.Votes, round.Round, i) || voted(round.Votes, round.Round-1, i) {
			continue
		}
		name := cmp.Or(names[string(v.Address)], v.Address.String())
		if at, has := last[string(v.Address)]; has {
			name += fmt.Sprintf(" (last signed block %d%s)", at, t.timeOf(int64(at)))
		}
		out = append(out, name)
	}
	return strings.Join(out, ", ")
}

// voted reports whether the validator has cast any vote in the given round. A round without votes has nil sets,
// which GetByIndex accepts.
func voted(votes *cstypes.HeightVoteSet, round int32, validator int) bool {
	return votes.Prevotes(round).GetByIndex(int32(validator)) != nil || votes.Precommits(round).GetByIndex(int32(validator)) != nil
}

// timeOf formats a block's time as a suffix, or returns "" if the block is not stored.
func (t *Tracker) timeOf(height int64) string {
	meta := t.o.Engine.Chain.LoadBlockMeta(height)
	if meta == nil {
		return ""
	}
	return " at " + meta.Header.Time.UTC().Format(time.RFC3339)
}
