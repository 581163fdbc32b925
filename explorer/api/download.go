package api

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer/limit"
	"github.com/tallystick/tallystick/explorer/query"
)

// A client must read each chunk of a streamed response within chunkTimeout.
const (
	chunkSize    = 64 << 10
	chunkTimeout = 30 * time.Second
)

// Stream returns a writer for a response of any length. The response can take as long as the client keeps reading.
// The caller must flush the writer.
func Stream(w http.ResponseWriter) *bufio.Writer {
	return bufio.NewWriterSize(chunkWriter{w}, chunkSize)
}

type chunkWriter struct{ w http.ResponseWriter }

func (c chunkWriter) Write(p []byte) (int, error) {
	http.NewResponseController(c.w).SetWriteDeadline(time.Now().Add(chunkTimeout)) // not every writer supports deadlines
	return c.w.Write(p)
}

// fileWriter stops an export when its request ends, as it does when the request's key is revoked or expires.
type fileWriter struct {
	ctx     context.Context
	w       io.Writer
	started bool
}

func (f *fileWriter) Write(p []byte) (int, error) {
	if err := f.ctx.Err(); err != nil {
		return 0, err
	}
	f.started = true
	return f.w.Write(p)
}

// incompleteMark ends an interrupted export, and makes it invalid as CSV and as XML. An aborted connection alone
// is not enough: over HTTP/1.0, which some proxies use, it looks like the end of the file.
const incompleteMark = "\n\"<error: the export was interrupted, and this file is incomplete\n"

// download streams a file that reflects the block `at`. The request's read transaction has ended when `write` runs,
// so `write` must use its own context and pinned cursors.
func (s *server) download(name, contentType string, at query.AsOf, write func(context.Context, io.Writer) error) *huma.StreamResponse {
	return &huma.StreamResponse{Body: func(c huma.Context) {
		limit.Memory(c.Context()).EndWork() // a file holds one page or one transaction's legs, which the limit on exports bounds
		c.SetHeader("Content-Type", contentType)
		c.SetHeader("Content-Disposition", fmt.Sprintf(`attachment; filename="%s"`, name))
		c.SetHeader("Cache-Control", "no-store")
		c.SetHeader(HeightHeader, strconv.FormatUint(at.Height, 10))
		_, w := humago.Unwrap(c)
		file := &fileWriter{ctx: c.Context(), w: chunkWriter{w}}
		out := bufio.NewWriterSize(file, chunkSize)
		err := write(c.Context(), out)
		if err == nil {
			err = out.Flush()
		}
		if err != nil {
			if c.Context().Err() == nil {
				s.log.Error("explorer: export failed", "file", name, "err", err)
			}
			corrupt := errors.Is(err, query.ErrCorrupt)
			if file.started || corrupt {
				io.WriteString(file.w, incompleteMark)
				if corrupt {
					fmt.Fprintln(file.w, query.ErrCorrupt)
				}
				http.NewResponseController(w).Flush()
			}
			panic(http.ErrAbortHandler) // the status is already sent, so only an aborted connection can signal truncation
		}
	}}
}

type namesKey struct{}

// WithNames returns a context whose exports and printable statements name accounts. `names` returns an account's name,
// or "" if there is none that the client may see.
func WithNames(ctx context.Context, names func(crypto.Address) string) context.Context {
	return context.WithValue(ctx, namesKey{}, names)
}

// NameOf returns the name that the request may see for an account. It returns "" if there is none or account is nil.
func NameOf(ctx context.Context, account *crypto.Address) string {
	names, ok := ctx.Value(namesKey{}).(func(crypto.Address) string)
	if !ok || account == nil {
		return ""
	}
	return names(*account)
}

// fileResponse describes a download in the OpenAPI document.
func fileResponse(description, mediaType string) map[string]*huma.Response {
	content := map[string]*huma.MediaType{mediaType: {Schema: &huma.Schema{Type: huma.TypeString}}}
	return map[string]*huma.Response{"200": {Description: description, Content: content}}
}

// fileTime formats the time `at` for a file name. `edge` is the corresponding boundary of the file's period. If
// that boundary starts a day, the result has only the date.
func (z Zone) fileTime(at, edge uint64) string {
	text := z.rfc3339(at)
	if day, _, ok := strings.Cut(text, "T"); ok && z.startsDay(edge) {
		return day
	}
	return strings.ReplaceAll(text, ":", "") // Windows forbids colons in file names
}
