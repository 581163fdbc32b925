package genesis

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/store"
)

// StateFileName is the name of the file that contains the last state of a successor's predecessor. It is always in
// the same directory as the successor's genesis document, which records its hash and its state root. It is a separate
// file because the document must stay small: every full receipt proof contains it.
//
// The file starts with stateFileHeader. The records follow in ascending key order. Each is a key and a value, both
// preceded by their length as a varint.
const StateFileName = "predecessor.state"

const stateFileHeader = "tallystick-state-1\n"

// WriteState writes a state in the format of StateFileName.
func WriteState(w io.Writer, state ledger.Reader) error {
	out := bufio.NewWriter(w)
	record := []byte(stateFileHeader)
	var failed error
	err := state.Scan(nil, nil, func(key, value []byte) bool {
		record = append(binary.AppendUvarint(record, uint64(len(key))), key...)
		record = append(binary.AppendUvarint(record, uint64(len(value))), value...)
		_, failed = out.Write(record)
		record = record[:0]
		return failed == nil
	})
	return errors.Join(err, out.Flush()) // Flush repeats a failure of Write
}

// decodeState is the inverse of WriteState. The result aliases data.
func decodeState(data []byte) (ledger.SortedState, error) {
	records, ok := bytes.CutPrefix(data, []byte(stateFileHeader))
	if !ok {
		return nil, errors.New("it is not a state file")
	}
	count := 0 // counted first, because growing a slice of millions of records would double the peak memory
	for rest := records; len(rest) > 0; count++ {
		if _, rest, ok = cutRecord(rest); !ok {
			return nil, fmt.Errorf("record %d is incomplete", count+1)
		}
	}
	state := make(ledger.SortedState, count)
	for i := range state {
		if state[i], records, _ = cutRecord(records); i > 0 && bytes.Compare(state[i-1].Key, state[i].Key) >= 0 {
			return nil, fmt.Errorf("record %d is out of order", i+1)
		}
	}
	return state, nil
}

func cutRecord(data []byte) (record ledger.Change, rest []byte, ok bool) {
	for _, field := range []*[]byte{&record.Key, &record.Value} {
		length, n := binary.Uvarint(data)
		if n <= 0 || data[n-1] == 0 || length > uint64(len(data)-n) { // a last byte of 0 is an empty field or a padded length
			return record, nil, false
		}
		end := n + int(length)
		*field, data = data[n:end:end], data[end:]
	}
	return record, data, true
}

// maxStateBytes limits a state file, which has already matched its hash, to hundreds of millions of accounts.
const maxStateBytes = 64 << 30

// readStateFile reads a successor's state file, and checks its hash and root.
func (g *Document) readStateFile() (ledger.SortedState, error) {
	if err := g.CheckStateFile(); err != nil { // before a wrong file of any size is read into memory
		return nil, err
	}
	path := filepath.Join(g.dir, StateFileName)
	data, _, err := textfile.ReadRegular(path, maxStateBytes)
	if err != nil {
		return nil, err
	}
	state, err := decodeState(data)
	if want := g.Ledger.Predecessor.StateRoot; err == nil && store.RootOf(state) != want {
		err = fmt.Errorf("it does not have the state root %s, which the genesis document records", want)
	}
	if err != nil {
		return nil, fmt.Errorf("%s is invalid, so the genesis document must not be used: %w", path, err)
	}
	return state, nil
}

// CheckStateFile returns an error if the network is a successor and its state file is missing or damaged.
func (g *Document) CheckStateFile() error { return g.CheckStateFileIn(g.dir) }

// CheckStateFileIn is like CheckStateFile, for a copy in another directory.
func (g *Document) CheckStateFileIn(dir string) error { return g.copyState(io.Discard, dir) }

// CopyStateFile copies a successor's state file into a directory, unless an intact copy is already there. It does
// nothing for other networks.
func (g *Document) CopyStateFile(dir string) error {
	if g.CheckStateFileIn(dir) == nil {
		return nil
	}
	return atomicfile.Write(filepath.Join(dir, StateFileName), 0o644, func(w io.Writer) error { return g.copyState(w, g.dir) })
}

// copyState writes the state file in dir to w, and then checks its hash.
func (g *Document) copyState(w io.Writer, dir string) error {
	p := g.Ledger.Predecessor
	if p == nil {
		return nil
	}
	path := filepath.Join(dir, StateFileName)
	advice := fmt.Sprintf("it contains the opening state of network %q, so copy it from a member, an archive or a backup", g.Doc.ChainID)
	if info, err := os.Stat(path); err != nil || !info.Mode().IsRegular() {
		return fmt.Errorf("%s is missing: %s", path, advice)
	}
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	hash := sha256.New()
	if _, err := io.Copy(io.MultiWriter(hash, w), file); err != nil {
		return err
	}
	if crypto.Hash(hash.Sum(nil)) != p.StateFile {
		return fmt.Errorf("%s is damaged, or belongs to another genesis document: %s", path, advice)
	}
	return nil
}
