package main

import (
	"context"
	"errors"
	"fmt"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/client/describe"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/wallet/payrun"
	"github.com/tallystick/tallystick/wallet/txfile"
)

// This file has the messages about payments from the time of a successor network's predecessor.

const earlierRunsPage = "docs/payments/bulk.md#successor-networks"

// predecessorOf returns the predecessor of the node's network. It returns nil if there is none, or if no node answers.
func predecessorOf(ctx context.Context, node *client.Client) *ledger.Predecessor {
	if status, err := node.Status(ctx); err == nil {
		return status.Predecessor
	}
	return nil
}

// mayBePaidEarlier returns the failure for a payment that the predecessor may have made.
func mayBePaidEarlier(err error) *failure {
	return &failure{code: exitPending, name: client.NamePredecessor, err: err, hint: wire.PredecessorHint, payment: paymentReport{Outcome: wire.OutcomeUnknown}}
}

// earlierOutcome returns the outcome of a file that was built for a network before the node's. It returns nil for any
// other file.
func earlierOutcome(ctx context.Context, node *client.Client, t *txfile.File) *wire.Outcome {
	if t.Network.ID == node.Network().ID {
		return nil
	}
	o, _ := node.OutcomeOn(ctx, t.Network, t.Body) // checkNetwork reports an unrelated network
	return o
}

// unknownReference returns the failure for a reference search that has covered all of a successor's blocks. It returns
// other errors unchanged, including that of a pruned node.
func unknownReference(err error) error {
	if e, is := errors.AsType[*client.Error](err); is && e.Name == "notKept" && e.OnlyPredecessor {
		return mayBePaidEarlier(fmt.Errorf("the search is incomplete: %s", e.Message))
	}
	return err
}

// earlierHistoryText says that a successor's history omits the predecessor's transactions. It is empty on other networks.
func earlierHistoryText(ctx context.Context, node *client.Client) string {
	if p := predecessorOf(ctx, node); p != nil {
		return fmt.Sprintf("earlier transactions are on the predecessor network %s, and are not listed\n", p.NetworkID)
	}
	return ""
}

// earlierRunFailure returns the failure for a payment file whose run began on an earlier network.
func (p *payCommand) earlierRunFailure(run *payrun.EarlierRun) error {
	count := p.run.Count()
	hint := "keep the journal, and do not pay the whole file again: pay the rows that the results list as unsent or failed from a new file, " +
		"and check each unknown row in the predecessor's records"
	if !p.flags.recent(run.Started) {
		hint += "; add --restart only if the file is a new set of payments"
	}
	return &failure{code: exitConfig, name: "predecessorJournal", hint: hint + "; see " + earlierRunsPage,
		err: fmt.Errorf("a run of these rows began on the earlier network %s on %s and cannot be resumed on this network, so this command sent nothing: "+
			"its journal, %s, records %d of %s as paid and %d as unknown",
			run.NetworkID, describe.UTC(uint64(run.Started.Unix())), run.Journal, count[payrun.Paid], countOf(len(p.run.Rows), "row"), count[payrun.Unknown])}
}
