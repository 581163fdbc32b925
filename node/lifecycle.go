package node

import (
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"

	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/node/storage/datadir"
)

// lifecycle tracks a node's background tasks, its first failure and its shutdown.
type lifecycle struct {
	home nodehome.Dir
	log  *slog.Logger

	tasks       sync.WaitGroup
	tasksCtx    context.Context
	cancelTasks context.CancelFunc

	quiet    atomic.Bool // set when errors are expected, because the node or its network is stopping
	failing  sync.Once
	failed   chan struct{} // closed once failure is set
	failure  error
	stop     sync.Once
	stopping chan struct{} // closed when the shutdown begins
	stopped  chan struct{} // closed once stopErr is set
	stopErr  error
}

func newLifecycle(home nodehome.Dir, log *slog.Logger) *lifecycle {
	l := &lifecycle{home: home, log: log, failed: make(chan struct{}), stopping: make(chan struct{}), stopped: make(chan struct{})}
	l.tasksCtx, l.cancelTasks = context.WithCancel(context.Background())
	return l
}

// spawn runs tasks in the background until endTasks is called.
func (l *lifecycle) spawn(tasks ...func(context.Context)) {
	for _, task := range tasks {
		l.tasks.Go(func() {
			defer chaindb.OnDatabaseFailure(l.fail)
			task(l.tasksCtx)
		})
	}
}

// spawnFallible is like spawn, but stops the node if the task returns an error.
func (l *lifecycle) spawnFallible(task func(context.Context) error) {
	l.spawn(func(ctx context.Context) {
		if err := task(ctx); err != nil {
			l.fail(err)
		}
	})
}

// endTasks cancels the background tasks and waits for them.
func (l *lifecycle) endTasks() {
	l.cancelTasks()
	l.tasks.Wait()
}

// fail records the first reason why the node must stop.
func (l *lifecycle) fail(err error) {
	if l.quiet.Load() {
		return
	}
	l.failing.Do(func() {
		l.failure = datadir.Advise(err, l.home)
		l.log.Error("the node must stop", "err", l.failure)
		close(l.failed)
	})
}

// failureOr returns the node's failure if it has one, and otherwise err. The failure is preferred because
// it is the cause of later errors and includes advice for the operator.
func (l *lifecycle) failureOr(err error) error {
	select {
	case <-l.failed:
		return l.failure
	default:
		return err
	}
}

// stopOnce starts the `shutdown` function on the first call. Every call waits until that function has finished
// or ctx ends.
func (l *lifecycle) stopOnce(ctx context.Context, shutdown func() error) error {
	l.stop.Do(func() {
		l.quiet.Store(true)
		close(l.stopping)
		go func() {
			l.stopErr = shutdown()
			close(l.stopped)
		}()
	})
	select {
	case <-l.stopped:
		return l.stopErr
	case <-ctx.Done():
		return fmt.Errorf("stop the node: %w", ctx.Err())
	}
}

// Wait blocks until the node fails or stops, and returns the failure, or nil after a stop. A node that has
// failed must still be stopped.
func (l *lifecycle) Wait() error {
	select {
	case <-l.failed:
		return l.failure
	case <-l.stopped:
		return nil
	}
}

// Failed returns a channel that is closed when the node has failed.
func (l *lifecycle) Failed() <-chan struct{} { return l.failed }

// ExpectEnd announces that the whole network is about to stop, so that lost peers are not logged.
func (l *lifecycle) ExpectEnd() { l.quiet.Store(true) }
