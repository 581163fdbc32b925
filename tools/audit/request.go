package audit

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	cometdb "github.com/cometbft/cometbft-db"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/ledger/store/pebbledb"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/archive"
	"github.com/tallystick/tallystick/node/storage/datadir"
	"github.com/tallystick/tallystick/node/storage/snapshot"
)

// Request selects the blocks to audit and the working directory.
type Request struct {
	Genesis  *genesis.Document // if nil, it is read from the home or from the first archive
	From, To ledger.Height     // if 0, the first or last available block
	// Snapshots are additional states from which the audit may start.
	Snapshots []*snapshot.Snapshot
	Dir       string // see Options
	Progress  func(now, last ledger.Height)
	Finished  func(sm.State, ledger.Reader) // see Options
}

// WorkDir returns the subdirectory of parent for an audit of the given directories or URLs. The same
// sources give the same directory, so that an interrupted audit resumes.
func WorkDir(parent string, dirs, urls []string) (_ string, err error) {
	sources := slices.Concat(dirs, urls)
	for i, dir := range dirs {
		if sources[i], err = filepath.Abs(dir); err != nil {
			return "", err
		}
	}
	return filepath.Join(parent, fmt.Sprintf("%x", sha256.Sum256([]byte(strings.Join(sources, "\n"))))[:16]), nil
}

// OfHome audits the data of the stopped node in home, without changing it.
func OfHome(ctx context.Context, home nodehome.Dir, o Request) (report *Report, err error) {
	if !datadir.HasBlockStore(home) {
		return nil, fmt.Errorf("there are no blocks in %s: specify a node's home directory or an archive", home)
	}
	g, err := datadir.ReadGenesis(home)
	if err != nil {
		return nil, err
	}
	if o.Genesis != nil && o.Genesis.Hash != g.Hash {
		return nil, fmt.Errorf("the node in %s belongs to network %q (genesis hash %x), "+
			"but the given genesis document belongs to %q (hash %x)",
			home, g.Doc.ChainID, g.Hash, o.Genesis.Doc.ChainID, o.Genesis.Hash)
	}
	own, err := snapshot.List(home.SnapshotsDir())
	if err != nil {
		return nil, err
	}
	o.Genesis, o.Snapshots = g, append(slices.Clone(o.Snapshots), own...)
	name, err := filepath.Abs(string(home))
	if err != nil {
		return nil, err
	}
	err = datadir.Inspect(home, func(chain chaindb.Chain) error {
		source, err := homeSource(home, chain)
		if err != nil {
			return err
		}
		report, err = runAudit(ctx, source, name, ledger.Height(chain.Base()), ledger.Height(chain.Height()), o)
		return errors.Join(err, source.Ledger.Close())
	})
	if errors.Is(err, store.ErrLocked) {
		return nil, fmt.Errorf("a node is running in %s: stop it, audit it with --rpc, or audit an archive of it", home)
	}
	return report, err
}

func homeSource(home nodehome.Dir, chain chaindb.Chain) (s *Home, err error) {
	defer pebbledb.Recover(&err, "the databases in %s cannot be read", home.DataDir())
	s = &Home{Chain: chain.BlockStore, StateDB: chain.StateDB, Databases: map[string]cometdb.DB{
		chaindb.DBPath(home.DataDir(), chaindb.BlockDB): chain.BlockDB, chaindb.DBPath(home.DataDir(), chaindb.StateDB): chain.StateDB,
	}}
	s.Validators = func(height int64) (*types.ValidatorSet, error) {
		return datadir.LoadValidators(home, chain, height)
	}
	if s.State, err = chain.States.Load(); err != nil {
		return nil, fmt.Errorf("read CometBFT's state in %s: %w", home.DataDir(), err)
	}
	s.Ledger, err = store.OpenCopy(home.LedgerDir())
	return s, err
}

// OfArchives audits the blocks in archives, which must all belong to one network.
func OfArchives(ctx context.Context, archives []*archive.Archive, o Request) (_ *Report, err error) {
	if o.Genesis == nil {
		if o.Genesis, err = genesis.Read(archives[0].GenesisFile()); err != nil {
			return nil, err
		}
	}
	first, last := archives[0].First(), ledger.Height(0)
	var names []string
	for _, a := range archives {
		if err := a.Of(o.Genesis); err != nil {
			return nil, err
		}
		first, last = min(first, a.First()), max(last, a.Last())
		path, err := filepath.Abs(a.Dir)
		if err != nil {
			return nil, err
		}
		names = append(names, path)
	}
	return runAudit(ctx, Archives(archives), strings.Join(names, " "), first, last, o)
}

// runAudit audits the requested range of a source that has blocks `first` to `last`.
func runAudit(ctx context.Context, source Source, name string, first, last ledger.Height, o Request) (*Report, error) {
	if last == 0 {
		return nil, fmt.Errorf("%s has no blocks yet", name)
	}
	o.To = cmp.Or(o.To, last)
	if o.From > 0 && o.From < first || o.To > last || o.From > o.To {
		return nil, fmt.Errorf("%s has blocks %d to %d, but blocks %d to %d were requested", name, first, last, max(o.From, 1), o.To)
	}
	start, err := auditStart(first, &o)
	if err != nil {
		return nil, err
	}
	return Run(ctx, Options{Source: source, Name: name, Genesis: o.Genesis, To: o.To, Start: start, Dir: o.Dir, Progress: o.Progress, Finished: o.Finished})
}

// auditStart returns the state from which the audit starts, or nil for genesis. If o.From is set, the state
// comes from the newest snapshot below that height. Otherwise it comes from the oldest snapshot whose next
// block is available.
func auditStart(first ledger.Height, o *Request) (*Start, error) {
	if o.From <= 1 && first <= 1 {
		return nil, nil
	}
	firstAudited := first
	lowest := max(first, 2) - 1
	highest := o.To - 1
	if o.From > 0 {
		firstAudited, highest = o.From, o.From-1
	}
	var best *snapshot.Snapshot
	for _, s := range o.Snapshots {
		if s.Height >= lowest && s.Height <= highest && (best == nil || (s.Height > best.Height) == (o.From > 0)) {
			best = s
		}
	}
	if best == nil {
		return nil, fmt.Errorf("block %d cannot be audited without the state before it, and there is no suitable snapshot: "+
			"pass --snapshot with a snapshot of a height from %d to %d, or choose another --from", firstAudited, lowest, highest)
	}
	proven, err := best.Prove(o.Genesis)
	if err != nil {
		return nil, fmt.Errorf("snapshot %s: %w", best.Dir, err)
	}
	return &Start{State: proven.CometState, Header: proven.ChainProof.Header, FirstBlock: first, Restore: func(dir string) error {
		return store.Restore(dir, store.Options{}, best.Height, best.Time, best.Root, best.State)
	}}, nil
}

// OfNodes audits the blocks that running nodes serve.
func OfNodes(ctx context.Context, nodes *client.Client, o Request) (*Report, error) {
	if id := nodes.Network().ID; id != o.Genesis.Doc.ChainID {
		return nil, fmt.Errorf("the nodes belong to network %q, but the genesis document belongs to %q", id, o.Genesis.Doc.ChainID)
	}
	status, err := nodes.Status(ctx)
	if err != nil {
		return nil, err
	}
	return runAudit(ctx, Remote{Nodes: nodes}, strings.Join(nodes.URLs(), " "), 1, ledger.Height(status.Height), o)
}
