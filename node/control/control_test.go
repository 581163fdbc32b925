//go:build unix

package control

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/tallystick/tallystick/ledger/store"
)

func must(t *testing.T, errs ...error) {
	t.Helper()
	if err := errors.Join(errs...); err != nil {
		t.Fatal(err)
	}
}

func wantError(t *testing.T, err error, want string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got error %v, want %q", err, want)
	}
}

// newDataDir returns a data directory whose path is too long for a socket address.
func newDataDir(t *testing.T) string {
	data := filepath.Join(t.TempDir(), strings.Repeat("x", 120))
	must(t, os.MkdirAll(data, 0o777))
	return data
}

// start runs a control server on which handle serves the command "test". stop shuts the server down and returns its log.
func start(t *testing.T, data string, handle Handler) (stop func() string) {
	ctx, cancel := context.WithCancel(t.Context())
	var tasks sync.WaitGroup
	var log strings.Builder
	Server{
		DataDir:  data,
		Handlers: map[string]Handler{"test": handle},
		Log:      slog.New(slog.NewTextHandler(&log, nil)),
		Spawn: func(all ...func(context.Context)) {
			for _, task := range all {
				tasks.Go(func() { task(ctx) })
			}
		},
	}.Start()
	stop = func() string {
		cancel()
		tasks.Wait()
		return log.String()
	}
	t.Cleanup(func() { stop() })
	return stop
}

func newClient(data string) Client {
	return Client{DataDir: data, Timeout: time.Hour, Reporter: Reporter{Progress: func(string) {}, Notify: func(string) {}}}
}

var request = Request{Command: "test", Dir: "argument"}

func echo(_ context.Context, r Request, _ Reporter) (string, error) { return r.Dir, nil }

func wantEcho(t *testing.T, data string) {
	t.Helper()
	if result, err := newClient(data).Call(t.Context(), request); result != request.Dir || err != nil {
		t.Errorf("got %q, %v", result, err)
	}
}

func locked() error { return store.ErrLocked }

func TestClientReceivesProgressNoticesAndErrorsFromTheHandler(t *testing.T) {
	t.Parallel()
	data, seen := newDataDir(t), make(chan struct{})
	start(t, data, func(_ context.Context, _ Request, report Reporter) (string, error) {
		report.Notify("first")
		report.Progress("working")
		<-seen
		report.Notify("second")
		report.Notify("third")
		return "", errors.New("disk full")
	})
	var notices []string
	c, release := newClient(data), sync.OnceFunc(func() { close(seen) })
	c.Notify = func(notice string) { notices = append(notices, notice) }
	c.Progress = func(status string) {
		if status == "working" {
			release()
		}
	}
	_, err := c.Call(t.Context(), request)
	if wantError(t, err, "disk full"); !slices.Equal(notices, []string{"first", "second", "third"}) {
		t.Errorf("got the notices %q", notices)
	}
	_, err = c.Call(t.Context(), Request{Command: "future"})
	wantError(t, err, `does not support the command "future"`)
}

func TestRequestsRunConcurrently(t *testing.T) {
	t.Parallel()
	data := newDataDir(t)
	var arrived, clients sync.WaitGroup
	arrived.Add(2)
	start(t, data, func(_ context.Context, r Request, _ Reporter) (string, error) {
		arrived.Done()
		arrived.Wait()
		return r.Dir, nil
	})
	for range 2 {
		clients.Go(func() { wantEcho(t, data) })
	}
	clients.Wait()
}

func TestRequestEndsIfTheClientCancelsItOrTheNodeStops(t *testing.T) {
	t.Parallel()
	data := newDataDir(t)
	started := make(chan struct{})
	ended := make(chan struct{}, 3)
	stop := start(t, data, func(ctx context.Context, _ Request, report Reporter) (string, error) {
		report.Progress("stuck")
		started <- struct{}{}
		<-ctx.Done()
		ended <- struct{}{}
		return "", ctx.Err()
	})
	call := func(ctx context.Context, c Client, meanwhile func(), want error) {
		t.Helper()
		go func() { <-started; meanwhile() }()
		if _, err := c.Call(ctx, request); !errors.Is(err, want) {
			t.Errorf("got %v, want %v", err, want)
		}
		<-ended
	}
	ctx, cancel := context.WithCancel(t.Context())
	call(ctx, newClient(data), cancel, context.Canceled)
	impatient := newClient(data)
	impatient.AcceptTimeout, impatient.Timeout = time.Hour, time.Nanosecond
	call(t.Context(), impatient, func() {}, ErrTimeout)
	call(t.Context(), newClient(data), func() { stop() }, ErrStopped)

	stop()
	if entries, err := os.ReadDir(Dir(data)); len(entries) > 0 || err != nil {
		t.Errorf("the stopped node left %v, %v", entries, err)
	}
}

// endsAfterCheck is a context that is cancelled just after the first call to Err.
type endsAfterCheck struct {
	context.Context
	end func()
}

func (c endsAfterCheck) Err() error {
	defer c.end()
	return c.Context.Err()
}

func TestNodeSendsNoContextCanceledErrorToClientsWhileShuttingDown(t *testing.T) {
	t.Parallel()
	ctx, cancel := context.WithCancel(t.Context())
	var sent strings.Builder
	out := outbox{pending: &reply{Done: true, Error: context.Canceled.Error()}}
	if out.send(endsAfterCheck{ctx, cancel}, &sent); sent.Len() > 0 {
		t.Errorf("sent %s", &sent)
	}
}

func TestCallToASuspendedNodeTimesOutAndARestartReplacesItsSocket(t *testing.T) {
	t.Parallel()
	data := newDataDir(t)
	listener, err := listen(data) // never accepts, like a node after SIGSTOP
	must(t, err)
	c := newClient(data)
	c.AcceptTimeout = time.Nanosecond
	_, err = c.Call(t.Context(), request)
	wantError(t, err, "Waiting for the node to accept")

	must(t, listener.Close(), checkType(SocketFile(data), fs.ModeSocket)) // leaves a stale socket file, as a killed node does
	if _, err := c.Call(t.Context(), request); !errors.Is(err, ErrNotListening) {
		t.Errorf("with a stale socket: %v", err)
	}
	start(t, data, echo)
	wantEcho(t, data)
}

func TestBadClientsDoNotBlockTheNode(t *testing.T) {
	t.Parallel()
	data := newDataDir(t)
	stop := start(t, data, echo)
	for _, text := range []string{"", "GET / HTTP/1.1\r\n", `{"command":"te`} {
		conn, err := dial(data)
		must(t, err)
		defer conn.Close()
		_, err = conn.Write([]byte(text))
		must(t, err)
	}
	wantEcho(t, data)
	stop()
}

func TestClientWaitsWhileAnotherProcessHasLockedTheDataDirectory(t *testing.T) {
	t.Parallel()
	data := newDataDir(t)
	c, attempts := newClient(data), 0
	_, err := c.CallOr(t.Context(), request, locked) // must time out after 3 s, although the client's Timeout is an hour
	wantError(t, err, "within 3s: if it is a starting node")

	must(t, os.Mkdir(Dir(data), 0o700))
	c.Progress = func(status string) {
		if strings.Contains(status, "to start") && !strings.Contains(status, "1h") {
			t.Errorf("in a directory that has had a socket: %s", status)
		}
	}
	_, err = c.CallOr(t.Context(), request, func() error {
		if attempts++; attempts == 1 {
			return locked()
		}
		return errors.New("ran offline")
	})
	wantError(t, err, "ran offline")

	result, err := c.CallOr(t.Context(), request, func() error { start(t, data, echo); return locked() })
	if result != request.Dir || err != nil {
		t.Errorf("from a starting node: %q, %v", result, err)
	}
}

func TestOnlyTheOwnerCanConnect(t *testing.T) {
	const dataVariable = "CONTROL_TEST_DATA"
	if data := os.Getenv(dataVariable); data != "" { // the child process
		must(t, syscall.Setgroups(nil), syscall.Setgid(65534), syscall.Setuid(65534), checkType(Dir(data), fs.ModeDir))
		if _, err := net.Dial("unix", SocketFile(data)); !errors.Is(err, fs.ErrPermission) {
			t.Errorf("connecting as another user: %v", err)
		}
		return
	}
	defer syscall.Umask(syscall.Umask(0))
	dir, err := os.MkdirTemp("/tmp", "tally-") // short, and visible to other users
	must(t, err)
	t.Cleanup(func() { os.RemoveAll(dir) })
	data := dir
	must(t, os.Chmod(dir, 0o777), os.MkdirAll(Dir(data), 0o777))
	start(t, data, echo)
	wantEcho(t, data)
	for path, want := range map[string]fs.FileMode{Dir(data): 0o700, SocketFile(data): 0o600} {
		if info, err := os.Lstat(path); err != nil || info.Mode().Perm() != want {
			t.Errorf("%s does not have mode %o: %v, %v", path, want, info, err)
		}
	}
	if os.Getuid() == 0 {
		must(t, os.Chmod(SocketFile(data), 0o777)) // simulates the socket's mode between bind and chmod
		child := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
		child.Env = append(os.Environ(), dataVariable+"="+dir)
		if out, err := child.CombinedOutput(); err != nil {
			t.Errorf("%v: %s", err, out)
		}
	}
}

func TestControlClientAndServerDoNotFollowSymlinks(t *testing.T) {
	t.Parallel()
	other, data := newDataDir(t), newDataDir(t)
	start(t, other, echo)
	must(t, os.Symlink(Dir(other), Dir(data)))
	if log := start(t, data, echo)(); !strings.Contains(log, "cannot open the control socket") {
		t.Errorf("the log is %q", log)
	}
	_, err := newClient(data).Call(t.Context(), request)
	wantError(t, err, "symbolic link")

	must(t, os.Remove(Dir(data)), os.Mkdir(Dir(data), 0o700), os.Symlink(SocketFile(other), SocketFile(data)))
	_, err = newClient(data).Call(t.Context(), request)
	wantError(t, err, "symbolic link")
	start(t, data, echo)()
	wantEcho(t, other)
}

// On systems without /proc, a socket whose path is too long is reached through a temporary symbolic link.
func TestSocketWithALongPathIsReachedThroughATemporarySymlink(t *testing.T) {
	t.Parallel()
	data := newDataDir(t)
	start(t, data, echo)
	var used string
	must(t, throughLink(Dir(data), func(address string) error {
		used = address
		conn, err := net.Dial("unix", address)
		must(t, err)
		return conn.Close()
	}))
	if _, err := os.Lstat(filepath.Dir(used)); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("the link was not removed: %v", err)
	}
	wantEcho(t, data)
}

// A leaked socket would prevent unmounting the data directory, even after the socket's file is removed.
func TestStoppedServerLeavesNoOpenSocket(t *testing.T) { // not parallel, so that no other test has sockets
	sockets := func() (count int) {
		for fd := range 256 {
			var stat syscall.Stat_t
			if syscall.Fstat(fd, &stat) == nil && stat.Mode&syscall.S_IFMT == syscall.S_IFSOCK {
				count++
			}
		}
		return count
	}
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1)) // on one processor, a goroutine that outlives stop is easier to detect
	data, before := newDataDir(t), sockets()
	start(t, data, echo)()
	if left := sockets() - before; left > 0 {
		t.Errorf("an unused server left %d sockets open", left)
	}

	stop := start(t, data, echo)
	wantEcho(t, data)
	stop()
	if left := sockets() - before; left > 0 {
		t.Errorf("a server that handled a request left %d sockets open", left)
	}
}
