package audit

import (
	"cmp"
	"context"
	"fmt"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/storage/archive"
)

// readBlock is a block whose stateless checks have run.
type readBlock struct {
	*archive.Block
	signed   archive.Signed
	badVotes error        // the error from verifying the commit against the supplied validators
	flaw     archive.Flaw // set by chain.check; empty if there is none

	unverifiedEvidence uint64 // see Report.UnverifiedEvidence
}

// readAhead is the number of blocks buffered between pipeline stages.
const readAhead = 4

// pipeline passes the remaining blocks to the `use` callback. Meanwhile, it reads later blocks and verifies
// their signatures. A read error is returned only after all earlier blocks have been passed to `use`.
func (a *auditor) pipeline(ctx context.Context, use func(*readBlock) error) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	read, ready := make(chan *archive.Block, readAhead), make(chan *readBlock, readAhead)
	var readErr, checkErr error // each set before its channel is closed
	go func() {
		defer close(read)
		readErr = a.Source.Blocks(ctx, ledger.Height(a.chain.state.LastBlockHeight)+1, a.To, func(b *archive.Block) error { return send(ctx, read, b) })
	}()
	go func() {
		defer close(ready)
		for b := range read { // drain the channel, so that reading has stopped when pipeline returns
			if checkErr == nil {
				checkErr = send(ctx, ready, a.checkStateless(b))
			}
		}
		checkErr = cmp.Or(checkErr, readErr)
	}()
	var failed error
	for b := range ready {
		if failed == nil {
			if failed = ctx.Err(); failed == nil {
				failed = use(b)
			}
			if failed != nil {
				stop()
			}
		}
	}
	if failed = cmp.Or(failed, checkErr); failed == nil && a.chain.state.LastBlockHeight < int64(a.To) {
		failed = fmt.Errorf("the source ends at block %d, expected %d", a.chain.state.LastBlockHeight, a.To)
	}
	return failed
}

func send[T any](ctx context.Context, to chan<- T, value T) error {
	select {
	case to <- value:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	}
}

// checkStateless performs the checks that do not depend on earlier blocks.
func (a *auditor) checkStateless(b *archive.Block) *readBlock {
	out := &readBlock{Block: b}
	out.signed, out.badVotes = b.VerifyCommit(a.Genesis.Doc.ChainID, b.Validators)
	a.app.Prefetch(b.Txs.ToSliceOfBytes())
	return out
}
