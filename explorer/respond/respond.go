// Package respond writes the HTTP responses that the explorer's server and the sign-in have in common: a whole response with
// an ETag and compression, and a refusal by a limit.
package respond

import (
	"bytes"
	"crypto/sha256"
	"encoding/hex"
	"hash"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/klauspost/compress/gzhttp"

	"github.com/tallystick/tallystick/explorer/api"
	"github.com/tallystick/tallystick/explorer/limit"
)

// SendTimeout is how long a client has to read a buffered response.
const SendTimeout = 20 * time.Second

const (
	// gzipLevel favours speed over size.
	gzipLevel = 4
	// maxPooledBuffer is the capacity of the largest buffer that is reused.
	maxPooledBuffer = 1 << 20
)

// buffered collects a whole response before any of it is sent.
type buffered struct {
	header http.Header
	body   *bytes.Buffer
	status int
	write  func(io.Writer) error // writes the body
	lazy   bool                  // write has its own data, whose size is unknown
}

// SetBody implements api.LazyResponse.
func (b *buffered) SetBody(write func(io.Writer) error) { b.write, b.lazy = write, true }

// measuring hashes and counts the bytes of a body.
type measuring struct {
	hash.Hash
	bytes int
}

func (m *measuring) Write(p []byte) (int, error) {
	m.bytes += len(p)
	return m.Hash.Write(p)
}

func (b *buffered) Header() http.Header { return b.header }

func (b *buffered) WriteHeader(status int) {
	if b.status == 0 {
		b.status = status
	}
}

func (b *buffered) Write(p []byte) (int, error) {
	b.WriteHeader(http.StatusOK)
	return b.body.Write(p)
}

var buffers = sync.Pool{New: func() any { return new(bytes.Buffer) }}

// Compress gzips responses of at least 1 KiB. zstd is disabled because its encoders need more memory.
var Compress = func() func(http.Handler) http.HandlerFunc {
	wrap, err := gzhttp.NewWrapper(gzhttp.CompressionLevel(gzipLevel), gzhttp.EnableZstd(false))
	if err != nil {
		panic("respond: " + err.Error())
	}
	return wrap
}()

// Buffered buffers the `next` handler's response and adds an ETag. If the client's cached copy is current,
// Buffered sends 304. Otherwise it sends the response, which the client must read within SendTimeout.
func Buffered(w http.ResponseWriter, r *http.Request, next http.Handler) {
	body := buffers.Get().(*bytes.Buffer)
	defer func() {
		if body.Reset(); body.Cap() <= maxPooledBuffer {
			buffers.Put(body)
		}
	}()
	b := &buffered{header: w.Header(), body: body, write: func(w io.Writer) error {
		_, err := w.Write(body.Bytes())
		return err
	}}
	next.ServeHTTP(b, r)
	b.WriteHeader(http.StatusOK) // unless next has set a status
	if !b.lazy {
		if err := limit.KeepMemory(r.Context(), body.Cap()); err != nil {
			w.Header().Set("Retry-After", api.RetryBusy)
			api.Problem(w, http.StatusServiceUnavailable, err.Error()+"; try again shortly")
			return
		}
	}
	head, measured := w.Header(), measuring{Hash: sha256.New()}
	if err := b.write(&measured); err != nil {
		api.Problem(w, http.StatusInternalServerError, "cannot encode the response: "+err.Error())
		return
	}
	if b.status == http.StatusOK && (r.Method == http.MethodGet || r.Method == http.MethodHead) {
		tag := `W/"` + hex.EncodeToString(measured.Sum(nil)[:12]) + `"`
		head.Set("ETag", tag)
		if matches(r.Header.Get("If-None-Match"), tag) {
			head.Del("Content-Type")
			w.WriteHeader(http.StatusNotModified)
			return
		}
	}
	http.NewResponseController(w).SetWriteDeadline(time.Now().Add(SendTimeout)) // not every writer supports deadlines
	head.Set("Content-Length", strconv.Itoa(measured.bytes))
	// Apply Compress only to the final write. If Compress wrapped the next handler, that handler could overwrite
	// the Vary header that Compress sets.
	Compress(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(b.status)
		_ = b.write(w) // fails only if the client has left or is too slow
	}))(w, r)
}

// The `matches` function reports whether a list of ETags contains the given ETag, using weak comparison (RFC
// 9110).
func matches(list, tag string) bool {
	for t := range strings.SplitSeq(list, ",") {
		if t = strings.TrimSpace(t); t == "*" || strings.TrimPrefix(t, "W/") == strings.TrimPrefix(tag, "W/") {
			return true
		}
	}
	return false
}
