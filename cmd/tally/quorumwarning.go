package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/safetext"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/card"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/quorum"
)

const quorumUnknown = "warning     it is unknown whether this transaction can halt the chain: %v\n"

var errOffline = errors.New("no node was asked; `tally tx sign` checks this if you add --rpc")

// warnOfQuorum warns if body can halt the chain, or introduces a consensus key that is not among the proven keys.
// node is nil if the command is offline. Like printStatement, it prints nothing for a program.
func warnOfQuorum(ctx context.Context, c *cobra.Command, node *client.Client, body *ledger.Body, proven []ledger.ConsensusKey) {
	if yes, _ := c.Flags().GetBool("yes"); !yes || !asJSON(c) {
		fmt.Fprint(c.ErrOrStderr(), safetext.Escape(quorumWarning(ctx, node, body, proven)))
	}
}

func quorumWarning(ctx context.Context, node *client.Client, body *ledger.Body, proven []ledger.ConsensusKey) string {
	vote, ok := body.Op.(*ledger.CastVote)
	if !ok || vote.Choice != ledger.ChoiceYes {
		bare := slices.DeleteFunc(newConsensusKeys(body.Op), func(k ledger.ConsensusKey) bool { return slices.Contains(proven, k) })
		return validatorChange{body.Sender, body.Op, bare}.warning(ctx, node)
	}
	if node == nil {
		return fmt.Sprintf(quorumUnknown, errOffline)
	}
	actions, err := supportedActions(ctx, node, vote)
	if err != nil {
		return fmt.Sprintf(quorumUnknown, err)
	}
	return validatorChange{op: &ledger.Propose{Actions: actions}}.warning(ctx, node)
}

// validatorChange is an operation that may affect the quorum.
type validatorChange struct {
	sender crypto.Address
	op     ledger.Operation
	bare   []ledger.ConsensusKey // the keys that the user gave without a proof of possession
}

// warning returns the text to show before signing. A failed lookup is reported as unknown.
func (v validatorChange) warning(ctx context.Context, node *client.Client) string {
	if !quorum.Concerns(v.op) {
		return ""
	}
	members, validators, err := readValidators(ctx, node)
	if err != nil {
		return v.keysText(nil) + fmt.Sprintf(quorumUnknown, err)
	}
	return v.text(members, validators)
}

func readValidators(ctx context.Context, node *client.Client) (quorum.Members, *wire.Validators, error) {
	if node == nil {
		return nil, nil, errOffline
	}
	members, err := node.AllMembers(ctx)
	if err != nil {
		return nil, nil, err
	}
	validators, err := node.Validators(ctx)
	return memberRecords(members), validators, err
}

func (v validatorChange) text(members quorum.Members, validators *wire.Validators) string {
	risk := quorum.Assess(members, validators, v.sender, v.op)
	text := v.keysText(risk.Uncertain)
	switch {
	case risk.Halts():
		text += fmt.Sprintf("warning     the chain halts while these validators do not vote, "+
			"because they will have %d of %d voting power:\n", risk.Power, risk.Total) +
			joinItems(risk.Uncertain, "", uncertainLine) +
			"            A halted chain cannot undo the change, so a wrong consensus key halts it permanently.\n" +
			"            See docs/network/members.md#keeping-the-quorum\n"
	case text != "" && risk.Power > 0:
		text += fmt.Sprintf("            A validator with a wrong key cannot vote. "+
			"The chain would continue with %d of %d voting power.\n", risk.Total-risk.Power, risk.Total)
	case text != "":
		text += "            A wrong key has no effect until its member gets voting power.\n"
	}
	return text + peersAdvice(members, v.op)
}

// keysText warns of bare keys, and of invalid keys that are already in a proposal or a member's record.
func (v validatorChange) keysText(uncertain []quorum.Validator) string {
	keys := newConsensusKeys(v.op)
	for _, u := range uncertain {
		if !u.NewKey {
			keys = append(keys, u.Key)
		}
	}
	var t strings.Builder
	for _, key := range keys {
		if err := card.CheckKey(key); err != nil {
			fmt.Fprintf(&t, "warning     the consensus key %v\n", err)
		} else if slices.Contains(v.bare, key) {
			fmt.Fprintf(&t, "warning     this command has no proof that anyone holds the consensus key %s\n"+
				"            Build the transaction from %s, or compare the key with that file.\n", key, proofSource(v.op))
		}
	}
	return t.String()
}

func uncertainLine(v quorum.Validator) string {
	reason := fmt.Sprintf("has signed none of the last %d blocks", quorum.RecentBlocks)
	if v.NewKey {
		reason = "cannot vote until its node runs with the key " + v.Key.String()
	} else if len(v.Unlisted) > 0 {
		reason = "is disconnected if it runs on the node " + joinItems(v.Unlisted, " or ", ledger.NodeID.String)
	}
	return fmt.Sprintf("validator   %q %s\n", v.Name, reason)
}

// peersAdvice tells a validator that commits blocks alone to list the nodes that op admits.
func peersAdvice(members quorum.Members, op ledger.Operation) string {
	if !slices.ContainsFunc(admissionsIn(op), func(a *ledger.AdmitMemberAction) bool { return len(a.NodeIDs) > 0 }) {
		return ""
	}
	for address, m := range members {
		if quorum.CommitsAlone(members, address) {
			return fmt.Sprintf("peers       %q commits blocks alone. "+
				"Without configured peers, it cannot detect the loss of its data, and would fork the chain.\n"+
				"            On its node, run `tally config add-peers --home DIR CARD` with the new member's card.\n", m.Name)
		}
	}
	return ""
}
