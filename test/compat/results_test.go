//go:build long

package compat

import (
	"encoding/json"
	"errors"
	"testing"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/datadir"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/test/compat/homes"
	"github.com/tallystick/tallystick/test/compat/released"
)

// The binary transaction results that an old release stored must decode to the receipts that it served. The test reads
// the database directly, because a node that finds no stored results silently uses its receipt index instead.
func TestTxResultsStoredByOldReleasesDecodeToTheSameReceipts(t *testing.T) {
	forEach(t, sinceThird, func(t *testing.T, r released.Release) {
		n := unpack(t, r, homes.Stopped)
		compared := 0
		check(t, datadir.Inspect(nodehome.Dir(n.home), func(chain chaindb.Chain) error {
			for _, q := range n.was.Questions {
				if q.Method == "ledger_getReceipt" {
					compareStoredResult(t, chain, q)
					compared++
				}
			}
			return nil
		}))
		if compared < 100 {
			t.Errorf("only %d results were compared", compared)
		}
	})
}

func compareStoredResult(t *testing.T, chain chaindb.Chain, q homes.Question) {
	t.Helper()
	var was wire.Receipt
	check(t, json.Unmarshal(q.Answer, &was))
	block, err := chain.States.LoadFinalizeBlockResponse(int64(was.Height))
	check(t, err)
	stored := block.TxResults[was.Index]
	if stored.Info == "" || len(stored.Events) > 0 {
		t.Fatalf("%s: the stored result is not binary: %v", q.Name(), stored)
	}
	result, err := app.ResultFromABCI(stored)
	now := was
	now.Code = uint32(result.Code)
	now.BodyHash = result.BodyHash
	now.Events = []wire.Event{}
	for _, event := range result.Events {
		now.Events = append(now.Events, wire.Event{Event: event})
	}
	text, encoding := json.Marshal(now)
	check(t, errors.Join(err, encoding))
	if difference := covers(decode(t, text), decode(t, q.Answer), ""); difference != "" {
		t.Errorf("%s: %s", q.Name(), difference)
	}
}
