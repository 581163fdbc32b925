package txfile

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/contenthash"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Retention is how long an Outbox keeps a file after its outcome was first reported.
const Retention = 24 * time.Hour

// hashNamePeriod is how long after its expiry a transaction in a file with a hashName can still be repeated. It equals the
// default duplicate period of `tally pay`. The releases that wrote these files kept them after reporting the outcome, so an
// old one would stop every monthly payment that has ever timed out.
const hashNamePeriod = 14 * 24 * time.Hour

var (
	// hashName matches a file that is named after its transaction, as releases up to 0.8.0 saved it.
	hashName = regexp.MustCompile(`^0x[0-9a-f]{64}\.json$`)
	// randomTag matches the end of a memo that `tally` has tagged for a signer program.
	randomTag = regexp.MustCompile(`(^| )#[A-Z2-7]{16}$`)
)

// Outbox is a directory of signed transactions whose commands have not reported an outcome. It lets a repeated command
// find the transaction of its first run. A command locks its file while it runs, and deletes the file once it has
// reported the outcome. A file without a lock is therefore abandoned.
type Outbox string

// Entry is an abandoned file in an Outbox.
type Entry struct {
	Path string
	File *File // nil if Err is set
	Err  error // why the file cannot be read
	Paid bool  // a command has reported the transaction as paid
}

// NewPath creates the directory, and returns an unused path for a transaction with the contents of body.
func (o Outbox) NewPath(body *ledger.Body) (string, error) {
	return filepath.Join(string(o), namePrefix(body)+rand.Text()[:16]+".json"), atomicfile.MkdirAll(string(o), 0o700)
}

// namePrefix lets a search skip the files of other payments without reading them.
func namePrefix(body *ledger.Body) string {
	hash := operationHash(body)
	return fmt.Sprintf("%x-", hash[:8])
}

// operationHash identifies a body's sender and operation. It ignores expiries, which callers compute from the clock,
// and the network, because a command can be repeated on a successor.
func operationHash(body *ledger.Body) crypto.Hash {
	content := ledger.Body{Sender: body.Sender, Op: body.Op}
	if op, is := body.Op.(*ledger.Settle); is {
		settle := *op
		settle.Holds = slices.Clone(op.Holds)
		for i := range settle.Holds {
			settle.Holds[i].Expiry = 0
		}
		content.Op = &settle
	}
	return contenthash.Of(&ledger.Network{}, &content)
}

// Abandoned returns the abandoned files, of any network, that have the sender, operation and memo of body. The memo of
// body must have no random tag. Abandoned omits transactions that are marked as failed, and deletes all files that
// were marked more than Retention before now. A directory that cannot be read counts as empty.
func (o Outbox) Abandoned(body *ledger.Body, now time.Time) (found []Entry) {
	files, _ := os.ReadDir(string(o))
	marks := o.expire(files, now)
	prefix := namePrefix(body)
	for _, file := range files {
		name := file.Name()
		namedForBody := strings.HasPrefix(name, prefix) && filepath.Ext(name) == ".json"
		if !namedForBody && !hashName.MatchString(name) || marks[name] == wire.OutcomeFailed || marks[name] == expired {
			continue
		}
		e := Entry{Path: filepath.Join(string(o), name), Paid: marks[name] == wire.OutcomePaid}
		e.File, e.Err = readAbandoned(e.Path)
		if !namedForBody && e.File != nil && expiredBefore(&e.File.Body, now.Add(-hashNamePeriod)) {
			continue
		}
		if e.Err != nil && namedForBody || e.File != nil && repeats(body, &e.File.Body) {
			found = append(found, e)
		}
	}
	return found
}

func expiredBefore(body *ledger.Body, t time.Time) bool {
	return body.ValidUntil != 0 && body.ValidUntil < ledger.UnixTime(t.Unix())
}

func repeats(body, saved *ledger.Body) bool {
	sameMemo := body.Memo == saved.Memo || body.Memo == randomTag.ReplaceAllString(saved.Memo, "")
	return sameMemo && operationHash(body) == operationHash(saved)
}

// readAbandoned returns nil if the file's command is still running, or has just deleted the file.
func readAbandoned(path string) (*File, error) {
	data, err := textfile.Read(path, MaxBytes)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	f, err := Parse(textfile.Plain(data))
	if err != nil {
		return nil, err
	}
	// After any other error, the file may be abandoned: a file system without locks cannot show otherwise.
	if inUse, err := f.InUse(path); inUse || errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	return f, nil
}

// Mark records that a command has reported the outcome of the file at path. Only the first mark counts. Mark ignores an
// unknown outcome, and a path outside the directory. If the mark cannot be written, the file is kept longer.
func (o Outbox) Mark(path, outcome string) {
	dir, err1 := os.Stat(string(o))
	parent, err2 := os.Stat(filepath.Dir(path))
	if outcome != wire.OutcomeUnknown && err1 == nil && err2 == nil && os.SameFile(dir, parent) {
		_ = atomicfile.WriteNew(path+"."+outcome, 0o600, atomicfile.Bytes(nil))
	}
}

// expired replaces the outcome of a mark that is older than Retention.
const expired = "expired"

// expire deletes old marks with their files, and returns the outcome of each marked file by its name.
func (o Outbox) expire(files []fs.DirEntry, now time.Time) map[string]string {
	marks := map[string]string{}
	for _, mark := range files {
		stem, outcome, _ := strings.Cut(mark.Name(), ".json.")
		if outcome != wire.OutcomePaid && outcome != wire.OutcomeFailed {
			continue
		}
		name := stem + ".json"
		if info, err := mark.Info(); err == nil && now.Sub(info.ModTime()) > Retention {
			outcome = expired
			// The mark goes last, because a file without its mark would start a new period.
			if err := os.Remove(filepath.Join(string(o), name)); err == nil || errors.Is(err, fs.ErrNotExist) {
				_ = os.Remove(filepath.Join(string(o), mark.Name()))
			}
		}
		marks[name] = outcome
	}
	return marks
}
