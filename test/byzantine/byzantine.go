// Package byzantine has two faulty members, which the tests in test/network run among honest validators.
//
// Main behaves like `tally start`, except that it proposes blocks with invalid transactions, cycling through
// the list in misdeeds.go. The honest validators must reject each block, log the reason and continue.
//
//	--home DIR [--record FILE]
//
// The record file gets one JSON Proposal per line.
//
// Attack misuses the peer protocol. It sits between the honest nodes and an unmodified node that has the member's
// keys (peer.go). It mutates, pads, replays, reorders and withholds messages on every channel (attack.go and
// mutate.go), signs altered blocks and evidence (forge.go), and tries to exhaust memory (flood.go).
package byzantine

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"sync"
	"syscall"

	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/nodehome"

	abci "github.com/cometbft/cometbft/abci/types"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node"
)

// Proposal describes one invalid block in the record file.
type Proposal struct {
	Height  int64         `json:"height"`
	Misdeed string        `json:"misdeed"` // the name of the fault
	Code    string        `json:"code"`    // the name of the ledger.Code that honest validators must report
	Txs     []crypto.Hash `json:"txs"`     // transactions that must never be committed
}

// Main runs the validator until it is interrupted, and returns the exit code.
func Main(arguments []string) int {
	flags := flag.NewFlagSet("byzantine", flag.ExitOnError)
	home := flags.String("home", "", "the validator's directory")
	record := flags.String("record", os.DevNull, "the file in which to record the invalid proposals")
	_ = flags.Parse(arguments) // exits on error
	if err := run(nodehome.Dir(*home), *record); err != nil {
		fmt.Fprintln(os.Stderr, "byzantine:", err)
		return 1
	}
	return 0
}

func run(home nodehome.Dir, recordPath string) (err error) {
	c, err := config.Load(home.ConfigFile())
	if err != nil {
		return err
	}
	genesis, err := genesis.Read(home.GenesisFile())
	if err != nil {
		return err
	}
	state, err := genesis.Ledger.Build()
	if err != nil {
		return err
	}
	record, err := os.OpenFile(recordPath, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return fmt.Errorf("open the record: %w", err)
	}
	defer func() { err = errors.Join(err, record.Close()) }()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	liar := &liar{net: state.Network, record: record}
	return node.Run(ctx, c, string(home), node.Options{
		Version: "byzantine", Application: app.Options{Propose: liar.propose},
	})
}

// liar proposes invalid blocks.
type liar struct {
	net    *ledger.Network
	record io.Writer

	mu    sync.Mutex
	count int    // number of invalid blocks proposed; guarded by mu
	seen  []byte // a transaction from another node, for replays; guarded by mu
	at    int64  // the height at which that transaction was seen; guarded by mu
}

// replayAfter is the number of blocks to wait before assuming that honest validators have committed a pending
// transaction.
const replayAfter = 8

// propose returns the transactions of the next invalid block.
func (l *liar) propose(req *abci.RequestPrepareProposal) [][]byte {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.seen == nil && len(req.Txs) > 0 {
		l.seen, l.at = req.Txs[0], req.Height
	}
	if l.seen == nil || req.Height < l.at+replayAfter {
		return nil // an empty block is valid
	}
	m := misdeeds[l.count%len(misdeeds)]
	l.count++
	txs := m.block(&scene{l.net, ledger.UnixTime(req.Time.Unix()), l.seen})
	turn := Proposal{Height: req.Height, Misdeed: m.name, Code: m.code.String(), Txs: []crypto.Hash{}}
	if !m.replays {
		for _, raw := range txs {
			turn.Txs = append(turn.Txs, crypto.Keccak256(raw))
		}
	}
	if err := json.NewEncoder(l.record).Encode(turn); err != nil {
		slog.Error("cannot record the proposal", "err", err)
	}
	return txs
}
