package pebbledb

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"slices"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/batchrepr"
	"github.com/cockroachdb/pebble/v2/record"
	"github.com/cockroachdb/pebble/v2/wal"
)

// errManifestDamaged means that a database's manifest has lost records that its data depends on.
var errManifestDamaged = errors.New("its manifest is damaged")

// errLogGap means that writes are missing before the end of the newest log.
var errLogGap = errors.New("its write-ahead logs are incomplete")

// firstManifest is the manifest of a new database.
const firstManifest = "MANIFEST-000001"

// firstSeq is the sequence number of a database's first write.
const firstSeq = 10

// manifestPrefix summarises the records of a manifest, up to the first invalid one.
type manifestPrefix struct {
	records  int
	complete bool          // no invalid record follows
	firstLog uint64        // the logs with lower numbers have been flushed to tables
	lastSeq  pebble.SeqNum // no listed table has a later write
}

// checkRecoverable fails if opening the database would silently lose writes, other than the end of the newest log.
//
// Pebble ignores everything from a manifest's first invalid record onwards, and deletes the tables that only the
// ignored records list. That is correct after a power cut, because Pebble deletes nothing on the strength of a record
// until the record is durable. A torn record therefore differs from a damaged one in that all the files which the
// earlier records need still exist. Pebble checks that for tables, and this function checks it for logs.
//
// A file that was truncated exactly between two records is detected only if a later write in a log reveals the gap.
func (d *directory) checkRecoverable() error {
	m, err := d.readManifest()
	if err != nil {
		return err
	}
	// Pebble switches to a manifest only when its initial list of tables and the first change are durable.
	if m.records == 0 || m.records == 1 && d.manifest != firstManifest {
		return d.damaged(m, "a power cut cannot tear that record")
	}
	logs, err := wal.Scan(wal.Dir{FS: d.fs, Dirname: d.path})
	if err != nil {
		return err
	}
	logs = slices.DeleteFunc(logs, func(l wal.LogicalLog) bool { return uint64(l.Num) < m.firstLog })
	if !m.complete {
		return d.checkTorn(m, logs)
	}
	_, err = d.lastLogged(m, logs)
	return err
}

// checkTorn fails unless the logs have every write that the manifest's valid records do not cover. Pebble keeps
// some obsolete logs for reuse and deletes others, so writes can be missing at the start, in the middle or at the end.
func (d *directory) checkTorn(m manifestPrefix, logs wal.Logs) error {
	// The log that Pebble creates on opening has a number between firstLog and that of the OPTIONS file.
	if len(logs) > 0 && uint64(logs[0].Num) > max(m.firstLog, d.lastOptions()) {
		return d.damaged(m, "the log that the earlier records need has been deleted")
	}
	logged, err := d.lastLogged(m, logs)
	if errors.Is(err, errLogGap) {
		return d.damaged(m, err.Error())
	}
	if err != nil {
		return err
	}
	for _, number := range d.numbers("", ".sst") {
		if number < m.firstLog {
			continue
		}
		stored, err := lastStored(d.fs, d.table(number))
		if isEnvironmental(err) { // other errors are normal for a table that was being written
			return err
		}
		if stored > max(logged, m.lastSeq) {
			return d.damaged(m, fmt.Sprintf("table %06d has writes that are in no log", number))
		}
	}
	return nil
}

func (d *directory) damaged(m manifestPrefix, reason string) error {
	return &FailedError{Dir: d.path, File: filepath.Join(d.path, d.manifest), Corrupt: true,
		Err: fmt.Errorf("%w: record %d is invalid, and %s", errManifestDamaged, m.records+1, reason)}
}

func (d *directory) readManifest() (m manifestPrefix, err error) {
	file, err := d.fs.Open(filepath.Join(d.path, d.manifest))
	if err != nil {
		return m, err
	}
	defer file.Close()
	records := record.NewReader(file, 0)
	for {
		var edit bytes.Buffer
		r, err := records.Next()
		if err == nil {
			_, err = edit.ReadFrom(r)
		}
		if m.complete = err == io.EOF; m.complete || record.IsInvalidRecord(err) {
			return m, nil
		}
		if err != nil {
			return m, err
		}
		m.add(&edit)
	}
}

// add reads the fields that precede a record's tables. Each has a tag and a number, both varints. Pebble's own decoder
// is not exported.
func (m *manifestPrefix) add(edit *bytes.Buffer) {
	const (
		tagComparer = 1 // the number is the length of a name that follows
		tagFirstLog = 2
		tagNextFile = 3
		tagLastSeq  = 4
	)
	m.records++
	for {
		tag, _ := binary.ReadUvarint(edit) // 0 at the end
		number, _ := binary.ReadUvarint(edit)
		switch tag {
		case tagComparer:
			edit.Next(int(min(number, uint64(edit.Len()))))
		case tagFirstLog:
			m.firstLog = number
		case tagLastSeq:
			m.lastSeq = pebble.SeqNum(number)
		case tagNextFile:
		default:
			return
		}
	}
}

// lastLogged returns the sequence number of the last write in the logs, or 0 if they are empty. It returns errLogGap
// if the numbers are not consecutive, or leave a gap after the manifest's.
func (d *directory) lastLogged(m manifestPrefix, logs wal.Logs) (last pebble.SeqNum, err error) {
	for i, log := range logs {
		last, err = d.followLog(m, log, last, i < len(logs)-1)
		if err != nil {
			return 0, err
		}
	}
	return last, nil
}

// checkEndMark fails unless a closed log has its end mark, which has zeros in place of a checksum, where reading ended.
// One flipped bit can make Pebble take a record for that mark.
func (d *directory) checkEndMark(end wal.Offset) error {
	file, err := d.fs.Open(end.PhysicalFile)
	if err != nil {
		return err
	}
	defer file.Close()
	var checksum [4]byte
	if _, err := file.ReadAt(checksum[:], end.Physical); err != nil && err != io.EOF {
		return err
	}
	if checksum != [4]byte{} {
		return fmt.Errorf("%w: a write of %s is invalid", errLogGap, filepath.Base(end.PhysicalFile))
	}
	return nil
}

// followLog is one step of lastLogged. Every log except the newest has been closed.
func (d *directory) followLog(m manifestPrefix, log wal.LogicalLog, last pebble.SeqNum, closed bool) (pebble.SeqNum, error) {
	batches := log.OpenForRead()
	defer batches.Close()
	for {
		var raw [batchrepr.HeaderLen]byte
		r, at, err := batches.NextRecord()
		if err == nil {
			_, err = io.ReadFull(r, raw[:])
		}
		if errors.Is(err, io.EOF) || record.IsInvalidRecord(err) {
			if closed {
				return last, d.checkEndMark(at)
			}
			return last, nil
		}
		if err != nil {
			return 0, err
		}
		batch, _ := batchrepr.ReadHeader(raw[:])
		if last != 0 && batch.SeqNum != last+1 || last == 0 && batch.SeqNum > max(m.lastSeq+1, firstSeq) {
			return 0, fmt.Errorf("%w: writes are missing before %s.log", errLogGap, log.Num)
		}
		last = batch.SeqNum + pebble.SeqNum(batch.Count) - 1
	}
}
