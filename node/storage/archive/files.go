package archive

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/tallystick/tallystick/ledger"
)

const blockFileFormat = "blocks-%012d-%012d.gz"

// blockFiles lists the block files in dir that end above the given height, in ascending order. In each returned Range,
// only First and Last are set. It calls `progress` after each read of the directory.
func blockFiles(dir string, above ledger.Height, progress func()) (files []Range, err error) {
	directory, err := os.Open(dir)
	if err != nil {
		return nil, err
	}
	defer directory.Close()
	for {
		names, err := directory.Readdirnames(1000)
		if err == io.EOF {
			break
		}
		if err != nil {
			return nil, err
		}
		progress()
		for _, name := range names {
			if r, ok := parseFileName(name); ok && r.Last > above {
				files = append(files, r)
			}
		}
	}
	slices.SortFunc(files, func(a, b Range) int { return cmp.Or(cmp.Compare(a.First, b.First), cmp.Compare(a.Last, b.Last)) })
	return files, nil
}

// parseFileName accepts only names that a Writer produces.
func parseFileName(name string) (r Range, ok bool) {
	from, to, _ := strings.Cut(strings.TrimSuffix(strings.TrimPrefix(name, "blocks-"), ".gz"), "-")
	first, _ := strconv.ParseUint(from, 10, 63) // after an error, the names differ
	last, _ := strconv.ParseUint(to, 10, 63)
	r = Range{First: ledger.Height(first), Last: ledger.Height(last)}
	return r, r.validHeights() && name == r.fileName()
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
