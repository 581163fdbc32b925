package doctor

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/node"
	"github.com/tallystick/tallystick/node/nodehome"
	"github.com/tallystick/tallystick/node/retention"
	"github.com/tallystick/tallystick/node/signer"
	"github.com/tallystick/tallystick/rpc/wire"
)

const (
	setClock  = "set the clock, best by NTP"
	notVoting = "this validator is not voting; the chain halts if a third or more of the voting power is missing"
	stands    = "the network makes no blocks: nothing is paid, and what is sent waits"
)

// unanswered finds servers of a running node that do not answer.
func unanswered(e *evidence) (out []Finding) {
	for _, s := range e.silent {
		f := Finding{Severity: Failure, Problem: fmt.Sprintf("the node runs, and its %s server does not answer: %v", s.server, s.err),
			Cost: "nobody can use it, and it cannot be judged here", Remedy: "see its log: it may still be starting, or a command such as `tally rollback` is at work; otherwise stop and start it"}
		if refused, is := errors.AsType[*client.Error](s.err); is && (strings.HasPrefix(refused.Name, "key") || refused.Name == "scopeMissing") {
			f = Finding{Severity: Unknown, Problem: "the node wants an API key: " + refused.Message, Cost: "members, votes and versions are not looked at",
				Remedy: "give --api-key-file, with a key that may read"}
		} else if s.server == "JSON-RPC" && e.settings.RPC.TLSCert != "" {
			f = Finding{Severity: Unknown, Problem: fmt.Sprintf("the node's JSON-RPC cannot be asked over TLS: %v", s.err), Cost: "members, votes and versions are not looked at",
				Remedy: "name it as its certificate does, with --rpc https://…, and with --rpc-ca whom to trust"}
		} else if e.settings.Signer.Listen != "" {
			f.Remedy = "start the validator's signer, if it is away: a node that starts waits for it, at signer.listen; else see the node's log"
		}
		out = append(out, f)
	}
	return out
}

// halted finds the reason why a running node is not committing blocks or not voting.
func halted(e *evidence) []Finding {
	const stale = "the node's answers are stale, it rejects transactions, and a validator does not vote"
	switch s := e.status; {
	case s == nil:
		return nil
	case s.Halted != "":
		return []Finding{{Severity: Failure, Problem: "the node runs no further block: " + s.Halted, Cost: stale,
			Remedy: "install the release that this names, and start it on the same directory"}}
	case strings.HasPrefix(s.Reason, node.CommitStuck):
		problem, remedy, _ := strings.Cut(s.Reason, "; ")
		return []Finding{{Severity: Failure, Problem: problem, Cost: "the node commits no blocks, and a validator does not vote", Remedy: remedy}}
	case retention.IsGap(s.Reason):
		problem, _, _ := strings.Cut(s.Reason, "; ")
		return []Finding{{Severity: Failure, Problem: "the node cannot catch up: " + problem, Cost: stale, Remedy: retention.Remedy}}
	case s.CatchingUp:
		return []Finding{{Severity: Warning, Problem: "the node is behind the network: " + e.chainReason(), Cost: stale,
			Remedy: "wait while the height in `tally status` grows; if it does not, check the node's connections with `tally peers`"}}
	case e.chainReason() == "":
		return nil
	case !e.stalled():
		if e.held() != "" || e.rotatedKeyProblem() != "" {
			return nil // reported by heldVotes or rotatedKey
		}
		return []Finding{{Severity: Failure, Problem: s.Reason, Cost: notVoting, Remedy: "start the validator's signer, and see its log"}}
	default:
		return []Finding{{Severity: Failure, Problem: e.chainReason(), Cost: stands,
			Remedy: "call the operators of the validators that it names: the chain resumes when more than two thirds of the voting power votes. " +
				"A restored validator may have paused voting: " + e.resumeAdvice()}}
	}
}

// resumeAdvice says how to restart a chain that has halted because voting is paused.
func (e *evidence) resumeAdvice() string {
	if e.archiveAhead() || e.archive.err != nil {
		return "resolve the archive finding first"
	}
	return "see `tally resume-votes --help`"
}

// chainReason returns the status reason without its last part about a rotated key, if any.
func (e *evidence) chainReason() string {
	reason := e.status.Reason
	if rotated := e.rotatedKeyProblem(); rotated != "" {
		reason, _, _ = strings.Cut(reason, rotated)
	}
	return strings.TrimSuffix(reason, "; ")
}

// stalled reports whether the network makes no blocks.
func (e *evidence) stalled() bool {
	return e.chainReason() != "" && e.now.Sub(time.Unix(int64(e.status.BlockTime), 0)) >= 3*e.settings.Consensus.HeartbeatInterval
}

// held is why this validator holds its votes back; empty where it does not. A damaged file the
// node makes anew.
func (e *evidence) held() string {
	var hold signer.VoteHold
	text, err := os.ReadFile(e.home.ValidatorHoldFile())
	if err != nil || json.Unmarshal(text, &hold) != nil || hold.Resumed >= hold.Height {
		return ""
	}
	return hold.Reason
}

// heldVotes finds a validator that has paused voting, or whose key its member never announced.
func heldVotes(e *evidence) (out []Finding) {
	if e.rotatedKeyProblem() != "" {
		return nil // the pause cannot end, and does not matter, until the key is replaced
	}
	if reason := e.held(); reason != "" {
		out = append(out, Finding{Severity: Warning, Problem: "this validator holds its votes back: " + reason, Cost: notVoting,
			Remedy: "make sure that no other machine runs with its key, and wait: it votes again after four more blocks; if the chain is halted, " + e.resumeAdvice()})
	}
	owner, err := nodehome.ReadOrganisation(e.home)
	if err != nil || e.status == nil {
		return out
	}
	remedy := "find the machine that has the key that was announced with `tally member rotate-key`, and start the node there; if there is none, stop this node, put that key in place as " +
		e.home.ValidatorKeyFile() + ", and start it. Never let two machines run with one key: that costs the validator its power"
	if e.settings.Signer.Listen != "" {
		remedy = "stop the node and its signer, set signer.key and signer.id to those of the signer with the key that was announced with `tally member rotate-key`, and start both"
	}
	for _, m := range e.members {
		if m.Member != owner.Admin || slices.Equal(m.ConsensusAddress, e.status.ValidatorAddress) {
			continue
		}
		if v := e.validator(&m); v != nil && v.Signed == 0 { // else another of its member's nodes votes
			out = append(out, Finding{Severity: Failure, Problem: fmt.Sprintf("this node votes with the key 0x%x, and the validator of %s has 0x%x", []byte(e.status.ValidatorAddress), m.Name, []byte(m.ConsensusAddress)),
				Cost: "the votes of your validator are missing", Remedy: remedy})
		}
	}
	return out
}

// missingValidators finds those of other members that sign no blocks, and since when.
func missingValidators(e *evidence) (out []Finding) {
	if e.validators == nil {
		return nil
	}
	owner, _ := nodehome.ReadOrganisation(e.home) // of its own validator heldVotes tells
	for i := range e.validators.Items {
		v := &e.validators.Items[i]
		if slices.Equal(v.ConsensusAddress, e.status.ValidatorAddress) || v.Member != nil && *v.Member == owner.Admin || !e.missing(v) {
			continue
		}
		if m := e.memberOf(e.status.NodeID); m != nil && e.validator(m) == v && e.rotatedKeyProblem() != "" {
			continue // reported by rotatedKey
		}
		name := fmt.Sprintf("0x%x", []byte(v.ConsensusAddress))
		if v.Member != nil {
			name = "of " + v.Name
		}
		f := Finding{Severity: Warning, Problem: fmt.Sprintf("the validator %s signs no blocks: %s", name, e.lastSigned(v)), Cost: e.costOfMissing(),
			Remedy: "ask its operator what `tally doctor` says there: its signer may be away, or it holds its votes back"}
		if e.unreachable(v) {
			f.Problem += ". No node of its member is connected" + e.since(v)
			f.Remedy = "ask its operator whether it runs, and whether p2p.peers has its present address; see that firewalls let both through"
		}
		out = append(out, f)
	}
	return out
}

// missing reports whether a validator signs no blocks. One whose node should be connected, and is
// not, is away. Another may only be slow, so that its votes come after the commit, or have begun a
// moment ago. A node that is itself behind cannot tell.
func (e *evidence) missing(v *wire.Validator) bool {
	if e.status.CatchingUp || e.status.Halted != "" {
		return false
	}
	lost := e.unreachable(v) && slices.ContainsFunc(e.settings.P2P.Peers, func(address string) bool {
		id, _, _ := strings.Cut(address, "@")
		m := e.memberOf(id)
		return m != nil && m.Member == *v.Member
	})
	return lost && late(v, e.validators, fewBlocks) || late(v, e.validators, manyBlocks) && e.voters[string(v.ConsensusAddress)]
}

// unreachable reports whether no node of a validator's member is connected. Without members nobody
// knows whose a node is.
func (e *evidence) unreachable(v *wire.Validator) bool {
	return v.Member != nil && !slices.ContainsFunc(e.peers, func(p wire.Peer) bool {
		m := e.memberOf(p.NodeID)
		return m != nil && m.Member == *v.Member
	})
}

// since says when the last node of a validator's member went away, where this node has seen that.
func (e *evidence) since(v *wire.Validator) string {
	var last time.Time
	for id, at := range e.away {
		if m := e.memberOf(id); m != nil && m.Member == *v.Member && at.After(last) {
			last = at
		}
	}
	if last.IsZero() {
		return ""
	}
	return " since " + last.UTC().Format(time.RFC3339)
}

// costOfMissing says how much voting power is away in all, and whether the network can do without
// one validator more.
func (e *evidence) costOfMissing() string {
	if e.stalled() {
		return stands
	}
	var away, most uint64
	for i := range e.validators.Items {
		if v := &e.validators.Items[i]; e.missing(v) {
			away += v.Power
		} else {
			most = max(most, v.Power)
		}
	}
	text := fmt.Sprintf("%.0f%% of the voting power is away; with a third or more the network stands still", 100*float64(away)/float64(e.validators.TotalPower))
	if 3*(away+most) >= e.validators.TotalPower {
		text += ", and one validator more can be enough for that"
	}
	return text
}

// missingPeers finds configured peers that are not connected, but for those of missing validators.
func missingPeers(e *evidence) (out []Finding) {
	if e.validators == nil {
		return nil
	}
	for _, address := range e.settings.P2P.Peers {
		id, _, _ := strings.Cut(address, "@")
		if id == e.status.NodeID || slices.ContainsFunc(e.peers, func(p wire.Peer) bool { return p.NodeID == id }) {
			continue // founders share one list, in which this node stands too
		}
		missing := "is not connected"
		if since, known := e.away[id]; known {
			missing = "has not been connected since " + since.UTC().Format(time.RFC3339)
		}
		f := Finding{Severity: Warning, Problem: "the peer " + address + " " + missing, Cost: "this node hears of blocks from fewer others",
			Remedy: "ask its operator whether it runs, and whether p2p.peers has its present address; see that firewalls let both through"}
		switch m := e.memberOf(id); {
		case len(e.members) > 0 && (m == nil || m.Status != "active"):
			f.Problem += ", and no active member lists it"
			f.Cost, f.Remedy = "none: such a node may not connect", "take it out of p2p.peers; if it should connect, its member lists it with `tally member nodes set`"
		case m != nil:
			if v := e.validator(m); v != nil && e.unreachable(v) && e.missing(v) {
				continue // missingValidators tells of it
			}
			f.Problem = fmt.Sprintf("the node of %s (%s) %s", m.Name, address, missing)
		}
		out = append(out, f)
	}
	return out
}

// validator is the one of a member, or nil.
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

// lastSigned says since when a validator is missing.
func (e *evidence) lastSigned(v *wire.Validator) string {
	if v.LastSigned == nil {
		return fmt.Sprintf("it has signed none of the last %d", e.validators.Window)
	}
	text := "the last was "
	if v.Signed == 0 { // it was searched for, and may have signed one a little later
		text += "about "
	}
	text += fmt.Sprint(*v.LastSigned)
	if at, known := e.signed[*v.LastSigned]; known {
		text += " of " + at.UTC().Format(time.RFC3339)
	}
	return text
}

// clocks finds those that are wrong.
func clocks(e *evidence) []Finding {
	out := e.setBack()
	for _, id := range slices.Sorted(maps.Keys(e.wrong)) {
		ahead := e.wrong[id].Round(time.Millisecond)
		if e.status != nil && id == e.status.NodeID {
			out = append(out, Finding{Severity: Warning, Problem: fmt.Sprintf("this machine's clock is %s", apart(ahead)),
				Cost: wrongClock(ahead), Remedy: setClock})
			continue
		}
		whose := "the node " + id
		if m := e.memberOf(id); m != nil {
			whose += " of " + m.Name
		}
		out = append(out, Finding{Severity: Warning, Problem: fmt.Sprintf("the clock of %s is %s", whose, apart(ahead)),
			Cost: wrongClock(ahead), Remedy: "tell its operator"})
	}
	return out
}

// wrongClock is what a wrong clock costs.
func wrongClock(ahead time.Duration) string {
	if ahead < 0 {
		return "a node whose clock is more than a minute behind takes no blocks, and its votes are missing"
	}
	return "where most clocks are so, blocks have a time that has not come yet, and the chain waits for it"
}

// apart says how a clock differs from most nodes' clocks.
func apart(ahead time.Duration) string {
	if ahead < 0 {
		return (-ahead).String() + " behind most others"
	}
	return ahead.String() + " ahead of most others"
}

// versions finds a node that runs another release than the one installed, and rules to come that
// it does not know.
func versions(e *evidence) (out []Finding) {
	if e.status == nil {
		return nil
	}
	if e.version != "" && e.status.Version != e.version {
		out = append(out, Finding{Severity: Warning, Problem: fmt.Sprintf("the node runs release %s, and this program is %s", e.status.Version, e.version),
			Cost: "what is installed is not in force", Remedy: "restart the node with the release that you want"})
	}
	if u := e.upgrade; u != nil && len(e.status.Protocols) > 0 && !slices.Contains(e.status.Protocols, u.Version) && e.status.Halted == "" {
		out = append(out, Finding{Severity: Warning, Problem: fmt.Sprintf("the members have agreed on version %d of the rules (%s) from block %d on, and this release does not know it", u.Version, u.Name, u.Height),
			Cost: "the node stops before that block", Remedy: "install a release that knows them before then, and restart the node"})
	}
	return out
}

// readiness finds what the node itself has against being sent clients, where no other check has
// said it.
func readiness(e *evidence) (out []Finding) {
	if e.ready == nil {
		return nil
	}
	for _, reason := range e.ready.Reasons {
		if s := e.status; s != nil && (s.Halted != "" && strings.Contains(s.Halted, reason) || s.Reason != "" && strings.Contains(s.Reason, reason)) {
			continue
		}
		if e.status != nil && strings.HasPrefix(reason, node.CommitStuck) && strings.HasPrefix(e.status.Reason, node.CommitStuck) {
			continue // the same reason with a different duration
		}
		out = append(out, Finding{Severity: Failure, Problem: "the node is not ready: " + reason, Cost: "clients must not be sent to it", Remedy: "if that does not pass by itself, see the node's log"})
	}
	return out
}
