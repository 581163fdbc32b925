//go:build long

package main

import (
	"encoding/json"
	"fmt"
	"io"
	"log/slog"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"sync"
	"time"

	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	"github.com/cosmos/gogoproto/proto"

	"github.com/tallystick/tallystick/test/simulation/report"
)

// journal holds the trace, the counts and the first failure. It is safe for concurrent use.
type journal struct {
	wanted []string      // the kinds of failure that end the run; empty for all
	done   chan struct{} // closed when the result is final

	mu                sync.Mutex // guards the fields below
	result            report.Report
	began             time.Time
	previous, current []event // of the last two episodes
}

// event is a line of the trace. It is formatted only after a failure, so its arguments must not change.
type event struct {
	at            time.Duration
	actor, format string
	args          []any
}

func newJournal(wanted string) *journal {
	j := &journal{done: make(chan struct{}), result: report.Report{Counts: map[string]int{}}}
	if wanted != "" {
		j.wanted = strings.Split(wanted, ",")
	}
	return j
}

func (j *journal) note(actor, format string, args ...any) {
	j.mu.Lock()
	defer j.mu.Unlock()
	if j.began.IsZero() {
		j.began = time.Now()
	}
	j.current = append(j.current, event{time.Since(j.began), actor, format, args})
}

func (j *journal) count(name string) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.result.Counts[name]++
}

func (j *journal) beginEpisode() {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.result.Episodes++
	j.previous, j.current = j.current, nil
}

// fail records a failure, unless f is nil. The director ends the run at its next tick.
func (j *journal) fail(f *report.Failure) {
	if f == nil {
		return
	}
	j.note("", "FAILURE %s", f)
	j.mu.Lock()
	defer j.mu.Unlock()
	survivable := slices.Contains([]report.Kind{report.Refusal, report.Pause, report.Lag, report.Lock}, f.Kind)
	if j.result.Failure == nil && (!survivable || j.wanted == nil || slices.Contains(j.wanted, string(f.Kind))) {
		j.result.Failure = f
	}
}

func (j *journal) failed() bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.result.Failure != nil
}

// finish passes the journal, with its lock, to printResult. It does not return.
func (j *journal) finish() {
	j.mu.Lock()
	close(j.done)
	for {
		runtime.Gosched() // virtual time must not pass while the process exits
	}
}

// printResult waits for the end of the run.
func (j *journal) printResult(w io.Writer, alwaysTrace bool) error {
	<-j.done
	if alwaysTrace || j.result.Failure != nil {
		var trace strings.Builder
		for _, e := range slices.Concat(j.previous, j.current) {
			fmt.Fprintf(&trace, "%9.3f %-2s %s\n", e.at.Seconds(), e.actor, fmt.Sprintf(e.format, e.args...))
		}
		j.result.Trace = trace.String()
	}
	return json.NewEncoder(w).Encode(j.result)
}

// logger returns a logger that adds a node's warnings and errors to the trace.
func (p *process) logger() *slog.Logger {
	return slog.New(slog.NewTextHandler(nodeLog{p}, &slog.HandlerOptions{Level: slog.LevelWarn}))
}

type nodeLog struct{ *process }

// omittedLogs matches the messages that the simulated transport causes, or that repeat other lines of the trace.
var omittedLogs = regexp.MustCompile(`^"(cannot reach|cannot open the control socket|failed signing vote)`)

func (l nodeLog) Write(line []byte) (int, error) {
	_, text, _ := strings.Cut(strings.TrimSpace(string(line)), "msg=")
	if !l.killed.Load() && !omittedLogs.MatchString(text) {
		l.log.note(l.name, "logs %.2000s", text)
	}
	return len(line), nil
}

// noteReceived adds a consensus message to the trace.
func (c *connection) noteReceived(message proto.Message) {
	note := func(format string, args ...any) {
		c.owner.log.note(c.owner.name, "  <- "+c.remote.name+": "+format, args...)
	}
	switch m := message.(type) {
	case *cmtcons.Vote:
		note("%s", c.owner.roster.message(m.Vote))
	case *cmtcons.Proposal:
		note("proposal %d/%d for %s, citing round %d", m.Proposal.Height, m.Proposal.Round, valueOf(m.Proposal.BlockID), m.Proposal.PolRound)
	case *cmtcons.BlockPart:
		note("block part %d of %d in %d/%d", m.Part.Index+1, m.Part.Proof.Total, m.Height, m.Round)
	case *cmtcons.VoteSetMaj23:
		note("claim of a %s majority in %d/%d for %s", stepOf(m.Type), m.Height, m.Round, valueOf(m.BlockID))
	}
}

// noteStates adds each honest validator's state to the trace.
func (w *world) noteStates() {
	for _, m := range w.honest {
		rs := m.state()
		if rs == nil {
			w.log.note(m.name, "is down or syncing blocks")
			continue
		}
		w.log.note(m.name, "is in %d/%d %s; locked %d %.3x; valid %d %.3x; prevotes %s; precommits %s", rs.Height, rs.Round, rs.Step,
			rs.LockedRound, []byte(rs.LockedBlock.Hash()), rs.ValidRound, []byte(rs.ValidBlock.Hash()),
			rs.Votes.Prevotes(rs.Round).BitArray(), rs.Votes.Precommits(rs.Round).BitArray())
	}
}
