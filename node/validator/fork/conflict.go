package fork

import (
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/cometbft/cometbft/libs/bytes"
	cometjson "github.com/cometbft/cometbft/libs/json"
	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/jsonfile"
	"github.com/tallystick/tallystick/internal/textfile"
)

// maxConflicts bounds the stored evidence. The earliest files are kept.
const maxConflicts = 16

// Conflict is evidence that validators with more than two thirds of the voting power
// signed a history that differs from this node's. It is stored as CometBFT's JSON, in a
// file named after the peer.
type Conflict struct {
	// Peer is the node that sent the other history.
	Peer p2p.ID `json:"peer"`
	// Detected is when this node verified the evidence.
	Detected time.Time `json:"detected"`
	// Height is a height at which the histories differ. They may have forked at a lower height.
	Height int64 `json:"height"`
	// LocalHash and PeerHash are the hashes of the two blocks at Height.
	LocalHash bytes.HexBytes `json:"localHash"`
	PeerHash  bytes.HexBytes `json:"peerHash"`
	// LocalCommit has the signatures for LocalHash.
	LocalCommit *types.Commit `json:"localCommit"`
	// PeerCommit has the signatures for PeerHash. It is nil if the evidence comes from the consensus WAL: in
	// that case, PeerVotes has the signatures for PeerChild, a header whose parent is PeerHash.
	PeerCommit *types.Commit `json:"peerCommit,omitempty"`
	PeerChild  *types.Header `json:"peerChild,omitempty"`
	PeerVotes  []*types.Vote `json:"peerVotes,omitempty"`
}

// String summarizes the conflict for an operator.
func (c Conflict) String() string {
	return fmt.Sprintf("peer %s has block %s at height %d, and this node has block %s; "+
		"the fork may be at an earlier height",
		c.Peer, c.PeerHash, c.Height, c.LocalHash)
}

// ReadConflicts returns the evidence stored in dir (nodehome.Dir.ConflictsDir), sorted by
// peer. A missing directory contains none. If some files are unreadable, it returns the
// others together with an error. It skips false evidence.
func ReadConflicts(dir string) ([]Conflict, error) {
	files, problems := conflictFiles(dir)
	var conflicts []Conflict
	for _, file := range files {
		if c, err := readConflict(file); err != nil {
			problems = errors.Join(problems, fmt.Errorf("read evidence of a conflicting history %s: %w", file, err))
		} else if !c.isFalse() {
			conflicts = append(conflicts, c)
		}
	}
	return conflicts, problems
}

func readConflict(file string) (c Conflict, err error) {
	data, err := textfile.Read(file, textfile.MaxBytes)
	if err != nil {
		return c, err
	}
	err = jsonfile.UnmarshalWith(cometjson.Unmarshal, data, &c)
	return c, err
}

// isFalse reports whether the peer's signatures are for no block. Earlier releases stored those as evidence.
func (c Conflict) isFalse() bool { return c.PeerCommit != nil && c.PeerCommit.BlockID.IsZero() }

// setAsideFalseConflicts renames false evidence, so that it does not take the place of real evidence.
func setAsideFalseConflicts(dir string, log *slog.Logger) {
	files, _ := conflictFiles(dir) // ReadConflicts reports what is unreadable
	for _, file := range files {
		if c, err := readConflict(file); err != nil || !c.isFalse() {
			continue
		} else if err := atomicfile.Rename(file, file+".false"); err != nil {
			log.Warn("cannot rename false evidence of a conflicting history; delete the file", "file", file, "err", err)
		} else {
			log.Warn("a peer's evidence of a conflicting history was false, and is now ignored; "+runbook, "nodeId", c.Peer, "file", file+".false")
		}
	}
}

func conflictFiles(dir string) ([]string, error) {
	entries, err := os.ReadDir(dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, fmt.Errorf("list evidence of conflicting histories: %w", err)
	}
	var files []string
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), ".json") && !atomicfile.IsTemporary(e.Name()) {
			files = append(files, filepath.Join(dir, e.Name()))
		}
	}
	return files, nil
}

// SaveConflict stores c in dir, unless dir is full or already has evidence from the same
// peer. Calls for one directory must not overlap.
func SaveConflict(dir string, c Conflict) error {
	files, err := conflictFiles(dir)
	if err != nil || len(files) >= maxConflicts {
		return err
	}
	file := filepath.Join(dir, string(c.Peer)+".json")
	if _, err := os.Lstat(file); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	data, err := cometjson.MarshalIndent(c, "", "  ")
	if err != nil {
		return err
	}
	if err := atomicfile.MkdirAll(dir, 0o700); err != nil {
		return err
	}
	return atomicfile.WriteFile(file, 0o644, append(data, '\n'))
}
