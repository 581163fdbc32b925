//go:build long

package sweep

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/node/validator/fork"
	"github.com/tallystick/tallystick/tools/doctor"
)

var (
	fatalLine = regexp.MustCompile(`(?m)^(panic: |fatal error: |.*(the node must stop|CONSENSUS FAILURE)).{0,400}`)
	// accusation matches log messages that blame a peer or member for a fault. lostConnection matches the harmless
	// disconnections that a slow machine, a stopped node or simultaneous dials can cause.
	accusation     = regexp.MustCompile(`(?i)faulty|invalid|different history|stopping peer for error|too many`)
	lostConnection = regexp.MustCompile(`no data from peer|EOF|connection reset|broken pipe|closed network connection|two connections to this peer`)
	// ownClockWrong matches the clock offset metric if it is at least 10 s. The test reads the metric, because the node
	// logs a warning only after ten clock checks.
	ownClockWrong = regexp.MustCompile(`(?m)^tallystick_node_clock_offset_seconds -?(\d\d|\S+e\+).*`)
)

// checkValidators returns an error if a validator has raised a false alarm or blamed an honest member. The `tally
// doctor` checks are slow, so each call runs them on only one validator.
func (n *testnet) checkValidators(ctx context.Context) (err error) {
	for _, i := range honest {
		err = errors.Join(err, n.checkRecords(i))
	}
	if n.checks++; err != nil {
		return err
	}
	// Retry, because a slow machine can cause real but temporary warnings.
	for tries := 0; ; tries++ {
		if err = errors.Join(n.checkClock(0), n.examine(ctx, honest[n.checks%len(honest)])); err == nil || tries == 60 || !awake.Sleep(ctx, timeoutPropose) {
			return err
		}
	}
}

func (n *testnet) checkRunning(i int) error {
	if n.Running(i) {
		return nil
	}
	return fmt.Errorf("%s has exited: %s", memberName(i), fatalLine.FindString(n.Log(i)))
}

// checkRecords returns an error if node i has recorded a fork, logged a fatal error or blamed an honest peer.
func (n *testnet) checkRecords(i int) error {
	if conflicts, err := fork.ReadConflicts(n.Home(i).ConflictsDir()); err != nil || len(conflicts) > 0 {
		return errors.Join(fmt.Errorf("%s reports a fork: %v", memberName(i), conflicts), err)
	}
	log := n.FullLog(i)
	unread := log[n.logRead[i] : strings.LastIndex(log, "\n")+1]
	n.logRead[i] += len(unread)
	for line := range strings.Lines(unread) {
		if fatalLine.MatchString(line) || n.namesHonest(line) && accusation.MatchString(line) && !lostConnection.MatchString(line) {
			return fmt.Errorf("%s logs: %.1000s", memberName(i), line)
		}
	}
	return nil
}

func (n *testnet) namesHonest(text string) bool {
	return slices.ContainsFunc(honest, func(i int) bool {
		return strings.Contains(text, memberName(i)) || strings.Contains(text, n.Identity(i).NodeID)
	})
}

func (n *testnet) checkClock(i int) error {
	metrics, err := n.Monitor(i, "/metrics")
	if line := ownClockWrong.Find(metrics); line != nil {
		return fmt.Errorf("%s distrusts its correct clock: %s", memberName(i), line)
	}
	return err
}

// examine runs the `tally doctor` checks on node i. It returns an error for any finding that is not about the faulty
// member, a peer's diverging history or the disk.
func (n *testnet) examine(ctx context.Context, i int) error {
	report, err := doctor.Examine(ctx, n.Home(i), doctor.Options{})
	if err != nil {
		return err
	}
	for _, f := range report.Findings {
		deserved := f.Severity == doctor.Warning && strings.Contains(f.Problem, memberName(faulty)) && !n.namesHonest(f.Problem)
		// A warning about diverging history does not name the peer, so tolerate it here. checkRecords searches the log
		// for warnings about honest peers.
		diverged := f.Severity == doctor.Warning && f.Check == "history"
		if !deserved && !diverged && f.Check != "disk" {
			return fmt.Errorf("the doctor finds at %s: %s", memberName(i), f.Problem)
		}
	}
	return nil
}
