package payrun

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"unicode"

	"github.com/tallystick/tallystick/internal/textfile"
)

// The cache has a file with the journalIndex of each journal: its two times, its entries and a checksum. A missing or damaged
// file only means that its journal is parsed again, so writes need no lock or sync, and may fail.
const (
	cacheDirectory = "cache"
	cacheSuffix    = ".index"
	// cacheVersion must change whenever the format or a fingerprint does, including the forms of references.
	cacheVersion    = "7 " + unicode.Version
	cacheRecordSize = 16 // of the two times, and of each entry
	// maxCacheFileBytes holds a million payments, far more than one run signs.
	maxCacheFileBytes = 64 << 20
)

func (f *journalFile) cachePath() string {
	return filepath.Join(filepath.Dir(f.path), cacheDirectory, f.Name()+cacheSuffix)
}

// cacheChecksum also covers the journal's name, size and time, so that a modified journal is parsed again.
func (f *journalFile) cacheChecksum(data []byte) uint32 {
	identity := fmt.Appendln(nil, cacheVersion, f.Name(), f.Size(), f.ModTime().UnixNano())
	return crc32.Update(crc32.ChecksumIEEE(identity), crc32.IEEETable, data)
}

// loadIndex returns the wanted part of the cached index, or nil if the cache lacks it.
func (f *journalFile) loadIndex(wanted map[fingerprint]bool) *journalIndex {
	data, _, err := textfile.ReadRegular(f.cachePath(), maxCacheFileBytes)
	end, order := len(data)-crc32.Size, binary.LittleEndian
	if err != nil || end <= 0 || end%cacheRecordSize != 0 || order.Uint32(data[end:]) != f.cacheChecksum(data[:end]) {
		return nil
	}
	x := &journalIndex{earliest: int64(order.Uint64(data)), latest: int64(order.Uint64(data[8:]))}
	for record := range slices.Chunk(data[cacheRecordSize:end], cacheRecordSize) {
		if key := fingerprint(order.Uint64(record)); wanted[key] {
			x.entries = append(x.entries, indexEntry{key, order.Uint32(record[8:]), order.Uint32(record[12:])})
		}
	}
	return x
}

func (f *journalFile) storeIndex(x *journalIndex) {
	order := binary.LittleEndian
	data := make([]byte, 0, (1+len(x.entries))*cacheRecordSize+crc32.Size)
	data = order.AppendUint64(order.AppendUint64(data, uint64(x.earliest)), uint64(x.latest))
	for _, e := range x.entries {
		data = order.AppendUint32(order.AppendUint32(order.AppendUint64(data, uint64(e.fingerprint)), e.signed), e.ended)
	}
	if os.MkdirAll(filepath.Dir(f.cachePath()), 0o700) == nil {
		_ = os.WriteFile(f.cachePath(), order.AppendUint32(data, f.cacheChecksum(data)), 0o600)
	}
}

// cleanCache deletes the cached files for which a payer's directory has no journal.
func cleanCache(dir string) {
	files, _ := os.ReadDir(filepath.Join(dir, cacheDirectory))
	for _, file := range files {
		if _, err := os.Stat(filepath.Join(dir, strings.TrimSuffix(file.Name(), cacheSuffix))); errors.Is(err, os.ErrNotExist) {
			_ = os.Remove(filepath.Join(dir, cacheDirectory, file.Name()))
		}
	}
}
