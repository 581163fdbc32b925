package pebbledb

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path/filepath"
	"regexp"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/cockroachdb/pebble/v2"
)

// closeWithin is how long Close waits for a failed database. Pebble cannot close while a
// write is stalled.
const closeWithin = time.Second

// replaceWithin is the same limit for CloseToReplace.
const replaceWithin = 2 * time.Minute

// FailedError reports that a database no longer accepts writes, because a flush or compaction
// failed or a read found corruption.
type FailedError struct {
	Dir     string // the database's directory
	File    string // the path of the affected table or manifest; empty if it is unknown
	Corrupt bool   // the stored data is damaged; otherwise the cause is external, such as a full disk
	Err     error  // pebble's error
}

// Error implements error.
func (e *FailedError) Error() string {
	switch {
	case e.Corrupt && e.File != "":
		return fmt.Sprintf("database file %s is corrupt: %v", e.File, e.Err)
	case e.Corrupt:
		return fmt.Sprintf("database %s is corrupt: %v", e.Dir, e.Err)
	}
	return fmt.Sprintf("database %s failed: %v", e.Dir, e.Err)
}

// Unwrap returns pebble's error.
func (e *FailedError) Unwrap() error { return e.Err }

// IsCorrupt reports whether an error is a *FailedError for damaged data.
func IsCorrupt(err error) bool {
	failed, ok := errors.AsType[*FailedError](err)
	return ok && failed.Corrupt
}

// tableNumber matches the number by which pebble's errors refer to a table.
var tableNumber = regexp.MustCompile(`\b(?:table|file) (\d{6,})\b`)

// failure records the first error after which a database must not be written.
//
// Pebble retries a failed flush or compaction indefinitely and, once enough tables have piled up, blocks
// every write without returning an error. Each write therefore waits until either pebble finishes it or a
// failure is recorded.
type failure struct {
	dir      string
	happened chan struct{} // closed after err is set and notify has returned
	reported atomic.Bool   // a caller has received err

	mu     sync.Mutex
	err    error       // guarded by mu
	notify func(error) // guarded by mu; may be nil
}

// watchForFailure makes o report background errors of the database in dir.
func watchForFailure(dir string, o *pebble.Options) *failure {
	f := &failure{dir: dir, happened: make(chan struct{})}
	o.EventListener = &pebble.EventListener{
		BackgroundError: func(err error) {
			if !errors.Is(err, pebble.ErrCancelledCompaction) {
				f.set(err)
			}
		},
		// The default ends the process. The read or the compaction also returns the error.
		DataCorruption: func(pebble.DataCorruptionInfo) {},
	}
	return f
}

// isCorruption also recognises a table that was truncated while it was open.
func isCorruption(err error) bool { return pebble.IsCorruptionError(err) || errors.Is(err, io.EOF) }

// isDiskFault reports whether the disk failed to return data that it should have.
func isDiskFault(err error) bool { return errors.Is(err, syscall.EIO) }

func isSystemError(err error) bool {
	_, ok := errors.AsType[syscall.Errno](err)
	return ok
}

// isEnvironmental reports whether an error comes from the operating system and says nothing about the stored data.
func isEnvironmental(err error) bool { return isSystemError(err) && !errors.Is(err, fs.ErrNotExist) }

// describe wraps a pebble error with the names of the affected database and file.
func describe(dir string, err error) *FailedError {
	e := &FailedError{Dir: dir, Corrupt: isCorruption(err), Err: err}
	if info := pebble.ExtractDataCorruptionInfo(err); info != nil {
		e.File, e.Err = info.Path, info.Details
	} else if match := tableNumber.FindStringSubmatch(err.Error()); match != nil {
		e.File = filepath.Join(dir, match[1]+".sst")
	}
	return e
}

func (f *failure) set(err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.err != nil {
		return
	}
	f.err = describe(f.dir, err)
	if f.notify != nil {
		f.reported.Store(true)
		f.notify(f.err)
	}
	close(f.happened)
}

func (f *failure) failed() bool {
	select {
	case <-f.happened:
		return true
	default:
		return false
	}
}

// report returns the error of a database that has failed.
func (f *failure) report() error {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.reported.Store(true)
	return f.err
}

// checkRead returns the error of a read, and marks the database as failed after corruption or an I/O error.
func (f *failure) checkRead(err error) error {
	if err == nil || !isCorruption(err) && !isDiskFault(err) {
		return err
	}
	f.set(err)
	f.reported.Store(true)
	return describe(f.dir, err)
}

// OnFailure registers a callback to be called once, with a *FailedError, when the database fails. The call
// happens before any write returns that error. If the database has already failed, the callback runs
// immediately. The callback must not block or use the database.
func (d *DB) OnFailure(notify func(error)) {
	f := d.failure
	f.mu.Lock()
	defer f.mu.Unlock()
	f.notify = notify
	if f.err != nil {
		f.reported.Store(true)
		notify(f.err)
	}
}

// write runs an operation that pebble can stall. If the database fails first, write returns the
// failure and leaves the operation running, so its outcome is unknown.
func (d *DB) write(operation func() error) error {
	if d.failure.failed() {
		return d.failure.report()
	}
	done := make(chan error, 1)
	d.writes.Add(1)
	go func() {
		defer d.writes.Done()
		defer func() {
			if r := recover(); r != nil { // the log cannot be created or written
				d.failure.set(fmt.Errorf("%v", r))
			}
		}()
		done <- operation()
	}()
	select {
	case err := <-done:
		return err
	case <-d.failure.happened:
		return d.failure.report()
	}
}

// Close writes buffered data to disk and closes the database. If the database has failed and no caller has
// received that error yet, Close returns the error. A failed database with a stalled write stays open until the
// process exits.
func (d *DB) Close() error { return d.close(closeWithin) }

// CloseToReplace is like Close, but gives a failed database time to finish its compactions and release its lock. Use it if this
// process will open the same path again.
func (d *DB) CloseToReplace() error { return d.close(replaceWithin) }

func (d *DB) close(limit time.Duration) error {
	closed := make(chan error, 1)
	go func() { closed <- d.syncAndClose() }()
	var err error
	select {
	case err = <-closed:
	case <-d.failure.happened:
		select {
		case err = <-closed:
		case <-time.After(limit):
		}
	}
	if d.failure.failed() && !d.failure.reported.Load() {
		err = errors.Join(d.failure.report(), err)
	}
	if errors.Is(err, errSourceFailed) {
		return nil // the source reports the cause
	}
	return err
}

// syncAndClose syncs deferred writes first, because a database that follows this one may write its log later.
func (d *DB) syncAndClose() error {
	var synced error
	if !d.failure.failed() {
		synced = d.ResumeSyncs()
	}
	d.writes.Wait()
	closed := engine(d).Close()
	if d.failure.failed() {
		closed = nil // it would repeat the failure
	}
	return errors.Join(synced, closed, d.lock.Close())
}

// Recover must be deferred. Pebble, and CometBFT's stores on top of it, panic on some kinds of corruption. Recover
// converts a panic to an error that starts with the formatted text.
func Recover(err *error, format string, values ...any) {
	r := recover()
	if cause, ok := r.(error); ok {
		*err = fmt.Errorf("%s: %w", fmt.Sprintf(format, values...), cause)
	} else if r != nil {
		*err = fmt.Errorf("%s: %v", fmt.Sprintf(format, values...), r)
	}
}
