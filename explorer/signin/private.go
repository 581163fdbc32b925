package signin

import (
	"cmp"
	"net/http"
	"strings"
)

// protect sets the response headers of a site that requires keys, and returns the writer for the response.
// Whatever the handler sets, no cache may store the response, unless it is a static file.
func protect(w http.ResponseWriter, r *http.Request) http.ResponseWriter {
	head := w.Header()
	// Other hosts of the same site could otherwise embed a response with the user's cookie, and observe its status.
	head.Set("Cross-Origin-Resource-Policy", "same-origin")
	// With no-referrer, browsers submit forms with "Origin: null". Over plain HTTP they send no Sec-Fetch-Site
	// either, so the cross-origin check would reject every sign-in.
	head.Set("Referrer-Policy", "same-origin")
	private := &privateWriter{ResponseWriter: w}
	private.forbidCaching()
	if strings.HasPrefix(r.URL.Path, "/static/") {
		return w
	}
	return private
}

// privateWriter overwrites Cache-Control just before the headers are sent, and closes the connection after a 401.
type privateWriter struct {
	http.ResponseWriter
	status int // for the access log; 0 if the handler has set none
}

// forbidCaching has no effect once the headers are sent.
func (w *privateWriter) forbidCaching() { w.Header().Set("Cache-Control", "private, no-store") }

func (w *privateWriter) WriteHeader(status int) {
	w.status = cmp.Or(w.status, status)
	if status == http.StatusUnauthorized {
		w.Header().Set("Connection", "close")
	}
	w.forbidCaching()
	w.ResponseWriter.WriteHeader(status)
}

func (w *privateWriter) Write(p []byte) (int, error) {
	w.forbidCaching()
	return w.ResponseWriter.Write(p)
}

// FlushError is called by http.ResponseController.
func (w *privateWriter) FlushError() error {
	w.forbidCaching()
	return http.NewResponseController(w.ResponseWriter).Flush()
}

// Flush implements http.Flusher, which the compressing writer requires.
func (w *privateWriter) Flush() { _ = w.FlushError() }

// Unwrap lets http.ResponseController set deadlines.
func (w *privateWriter) Unwrap() http.ResponseWriter { return w.ResponseWriter }
