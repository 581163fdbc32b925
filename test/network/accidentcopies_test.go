//go:build long

package network

import (
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger/store/pebbledb"
	"github.com/tallystick/tallystick/node/storage/archive"
)

// This file reads blocks directly from databases, backups and archives. It avoids tally's own verification commands,
// because those are under test.

// blockSet maps the hashes of blocks to their heights.
type blockSet map[crypto.Hash]int64

func (set blockSet) add(b *types.Block) { set[crypto.Hash(b.Hash())] = b.Height }

func (set blockSet) top() (top int64) {
	for _, height := range set {
		top = max(top, height)
	}
	return top
}

// audit fails the test if the last copy of any block has disappeared since the previous audit. It also fails if two
// different blocks have the same height, unless mayFork is set.
func (s *installation) audit(after string) {
	s.t.Helper()
	now := s.survey()
	for hash, height := range s.blocks {
		if _, exists := now[hash]; !exists {
			s.t.Fatalf("%s destroyed the last copy of block %d", after, height)
		}
	}
	heights := map[int64]bool{}
	for _, height := range now {
		if heights[height] && !s.mayFork {
			s.t.Fatalf("after %s there are two blocks at height %d", after, height)
		}
		heights[height] = true
	}
	s.blocks = now
}

// survey finds every readable block in the nodes, backups, archives and directories that were
// moved aside. A damaged copy contributes the blocks that can still be read.
func (s *installation) survey() blockSet {
	found := blockSet{}
	for i := range s.All() {
		_ = found.addDatabase(s.Home(i).DataDir())
		replaced, _ := filepath.Glob(filepath.Join(s.Home(i).DataDir(), "replaced", "*"))
		for _, dir := range replaced {
			_ = found.addDatabase(dir)
		}
	}
	volumes, err := os.ReadDir(s.volumes)
	s.check(err)
	for _, volume := range volumes {
		dir := filepath.Join(s.volumes, volume.Name())
		_ = errors.Join(found.addDatabase(dir), found.addArchive(dir))
		for generation := readGeneration(dir); generation != nil; generation = generation.Previous {
			_ = s.unpack(dir, generation, "data/blockstore.db/", found.addDatabase)
		}
	}
	return found
}

// maxAccidentHeight is an upper bound on the chain height in these tests.
const maxAccidentHeight = 1000

// addDatabase adds the blocks in a data directory. It reads only part 0 of each, because these blocks are
// too small to be split.
func (set blockSet) addDatabase(data string) error {
	return pebbledb.Inspect("blockstore", data, func(db *pebbledb.DB) (problems error) {
		for height := 1; height < maxAccidentHeight; height++ {
			var part cmtproto.Part
			var encoded cmtproto.Block
			value, err := db.Get(fmt.Appendf(nil, "P:%d:0", height))
			if err == nil && value != nil {
				var block *types.Block
				if err = errors.Join(part.Unmarshal(value), encoded.Unmarshal(part.Bytes)); err == nil {
					block, err = types.BlockFromProto(&encoded)
				}
				if err == nil {
					set.add(block)
				}
			}
			problems = errors.Join(problems, err)
		}
		return problems
	})
}

// addArchive adds the blocks of each intact block file in dir, whatever the manifest says.
func (set blockSet) addArchive(dir string) error {
	files, problems := filepath.Glob(filepath.Join(dir, "blocks-*.gz"))
	for _, file := range files {
		var r archive.Range
		var blocks []*types.Block
		_, err := fmt.Sscanf(filepath.Base(file), "blocks-%d-%d.gz", &r.First, &r.Last)
		err = errors.Join(err, (&archive.Archive{Dir: dir}).Blocks(r, func(b *archive.Block) error {
			blocks = append(blocks, b.Block)
			return nil
		}))
		if problems = errors.Join(problems, err); err == nil {
			for _, block := range blocks {
				set.add(block)
			}
		}
	}
	return problems
}

// generation is the part of a backup's manifest that locates its files.
type generation struct {
	Height int64
	Files  []struct {
		Path     string
		Modified time.Time
		SHA256   crypto.Hash
	}
	Previous *generation
}

// readGeneration returns nil if dir has no readable manifest.
func readGeneration(dir string) (g *generation) {
	if text, err := os.ReadFile(filepath.Join(dir, "manifest.json")); err != nil || json.Unmarshal(text, &g) != nil || len(g.Files) == 0 {
		return nil
	}
	return g
}

// unpack copies the backup's files whose paths start with prefix into a temporary home directory, and calls `use` with
// its data directory. Missing or modified files are reported in the error.
func (s *installation) unpack(dir string, g *generation, prefix string, use func(data string) error) (problems error) {
	home, err := os.MkdirTemp(s.safe, "unpacked")
	s.check(err)
	defer os.RemoveAll(home)
	for _, f := range g.Files {
		if !strings.HasPrefix(f.Path, prefix) {
			continue
		}
		content, err := os.ReadFile(filepath.Join(dir, "files", fmt.Sprintf("%s@%d", f.Path, f.Modified.UnixNano())))
		if err != nil || sha256.Sum256(content) != f.SHA256 {
			problems = errors.Join(problems, fmt.Errorf("%s is missing or modified", f.Path))
		}
		if path := filepath.Join(home, f.Path); err == nil {
			s.check(errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, content, 0o600)))
		}
	}
	return errors.Join(problems, use(filepath.Join(home, "data")))
}

// inspectBackup returns the last height of the latest or the previous backup in dir. It fails unless every file is
// unmodified, every database can be read, and the blocks have no gap.
func (s *installation) inspectBackup(dir string, previous bool) (last int64, err error) {
	g := readGeneration(dir)
	if g != nil && previous {
		g = g.Previous
	}
	if g == nil {
		return 0, errors.New("it has no manifest")
	}
	blocks := blockSet{}
	err = s.unpack(dir, g, "", func(data string) error {
		top, _ := filepath.Glob(filepath.Join(data, "*.db"))
		nested, _ := filepath.Glob(filepath.Join(data, "*", "*.db"))
		problems := blocks.addDatabase(data)
		for _, db := range append(top, nested...) {
			problems = errors.Join(problems, pebbledb.Inspect(strings.TrimSuffix(filepath.Base(db), ".db"), filepath.Dir(db), readAll))
		}
		return problems
	})
	for _, height := range blocks {
		if height <= g.Height-int64(len(blocks)) || blocks.top() != g.Height {
			return 0, fmt.Errorf("it claims to end at %d, but has %d blocks, including %d and %d", g.Height, len(blocks), height, blocks.top())
		}
	}
	return g.Height, err
}

func readAll(db *pebbledb.DB) error {
	rows, err := db.Iterator(nil, nil)
	if err != nil {
		return err
	}
	for ; rows.Valid(); rows.Next() {
		rows.Value()
	}
	return errors.Join(rows.Error(), rows.Close())
}
