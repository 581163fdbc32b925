package archive

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"fmt"
	"io"
	"slices"
	"sort"

	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/genesis"
)

// scanned describes the content of a block file, independently of the manifest.
type scanned struct {
	Range
	network string
	parent  crypto.Hash // the hash of the block before First
}

// scan reads the block file for heights r.First to r.Last, and ignores r's other fields. It checks that the
// blocks form a hash chain and that the last block is signed, so the hash in the result's Block field covers
// the whole content. `lastID` is the last block's ClaimedID.
func (a *Archive) scan(r Range, lastID types.BlockID) (scanned, error) {
	s := scanned{Range: Range{First: r.First, Last: r.Last}}
	hash, length := sha256.New(), byteCounter(0)
	err := a.read(r, func(from io.Reader) error {
		return readBlocks(bufio.NewReader(io.TeeReader(from, io.MultiWriter(hash, &length))), r, lastID, s.add)
	})
	s.Bytes, s.SHA256 = int64(length), crypto.Hash(hash.Sum(nil))
	return s, err
}

func (s *scanned) add(b *Block) error {
	if ledger.Height(b.Height) == s.First {
		s.network = b.ChainID
		copy(s.parent[:], b.LastBlockID.Hash)
	} else if !bytes.Equal(b.LastBlockID.Hash, s.Block[:]) {
		return fmt.Errorf("block %d does not follow the previous block", b.Height)
	}
	if !bytes.Equal(b.ValidatorsHash, b.Validators.Hash()) {
		return fmt.Errorf("the header of block %d does not match the validator set stored in the file", b.Height)
	}
	copy(s.Block[:], b.Hash())
	s.Time = ledger.UnixTime(b.Time.Unix())
	if ledger.Height(b.Height) < s.Last {
		return nil
	}
	_, err := b.VerifyCommit(s.network, b.Validators) // a Flaw is not damage: a rewritten file would have it too
	return err
}

// openWithoutManifest returns an archive with an empty manifest for the block files in dir. If there are no block
// files, it returns the error in the `none` argument.
func openWithoutManifest(dir string, none error) (*Archive, error) {
	if files, _ := blockFiles(dir, 0, func() {}); len(files) == 0 {
		return nil, none
	}
	a := &Archive{Manifest: Manifest{Format: Format}, Dir: dir, NoManifest: true}
	text, err := textfile.Read(a.GenesisFile(), genesis.MaxBytes)
	if err != nil {
		return nil, fmt.Errorf("%s has block files but no %s (%w): "+
			"copy the manifest and the network's %s into the directory",
			dir, manifestName, err, genesisName)
	}
	a.Genesis = sha256.Sum256(text)
	return a, nil
}

// addUnlisted appends the ranges of the block files that follow the manifest's last range.
func (a *Archive) addUnlisted() error {
	files, err := blockFiles(a.Dir, a.Last(), func() {})
	if err != nil {
		return err
	}
	later, stranded := continuation(files, a.Last())
	if stranded != nil {
		return fmt.Errorf("%s is not in the manifest, and blocks before it are missing: copy the archive again, including %s, "+
			"or move that file away to use only the earlier blocks", a.File(*stranded), manifestName)
	}
	unlisted := []*Archive{{Dir: a.Dir, Ranges: later}}
	for _, r := range later {
		s, err := a.scan(r, ClaimedID(unlisted, r.Last))
		if err != nil {
			return fmt.Errorf("%w; the manifest does not list this file, so you can also move it away", err)
		}
		if a.NoManifest && a.Unlisted == 0 {
			a.Network = s.network
		}
		if n := len(a.Ranges); s.network != a.Network || n > 0 && s.parent != a.Ranges[n-1].Block {
			return fmt.Errorf("%s is not in the manifest and belongs to a different history: move it away", a.File(r))
		}
		a.Ranges = append(a.Ranges, s.Range)
		a.Unlisted++
	}
	return nil
}

// continuation selects block files that cover every height from last+1 to the highest height in any file. If
// last is 0, it starts with the first file. Files may overlap, because release 0.2.0 could leave a short file
// behind when interrupted. If there is a gap, `stranded` is a file after the gap.
func continuation(files []Range, last ledger.Height) (path []Range, stranded *Range) {
	if len(files) == 0 {
		return nil, nil
	}
	if last == 0 {
		last = files[0].First - 1
	}
	endingAt, top := map[ledger.Height]Range{}, last
	for _, r := range files {
		if _, reached := endingAt[r.First-1]; reached || r.First-1 == last {
			endingAt[r.Last], top = r, max(top, r.Last)
		}
	}
	if i := slices.IndexFunc(files, func(r Range) bool { return r.Last > top }); i >= 0 {
		return nil, &files[i]
	}
	for ; top > last; top = endingAt[top].First - 1 {
		path = append(path, endingAt[top])
	}
	slices.Reverse(path)
	return path, nil
}

// hashAt returns the hash of the archived block at a height between First and Last.
func (a *Archive) hashAt(height ledger.Height) (hash crypto.Hash, err error) {
	r := a.Ranges[a.rangeOf(height)]
	if r.Last == height {
		return r.Block, nil
	}
	if err := a.Check(r); err != nil {
		return hash, err
	}
	err = a.Blocks(r, func(b *Block) error {
		if ledger.Height(b.Height) == height {
			copy(hash[:], b.Hash())
		}
		return nil
	})
	return hash, err
}

// rangeOf returns the index of the first range that ends at or above height.
func (m *Manifest) rangeOf(height ledger.Height) int {
	return sort.Search(len(m.Ranges), func(i int) bool { return m.Ranges[i].Last >= height })
}
