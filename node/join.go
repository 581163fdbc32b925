package node

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	cometconfig "github.com/cometbft/cometbft/config"
	"github.com/cometbft/cometbft/p2p"
	cometstore "github.com/cometbft/cometbft/store"
	"github.com/cometbft/cometbft/version"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/ledger/store/pebbledb"
	"github.com/tallystick/tallystick/node/genesis"
	"github.com/tallystick/tallystick/node/nodehome"
	"github.com/tallystick/tallystick/node/snapshot"
	"github.com/tallystick/tallystick/node/statesync"
)

// ErrHasChain: the node has blocks already, and goes on with them.
var ErrHasChain = errors.New("this node has a chain already")

// ErrNoSnapshot: no peer has a snapshot that is good.
var ErrNoSnapshot = statesync.ErrNone

// Joined is where a node begins that has joined.
type Joined struct {
	Height ledger.Height `json:"height"`
	Hash   crypto.Hash   `json:"hash"` // of the block at Height
}

// joinedAt takes over what CometBFT says of a block.
func joinedAt(height int64, hash []byte) *Joined {
	out := &Joined{Height: ledger.Height(height)}
	copy(out.Hash[:], hash)
	return out
}

// Join fetches a snapshot from the peers of a node that has no blocks yet, proves it from the
// genesis document, and makes the node's data of it. Interrupted, it goes on where it was when
// it is called again. progress is told what happens, for people.
func Join(ctx context.Context, c config.Config, home string, log *slog.Logger, progress func(string)) (*Joined, error) {
	return joinBy(c, home, log, progress, func(j *joining) (*Joined, error) { return j.fetch(ctx) })
}

// joinBy makes a new node's data, with nobody else in its home meanwhile.
func joinBy(c config.Config, home string, log *slog.Logger, progress func(string), how func(*joining) (*Joined, error)) (*Joined, error) {
	home, err := filepath.Abs(home)
	if err != nil {
		return nil, fmt.Errorf("home: %w", err)
	}
	j := &joining{config: c, home: nodehome.Dir(home), log: log, progress: progress}
	if j.genesis, err = genesis.Read(j.home.GenesisFile()); err != nil {
		return nil, err
	}
	if err := errors.Join(finishRestore(j.home), os.MkdirAll(j.home.LedgerDir(), 0o700)); err != nil {
		return nil, Advised(err, j.home.DataDir())
	}
	unlock, err := store.Lock(j.home.LedgerDir())
	if err != nil {
		return nil, err
	}
	var joined *Joined
	if err = j.mustBeNew(); err == nil {
		joined, err = how(j)
	}
	if err := errors.Join(Advised(err, j.home.DataDir()), unlock()); err != nil {
		return nil, err
	}
	return joined, finishRestore(j.home)
}

// JoinFrom is Join with a snapshot that is in a file.
func JoinFrom(c config.Config, home, file string, log *slog.Logger, progress func(string)) (*Joined, error) {
	return joinBy(c, home, log, progress, func(j *joining) (_ *Joined, err error) {
		from, err := os.Open(file)
		if err != nil {
			return nil, err
		}
		defer from.Close()
		dir := filepath.Join(j.home.JoinDir(), "imported")
		if err := snapshot.Remove(dir); err != nil {
			return nil, err
		}
		defer func() {
			if err != nil {
				err = errors.Join(err, snapshot.Remove(dir))
			}
		}()
		s, err := snapshot.Extract(from, dir)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		proven, err := prove(j.genesis, s)
		if err == nil {
			j.progress("Restoring the state.")
			err = restore(j.home, proven, j.config.State)
		}
		if err != nil {
			return nil, fmt.Errorf("%s: %w", file, err)
		}
		return proven.joined(), nil
	})
}

type joining struct {
	config   config.Config
	home     nodehome.Dir
	genesis  *genesis.Document
	log      *slog.Logger
	progress func(string)
}

// fetch makes the data from what peers have.
func (j *joining) fetch(ctx context.Context) (*Joined, error) {
	var proven *provenSnapshot
	err := j.connected(ctx, func(ctx context.Context, r *statesync.Reactor) error {
		return r.Fetch(ctx, statesync.Options{
			Dir: filepath.Join(j.home.JoinDir(), "fetched"), Log: j.log,
			Prove: func(s *snapshot.Snapshot) (err error) {
				if proven, err = prove(j.genesis, s); err == nil {
					j.progress(fmt.Sprintf("Height %d is proved from the genesis document.", s.Height))
				}
				return err
			},
			Restore: func(*snapshot.Snapshot) error {
				j.progress("Restoring the state.")
				return restore(j.home, proven, j.config.State)
			},
			Progress: j.fetched(), Disconnected: j.disconnected(), CheckSpace: func() error { return checkFreeSpace(j.home.DataDir()) },
		})
	})
	if err != nil {
		return nil, err
	}
	return proven.joined(), nil
}

func (s *provenSnapshot) joined() *Joined {
	return joinedAt(s.state.LastBlockHeight, s.state.LastBlockID.Hash)
}

// fetched tells how much of a snapshot is here, and how long the rest takes at that pace.
func (j *joining) fetched() func(s *snapshot.Snapshot, here int) {
	var of ledger.Height
	var began, told time.Time
	var first int
	return func(s *snapshot.Snapshot, here int) {
		now := time.Now()
		if s.Height != of {
			of, began, first = s.Height, now, here
		} else if here < s.Chunks() && now.Sub(told) < time.Second {
			return
		}
		told = now
		text := fmt.Sprintf("Snapshot of height %d: %d of %d parts", s.Height, here, s.Chunks())
		if here > first && here < s.Chunks() {
			left := now.Sub(began) / time.Duration(here-first) * time.Duration(s.Chunks()-here)
			text += fmt.Sprintf(", some %s left", left.Round(time.Second))
		}
		j.progress(text + ".")
	}
}

const (
	// joinWithin is how long Join waits for a peer.
	joinWithin = 10 * time.Minute
	// joinReportEvery is how often it says so.
	joinReportEvery = 10 * time.Second
)

// disconnected reports a wait for peers, and ends it after joinWithin.
func (j *joining) disconnected() func(silence time.Duration) error {
	var told time.Time
	return func(silence time.Duration) error {
		if silence >= joinWithin {
			return fmt.Errorf("no peer has answered for %s: check p2p.peers and that a member lists this node's ID, then run the command again to resume", joinWithin)
		}
		if silence >= joinReportEvery && time.Since(told) >= joinReportEvery {
			told = time.Now()
			j.progress(fmt.Sprintf("Waiting for a peer to accept the connection, for another %s at most.", (joinWithin - silence).Round(time.Second)))
		}
		return nil
	}
}

// mustBeNew refuses a home whose node has blocks.
func (j *joining) mustBeNew() error {
	_, top, err := keptBlocks(j.home, j.config.State)
	if _, damaged := errors.AsType[*pebbledb.FailedError](err); damaged {
		return fmt.Errorf("%w; move the contents of %s aside, except priv_validator_*.json, and try again", err, j.home.DataDir())
	}
	if err != nil || top == 0 {
		return err
	}
	return fmt.Errorf("%w, up to block %d", ErrHasChain, top)
}

// keptBlocks are the first and the last block that a node has, which nobody runs; 0 for none.
func keptBlocks(home nodehome.Dir, o config.State) (first, last int64, err error) {
	if _, err := os.Stat(filepath.Join(home.DataDir(), blockDatabase+".db")); errors.Is(err, fs.ErrNotExist) {
		return 0, 0, nil
	}
	dbs := &databases{dir: home.DataDir(), bufferBytes: o.BufferBytes}
	defer func() {
		if r := recover(); r != nil { // as CometBFT says that it cannot read
			err = fmt.Errorf("read the blocks in %s: %v", home.DataDir(), r)
		}
		err = errors.Join(err, dbs.Close())
	}()
	blocks, err := dbs.provide(&cometconfig.DBContext{ID: blockDatabase})
	if err != nil {
		return 0, 0, err
	}
	kept := cometstore.LoadBlockStoreState(blocks)
	return kept.Base, kept.Height, nil
}

// connected lets use talk with the node's peers, over connections that end with it.
func (j *joining) connected(ctx context.Context, use func(context.Context, *statesync.Reactor) error) error {
	key, err := nodehome.ReadNodeKey(j.home)
	if err != nil {
		return err
	}
	comet, err := cometConfig(j.config, j.home)
	if err != nil {
		return fmt.Errorf("configuration: %w", err)
	}
	info := p2p.DefaultNodeInfo{
		ProtocolVersion: p2p.NewProtocolVersion(version.P2PProtocol, version.BlockProtocol, ledger.FirstProtocol),
		DefaultNodeID:   key.ID(), ListenAddr: comet.P2P.ListenAddress, Network: j.genesis.Doc.ChainID,
		Version: version.TMCoreSemVer, Moniker: comet.Moniker,
	}
	reactor := statesync.NewReactor()
	for _, channel := range reactor.GetChannels() {
		info.Channels = append(info.Channels, channel.ID)
	}
	transport := p2p.NewMultiplexTransport(info, *key, p2p.MConnConfig(comet.P2P))
	sw := p2p.NewSwitch(comet.P2P, transport)
	quiet := new(atomic.Bool) // redial says what matters
	quiet.Store(true)
	sw.SetLogger(newCometLogger(j.log, quiet, nil))
	sw.SetNodeInfo(info)
	sw.SetNodeKey(key)
	sw.AddReactor("STATESYNC", reactor)
	if err := sw.Start(); err != nil {
		return fmt.Errorf("connect to peers: %w", err)
	}
	ctx, cancel := context.WithCancel(ctx)
	dialled := make(chan struct{})
	go func() {
		defer close(dialled)
		redial(ctx, sw, loadAddresses(j.home.PeersFile(), j.log), key.ID(), j.config.P2P.Peers, j.log)
	}()
	err = use(ctx, reactor)
	cancel()
	err = errors.Join(err, sw.Stop()) // which a call that is being answered waits for
	<-dialled
	return errors.Join(err, transport.Close())
}
