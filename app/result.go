package app

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"

	abci "github.com/cometbft/cometbft/abci/types"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/ledger"
)

// toResponse converts a block's block-level events and transaction results to their
// ABCI form. The response depends only on the block and the committed state.
func toResponse(result *ledger.BlockResult) *abci.ResponseFinalizeBlock {
	all := make([]abci.ExecTxResult, len(result.Results))
	list := make([]*abci.ExecTxResult, len(result.Results))
	for i := range result.Results {
		all[i] = toResult(&result.Results[i])
		list[i] = &all[i]
	}
	return &abci.ResponseFinalizeBlock{TxResults: list, Events: appendEvents(nil, result.Events)}
}

// appendEvents adds the ABCI form of events.
func appendEvents(out []abci.Event, events []ledger.Event) []abci.Event {
	for i := range events {
		attributes := events[i].Attributes()
		event := abci.Event{Type: events[i].Type.Name(), Attributes: make([]abci.EventAttribute, len(attributes))}
		for j, a := range attributes {
			event.Attributes[j] = abci.EventAttribute{Key: a.Key, Value: a.Value}
		}
		out = append(out, event)
	}
	return out
}

// toResult returns the ABCI form of a result: the code, the binary outcome as Info, and the outcome's digest as
// Data. Headers commit to the code and Data. CometBFT stores Info, from which the receipt index catches up after
// a crash. The result has no ABCI events, which CometBFT would convert and publish for every transaction.
func toResult(r *ledger.TxResult) abci.ExecTxResult {
	outcome := r.Outcome()
	digest := sha256.Sum256(outcome) // equals r.Digest(), without encoding the outcome again
	return abci.ExecTxResult{Code: uint32(r.Code), Codespace: codespaceOf(r.Code), Data: digest[:], Info: string(outcome)}
}

func codespaceOf(code ledger.Code) string {
	if code == ledger.Applied {
		return ""
	}
	return CodespaceLedger
}

// ProvedResults returns the parts of a block's results that the next header's LastResultsHash covers.
func ProvedResults(results []ledger.TxResult) types.ABCIResults {
	out := make(types.ABCIResults, len(results))
	for i := range results {
		digest := results[i].Digest()
		out[i] = &abci.ExecTxResult{Code: uint32(results[i].Code), Data: digest[:]}
	}
	return out
}

// ResultFromABCI converts one transaction result from FinalizeBlock back to a
// ledger.TxResult. The input must have the form that this or an earlier release produces, and Data
// must be the outcome digest of its code and events. Proving a result against a
// header's LastResultsHash therefore also proves its events.
func ResultFromABCI(in *abci.ExecTxResult) (ledger.TxResult, error) {
	switch code := ledger.Code(in.Code); {
	case code.Info().Name == "unknown":
		return ledger.TxResult{}, fmt.Errorf("result: unknown code %d", in.Code)
	case in.Codespace != codespaceOf(code):
		return ledger.TxResult{}, fmt.Errorf("result: codespace %q does not match code %d", in.Codespace, in.Code)
	case in.Log != "" || in.GasWanted != 0 || in.GasUsed != 0:
		return ledger.TxResult{}, errors.New("result: log or gas is not empty")
	}
	r, err := decodeResult(in)
	if err != nil {
		return ledger.TxResult{}, err
	}
	if digest := r.Digest(); !bytes.Equal(digest[:], in.Data) {
		return ledger.TxResult{}, fmt.Errorf("result: data %x is not the digest %x of its code and events", in.Data, digest)
	}
	return r, nil
}

func decodeResult(in *abci.ExecTxResult) (ledger.TxResult, error) {
	if isLegacy(in) {
		return legacyResult(in)
	}
	r, ok := ledger.ParseOutcome([]byte(in.Info))
	if !ok || r.Code != ledger.Code(in.Code) || len(in.Events) > 0 {
		return ledger.TxResult{}, fmt.Errorf("result: it does not consist of an outcome with code %d", in.Code)
	}
	return r, nil
}

// EventsFromABCI converts block-level events from FinalizeBlock back to ledger events.
// It checks only their form. To authenticate them, compare ledger.BlockEventsDigest
// with a state proof of ledger.KeyEvents.
func EventsFromABCI(in []abci.Event) (events []ledger.Event, err error) {
	for i := range in {
		event, err := eventFromABCI(&in[i])
		if err != nil {
			return nil, fmt.Errorf("event %d: %w", i, err)
		}
		events = append(events, event)
	}
	return events, nil
}

func eventFromABCI(in *abci.Event) (ledger.Event, error) {
	attributes := make([]ledger.Attribute, len(in.Attributes))
	for i, a := range in.Attributes {
		if a.Index {
			return ledger.Event{}, fmt.Errorf("attribute %q is marked for indexing", a.Key)
		}
		attributes[i] = ledger.Attribute{Key: a.Key, Value: a.Value}
	}
	event, ok := ledger.ParseEvent(in.Type, attributes)
	if !ok {
		return ledger.Event{}, fmt.Errorf("%q is not a ledger event in canonical form", in.Type)
	}
	return event, nil
}
