package recovery

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"sync"
	"time"

	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/version"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/comet"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/control"
	"github.com/tallystick/tallystick/node/peers"
	"github.com/tallystick/tallystick/node/peers/retention"
	"github.com/tallystick/tallystick/node/peers/statesync"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/chainproof"
	"github.com/tallystick/tallystick/node/storage/datadir"
	"github.com/tallystick/tallystick/node/storage/disk"
	"github.com/tallystick/tallystick/node/storage/snapshot"
	"github.com/tallystick/tallystick/node/validator/signer"
)

// ErrNoSnapshot means that no peer has a valid snapshot.
var ErrNoSnapshot = statesync.ErrNoSnapshot

// ConflictError means that peers have supplied valid proofs of different histories.
type ConflictError = statesync.ConflictError

const (
	// peerTimeout is the time without snapshot data after which Join fails if no peer is connected.
	peerTimeout = 10 * time.Minute
	// peerSilence is how long Join waits for a peer before it prints a progress message.
	peerSilence = 10 * time.Second
)

// JoinReporter receives the progress of Join.
type JoinReporter struct {
	control.Reporter
	Chunks func(downloaded, total int)
}

// Join fetches a snapshot from the peers of a node that has no blocks, verifies the snapshot against the genesis
// document, and restores it. Join resumes after an interruption. A validator then pauses voting, unless its key has
// never signed: the chain may be waiting for a new validator, and the peers would report an old one's votes.
//
// Unless `newest` is set, Join prefers a snapshot that leaves no gap in the configured archive. It warns of a gap before it
// restores anything.
//
// If the node has blocks, Join returns ErrHasChain, and the last block if it is readable. An interrupted call may have
// restored them without returning the hash that the operator must compare.
func Join(ctx context.Context, c config.Config, home string, newest bool, log *slog.Logger, report JoinReporter) (*Block, error) {
	last, err := restoreInto(c, home, func(h *emptyHome) (*Block, error) {
		var proven *snapshot.Proven
		archived := h.readArchive(report.Notify)
		o := statesync.Options{
			Dir: filepath.Join(h.home.JoinDir(), "fetched"), Log: log, Newest: newest,
			History: func(s *snapshot.Snapshot) (*chainproof.History, error) {
				p, err := s.Prove(h.genesis)
				if err != nil {
					return nil, err
				}
				return p.ChainProof.History(), nil
			},
			Prove: func(s *snapshot.Snapshot) (err error) {
				if proven, err = s.Prove(h.genesis); err == nil {
					report.Notify(fmt.Sprintf("Snapshot of height %d: its proof is valid. Downloading the state.", s.Height))
					if !archived.continuesAt(s.Height) {
						report.Notify(archived.gapWarning(s.Height))
					}
				}
				return err
			},
			Restore: func(*snapshot.Snapshot) error {
				report.Notify("Restoring the state.")
				unused, err := hasZeroSignState(h.home)
				if err == nil && !unused {
					err = signer.PauseRestored(h.home.ValidatorPauseFile())
				}
				if err != nil {
					return err
				}
				return datadir.StageSnapshot(h.home, proven, c.State)
			},
			Progress:     func(s *snapshot.Snapshot, downloaded int) { report.Chunks(downloaded, s.Chunks()) },
			Disconnected: report.disconnected,
			CheckSpace:   func() error { return disk.CheckFree(h.home.DataDir()) },
		}
		if archived.Last > 0 {
			o.ContinuesArchive = archived.continuesAt
		}
		if err := h.fetchSnapshot(ctx, o); err != nil {
			return nil, err
		}
		return lastBlockOf(proven.CometState), nil
	})
	if errors.Is(err, ErrHasChain) {
		_ = datadir.Inspect(nodehome.Dir(home), func(chain chaindb.Chain) (err error) { // starting the node diagnoses any damage
			defer chaindb.OnDatabaseFailure(func(cause error) { err = cause })
			last, err = lastStored(chain)
			return err
		})
	}
	return last, err
}

// The `disconnected` method reports that Join is waiting for a peer, and returns an error after peerTimeout.
func (r JoinReporter) disconnected(silence time.Duration) error {
	if silence >= peerTimeout {
		return fmt.Errorf("no peer is connected, and no snapshot data has arrived for %s: "+
			"check p2p.peers, make sure that a member lists this node's ID, and then run the command again to resume",
			peerTimeout)
	}
	if silence >= peerSilence {
		r.Progress(fmt.Sprintf("Waiting for a peer to accept the connection (for up to %s).", peerTimeout))
	}
	return nil
}

// fetchSnapshot runs state sync over temporary connections to the node's peers.
func (h *emptyHome) fetchSnapshot(ctx context.Context, o statesync.Options) error {
	key, err := nodehome.ReadNodeKey(h.home)
	if err != nil {
		return err
	}
	settings, err := comet.Config(h.config, h.home, o.Log)
	if err != nil {
		return fmt.Errorf("configuration: %w", err)
	}
	info := p2p.DefaultNodeInfo{
		ProtocolVersion: p2p.NewProtocolVersion(version.P2PProtocol, version.BlockProtocol, ledger.FirstProtocol),
		DefaultNodeID:   key.ID(), ListenAddr: settings.P2P.ListenAddress, Network: h.genesis.Doc.ChainID,
		Version: version.TMCoreSemVer, Moniker: settings.Moniker,
	}
	list := peers.NewList(key.ID(), h.config.P2P.Peers)
	for _, id := range list.IDs() {
		o.Peers = append(o.Peers, p2p.ID(id))
	}
	reactor, ranges := statesync.NewReactor(), retention.NewListener()
	for _, channel := range append(reactor.GetChannels(), ranges.GetChannels()...) {
		info.Channels = append(info.Channels, channel.ID)
	}
	transport := p2p.NewMultiplexTransport(info, *key, p2p.MConnConfig(settings.P2P))
	sw := p2p.NewSwitch(settings.P2P, transport)
	sw.SetLogger(comet.Logger{Log: o.Log, Quiet: func() bool { return true }}) // the dialler logs the failures
	sw.SetNodeInfo(info)
	sw.SetNodeKey(key)
	sw.AddReactor("STATESYNC", reactor)
	sw.AddReactor("RETENTION", ranges)
	if err := sw.Start(); err != nil {
		return fmt.Errorf("connect to peers: %w", err)
	}
	ctx, cancel := context.WithCancel(ctx)
	var dialling sync.WaitGroup
	dialling.Go(func() { peers.DialAtOnce(ctx, sw, h.home.PeersFile(), list, o.Log) })
	err = reactor.Fetch(ctx, o)
	cancel()
	err = errors.Join(err, sw.Stop()) // unblocks a dial that is in progress
	dialling.Wait()
	return errors.Join(err, transport.Close())
}
