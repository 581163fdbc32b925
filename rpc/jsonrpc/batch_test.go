package jsonrpc

import (
	"context"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// Cancelling the request's context skips the remaining calls of a batch. The response still says which calls ran,
// because a client that has only half-closed its connection can read it.
func TestBatchStopsWhenCallerDisconnects(t *testing.T) {
	s, err := NewServer(Options{})
	if err != nil {
		t.Fatal(err)
	}
	ctx, leave := context.WithCancel(t.Context())
	made := 0
	s.Handle([]*Method{{Name: "call", Handle: func(context.Context, *Request) (any, error) {
		if made++; made == 2 {
			leave()
		}
		return made, nil
	}}})
	batch := "[" + strings.Repeat(`{"jsonrpc":"2.0","id":1,"method":"call"},`, 9) + `{"jsonrpc":"2.0","method":"call"}]`
	r := httptest.NewRequestWithContext(ctx, http.MethodPost, "/", strings.NewReader(batch))
	r.Header.Set("Content-Type", "application/json")
	answer := httptest.NewRecorder()
	s.ServeHTTP(answer, r)
	text := answer.Body.String()
	if told, cancelled := strings.Count(text, `"result"`), strings.Count(text, `"name":"cancelled"`); made != 2 || told != 2 || cancelled != 7 {
		t.Errorf("%d calls were made, %d told and %d cancelled: %s", made, told, cancelled, text)
	}
	if unsent := s.options.Memory.Reserved(); unsent != 0 {
		t.Errorf("%d bytes are counted still", unsent)
	}
}
