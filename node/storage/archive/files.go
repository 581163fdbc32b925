package archive

import (
	"fmt"
	"os"
	"path/filepath"

	"github.com/tallystick/tallystick/ledger"
)

const blockFileFormat = "blocks-%012d-%012d.gz"

// LastHeight returns the highest block that the archive in dir is known to have held: the end of
// its manifest, or of a later block file that an outdated manifest does not list. It reads no
// block file, so it does not prove that the blocks are intact.
//
// An error means that the height is unknown. The error wraps ErrNone if dir is missing or has no manifest, as
// with an unmounted volume. The height is 0 only for an archive without blocks.
func LastHeight(dir string) (ledger.Height, error) {
	a, err := OpenManifest(dir)
	if err != nil {
		return 0, err
	}
	files, err := blockFiles(dir)
	if err != nil {
		return 0, err
	}
	last := a.Last()
	for _, r := range files {
		last = max(last, r.Last)
	}
	return last, nil
}

// blockFiles lists the block files in dir in ascending order. In each returned Range, only First and Last are set.
func blockFiles(dir string) ([]Range, error) {
	entries, err := os.ReadDir(dir)
	var files []Range
	for _, entry := range entries {
		if r, ok := parseFileName(entry.Name()); ok {
			files = append(files, r)
		}
	}
	return files, err
}

// parseFileName accepts only names that a Writer produces.
func parseFileName(name string) (r Range, ok bool) {
	_, err := fmt.Sscanf(name, blockFileFormat, &r.First, &r.Last)
	return r, err == nil && name == r.fileName() && r.validHeights()
}

func (r Range) fileName() string { return fmt.Sprintf(blockFileFormat, r.First, r.Last) }

func (r Range) validHeights() bool {
	return r.First >= 1 && r.Last >= r.First && r.Last-r.First < RangeBlocks
}

// FinalFile returns the path of an empty file in the archive in dir. The file exists if the given block was the last
// one that the archived node saw committed. It is not part of the manifest, which is the same on every node.
func FinalFile(dir string, height ledger.Height) string {
	return filepath.Join(dir, fmt.Sprintf("final-%012d", height))
}
