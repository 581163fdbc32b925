package node

import (
	"bufio"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"slices"

	"github.com/ethereum/go-ethereum/rlp"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/ledger"
)

// A node saves its mempool when it stops, and admits those transactions again when it starts. The file is a sequence of
// RLP-encoded savedTx values, in order of arrival. It needs no checksum, because admission verifies every signature.

type savedTx struct {
	Raw  []byte
	Peer string // empty for a client of this node
}

// saveMempool writes the pending transactions, and those that restoreMempool has not reached. Any that are committed
// before the node has stopped are rejected at the next start, because their nonces are spent.
func (n *Node) saveMempool() {
	var unrestored, txs []savedTx
	if rest := n.unrestored.Load(); rest != nil { // read first, so that a transaction being admitted is in one of the lists
		unrestored = *rest
	}
	n.app.WaitingAfter(0, func(w app.Waiting) bool {
		txs = append(txs, savedTx{w.Tx.Raw, w.Peer})
		return true
	})
	if txs = slices.Concat(txs, unrestored); len(txs) == 0 {
		return // a node that has not started keeps its file
	}
	err := atomicfile.Write(n.home.MempoolFile(), 0o600, func(w io.Writer) error {
		buffered := bufio.NewWriter(w)
		for _, tx := range txs {
			if err := rlp.Encode(buffered, tx); err != nil {
				return err
			}
		}
		return buffered.Flush()
	})
	if err != nil {
		n.log.Error("cannot save the pending transactions; their senders must resend those that no other node has received",
			"count", len(txs), "err", err)
		return
	}
	n.log.Info("saved the pending transactions for the next start", "count", len(txs))
}

// restoreMempool admits the saved transactions. It waits for them, so that clients find their payments and do not reuse
// their nonces, but continues in the background after startWait.
func (n *Node) restoreMempool(ctx context.Context) {
	path := n.home.MempoolFile()
	txs, err := readMempool(path, n.data.Config.Mempool.MaxBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return
	}
	// The file is used once. Otherwise a crash could revive a transaction that was dropped long ago.
	if err = errors.Join(err, os.Remove(path), atomicfile.SyncParent(path)); err != nil {
		n.log.Warn("cannot restore all pending transactions; their senders must resend those that no other node has received",
			"file", path, "read", len(txs), "err", err)
	}
	ctx, cancel := awake.WithTimeout(ctx, startWait)
	defer cancel()
	n.unrestored.Store(&txs)
	n.spawn(func(ctx context.Context) {
		defer cancel()
		n.admitSaved(ctx, txs)
	})
	<-ctx.Done()
}

func (n *Node) admitSaved(ctx context.Context, txs []savedTx) {
	admitted := 0
	for i, tx := range txs {
		if ctx.Err() != nil {
			return
		}
		if result, err := n.app.Offer(tx.Raw, tx.Peer); err == nil && result.Code == ledger.Applied {
			admitted++
		}
		rest := txs[i+1:]
		n.unrestored.Store(&rest)
	}
	n.unrestored.Store(nil)
	n.log.Info("restored the pending transactions; any others are committed, no longer valid or over a quota",
		"restored", admitted, "saved", len(txs))
}

// readMempool reads at most maxBytes of a saved mempool. With an error, it returns the transactions before the damage.
func readMempool(path string, maxBytes int64) (txs []savedTx, err error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	stream := rlp.NewStream(file, uint64(maxBytes))
	for {
		var tx savedTx
		if err := stream.Decode(&tx); err == io.EOF {
			return txs, nil
		} else if err != nil {
			return txs, err
		}
		txs = append(txs, tx)
	}
}
