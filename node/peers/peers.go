// Package peers connects a node to the other nodes. There is no peer discovery: a node dials the
// peers in its configuration (list.go, dial.go) and admits the nodes of active members (filter.go).
//
// The subpackages are the reactors that run on each connection alongside CometBFT's.
package peers

import (
	"context"
	"log/slog"

	"github.com/cometbft/cometbft/types"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/tallystick/tallystick/app"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/comet"
	"github.com/tallystick/tallystick/node/peers/gossip"
	"github.com/tallystick/tallystick/node/peers/headers"
	"github.com/tallystick/tallystick/node/peers/keepalive"
	"github.com/tallystick/tallystick/node/peers/retention"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/chainproof"
	"github.com/tallystick/tallystick/node/storage/disk"
)

// Heights returns the latest height of each connected peer that has reported one, by node ID. The heights are unverified.
func Heights(e *comet.Engine) map[string]ledger.Height {
	heights := map[string]ledger.Height{}
	for _, p := range e.Peers() {
		r, known := retention.RangeOf(p)
		if status := keepalive.PeerStatusOf(p); status != nil { // reported more often than the range
			r.Height = max(r.Height, status.Height)
		}
		if known {
			heights[string(p.ID())] = r.Height
		}
	}
	return heights
}

// InstallReactors adds transaction gossip, keepalives, header exchange and the tracking of pruned
// peers to an engine that has not started. The `height` function returns the committed height.
func InstallReactors(e *comet.Engine, a *app.Application, height func() ledger.Height, r *prometheus.Registry) {
	txs := gossip.New(e.Switch().NodeInfo().ID(), e, a, e.Syncing, r)
	txs.SetLogger(e.Log)
	e.SetReactor(comet.MempoolReactor, txs)
	e.SetReactor("KEEPALIVE", keepalive.New(height))
	e.SetReactor(headersReactor, headers.New(e.Chain))
	blockSync, _ := e.Switch().Reactor(comet.BlockSyncReactor)
	e.SetReactor(comet.BlockSyncReactor, retention.Record(blockSync))
}

const headersReactor = "HEADERS"

// BackfillHeaders fetches the headers below a node's first block. The node needs these headers to verify
// evidence. BackfillHeaders returns when all are stored or ctx ends.
func BackfillHeaders(ctx context.Context, e *comet.Engine, home nodehome.Dir, log *slog.Logger) {
	if e.Chain.Base() <= 1 {
		return
	}
	older, err := chainproof.Links(home.LinksDir()).Older(e.Chain, e.Chain.BlockDB, e.Chain.StateDB)
	if err != nil {
		log.Error("cannot fetch older headers", "err", err)
		return
	}
	reactor, _ := e.Switch().Reactor(headersReactor)
	reactor.(*restrictor).Reactor.(*headers.Reactor).Fetch(ctx, headers.Options{
		State: e.Chain.States.Load,
		Save: func(list []*types.SignedHeader) error {
			if err := disk.CheckSpare(home.DataDir(), "old headers", "free some space"); err != nil {
				return err
			}
			return older.Save(list)
		},
		Log: log.With("module", "headers"),
	})
}
