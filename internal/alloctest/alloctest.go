// Package alloctest checks how much memory a server allocates to refuse a request.
package alloctest

import (
	"net/http"
	"net/http/httptest"
	"runtime"
)

// Response summarises a response.
type Response struct {
	Status int
	Start  string // the first bytes of the body
	// Excess is the number of bytes allocated beyond the budget of a refusal, or negative within it. The budget is ten
	// times the request's size, plus 1 MiB and the response.
	Excess int64
}

// Serve passes a request to a handler. It measures the whole process, so the test must not be parallel.
func Serve(h http.Handler, r *http.Request) Response {
	w := &recorder{ResponseRecorder: httptest.NewRecorder()}
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	h.ServeHTTP(w, r)
	runtime.ReadMemStats(&after)
	budget := 10*(r.ContentLength+int64(len(r.RequestURI))) + 1<<20 + w.written
	return Response{w.Code, w.Body.String(), int64(after.TotalAlloc-before.TotalAlloc) - budget}
}

// recorder keeps only the start of a body.
type recorder struct {
	*httptest.ResponseRecorder
	written int64
}

func (r *recorder) Write(p []byte) (int, error) {
	const keptBytes = 400
	r.written += int64(len(p))
	r.Body.Write(p[:min(len(p), max(keptBytes-r.Body.Len(), 0))])
	return len(p), nil
}
