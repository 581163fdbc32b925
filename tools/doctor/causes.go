package doctor

import (
	"strings"

	"github.com/tallystick/tallystick/node/comet"
	"github.com/tallystick/tallystick/node/monitor"
	"github.com/tallystick/tallystick/node/monitor/liveness"
	"github.com/tallystick/tallystick/node/peers/retention"
	"github.com/tallystick/tallystick/node/storage/index"
	"github.com/tallystick/tallystick/node/validator/signer"
)

// causes is the set of causes that a node's message names. A message can name several.
type causes struct {
	commitStuck    bool // a commit has not finished
	peersPruned    bool // no peer retains the next block
	indexBehind    bool // the receipt index is catching up
	signerFailing  bool // the remote signer is disconnected or failing
	firstBlock     bool // voting is paused because the validator could start a second history
	badCertificate bool // the file of the TLS certificate has a problem

	// Each of these is the part of the message that describes the cause, or "" if the message does not name it.
	genesisDiffers string // the node and its peers have different genesis documents
	lostVotes      string // the validator's own lost votes keep it from voting
	rotatedKey     string // the node's member has replaced its consensus key
	chain          string // everything before any rotated key, such as the reason for a halt
}

// causesIn recognises the causes in a node's message: the reason in its status, in /readyz or for a pause, or a warning
// about its settings. A node reports these only as English text, and this is the only function that matches that text.
// The node may run an earlier release, so the sentences must not change.
func causesIn(message string) causes {
	c := causes{
		commitStuck:    strings.HasPrefix(message, monitor.CommitStuck),
		peersPruned:    retention.IsGap(message),
		indexBehind:    message == index.CatchingUp,
		firstBlock:     message == signer.FirstBlockReason,
		badCertificate: strings.HasPrefix(message, "the TLS certificate"),
		rotatedKey:     liveness.RotatedKeyProblem(message),
		chain:          message,
	}
	if c.rotatedKey != "" {
		c.chain, _, _ = strings.Cut(message, c.rotatedKey)
	}
	c.chain = strings.TrimSuffix(c.chain, "; ")
	c.signerFailing = strings.Contains(c.chain, signer.RemoteProblem)
	if problem, lost := strings.CutSuffix(message, "; "+signer.LostVotesRemedy); lost {
		c.lostVotes = problem
	}
	for part := range strings.SplitSeq(message, "; ") {
		if strings.HasPrefix(part, comet.GenesisDiffers) {
			c.genesisDiffers = part
			break
		}
	}
	return c
}

// reported returns the causes in the node's status. The set is empty if the node is stopped or did not respond.
func (e *evidence) reported() causes {
	if e.status == nil {
		return causes{}
	}
	return causesIn(e.status.Reason)
}
