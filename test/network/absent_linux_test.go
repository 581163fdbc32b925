//go:build long

package network

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"testing"
	"time"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Validator 3 has a round-trip time of 300 ms, and connects only to validator 2, which acts like a sentry node. Under
// load, its votes arrive too late to be included in any commit. It must still get to propose once it is online.
func TestOfflineValidatorIsSkippedAsProposerUntilItReturns(t *testing.T) {
	t.Parallel()
	const far, relay = 3, 2
	n := New(t, 4, Options{
		Hosts: true, Latency: oneDistantHost(far, 300*time.Millisecond),
		Config: func(i int, c *config.Config) {
			slowBlocks(i, c)
			c.Consensus.TimeoutPropose = 2 * time.Second
			switch i {
			case far:
				c.P2P.Peers = nil
			case relay:
			default:
				c.P2P.Peers = c.P2P.Peers[:len(c.P2P.Peers)-1] // drop the last peer, which is validator 3
			}
		},
	})
	for i := range far {
		n.Start(i)
	}
	n.WaitCaughtUp(0, 1, relay)
	n.Until("the absent proposer is skipped", func() error {
		metrics, err := n.Monitor(0, "/metrics")
		if err == nil && !skippedAProposer.Match(metrics) {
			err = errors.New("no round was skipped")
		}
		return err
	})

	n.Start(far)
	address := n.WaitHeight(far, 1).ValidatorAddress
	n.WaitCaughtUp(n.All()...)
	load := n.StartLoad(LoadOptions{To: []int{0, 1, relay}})
	next := n.WaitHeight(0, 1).Height + 4 // skip one full rotation of proposers under load
	n.Until("the far validator has proposed a block", func() error {
		for last := n.WaitHeight(0, 1).Height; next <= last; next++ {
			var b wire.Block
			if err := json.Unmarshal(n.Blocks(0, next, next)[0], &b); err != nil || bytes.Equal(b.Proposer, address) {
				return err
			}
		}
		return fmt.Errorf("it has proposed no block below height %d", next)
	})
	load.Stop()
	load.Verify(0, 1, relay)
}

var skippedAProposer = regexp.MustCompile(`(?m)^tallystick_node_proposers_skipped_total [1-9]`)
