package payrun

import (
	"bufio"
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// A journal is a file of JSON lines: a header, and then entries. docs/reference/formats.md specifies it.
const (
	journalSuffix  = ".jsonl"
	journalFormat  = "tallystick-payment-journal"
	journalVersion = 1
	// maxLineBytes exceeds the header of a run with the most rows.
	maxLineBytes = 16 << 20
)

type header struct {
	Format  string    `json:"format"`
	Version int       `json:"version"`
	Started time.Time `json:"started"`
	// Draft is the transaction of a run that only built a transaction file. Such a journal has no entries.
	Draft *ledger.Body `json:"draft,omitempty"`
	// Message and Rows describe the file without revealing its text. Release 0.3.0 did not write them.
	Message string       `json:"message,omitempty"`
	Rows    []rowDigests `json:"rows,omitempty"`
	// Repeats is the block time up to which the user chose to repeat matching payments, or 0.
	Repeats uint64 `json:"repeats,omitempty"`
	// Covered is the Unix time from which the run's duplicate check was complete, or 0 if it knew of no gap in the history.
	Covered int64 `json:"covered,omitempty"`
}

type rowDigests struct {
	Leg     string `json:"leg"`
	Invoice string `json:"invoice,omitempty"`
}

func legDigest(l ledger.Leg) string {
	sum := sha256.Sum256(fmt.Appendf(nil, "%x %x %s %s", l.To[:], l.Asset[:], l.Amount, wire.NormalReference(l.Reference)))
	return hex.EncodeToString(sum[:8])
}

// header returns the header of a journal for the rows with the given indexes.
func (r *Run) header(rows []int) header {
	h := header{Started: r.Started, Message: r.Message, Repeats: r.repeats, Covered: r.covered}
	for _, row := range rows {
		h.Rows = append(h.Rows, rowDigests{legDigest(r.leg(row)), r.Rows[row].Invoice})
	}
	return h
}

// invoice returns the digest of a row's invoice text, or "" if it is unknown.
func (h *header) invoice(row int) string {
	if row < 0 || row >= len(h.Rows) {
		return ""
	}
	return h.Rows[row].Invoice
}

// payments returns the payments of the legs that belong to the given rows. The rows of a draft are nil.
func (h *header) payments(rows []int, legs ...ledger.Leg) []payment {
	payments := make([]payment, len(legs))
	for i, leg := range legs {
		row := i
		if rows != nil {
			row = rows[i]
		}
		payments[i] = payment{leg, leg.Asset, h.Message, h.invoice(row)}
	}
	return payments
}

// entry is a change in the state of some rows.
type entry struct {
	Status Status      `json:"status"` // Unknown (signed), Paid, Failed or Skipped
	Rows   []int       `json:"rows"`
	Hash   crypto.Hash `json:"hash"`
	Raw    wire.Bytes  `json:"raw,omitempty"`  // the signed transaction, if Status is Unknown
	Time   uint64      `json:"time,omitempty"` // the block time, if Status is Paid or Skipped
	Leg    *ledger.Leg `json:"leg,omitempty"`  // the matching payment, if Status is Skipped
	Reason string      `json:"reason,omitempty"`
}

// JournalError means that a journal cannot be trusted.
type JournalError struct {
	Path string
	Err  error
}

func (e *JournalError) Error() string { return fmt.Sprintf("payment journal %s: %v", e.Path, e.Err) }

func (e *JournalError) Unwrap() error { return e.Err }

// journal appends entries to a file.
type journal struct {
	path   string
	size   int64 // length of the complete lines in the file; 0 if it does not exist
	file   *os.File
	queued bytes.Buffer
	err    error // after a failed write or sync the file's contents are unknown, so all later syncs fail
}

// begin creates the file if necessary, and opens it for appending.
func (j *journal) begin(h header) (err error) {
	if j.size == 0 {
		h.Format, h.Version = journalFormat, journalVersion
		line, err := json.Marshal(h)
		if err != nil {
			return err
		}
		if err := atomicfile.WriteFile(j.path, 0o600, append(line, '\n')); err != nil {
			return err
		}
		j.size = int64(len(line) + 1)
		if err := syncAncestors(j.path); err != nil {
			return err
		}
	}
	if j.file, err = os.OpenFile(j.path, os.O_WRONLY|os.O_APPEND, 0); err != nil {
		return err
	}
	// An incomplete last line was never synced, so its transaction was never sent. If the previous process was killed,
	// the complete lines may not be synced either. They must be synced before their transactions are resent.
	return errors.Join(j.file.Truncate(j.size), j.file.Sync())
}

// syncAncestors makes the directories that Open may have created durable. It stops at the first directory
// that this user cannot read, which Open cannot have created.
func syncAncestors(path string) error {
	for dir := filepath.Dir(path); dir != filepath.Dir(dir); dir = filepath.Dir(dir) {
		if err := atomicfile.SyncDir(filepath.Dir(dir)); errors.Is(err, os.ErrPermission) {
			return nil
		} else if err != nil {
			return err
		}
	}
	return nil
}

func (j *journal) add(e *entry) {
	if j.err == nil {
		j.err = json.NewEncoder(&j.queued).Encode(e)
	}
}

// sync makes the queued entries durable.
func (j *journal) sync() error {
	if j.err == nil && j.queued.Len() > 0 {
		if _, j.err = j.queued.WriteTo(j.file); j.err == nil {
			j.err = j.file.Sync()
		}
	}
	return j.err
}

func (j *journal) close() (err error) {
	if j.file != nil {
		err, j.file = j.file.Close(), nil
	}
	return err
}

// contents summarises a journal.
type contents struct {
	header
	unresolved []*attempt // in order of rows
	lastPaid   *ledger.Tx
	size       int64 // of the lines that have been read, which is the offset of an entry during its visit
}

// withDraft returns the unresolved attempts. If the journal has a draft, it is an attempt without rows or bytes.
func (c *contents) withDraft() []*attempt {
	if c.Draft == nil {
		return c.unresolved
	}
	return []*attempt{{tx: &ledger.Tx{Body: *c.Draft}}}
}

// entryVisitor receives an entry, with the attempt that it signs or ends. The attempt is nil for skipped rows.
type entryVisitor func(*contents, *entry, *attempt) error

// readJournal validates a journal and calls visit for each entry. An incomplete last line is ignored.
func readJournal(path string, network *ledger.Network, visit entryVisitor) (*contents, error) {
	return readJournalEntries(path, network, nil, visit)
}

// readJournalEntries is like readJournal. Unless offsets is nil, it parses only the entries that begin there, and empties
// that set.
func readJournalEntries(path string, network *ledger.Network, offsets map[int64]bool, visit entryVisitor) (*contents, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	limited := &io.LimitedReader{R: file}
	c := &contents{}
	open := map[crypto.Hash]*attempt{}
	lines := bufio.NewReaderSize(limited, 64<<10)
	for number := 1; ; number++ {
		limited.N = maxLineBytes
		line, err := lines.ReadBytes('\n')
		switch {
		case limited.N == 0:
			err = errors.New("the line is too long")
		case err == io.EOF && len(offsets) > 0:
			err = errors.New("an entry is missing")
		case err == io.EOF && number > 1:
			c.unresolved = slices.SortedFunc(maps.Values(open), func(a, b *attempt) int { return a.rows[0] - b.rows[0] })
			return c, nil
		case err == io.EOF:
			err = errors.New("the header is missing")
		case err == nil && number == 1:
			delete(offsets, 0)
			err = c.readHeader(line)
		case err == nil && (offsets == nil || offsets[c.size]):
			delete(offsets, c.size)
			err = c.readEntry(line, network, open, visit)
		}
		if err != nil {
			return nil, &JournalError{path, fmt.Errorf("line %d: %w", number, err)}
		}
		c.size += int64(len(line))
	}
}

// readJournalHeader reads only the first line of a journal.
func readJournalHeader(path string) (*header, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	c := &contents{}
	line, err := bufio.NewReader(io.LimitReader(file, maxLineBytes)).ReadBytes('\n')
	if err == nil {
		err = c.readHeader(line)
	}
	if err != nil {
		return nil, &JournalError{path, fmt.Errorf("line 1: %w", err)}
	}
	return &c.header, nil
}

func (c *contents) readHeader(line []byte) error {
	h := &c.header
	if err := json.Unmarshal(line, h); err != nil || h.Format != journalFormat || h.Started.IsZero() {
		return errors.New("the header is invalid")
	}
	if h.Version != journalVersion {
		return fmt.Errorf("the format version is %d, but this release supports only %d", h.Version, journalVersion)
	}
	return nil
}

// readEntry parses one entry and updates `open`, which holds the attempts that have no outcome.
func (c *contents) readEntry(line []byte, network *ledger.Network, open map[crypto.Hash]*attempt, visit entryVisitor) error {
	e := &entry{}
	if err := json.Unmarshal(line, e); err != nil || len(e.Rows) == 0 {
		return errors.New("the entry is corrupt")
	}
	a := open[e.Hash]
	switch e.Status {
	case Unknown:
		// With a corrupt signature, the transaction that was sent would look like another sender's.
		tx, code := ledger.Decode(network, e.Raw)
		if code == ledger.CodeWrongNetwork && tx.Hash == e.Hash {
			return ErrOtherNetwork
		}
		if code != ledger.Applied || tx.Hash != e.Hash || len(legsOf(&tx.Body)) != len(e.Rows) {
			return errors.New("the transaction is corrupt")
		}
		a = &attempt{e.Rows, tx}
		open[e.Hash] = a
	case Paid, Failed:
		if a == nil || !slices.Equal(a.rows, e.Rows) {
			return errors.New("the outcome belongs to no transaction")
		}
		if delete(open, e.Hash); e.Status == Paid {
			c.lastPaid = a.tx
		}
	case Skipped:
		a = nil
	default:
		return fmt.Errorf("the status %q is invalid", e.Status)
	}
	return visit(c, e, a)
}

// RecordDraft notes that a transaction file was built for the run, so that the duplicate check counts its
// legs as pending until it is paid or fails.
func (r *Run) RecordDraft(body ledger.Body) error {
	j := &journal{path: filepath.Join(r.dir, draftPrefix+r.node.Network().BodyHash(&body).String()+journalSuffix)}
	h := r.header(r.Remaining())
	h.Draft = &body
	return errors.Join(j.begin(h), j.close(), r.closeAbandoned())
}
