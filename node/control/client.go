package control

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"syscall"
	"time"

	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/ledger/store"
)

const (
	// PollInterval is how often a waiting client retries the connection or repeats its last progress message.
	PollInterval = 250 * time.Millisecond
	// firstStartTimeout limits the wait for a socket if the data directory has never had a socket.
	firstStartTimeout = 3 * time.Second
)

var (
	// ErrNotListening means that no process listens on the socket.
	ErrNotListening = errors.New("no node is listening on the control socket")
	// ErrStopped means that the node stopped before it finished the request.
	ErrStopped = errors.New("the node stopped before it finished the request: run the command again")
	// ErrTimeout means that the node was silent for longer than the client's limit.
	ErrTimeout = errors.New("the node has made no progress")
)

// Client sends requests to the node that uses a data directory.
type Client struct {
	DataDir string
	// Timeout limits the wait for each reply. AcceptTimeout, if set, replaces Timeout for the first reply.
	Timeout, AcceptTimeout time.Duration
	Reporter
}

// CallOr is like Call, but calls the `offline` function instead if no node is listening. If that function returns
// store.ErrLocked, as happens while a node is starting, CallOr starts over.
func (c Client) CallOr(ctx context.Context, request Request, offline func() error) (result string, err error) {
	limit := min(c.Timeout, firstStartTimeout)
	for waited := time.Duration(0); ; waited += PollInterval {
		if result, err := c.Call(ctx, request); !errors.Is(err, ErrNotListening) {
			return result, err
		}
		if err := offline(); !errors.Is(err, store.ErrLocked) {
			return "", err
		}
		if checkType(Dir(c.DataDir), fs.ModeDir) == nil {
			limit = c.Timeout
		}
		if waited >= limit {
			return "", fmt.Errorf("the process that is using %s has not opened a control socket within %s: "+
				"if it is a starting node or another tally command, check its log and try again later", c.DataDir, limit)
		}
		c.Progress(fmt.Sprintf("Waiting up to %s for the node to start, or for another command to finish.", limit))
		if !awake.Sleep(ctx, PollInterval) {
			return "", ctx.Err()
		}
	}
}

// Call sends a request and waits for its result. If Call returns before the result arrives, the node cancels
// the request.
func (c Client) Call(ctx context.Context, request Request) (result string, err error) {
	conn, err := dial(c.DataDir)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	replies := make(chan reply)
	go exchange(ctx, conn, request, replies)

	ticker := time.NewTicker(PollInterval) // counting ticks excludes the time that this process is suspended
	defer ticker.Stop()
	status, limit := "Waiting for the node to accept the request.", cmp.Or(c.AcceptTimeout, c.Timeout)
	for silence := time.Duration(0); silence <= limit; c.Progress(status) {
		select {
		case <-ctx.Done():
			return "", ctx.Err()
		case <-ticker.C:
			silence += PollInterval
		case r, open := <-replies:
			for _, notice := range r.Notices {
				c.Notify(notice)
			}
			switch {
			case !open:
				return "", cmp.Or(ctx.Err(), ErrStopped)
			case r.Error != "":
				return "", errors.New(r.Error)
			case r.Done:
				return r.Result, nil
			}
			status = cmp.Or(r.Status, status)
			silence = 0
			limit = c.Timeout
		}
	}
	return "", fmt.Errorf("%w for %s (last status: %q): check its log and run `tally doctor`", ErrTimeout, limit, status)
}

// exchange sends the request, forwards the replies, and closes the channel when the connection ends.
func exchange(ctx context.Context, conn net.Conn, request Request, replies chan<- reply) {
	defer close(replies)
	if json.NewEncoder(conn).Encode(request) != nil {
		return
	}
	for decoder := json.NewDecoder(conn); ; {
		var r reply
		if decoder.Decode(&r) != nil {
			return
		}
		select {
		case replies <- r:
		case <-ctx.Done():
			return
		}
	}
}

// dial connects to the socket. It refuses symbolic links, because the node's user could use one to make a
// client that runs as root connect to another service.
func dial(dataDir string) (conn net.Conn, err error) {
	err = checkType(Dir(dataDir), fs.ModeDir)
	if err == nil {
		err = checkType(SocketFile(dataDir), fs.ModeSocket)
	}
	if err == nil {
		err = withAddress(dataDir, func(address string) error {
			conn, err = net.Dial("unix", address)
			return err
		})
	}
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, syscall.ECONNREFUSED) {
		return nil, ErrNotListening
	}
	if errors.Is(err, fs.ErrPermission) {
		return nil, fmt.Errorf("%w: run the command as the node's user or as root", err)
	}
	return conn, err
}
