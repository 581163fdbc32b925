//go:build long

package network

import (
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/rpc/wire"
)

const (
	// A node follows the chain if it stays ready, and at most followingLag blocks behind, for followingBlocks blocks. Counting
	// blocks instead of seconds makes this independent of the machine's speed.
	followingLag    = 20
	followingBlocks = 40
)

// waitFollowing waits until nodes follow the chain.
func (r *rehearsal) waitFollowing(nodes ...int) {
	for _, who := range nodes {
		since, problem := r.Height(), error(nil)
		r.await(r.name(who)+" follows the chain", func() error {
			top := r.Height()
			if err := r.checkLag(who, top); err != nil {
				since, problem = top, err
			}
			if top < since+followingBlocks {
				return fmt.Errorf("it has followed %d blocks; before that: %v", top-min(since, top), problem)
			}
			return nil
		})
	}
}

func (r *rehearsal) checkLag(who int, top uint64) error {
	if height := r.WaitHeight(who, 0).Height; height+followingLag < top {
		return fmt.Errorf("%s lags by %d blocks", r.name(who), top-height)
	}
	_, err := r.Monitor(who, "/readyz")
	return err
}

// askExplorer decodes a response of the replica's REST API.
func (r *rehearsal) askExplorer(path string, result any) {
	r.await("the explorer answers "+path, func() error {
		request, err := http.NewRequest(http.MethodGet, "http://"+explorerAddress+"/api/v1"+path, nil)
		r.must(err)
		request.Header.Set("Authorization", "Bearer "+r.read(r.file("operator.key")))
		response, err := r.RPC(officeReplica).http.Do(request)
		if err != nil {
			return err
		}
		defer response.Body.Close()
		if response.StatusCode != http.StatusOK {
			return fmt.Errorf("HTTP %s", response.Status)
		}
		return json.NewDecoder(response.Body).Decode(result)
	})
}

// waitIndexed waits until the explorer has a block.
func (r *rehearsal) waitIndexed(height uint64) (status ExplorerStatus) {
	r.reach(fmt.Sprint("the explorer has block ", height), func() (uint64, error) {
		status = ExplorerStatus{}
		if r.askExplorer("/status", &status); status.Height < height || status.Error != "" {
			pause(r.t.Context(), operatorPoll)
			return min(status.Height, height), fmt.Errorf("%+v", status)
		}
		return height, nil
	})
	return status
}

// checkAgreement checks that all nodes and the explorer have the same latest block, whose hash covers the earlier blocks and
// the state, and that `tally doctor` finds no problem.
func (r *rehearsal) checkAgreement() {
	top := r.Height() + 1
	for _, who := range r.nodes() {
		r.WaitHeight(who, top)
		var block wire.Block
		r.Read(who, &block, Ask("ledger_getBlock", top))
		r.recordBlock(who, top, block.Hash)
		r.checkNoConflicts(who)
		r.run(who, "doctor", "--timeout", stallTimeout.String())
	}
	r.await("the explorer has compared itself with the final ledger", func() error {
		status := r.waitIndexed(top)
		if status.Differences > 0 {
			r.t.Fatalf("the explorer differs from the ledger: %+v", status)
		}
		if c := status.Checked; c == nil || c.Height < top || c.Compared == 0 {
			return fmt.Errorf("its last comparison is %+v", c)
		}
		return nil
	})
	var block struct{ Hash crypto.Hash }
	r.askExplorer(fmt.Sprint("/blocks/", top), &block)
	r.recordBlock(officeReplica, top, block.Hash)
}

// auditHistory stops the nodes. It audits the whole chain, on the restored node unless that one prunes. It also checks that bank C
// has archived all that it has pruned.
func (r *rehearsal) auditHistory() {
	r.logf("auditing")
	top := r.Height()
	r.WaitCaughtUp(r.nodes()...)
	earliest := r.WaitHeight(bankC, 0).EarliestHeight
	r.stopNodes()
	r.VotedOnce()
	full := r.restored
	if full == bankC {
		full = bankA
	}
	if first, last := r.audit(full); first != 1 || last < top {
		r.t.Errorf("the audit covers only blocks %d to %d of %d", first, last, top)
	}
	for _, who := range []int{bankC, bankE} { // one has pruned, and the other has joined from a snapshot
		if _, last := r.audit(who); last < top {
			r.t.Errorf("the audit of %s ends at block %d of %d", r.name(who), last, top)
		}
	}
	var archive struct{ First, Last uint64 }
	r.must(json.Unmarshal([]byte(r.runOnHost(bankC, "archive", "verify", "--json", "--genesis", r.genesisFile(), r.file("archive"))), &archive))
	if earliest < generatedBlocks || archive.First != 1 || archive.Last+1 < earliest {
		r.t.Errorf("bank C keeps the blocks from %d, and has archived blocks %d to %d", earliest, archive.First, archive.Last)
	}
}
