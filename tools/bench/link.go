package bench

import (
	"bytes"
	"cmp"
	"context"
	"net/http"
	"net/url"
	"strings"
	"sync"
	"time"

	"github.com/gorilla/websocket"

	"github.com/tallystick/tallystick/client"
	"github.com/tallystick/tallystick/internal/awake"
)

// job is one transaction in flight.
type job struct {
	index    uint64
	raw      []byte
	due      time.Time // when it should have been sent
	home     int       // the link that it goes to first
	failures int       // how many nodes have declined it or not responded
	timeouts int       // how many waits for its receipt timed out
	attempts int
	inDoubt  bool // a send may have been accepted even though no receipt came back
}

// Limits and timeouts of a link.
const (
	// windowSize is the maximum number of unanswered calls on one link. It is
	// well below a node's limit on concurrent waiting calls.
	windowSize = 2000
	// callWait is how long a node is asked to wait for a receipt.
	callWait = 10 * time.Second
	// A node is pinged every pingEvery, and is considered dead if it sends
	// nothing, not even a pong, for idleTimeout. A killed node is detected at once;
	// this timeout detects a hung node, and must exceed an overloaded node's
	// response time.
	pingEvery   = 5 * time.Second
	idleTimeout = 30 * time.Second
	// handshake is the timeout for opening a connection.
	handshake = 10 * time.Second
	// firstRedial is the pause before a lost node is dialled again; it doubles
	// up to lastRedial.
	firstRedial = 100 * time.Millisecond
	lastRedial  = 2 * time.Second
	maxAnswer   = 32 << 20
)

// link is the connection to one node: a queue, and one WebSocket with many
// concurrent calls. router.mu guards the mutable fields.
type link struct {
	*engine
	url     string
	header  http.Header // with the API key, if there is one
	up      bool
	queue   []*job
	waiting map[uint64]*job // sent and not answered
}

// router distributes jobs to links. A job is queued for one link, but while that link is down, any other link
// can take the job.
type router struct {
	mu    sync.Mutex // guards all links
	ready *sync.Cond // uses mu; signals every change that a link may be waiting for
	links []*link
}

// push queues a job for the link at an index.
func (r *router) push(j *job, at int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	l := r.links[at%len(r.links)]
	l.queue = append(l.queue, j)
	r.ready.Broadcast()
}

// next waits until a job is available and the link's window has space, and
// appends the jobs that can be sent now to `jobs`, which must be empty. It appends none once the link is
// disconnected.
func (r *router) next(l *link, jobs []*job) []*job {
	r.mu.Lock()
	defer r.mu.Unlock()
	for ; l.up; r.ready.Wait() {
		for _, from := range r.links {
			for len(l.waiting) < windowSize && len(from.queue) > 0 && (from == l || !from.up) {
				j := from.queue[0]
				from.queue[0] = nil
				from.queue = from.queue[1:]
				j.attempts++
				l.waiting[j.index] = j
				jobs = append(jobs, j)
			}
		}
		if len(jobs) > 0 {
			break
		}
	}
	return jobs
}

// take removes and returns the job that is waiting for the response with this
// id.
func (r *router) take(l *link, id uint64) *job {
	r.mu.Lock()
	defer r.mu.Unlock()
	j := l.waiting[id]
	if len(l.waiting) == windowSize {
		r.ready.Broadcast()
	}
	delete(l.waiting, id)
	return j
}

// connect records whether a link is connected.
func (r *router) connect(l *link, up bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	l.up = up
	r.ready.Broadcast()
}

// newLink creates a link for a node's URL. It does not connect.
func newLink(address string, e *engine) *link {
	address, key := client.SplitKey(address)
	u, _ := url.Parse(address) // the client has already dialled this address
	u.Scheme = strings.Replace(u.Scheme, "http", "ws", 1)
	return &link{engine: e, url: u.String(), header: client.Header(cmp.Or(key, e.cfg.Client.APIKey)), waiting: map[uint64]*job{}}
}

// run keeps the link connected until ctx ends.
func (l *link) run(ctx context.Context) {
	pause := firstRedial
	for ctx.Err() == nil {
		dialer := websocket.Dialer{HandshakeTimeout: handshake, ReadBufferSize: 64 << 10, WriteBufferSize: 16 << 10, TLSClientConfig: l.cfg.Client.TLS()}
		if transport, ok := http.DefaultTransport.(*http.Transport); ok {
			dialer.NetDialContext = transport.DialContext // connect in the same way as the client does
		}
		if conn, _, err := dialer.DialContext(ctx, l.url, l.header); err == nil {
			pause = firstRedial
			l.serve(ctx, conn)
		}
		awake.Sleep(ctx, pause)
		pause = min(2*pause, lastRedial)
	}
}

// serve uses one connection until it breaks or ctx ends.
func (l *link) serve(ctx context.Context, conn *websocket.Conn) {
	l.connect(l, true)
	end := func() {
		l.connect(l, false)
		conn.Close()
	}
	defer context.AfterFunc(ctx, end)()
	pinging, stopPings := context.WithCancel(ctx)
	var others sync.WaitGroup
	others.Go(func() {
		l.read(conn)
		end()
	})
	others.Go(func() { keepAlive(pinging, conn) })
	l.write(conn)
	end()
	stopPings()
	others.Wait()
	l.reroute(l.waiting) // no other goroutine uses waiting while the link is down
	clear(l.waiting)
}

// write sends jobs until the link is disconnected.
func (l *link) write(conn *websocket.Conn) {
	var buffer []byte
	for jobs := l.next(l, nil); len(jobs) > 0; jobs = l.next(l, jobs[:0]) {
		if conn.SetWriteDeadline(time.Now().Add(idleTimeout)) != nil {
			return
		}
		for _, j := range jobs {
			buffer = appendRequest(buffer[:0], j.index, j.raw, callWait.Milliseconds())
			if conn.WriteMessage(websocket.TextMessage, buffer) != nil {
				return
			}
		}
	}
}

func (l *link) read(conn *websocket.Conn) {
	alive := func(string) error { return conn.SetReadDeadline(time.Now().Add(idleTimeout)) }
	conn.SetPongHandler(alive)
	conn.SetReadLimit(maxAnswer)
	var buffer bytes.Buffer
	for alive("") == nil {
		_, r, err := conn.NextReader()
		if err != nil {
			return
		}
		buffer.Reset()
		if _, err := buffer.ReadFrom(r); err != nil {
			return
		}
		a, err := parseAnswer(buffer.Bytes())
		if err != nil {
			return
		}
		if j := l.take(l, a.id); j != nil {
			l.answered(j, a)
		}
	}
}

// keepAlive sends pings until ctx ends.
func keepAlive(ctx context.Context, conn *websocket.Conn) {
	for awake.Sleep(ctx, pingEvery) {
		if conn.WriteControl(websocket.PingMessage, nil, time.Now().Add(idleTimeout)) != nil {
			return
		}
	}
}
