package wal

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/cometbft/cometbft/consensus"

	"github.com/tallystick/tallystick/config/atomicfile"
)

// AppendEndHeight writes an end-of-height marker. Consensus must not have started.
func AppendEndHeight(head string, height int64) error {
	return update(head, func(w *consensus.BaseWAL) error { return w.WriteSync(consensus.EndHeightMessage{Height: height}) })
}

// EnsureEndHeight is like AppendEndHeight, but does nothing if the marker is present.
//
// CometBFT writes the marker after it saves a block. If the process dies between these two writes, the marker
// stays missing, and CometBFT cannot find the WAL's records of the next height. After a second crash the
// validator would have lost its earlier votes but could not sign them again, so a network that needs those
// votes would halt permanently. A node that joined from a snapshot has no WAL, so this function creates one.
func EnsureEndHeight(head string, height int64) error {
	return update(head, func(w *consensus.BaseWAL) error {
		reader, found, err := w.SearchForEndHeight(height, &consensus.WALSearchOptions{IgnoreDataCorruptionErrors: true})
		if found {
			return reader.Close()
		}
		if err != nil {
			return err
		}
		return w.WriteSync(consensus.EndHeightMessage{Height: height})
	})
}

// update calls f with the open WAL.
func update(head string, f func(*consensus.BaseWAL) error) error {
	w, err := open(head)
	if err == nil {
		err = errors.Join(f(w), w.Stop(), atomicfile.SyncTree(filepath.Dir(head))) // CometBFT syncs no directory
		w.Wait()
	}
	if err != nil {
		return fmt.Errorf("update the consensus WAL %s: %w", head, err)
	}
	return nil
}

// open removes the damaged records from the WAL's current file, because CometBFT could not read the records after
// them. It then opens the WAL.
func open(head string) (*consensus.BaseWAL, error) {
	data, err := ReadFile(head)
	if intact := withoutDamage(data); err == nil && len(intact) < len(data) {
		err = atomicfile.WriteFile(head, 0o600, intact)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	w, err := consensus.NewWAL(head)
	if err != nil {
		return nil, err
	}
	return w, w.Start()
}

// withoutDamage returns the intact records of a file. It keeps the records that follow a damaged one, because they
// can include this validator's latest votes. Without those, the validator would forget its lock, and a network
// that needs its votes would halt.
func withoutDamage(data []byte) []byte {
	kept := make([]byte, 0, len(data))
	for len(data) > 0 {
		end, intact := firstRecord(data)
		if intact {
			kept = append(kept, data[:end]...)
		} else {
			end = damagedBytes(data)
		}
		data = data[end:]
	}
	return kept
}

// damagedBytes returns the length of the damaged record at the start of data. A payload contains bytes that peers
// chose, which can look like records. The record therefore ends before its stated length only if its checksum matches
// there, which shows that the length is the damaged part.
func damagedBytes(data []byte) int {
	if len(data) <= headerBytes {
		return len(data)
	}
	stated := 0
	if length := binary.BigEndian.Uint32(data[4:]); length <= maxPayloadBytes {
		stated = headerBytes + int(length)
	}
	for end := headerBytes; end < len(data); end++ {
		if _, intact := firstRecord(data[end:]); intact &&
			(end >= stated || crc32.Checksum(data[headerBytes:end], castagnoli) == binary.BigEndian.Uint32(data)) {
			return end
		}
	}
	return len(data)
}

// retention is how long a rotated WAL file is kept after a later block is committed. A restart needs only
// the records after the last block, but by default CometBFT would keep a gigabyte of WAL files.
const retention = 10 * time.Minute

// rotatedSuffix is what CometBFT appends to the name of a rotated WAL file.
var rotatedSuffix = regexp.MustCompile(`^\.[0-9]{3,}$`)

// Trim deletes the rotated files that were last written more than the retention period before the last
// commit. It deletes nothing until the chain has advanced since this process started. Until then a file of
// any age may hold this validator's precommit. Without that record, the validator could vote for a different
// block after a restart.
func Trim(head string, advanced bool, committed time.Time) error {
	if !advanced {
		return nil
	}
	entries, err := os.ReadDir(filepath.Dir(head))
	for _, entry := range entries {
		suffix, ok := strings.CutPrefix(entry.Name(), filepath.Base(head))
		if !ok || !rotatedSuffix.MatchString(suffix) || !entry.Type().IsRegular() {
			continue
		}
		info, statErr := entry.Info()
		if err = errors.Join(err, statErr); statErr == nil && committed.Sub(info.ModTime()) > retention {
			err = errors.Join(err, os.Remove(head+suffix))
		}
	}
	return err
}
