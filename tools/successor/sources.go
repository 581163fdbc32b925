package successor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	sm "github.com/cometbft/cometbft/state"
	"github.com/dustin/go-humanize"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
	"github.com/tallystick/tallystick/ledger/store/pebbledb"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/setup/genesis"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/archive"
	"github.com/tallystick/tallystick/node/storage/datadir"
	"github.com/tallystick/tallystick/node/storage/disk"
	"github.com/tallystick/tallystick/node/storage/snapshot"
	"github.com/tallystick/tallystick/tools/audit"
)

// Source describes one copy of the predecessor's chain.
type Source struct {
	Path    string        `json:"path"`
	Archive bool          `json:"archive"` // otherwise it is a node's home
	First   ledger.Height `json:"first"`
	Height  ledger.Height `json:"height"`
	Hash    crypto.Hash   `json:"hash"` // of the block at Height
	// Compared reports whether the source's last block is known to be part of the exported chain. It is false if the
	// sources that are further ahead have pruned that block.
	Compared bool `json:"compared"`
	// Final reports whether the source's node was following consensus when it stopped at Height.
	Final bool `json:"final"`
	// HasVotes reports whether the source has a consensus WAL, which shows the votes for later blocks.
	HasVotes bool `json:"hasVotes"`
	// SignedAt is the height of the validator's last signature, if it is a precommit for the block after the exported
	// one, or any later signature. Otherwise it is 0.
	SignedAt ledger.Height `json:"signedAt"`
	// LostUpTo is the last committed block that the home's other stores show, if the home has lost it. Otherwise it is 0.
	LostUpTo ledger.Height `json:"lostUpTo,omitempty"`

	archive *archive.Archive
	canVote bool // the home still has the key of a validator
}

// predecessor is the surviving data of the old network.
type predecessor struct {
	genesis *genesis.Document
	sources []*Source // the highest first, and homes before archives
}

func (p *predecessor) highest() *Source { return p.sources[0] }

// survey opens the sources, and checks that they are stopped copies of one chain.
func survey(ctx context.Context, paths []string) (*predecessor, error) {
	if len(paths) == 0 || slices.Contains(paths, "") {
		return nil, errors.New("a source is missing or empty: give the home directory or archive of each survivor")
	}
	p := &predecessor{}
	for _, path := range paths {
		s, g, err := openSource(path)
		if err != nil {
			return nil, err
		}
		if p.genesis = cmp.Or(p.genesis, g); g.Hash != p.genesis.Hash {
			return nil, fmt.Errorf("%s belongs to network %q (genesis hash %x), but %s belongs to %q (%x)",
				path, g.Doc.ChainID, g.Hash, paths[0], p.genesis.Doc.ChainID, p.genesis.Hash)
		}
		p.sources = append(p.sources, s)
	}
	rank := func(s *Source) uint64 {
		if s.Archive {
			return 2 * uint64(s.Height)
		}
		return 2*uint64(s.Height) + 1
	}
	slices.SortStableFunc(p.sources, func(a, b *Source) int { return cmp.Compare(rank(b), rank(a)) })
	return p, p.compare(ctx)
}

func openSource(path string) (*Source, *genesis.Document, error) {
	s, home := &Source{Path: path}, nodehome.Dir(path)
	if _, err := os.Stat(path); err != nil {
		return nil, nil, err
	}
	if datadir.HasBlockStore(home) {
		g, err := datadir.ReadGenesis(home)
		if err != nil {
			return nil, nil, err
		}
		return s, g, s.inspect(func(chain chaindb.Chain) (err error) {
			if err := datadir.CheckExecuted(home, chain); err != nil {
				return fmt.Errorf("%s: %w", path, err)
			}
			s.First, s.Height = ledger.Height(chain.Base()), ledger.Height(chain.Height())
			s.canVote = hasValidatorKey(home, chain)
			lost, err := datadir.FindLostBlocks(home, home, chain)
			if err != nil || lost.Problem(s.Height) != "" {
				s.LostUpTo = lost.Height
				return err
			}
			s.Final, err = datadir.Witnessed(home, chain.Height())
			return err
		})
	}
	a, err := archive.Open(path)
	if err != nil {
		return nil, nil, fmt.Errorf("%s is neither the home of a node with blocks, nor a readable archive: %w", path, err)
	}
	_, err = os.Stat(archive.FinalFile(path, a.Last()))
	s.Archive = true
	s.archive = a
	s.First = a.First()
	s.Height = a.Last()
	s.Final = err == nil
	g, err := genesis.Read(a.GenesisFile())
	if err != nil {
		return nil, nil, err
	}
	if err := a.Of(g); err != nil {
		return s, g, err
	}
	return s, g, a.CheckMetadata() // without its manifest, the archive may have lost its last blocks
}

// hasValidatorKey reports whether a home has a consensus key that may be able to vote on the chain's next block.
func hasValidatorKey(home nodehome.Dir, chain chaindb.Chain) bool {
	key, err := nodehome.ReadValidatorKey(home)
	if err != nil {
		return false
	}
	validators, err := chain.LoadValidators(chain.Height() + 1)
	return err != nil || validators.HasAddress(key.PrivKey.PubKey().Address())
}

// inspect passes the chain of a home to `use`.
func (s *Source) inspect(use func(chaindb.Chain) error) (err error) {
	err = datadir.Inspect(nodehome.Dir(s.Path), func(chain chaindb.Chain) (err error) {
		defer pebbledb.Recover(&err, "the databases in %s cannot be read", s.Path)
		return use(chain)
	})
	if errors.Is(err, store.ErrLocked) {
		return fmt.Errorf("%s is in use by a node or another command: stop it, because a running node could still commit blocks", s.Path)
	}
	return err
}

// hashAt returns the hash of a block that the source has.
func (s *Source) hashAt(ctx context.Context, height ledger.Height) (hash crypto.Hash, err error) {
	if s.Archive {
		err = audit.Archives{s.archive}.Blocks(ctx, height, height, func(b *archive.Block) error {
			hash = crypto.Hash(b.Hash())
			return nil
		})
		return hash, err
	}
	err = s.inspect(func(chain chaindb.Chain) error {
		meta := chain.LoadBlockMeta(int64(height))
		if meta == nil {
			return fmt.Errorf("the databases in %s are damaged: block %d is missing", s.Path, height)
		}
		hash = crypto.Hash(meta.BlockID.Hash)
		return nil
	})
	return hash, err
}

// compare checks each source's last block against the sources that are at least as far ahead.
func (p *predecessor) compare(ctx context.Context) (err error) {
	for i, s := range p.sources {
		if s.Height == 0 {
			return fmt.Errorf("%s has no blocks: omit it", s.Path)
		}
		if s.Hash, err = s.hashAt(ctx, s.Height); err != nil {
			return err
		}
		s.Compared = i == 0
		for _, ahead := range p.sources[:i] {
			if ahead.First > s.Height {
				continue
			}
			hash, err := ahead.hashAt(ctx, s.Height)
			if err != nil {
				return err
			}
			if hash != s.Hash {
				return fmt.Errorf("block %d has the hash %s in %s, but %s in %s, so the copies have conflicting histories: "+
					"the members must agree on one of them, and omit the copies of the other", s.Height, s.Hash, s.Path, hash, ahead.Path)
			}
			s.Compared = s.Compared || ahead.Compared
		}
	}
	return nil
}

// checkEnd checks that the sources end at the height that the operator has stated. The sources alone cannot show
// where the chain ended, because a node that stopped early looks complete.
func (p *predecessor) checkEnd(stated ledger.Height) error {
	if last := p.highest().Height; stated != last {
		return fmt.Errorf("--last-block is %d, but the sources end at block %d: "+
			"check the height, and use a stopped node that has that block, or its `tally archive create --final`",
			stated, last)
	}
	return nil
}

// checkKeysRetired rejects a source that could still help the old network to resume.
func (p *predecessor) checkKeysRetired() error {
	for _, s := range p.sources {
		if s.canVote {
			return fmt.Errorf("%s still has its validator's key, so the old network could resume, and the same money could be spent on both networks: "+
				"move %s offline, as in step 1 of docs/recover/successor.md", s.Path, nodehome.Dir(s.Path).ValidatorKeyFile())
		}
	}
	return nil
}

// checkOutput rejects an output directory that exists, or that would change a source.
func (p *predecessor) checkOutput(output string) error {
	if _, err := os.Lstat(output); !errors.Is(err, fs.ErrNotExist) {
		return cmp.Or(err, fmt.Errorf("%s already exists, and is never replaced: choose another output directory", output))
	}
	parent, err := os.Stat(filepath.Dir(output))
	if err != nil {
		return err
	}
	for _, s := range p.sources {
		source, err := os.Stat(s.Path)
		if err != nil {
			return err
		}
		if os.SameFile(source, parent) || datadir.CheckOutside(nodehome.Dir(s.Path), output) != nil {
			return fmt.Errorf("%s is inside %s, which must not change: choose another output directory", output, s.Path)
		}
	}
	return nil
}

// spaceFactor is the disk space that an export needs, relative to the size of a node's compressed state. The export
// rebuilds that state, and writes it again without compression.
const spaceFactor = 4

// checkSpace fails if the disk of `work` is too small. An archive does not show the size of the state, so the disk
// can still fill up later.
func (p *predecessor) checkSpace(work string) error {
	var largest uint64
	for _, s := range p.sources {
		size, _ := disk.Usage(nodehome.Dir(s.Path).LedgerDir(), time.Now()) // an archive has no such directory
		largest = max(largest, uint64(size))
	}
	if space, known := disk.SpaceOf(work); known {
		return checkSpace(filepath.Dir(work), space, largest)
	}
	return nil
}

func checkSpace(dir string, space disk.Space, stateBytes uint64) error {
	if needed := spaceFactor*stateBytes + space.Reserve; space.Free < needed {
		return fmt.Errorf("not enough disk space: %s has %s free, and the export needs about %s", dir, humanize.IBytes(space.Free), humanize.IBytes(needed))
	}
	return nil
}

// audit re-executes the highest source from the newest snapshot, and passes the states after its last block to `use`.
func (p *predecessor) audit(ctx context.Context, o Options, work string, use func(sm.State, ledger.Reader) error) error {
	best := p.highest()
	var failed error
	request := audit.Request{
		Genesis:  p.genesis,
		To:       best.Height,
		Dir:      filepath.Join(work, auditName),
		Progress: o.Progress,
		Finished: func(last sm.State, state ledger.Reader) {
			if failed = use(last, state); crypto.Hash(last.LastBlockID.Hash) != best.Hash {
				failed = fmt.Errorf("the record of block %d in %s is damaged", best.Height, best.Path)
			}
		},
	}
	var archives []*archive.Archive
	first := best.First
	for _, s := range p.sources {
		if s.Archive && best.Archive {
			archives, first = append(archives, s.archive), min(first, s.First)
		}
	}
	start, err := p.newestSnapshot(o.Snapshots, filepath.Join(work, snapshotsName), first)
	if err != nil {
		return err
	}
	if start != nil {
		request.From, request.Snapshots = start.Height+1, []*snapshot.Snapshot{start}
	}
	if best.Archive {
		_, err = audit.OfArchives(ctx, archives, request)
	} else {
		_, err = audit.OfHome(ctx, nodehome.Dir(best.Path), request)
	}
	if err != nil && ctx.Err() == nil && disk.Advice(err, work) == "" {
		return fmt.Errorf("the chain in %s could not be verified: %w; if that copy is damaged, "+
			"use another copy that also has block %d",
			best.Path, err, best.Height)
	}
	return cmp.Or(err, failed)
}

// newestSnapshot returns the newest intact snapshot that the blocks from height `first` continue, or nil. It considers
// the given files, which it extracts into scratch, and the snapshots in every home. The audit verifies the snapshot
// against the validators' signatures.
func (p *predecessor) newestSnapshot(files []string, scratch string, first ledger.Height) (*snapshot.Snapshot, error) {
	var all []*snapshot.Snapshot
	for i, file := range files {
		s, err := snapshot.OpenFile(file, filepath.Join(scratch, fmt.Sprint(i)))
		if err != nil {
			return nil, err
		}
		all = append(all, s)
	}
	for _, s := range p.sources {
		own, err := snapshot.List(nodehome.Dir(s.Path).SnapshotsDir()) // empty for an archive
		if err != nil {
			return nil, err
		}
		all = append(all, own...)
	}
	slices.SortStableFunc(all, func(a, b *snapshot.Snapshot) int { return cmp.Compare(b.Height, a.Height) })
	for _, s := range all {
		if s.Height+1 >= first && s.Height < p.highest().Height && s.Intact() {
			return s, nil
		}
	}
	return nil, nil
}
