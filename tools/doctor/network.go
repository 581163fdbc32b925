package doctor

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/ledger/nodeowner"
	"github.com/tallystick/tallystick/node/comet/screen"
	"github.com/tallystick/tallystick/node/peers/retention"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/validator/signer"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/upgrade"
)

const (
	setClock      = "correct the clock, preferably with NTP"
	notVoting     = "this validator is not voting; the chain halts if a third or more of the voting power is missing"
	chainHalted   = "no blocks are committed, so all transactions stay pending"
	clockBehind   = "a node whose clock is more than a minute behind rejects blocks and does not vote"
	clockAhead    = "if most clocks are ahead, blocks get future timestamps, and the chain must wait for real time to catch up"
	checkPeer     = "ask its operator whether the node is running, check its address in p2p.peers, and check the firewalls on both sides"
	skippedChecks = "members, votes and versions were not checked"

	// compareHistory precedes advice that relies on the members' lists, which differ on the two sides of a fork.
	compareHistory = "compare a recent block's hash (`tally block show HEIGHT`) with other members; " +
		"if it differs, see docs/recover/forks.md"
)

// unresponsiveServers finds servers of a running node that do not respond.
func unresponsiveServers(e *evidence) (out []Finding) {
	for _, s := range e.serverErrors {
		f := Finding{
			Severity: Failure,
			Problem:  fmt.Sprintf("the node is running, but its %s server does not respond: %v", s.server, s.err),
			Cost:     "the server is unavailable, and the checks that need it were skipped",
			Remedy: "check the node's log: it may still be starting, " +
				"or a command such as `tally rollback` may be running; otherwise restart the node",
		}
		if refused, ok := errors.AsType[*client.Error](s.err); ok && (strings.HasPrefix(refused.Name, "key") || refused.Name == "scopeMissing") {
			f = Finding{Severity: Unknown, Problem: "the node requires an API key: " + refused.Message, Cost: skippedChecks,
				Remedy: "pass --api-key-file with a key that has the scopes read and admin"}
		} else if client.IsNotPermitted(s.err) {
			f = Finding{Severity: Unknown, Problem: "the API key is bound to accounts, so it cannot read the state of the network", Cost: skippedChecks,
				Remedy: "pass --api-key-file with a key that was created without --account"}
		} else if s.server == "JSON-RPC" && e.settings.RPC.TLSCert != "" {
			f = Finding{Severity: Unknown, Problem: fmt.Sprintf("cannot query the node's JSON-RPC server over TLS: %v", s.err), Cost: skippedChecks,
				Remedy: "pass --rpc https://… with the host name in the certificate, and --rpc-ca with the CA certificate to trust"}
		} else if e.settings.Signer.Listen != "" {
			f.Remedy = "start the validator's remote signer if it is offline, because a starting node waits " +
				"for the signer to connect to signer.listen; otherwise check the node's log"
		}
		out = append(out, f)
	}
	return out
}

// The `halted` check finds the reason why a running node is not committing blocks or not voting.
func halted(e *evidence) []Finding {
	const stale = "the node serves stale data, rejects transactions, and does not vote"
	switch s, causes := e.status, e.reported(); {
	case s == nil:
		return nil
	case s.Halted != "":
		return []Finding{{Severity: Failure, Problem: "the node has halted: " + s.Halted, Cost: stale,
			Remedy: "install the required release, and start it with the same home directory"}}
	case e.causeUnknown():
		return []Finding{e.undiagnosed()}
	case causes.Has(wire.CauseCommitStuck):
		stuck := causes.Find(wire.CauseCommitStuck)
		return []Finding{{Severity: Failure, Problem: stuck.Message, Cost: "the node commits no blocks, and a validator does not vote", Remedy: stuck.Hint}}
	case causes.Has(wire.CausePeersPruned):
		return []Finding{{Severity: Failure, Problem: "the node cannot catch up: " + causes.Find(wire.CausePeersPruned).Message, Cost: stale, Remedy: retention.Remedy}}
	case slices.ContainsFunc(differentGenesis(e), func(f Finding) bool { return f.Severity == Failure }): // a mere claim hides nothing
		return nil
	case causes.Has(wire.CauseLostVotes), e.lostBlocks() != "": // reported by pausedVoting or missingData
		return nil
	case s.Height == 0 && len(e.settings.P2P.Peers) == 0 && e.pausedBeforeFirstBlock(): // reported by pausedVoting
		return nil
	case s.CatchingUp:
		return []Finding{{Severity: Warning, Problem: "the node is behind the network: " + e.chainProblem(), Cost: stale,
			Remedy: "wait while the height in `tally status` grows; if it does not, check the node's connections with `tally peers`"}}
	case e.chainProblem() == "":
		return nil
	case causes.Has(wire.CauseSignerFailing):
		return []Finding{e.failingSigner()}
	case !e.stalled():
		if e.pauseReason() != "" || e.rotatedKeyProblem() != "" {
			return nil // reported by pausedVoting or rotatedKey
		}
		return []Finding{{Severity: Failure, Problem: s.Reason, Cost: notVoting, Remedy: "start the validator's signer, and check its log"}}
	default:
		return []Finding{{Severity: Failure, Problem: e.chainProblem(), Cost: chainHalted,
			Remedy: "contact the operators of the validators whose votes are missing: the chain resumes when more than two thirds of the voting power votes. " +
				"A restored validator may have paused voting: " + e.resumeAdvice()}}
	}
}

// resumeAdvice says how to restart a chain that has halted because voting is paused.
func (e *evidence) resumeAdvice() string {
	if e.archiveAhead() || e.archive.err != nil {
		return "resolve the archive finding first"
	}
	if e.lostBlocks() != "" {
		return "resolve the finding about lost blocks first"
	}
	if e.status != nil && e.status.CatchingUp {
		return "first make sure that this node has every block; see \"Resuming voting\" in docs/recover/not-voting.md"
	}
	if len(e.settings.P2P.Peers) == 0 {
		return "add any nodes that have joined the network to p2p.peers, because they may have later blocks; if there are none, see `tally resume-votes --help`"
	}
	return "see `tally resume-votes --help`"
}

// stalled reports whether the network has stopped committing blocks.
func (e *evidence) stalled() bool {
	return e.chainProblem() != "" && e.now.Sub(time.Unix(int64(e.status.BlockTime), 0)) >= 3*e.settings.Consensus.HeartbeatInterval
}

// pause returns this validator's pause in voting, or nil. A damaged pause file is ignored because the node rewrites it.
func (e *evidence) pause() *signer.VoteHold {
	hold, _ := signer.ReadHold(e.home.ValidatorPauseFile())
	if hold == nil || hold.Resumed >= hold.Height && !hold.Restored {
		return nil
	}
	return hold
}

// pauseReason returns why this validator's voting is paused, or "" if voting is not paused.
func (e *evidence) pauseReason() string {
	if hold := e.pause(); hold != nil {
		return hold.Reason
	}
	return ""
}

// pausedBeforeFirstBlock reports whether this founder does not vote until it knows that its network is new.
func (e *evidence) pausedBeforeFirstBlock() bool {
	hold := e.pause()
	return hold != nil && hold.Kind == signer.PauseBeforeFirstBlock
}

// lostVotes describes how the validator's own lost votes keep it from voting, or returns "".
func (e *evidence) lostVotes() string {
	if causes := e.reported(); causes.Has(wire.CauseLostVotes) {
		lost := causes.Find(wire.CauseLostVotes)
		lost.Hint = "" // the finding has the remedy
		return append(causes.Without(lost.Name), lost).String()
	}
	if hold := e.pause(); hold != nil && e.status == nil && hold.LostBlock() != nil { // a running node reports this in its status
		return hold.LostBlock().Error()
	}
	return ""
}

// pausedVoting finds a validator that has paused voting.
func pausedVoting(e *evidence) []Finding {
	reason, lost := e.pauseReason(), e.lostVotes()
	switch {
	case e.rotatedKeyProblem() != "": // the pause cannot end, and does not matter
		return nil
	case lost != "":
		return []Finding{{Severity: Failure, Problem: lost, Cost: notVoting, Remedy: signer.LostVotesRemedy}}
	case reason == "":
		return nil
	case e.causeUnknown():
		return []Finding{{Severity: Warning, Problem: "this validator has paused voting: " + reason, Cost: notVoting,
			Remedy: "do not resume voting until the problem that the node reports has been diagnosed"}}
	}
	problem := "this validator has paused voting: "
	if e.pausedBeforeFirstBlock() && (e.status == nil || e.status.Height == 0) {
		if len(e.settings.P2P.Peers) == 0 {
			return []Finding{{Severity: Failure, Problem: problem + reason, Cost: notVoting, Remedy: signer.FirstBlockRemedy}}
		}
		return []Finding{{Severity: Warning, Problem: problem + reason, Cost: notVoting,
			Remedy: "run this node and every node in its p2p.peers; if one of them is gone, see docs/recover/not-voting.md#empty-volumes"}}
	}
	if hold := e.pause(); hold != nil && hold.Restored {
		problem = "if this node is a validator, it will pause voting: " // a replica drops the pause once it has caught up
	}
	next := ", then wait: voting resumes after four more blocks; if the chain is halted, "
	if e.chainNeedsVote() {
		next = "; the chain needs this validator's vote, so waiting does not end the pause: "
	}
	return []Finding{{
		Severity: Warning,
		Problem:  problem + reason,
		Cost:     notVoting,
		Remedy:   "make sure that no other machine runs with this validator's key" + next + e.resumeAdvice(),
	}}
}

// chainNeedsVote reports whether this validator is known to have a third of the voting power. For a stopped node, that is
// known only if every validator has as much.
func (e *evidence) chainNeedsVote() bool {
	if e.validators != nil && e.status != nil {
		return slices.ContainsFunc(e.validators.Items, func(v wire.Validator) bool {
			return slices.Equal(v.ConsensusAddress, e.status.ValidatorAddress) && 3*v.Power >= e.validators.TotalPower
		})
	}
	var total uint64
	for _, power := range e.stored.powers {
		total += power
	}
	return total > 0 && !slices.ContainsFunc(e.stored.powers, func(power uint64) bool { return power > 0 && 3*power < total })
}

// unregisteredKey finds a node whose consensus key is not the one that its member registered.
func unregisteredKey(e *evidence) (out []Finding) {
	owner, err := nodehome.ReadOrganisation(e.home)
	if err != nil || e.status == nil || e.rotatedKeyProblem() != "" {
		return nil
	}
	remedy := "start the node on the machine that has the key registered with `tally member rotate-key`; " +
		"if there is no such machine, stop this node, install that key as " +
		e.home.ValidatorKeyFile() + ", and start the node. Never run two machines with the same key: double-signing costs the validator its voting power"
	if e.settings.Signer.Listen != "" {
		remedy = "stop the node and its signer, set signer.key and signer.id for the signer " +
			"that holds the key registered with `tally member rotate-key`, and start both"
	}
	for _, m := range e.members {
		if m.Member != owner.Admin || slices.Equal(m.ConsensusAddress, e.status.ValidatorAddress) {
			continue
		}
		if v := e.validator(&m); v != nil && v.Signed == 0 { // otherwise another of the member's nodes is voting
			out = append(out, Finding{
				Severity: Failure,
				Problem: fmt.Sprintf("this node's consensus key has the address 0x%x, but the validator of %s uses 0x%x",
					[]byte(e.status.ValidatorAddress), m.Name, []byte(m.ConsensusAddress)),
				Cost:   notVoting,
				Remedy: remedy,
			})
		}
	}
	return out
}

// missingValidators finds other members' validators that are not signing blocks.
func missingValidators(e *evidence) (out []Finding) {
	if e.validators == nil {
		return nil
	}
	owner, _ := nodehome.ReadOrganisation(e.home) // unregisteredKey reports this member's validator
	for i := range e.validators.Items {
		v := &e.validators.Items[i]
		if slices.Equal(v.ConsensusAddress, e.status.ValidatorAddress) || v.Member != nil && *v.Member == owner.Admin || !e.missing(v) {
			continue
		}
		if e.mayRun(v, e.status.NodeID) && e.rotatedKeyProblem() != "" {
			continue // reported by rotatedKey
		}
		name := fmt.Sprintf("0x%x", []byte(v.ConsensusAddress))
		if v.Member != nil {
			name = "of " + v.Name
		}
		f := Finding{Severity: Warning, Problem: fmt.Sprintf("the validator %s is not signing blocks: %s", name, e.lastSigned(v)), Cost: e.costOfMissing(),
			Remedy: "ask its operator to run `tally doctor`: its signer may be offline, or its voting may be paused"}
		if e.unreachable(v) {
			f.Problem += ". None of its member's nodes is connected" + e.lastConnected(v)
			f.Remedy = checkPeer
		}
		out = append(out, f)
	}
	return out
}

// The `missing` method reports whether a validator has stopped signing. If the validator's node is a configured
// peer and is disconnected, a few missed blocks are conclusive. Otherwise more missed blocks are required, because
// the validator may be slow to vote or may have just joined. The result is false if the examined node is itself
// behind or unlisted, because that node's view is out of date.
func (e *evidence) missing(v *wire.Validator) bool {
	if e.status.CatchingUp || e.status.Halted != "" || e.unlisted() {
		return false
	}
	lost := e.unreachable(v) && slices.ContainsFunc(e.settings.P2P.Peers, func(address string) bool {
		id, _, _ := strings.Cut(address, "@")
		return e.mayRun(v, id)
	})
	return lost && missedLast(v, e.validators, shortWindow) || missedLast(v, e.validators, longWindow) && e.voters[string(v.ConsensusAddress)]
}

// unreachable reports whether the member that runs a validator has no connected nodes. It returns false on a
// network without members, because the owners of nodes are then unknown.
func (e *evidence) unreachable(v *wire.Validator) bool {
	return v.Member != nil && !slices.ContainsFunc(e.peers, func(p wire.Peer) bool { return e.mayRun(v, p.NodeID) })
}

// lastConnected describes when any node of a validator's member was last connected, or returns "" if unknown.
func (e *evidence) lastConnected(v *wire.Validator) string {
	var last time.Time
	for id, at := range e.disconnectedAt {
		if e.mayRun(v, id) && at.After(last) {
			last = at
		}
	}
	if last.IsZero() {
		return ""
	}
	return " (last connected at " + last.UTC().Format(time.RFC3339) + ")"
}

// costOfMissing describes the total missing voting power, and whether losing one more validator could
// halt the chain.
func (e *evidence) costOfMissing() string {
	if e.stalled() {
		return chainHalted
	}
	if e.causeUnknown() {
		return "unknown; the chain may be halted"
	}
	var missing, largest uint64
	for i := range e.validators.Items {
		if v := &e.validators.Items[i]; e.missing(v) {
			missing += v.Power
		} else {
			largest = max(largest, v.Power)
		}
	}
	text := fmt.Sprintf("%.0f%% of the voting power is missing; the chain halts at a third or more", 100*float64(missing)/float64(e.validators.TotalPower))
	if 3*(missing+largest) >= e.validators.TotalPower {
		text += ", so losing one more validator could halt it"
	}
	return text
}

// faultyMembers finds the members whose messages the node has rejected since it started.
func faultyMembers(e *evidence) (out []Finding) {
	faults := byLabel(e.metrics, screen.Metric, "member")
	for _, member := range slices.Sorted(maps.Keys(faults)) {
		out = append(out, Finding{
			Severity: Warning,
			Problem: fmt.Sprintf("this node has rejected faulty messages from %s (%.0f since it started)",
				member, faults[member]),
			Cost: "that member's node may be compromised",
			Remedy: "find the reason in this node's log, under \"rejected a faulty message\", and contact the member. " +
				"The members can vote to suspend a faulty member",
		})
	}
	return out
}

// validator returns a member's validator, or nil.
func (e *evidence) validator(m *wire.Member) *wire.Validator {
	if e.validators == nil {
		return nil
	}
	for i, v := range e.validators.Items {
		if v.Member != nil && *v.Member == m.Member {
			return &e.validators.Items[i]
		}
	}
	return nil
}

// lastSigned describes the last block that a validator signed.
func (e *evidence) lastSigned(v *wire.Validator) string {
	if v.LastSigned == nil {
		return fmt.Sprintf("it has signed none of the last %d blocks", e.validators.Window)
	}
	text := "it last signed at "
	if v.Signed == 0 { // the search can miss a slightly later signature
		text += "about "
	}
	text += fmt.Sprint("height ", *v.LastSigned)
	if at, known := e.signed[*v.LastSigned]; known {
		text += " (" + at.UTC().Format(time.RFC3339) + ")"
	}
	return text
}

// The `clocks` check finds wrong clocks on this node and its peers.
func clocks(e *evidence) []Finding {
	out := e.clockSetBack()
	for _, id := range slices.Sorted(maps.Keys(e.clockOffsets)) {
		ahead := e.clockOffsets[id].Round(time.Millisecond)
		skew, cost := ahead.String()+" ahead of most others", clockAhead
		if ahead < 0 {
			skew, cost = (-ahead).String()+" behind most others", clockBehind
		}
		if e.status != nil && id == e.status.NodeID {
			out = append(out, Finding{Severity: Warning, Problem: "this machine's clock is " + skew, Cost: cost, Remedy: setClock})
			continue
		}
		name := "the node " + id
		if owners := e.ownersOf(id); len(owners) > 0 {
			name += " of " + nodeowner.Names(owners)
		}
		out = append(out, Finding{Severity: Warning, Problem: fmt.Sprintf("the clock of %s is %s", name, skew),
			Cost: cost, Remedy: "ask its operator to correct the clock"})
	}
	return out
}

// The `versions` check reports a running node whose release either differs from this binary's or does not support a
// scheduled upgrade.
func versions(e *evidence) (out []Finding) {
	if e.status == nil {
		return nil
	}
	if e.version != "" && e.status.Version != e.version {
		out = append(out, Finding{Severity: Warning, Problem: fmt.Sprintf("the node runs release %s, but this binary is %s", e.status.Version, e.version),
			Cost: "the installed release is not the one that is running", Remedy: "restart the node with the release that you want"})
	}
	if u := e.upgrade; u != nil && len(e.status.Protocols) > 0 && !slices.Contains(e.status.Protocols, u.Version) && e.status.Halted == "" {
		out = append(out, Finding{
			Severity: Warning,
			Problem: fmt.Sprintf("protocol version %d (%s) is scheduled for block %d, "+
				"but the node's release does not support it",
				u.Version, u.Name, u.Height),
			Cost:   "the node will halt before that block",
			Remedy: "before that block, install a release that supports the protocol version and restart the node",
		})
	}
	return out
}

// upgradeSupport reports a scheduled upgrade that would halt a validator, or is not known to have enough support.
func upgradeSupport(e *evidence) []Finding {
	u, s := e.upgrade, e.support
	if u == nil || s == nil || s.Outcome == upgrade.Enough && s.Unsupported == 0 || slices.Contains(e.settings.Consensus.SkipUpgrades, u.Height) {
		return nil
	}
	severity := Warning
	if s.Unsupported == 0 {
		severity = Unknown
	}
	return []Finding{{
		Severity: severity,
		Problem: fmt.Sprintf("not every validator is known to be ready for the upgrade at block %d; %s",
			u.Height, s.Summary()),
		Cost: "outdated validators halt before that block, " +
			"and so does the chain if they have a third of the voting power",
		Remedy: fmt.Sprintf("ask the operators of validators with an outdated or unknown release "+
			"to install release %q, or cancel the upgrade before that block",
			u.Name),
	}}
}

// readiness reports the problems listed by /readyz that no other check has reported.
func readiness(e *evidence) (out []Finding) {
	if e.ready == nil {
		return nil
	}
	for i, reason := range e.ready.Reasons {
		if s := e.status; s != nil && (s.Halted != "" && strings.Contains(s.Halted, reason) || s.Reason != "" && strings.Contains(s.Reason, reason)) {
			continue
		}
		if i < len(e.ready.Causes) && e.reported().Has(e.ready.Causes[i].Name) {
			continue // the same cause at another moment
		}
		out = append(out, Finding{
			Severity: Failure,
			Problem:  "the node is not ready: " + reason,
			Cost:     "clients should not use this node",
			Remedy:   "if the problem persists, check the node's log",
		})
	}
	return out
}
