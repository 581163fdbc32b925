package archive

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"time"

	"github.com/gofrs/flock"

	"github.com/tallystick/tallystick/config/atomicfile"
	"github.com/tallystick/tallystick/config/jsonfile"
)

// Order asks a running node to write an archive, because its databases cannot be opened twice.
// Nodes and commands of 0.2.0 know only Dir, Done and Error.
type Order struct {
	Dir        string `json:"dir"`
	ExtendOnly bool   `json:"extendOnly,omitempty"` // the archive must exist

	Done   bool   `json:"done"`
	Error  string `json:"error,omitempty"`
	Events string `json:"events,omitempty"` // lines from Writer.Notify
}

// OrderFile is the path through which a command and a node exchange an Order. The command writes
// the file, and removes it to cancel. The node writes its answer into the same file, and shows that
// it is working by rewriting PATH.progress. Commands exclude each other with PATH.lock.
type OrderFile string

func (f OrderFile) progressFile() string { return string(f) + ".progress" }

func (f OrderFile) read() (o Order, err error) {
	text, err := os.ReadFile(string(f))
	if err == nil {
		err = jsonfile.Unmarshal(text, &o)
	}
	return o, err
}

func (f OrderFile) write(o Order) error {
	text, err := json.Marshal(o)
	if err != nil {
		return err
	}
	return atomicfile.WritePublic(string(f), text)
}

// Submit places an order and waits for the answer. It cancels the order if ctx ends, running
// fails, or the node shows no progress for the duration of timeout.
func (f OrderFile) Submit(ctx context.Context, o Order, timeout time.Duration, running func() error) (answer Order, err error) {
	lock := flock.New(string(f)+".lock", flock.SetPermissions(0o644))
	if locked, err := lock.TryLock(); err != nil {
		return answer, fmt.Errorf("lock %s: %w", lock.Path(), err)
	} else if !locked {
		return answer, errors.New("another `tally archive create` is running for this node: wait until it ends")
	}
	defer func() { err = errors.Join(err, removeIfExists(string(f)), lock.Close()) }()
	if err := f.write(o); err != nil {
		return answer, err
	}
	seen, changed := "", time.Now()
	for polls := 0; pause(ctx, 100*time.Millisecond); polls++ {
		if answer, err = f.read(); err == nil && answer.Dir != o.Dir { // a late answer to a cancelled order
			err = f.write(o)
		} else if err == nil && answer.Done {
			return answer, nil
		}
		if err != nil {
			return answer, fmt.Errorf("read the node's answer: %w", err)
		}
		if polls%10 > 0 {
			continue
		}
		if now := f.activity(o.Dir); now != seen {
			seen, changed = now, time.Now()
		} else if err := running(); err != nil {
			return answer, err
		} else if time.Since(changed) >= timeout {
			return answer, fmt.Errorf("the node has made no progress on the archive for %s: it may be starting, or run release 0.1.0, "+
				"which cannot write archives; check its log, raise --timeout, or stop the node and run the command again", timeout)
		}
	}
	return answer, ctx.Err()
}

// activity returns a text that changes while a node works on the archive in dir. A node of 0.2.0
// has no progress file, but its temporary files grow.
func (f OrderFile) activity(dir string) string {
	text, _ := os.ReadFile(f.progressFile())
	entries, _ := os.ReadDir(dir)
	for _, entry := range entries {
		if _, complete := parseFileName(entry.Name()); complete {
			continue
		}
		if info, err := entry.Info(); err == nil {
			text = fmt.Append(text, info.Name(), info.Size())
		}
	}
	return string(text)
}

// Serve carries out orders until ctx ends. work calls alive whenever it has made progress, and may
// set the order's Events.
func (f OrderFile) Serve(ctx context.Context, log *slog.Logger, work func(ctx context.Context, o *Order, alive func()) error) {
	for pause(ctx, time.Second) {
		o, err := f.read()
		if err != nil || o.Done {
			continue
		}
		log.Info("writing an archive", "dir", o.Dir)
		wanted, cancel := context.WithCancel(ctx)
		go f.cancelIfChanged(wanted, o, cancel)
		err = work(wanted, &o, f.heartbeat())
		cancelled := wanted.Err() != nil
		cancel()
		_ = os.Remove(f.progressFile()) // a leftover is harmless
		if cancelled {
			continue // after a restart, an order that is still wanted is resumed
		}
		if o.Done = true; err != nil {
			log.Warn("the archive is incomplete", "dir", o.Dir, "err", err)
			o.Error = err.Error()
		}
		if err := f.write(o); err != nil {
			log.Warn("cannot answer `tally archive create`", "err", err)
		}
	}
}

func (f OrderFile) cancelIfChanged(ctx context.Context, o Order, cancel func()) {
	defer cancel()
	for now := o; now == o && pause(ctx, time.Second); {
		now, _ = f.read()
	}
}

// heartbeat returns a function that rewrites the progress file, at most once a second.
func (f OrderFile) heartbeat() func() {
	var last time.Time
	return func() {
		if time.Since(last) >= time.Second {
			last = time.Now()
			_ = atomicfile.WriteFile(f.progressFile(), 0o644, fmt.Appendln(nil, last.UnixNano())) // at worst, the command times out
		}
	}
}

func removeIfExists(path string) error {
	if err := os.Remove(path); !errors.Is(err, fs.ErrNotExist) {
		return err
	}
	return nil
}

// pause waits for d, and returns false if ctx ended first.
func pause(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
	case <-time.After(d):
	}
	return ctx.Err() == nil
}
