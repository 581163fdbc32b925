package control

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"sync"
	"time"

	"github.com/tallystick/tallystick/internal/awake"
)

const (
	maxRequestBytes = 64 << 10
	// replyInterval is how often a handler's reports are sent to the client.
	replyInterval = 100 * time.Millisecond
)

// Handler executes a request, possibly concurrently with others. ctx ends when the client disconnects
// or the node stops. Reporting never blocks, and each report restarts the client's timeout.
type Handler func(ctx context.Context, request Request, report Reporter) (result string, err error)

// Server serves the control socket of a node.
type Server struct {
	DataDir  string
	Handlers map[string]Handler // by command
	// Spawn runs tasks in the background, with a context that ends when the node stops.
	Spawn func(...func(context.Context))
	Log   *slog.Logger
}

// Start opens the socket, and logs a warning if that fails. The caller must hold the data directory's lock until
// all spawned tasks have ended, because Start replaces any existing socket.
func (s Server) Start() {
	listener, err := listen(s.DataDir)
	if err != nil {
		s.Log.Warn("cannot open the control socket; `tally backup` and `tally archive create` need the node to be stopped, "+
			"and `tally snapshot create` is unavailable", "dir", Dir(s.DataDir), "err", err)
		return
	}
	s.Spawn(func(ctx context.Context) {
		defer os.Remove(SocketFile(s.DataDir))
		defer closeWhenDone(ctx, listener)()
		for ctx.Err() == nil {
			if conn, err := listener.Accept(); err == nil {
				s.Spawn(func(ctx context.Context) { s.serve(ctx, conn) })
			} else if awake.Sleep(ctx, time.Second) {
				s.Log.Warn("cannot accept a connection on the control socket", "err", err)
			}
		}
	})
}

// closeWhenDone closes a socket when ctx ends, and returns a function that waits until the socket is closed. A task
// must wait for that, because an open socket keeps the data directory's file system busy.
func closeWhenDone(ctx context.Context, socket io.Closer) (wait func()) {
	closed := make(chan struct{})
	context.AfterFunc(ctx, func() {
		socket.Close()
		close(closed)
	})
	return func() { <-closed }
}

// listen creates the socket in a private directory, which protects the socket until the socket's mode is set.
// The directory is always recreated, because an existing one might have a different owner or mode.
func listen(dataDir string) (listener *net.UnixListener, err error) {
	dir, path := Dir(dataDir), SocketFile(dataDir)
	if err = checkType(dir, fs.ModeDir); err == nil {
		_ = os.Remove(path) // left by a killed node
		err = os.Remove(dir)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	if err := os.Mkdir(dir, 0o700); err != nil {
		return nil, err
	}
	if info, err := os.Lstat(dir); err != nil || info.Mode().Perm()&0o077 != 0 {
		return nil, errors.Join(errors.New("the file system does not support private directories"), err)
	}
	if err := withAddress(dataDir, func(address string) error {
		listener, err = net.ListenUnix("unix", &net.UnixAddr{Name: address})
		return err
	}); err != nil {
		return nil, err
	}
	listener.SetUnlinkOnClose(false) // the address may have been temporary
	if err := os.Chmod(path, 0o600); err != nil {
		return nil, errors.Join(err, listener.Close())
	}
	return listener, nil
}

// serve reads a connection's request and runs its handler.
func (s Server) serve(ctx context.Context, conn net.Conn) {
	ctx, cancel := context.WithCancel(ctx)
	defer closeWhenDone(ctx, conn)()
	defer cancel()
	var request Request
	if json.NewDecoder(io.LimitReader(conn, maxRequestBytes)).Decode(&request) != nil {
		return
	}
	go func() {
		_, _ = io.Copy(io.Discard, conn) // returns when either side disconnects
		cancel()
	}()
	var out outbox
	var sending sync.WaitGroup
	sending.Go(func() { out.send(ctx, conn) })
	result, err := "", fmt.Errorf("the node's release does not support the command %q: use the node's own tally binary", request.Command)
	if handle := s.Handlers[request.Command]; handle != nil {
		result, err = handle(ctx, request, Reporter{
			Progress: func(status string) { out.update(func(r *reply) { r.Status = status }) },
			Notify:   func(notice string) { out.update(func(r *reply) { r.Notices = append(r.Notices, notice) }) },
		})
	}
	out.update(func(r *reply) {
		if r.Done, r.Result = true, result; err != nil {
			r.Error = err.Error()
		}
	})
	if err != nil && ctx.Err() == nil {
		s.Log.Warn("a control request failed", "command", request.Command, "err", err)
	}
	sending.Wait()
}

// outbox merges a handler's reports until they are sent, so that a suspended client cannot block the handler.
type outbox struct {
	mu      sync.Mutex
	pending *reply // mu; nil if there is nothing to send
}

func (o *outbox) update(change func(*reply)) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.pending == nil {
		o.pending = new(reply)
	}
	change(o.pending)
}

// send writes replies until it has sent the final reply or ctx ends.
func (o *outbox) send(ctx context.Context, to io.Writer) {
	for awake.Sleep(ctx, replyInterval) {
		o.mu.Lock()
		r := o.pending
		o.pending = nil
		o.mu.Unlock()
		if ctx.Err() != nil {
			return // the reply may report the cancellation, and the client must see that the node stopped
		}
		if r != nil && (json.NewEncoder(to).Encode(r) != nil || r.Done) {
			return
		}
	}
}

// Announce creates the socket's directory, which tells clients to wait because a node is starting. It ignores
// errors, which Start reports later.
func Announce(dataDir string) { _ = os.Mkdir(Dir(dataDir), 0o700) }
