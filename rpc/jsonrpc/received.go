package jsonrpc

import (
	"io"
	"math"

	"github.com/tallystick/tallystick/rpc/apikey"
)

// A request stays in memory from its first byte until its response has been sent. These limits bound the total size
// of such requests. Bytes count when they arrive, so a client gains nothing by declaring a large body.
const (
	// keyReceivedBytes is the share of a key that has a connection limit, unless receivedShare raises it.
	keyReceivedBytes = 16 << 20
	// receivedShares is the limit for all callers together, in shares.
	receivedShares = 16
	// alwaysReceivedBytes is the size up to which a request is exempt from these limits.
	alwaysReceivedBytes = 16 << 10
	// callBytes is added for each call of a batch, whose state and error can be far larger than its text.
	callBytes = 1 << 10
	// keyBacklog is the number of unanswered messages on a WebSocket, in addition to waiting calls, if the key limits
	// its connections and waiting calls. It bounds the memory of exempt requests and results.
	keyBacklog = 64
)

// receivedShare returns a key's share, which is always enough for one request within the configured limits.
func receivedShare(o Options) int {
	largest := 3*int64(o.MaxBodyBytes) + int64(o.MaxBatch)*callBytes
	return int(min(max(keyReceivedBytes, largest), math.MaxInt/(3*receivedShares))) // a Quota triples its size
}

// backlogOf returns the number of unanswered messages at which a WebSocket is no longer read.
func (s *Server) backlogOf(key *apikey.Key) int {
	most := s.options.MaxWaiting + s.options.MaxConcurrent
	if key.MaxConnections == 0 || key.MaxWaiting == 0 {
		return most
	}
	return min(most, min(most, key.MaxWaiting)+keyBacklog)
}

// reservation counts one request against the limits.
type reservation struct {
	server   *Server
	key      *apikey.Key
	size     int      // of the request so far
	counted  int      // bytes in Server.received
	releases []func() // return those bytes to Server.receivedQuota
	refused  *Error   // set once a limit was reached
}

// add adds to the request's size. If that would exceed a limit, it releases the reservation and returns false.
func (r *reservation) add(bytes int) bool {
	if r.size += bytes; r.size <= max(r.counted, alwaysReceivedBytes) {
		return true
	}
	s, limit := r.server, 0
	share := receivedShare(s.options)
	if r.key.MaxConnections > 0 {
		limit = share
	}
	more := max(r.size-r.counted, alwaysReceivedBytes) // a client may send one byte at a time
	release, err := s.receivedQuota.AcquireN(r.key, limit, more)
	if err != nil {
		return r.refuse(err.Error())
	}
	r.counted, r.releases = r.counted+more, append(r.releases, release)
	if s.received.Add(int64(more)) > int64(receivedShares*share) {
		return r.refuse("the node has too many large requests in progress")
	}
	return true
}

func (r *reservation) refuse(why string) bool {
	r.release()
	r.refused = KindBusy.With("%s", why)
	return false
}

func (r *reservation) release() {
	if r.counted == 0 {
		return
	}
	r.server.received.Add(-int64(r.counted))
	for _, release := range r.releases {
		release()
	}
	r.counted, r.releases = 0, nil
}

// receiver reads one message, and counts its bytes.
type receiver struct {
	reservation
	source io.LimitedReader // ends one byte past the size limit
}

func (s *Server) newReceiver(key *apikey.Key, source io.Reader) *receiver {
	return &receiver{reservation{server: s, key: key}, io.LimitedReader{R: source, N: int64(s.options.MaxBodyBytes) + 1}}
}

func (r *receiver) Read(p []byte) (int, error) {
	n, err := r.source.Read(p)
	if !r.add(n) && err == nil {
		err = io.EOF
	}
	return n, err
}

// receive returns the message, or only its outline if the reservation is refused. If there is an error or the
// message is too large, nothing stays reserved.
func (r *receiver) receive() ([]byte, error) {
	raw, err := io.ReadAll(r)
	if err == nil && r.refused != nil {
		o := outlineOf(raw)
		_, err = io.Copy(o, &r.source)
		raw = o.text
	}
	if err != nil || r.tooLarge() {
		r.release()
		return nil, err
	}
	return raw, nil
}

// tooLarge reports whether receive stopped at the size limit.
func (r *receiver) tooLarge() bool { return r.source.N == 0 }
