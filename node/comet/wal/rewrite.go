package wal

import (
	"bufio"
	"errors"
	"io"
	"io/fs"

	cmtcons "github.com/cometbft/cometbft/proto/tendermint/consensus"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"

	"github.com/tallystick/tallystick/internal/atomicfile"
)

// Remove atomically removes messages from one file, which consensus must not have open. It calls `selected`, possibly
// twice, with the messages that ScanUnchecked finds. All other bytes remain.
func Remove(path string, selected func(*cmtcons.WALMessage) bool) error {
	f, err := openFile(path)
	if err != nil {
		return err
	}
	defer f.Close()
	return f.remove(func(rec record) bool {
		m := decode(rec.raw)
		return m != nil && selected(m)
	})
}

// remove removes the selected records. If none remain, it leaves a record that consensus ignores, because an empty
// file would no longer show that the WAL is Trimmed.
func (f file) remove(selected func(record) bool) error {
	filler, err := Encode(&cmtcons.WALMessage{Sum: &cmtcons.WALMessage_EventDataRoundState{EventDataRoundState: &cmtproto.EventDataRoundState{}}})
	if err != nil {
		return err
	}
	return f.rewrite(selected, filler)
}

// repair removes the damaged records from a file, if it exists, because CometBFT could not read the records after them.
// Those can include this validator's latest votes, without which a network that needs them would halt.
func repair(path string) error {
	f, err := openFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	defer f.Close()
	return f.rewrite(func(rec record) bool { return !rec.intact }, nil)
}

// rewrite replaces the file if it has a record to drop. It writes `ifEmpty` if no record remains.
func (f file) rewrite(drop func(record) bool, ifEmpty []byte) error {
	r := reader{file: f}
	for rec := range r.all {
		if !drop(rec) {
			continue
		}
		return atomicfile.Write(f.Name(), 0o600, func(to io.Writer) error {
			n, err := copyRecords(to, reader{file: f}, func(rec record) bool { return !drop(rec) })
			if err == nil && n == 0 {
				_, err = to.Write(ifEmpty)
			}
			return err
		})
	}
	return r.err
}

// copyRecords writes the selected records, and returns their number.
func copyRecords(to io.Writer, r reader, selected func(record) bool) (n int, err error) {
	buffered := bufio.NewWriterSize(to, 64<<10)
	for rec := range r.all {
		if !selected(rec) {
			continue
		}
		if _, err := buffered.Write(rec.raw); err != nil {
			return n, err
		}
		n++
	}
	return n, errors.Join(r.err, buffered.Flush())
}
