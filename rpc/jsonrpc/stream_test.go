package jsonrpc

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"

	"github.com/gorilla/websocket"
)

// streamServer serves the streams "finite", "keeping", "endless", "failing" and "crashing".
type streamServer struct {
	*keyedServer
	http    *httptest.Server
	started chan struct{} // an endless stream has started
	ended   chan error    // an endless stream has ended
}

var finiteResult = `"` + strings.Repeat("x", 3*pieceBytes) + `"`

func newStreamServer(t *testing.T, write time.Duration) *streamServer {
	s := &streamServer{started: make(chan struct{}, 100), ended: make(chan error, 100)}
	method := func(name string, stream Stream) *Method {
		return &Method{Name: name, Handle: func(context.Context, *Request) (any, error) { return stream, nil }}
	}
	finite := func(w io.Writer) (err error) {
		for i := 0; i < len(finiteResult) && err == nil; i += 100 {
			_, err = io.WriteString(w, finiteResult[i:min(i+100, len(finiteResult))])
		}
		return err
	}
	s.keyedServer = newKeyedServer(t, nil,
		method("finite", finite),
		&Method{Name: "keeping", Handle: func(_ context.Context, req *Request) (any, error) { return req.AcceptStream(1<<20, finite) }},
		method("endless", func(w io.Writer) (err error) {
			s.started <- struct{}{}
			for err == nil {
				err = finite(w)
			}
			s.ended <- err
			return err
		}),
		method("failing", func(w io.Writer) error { return errors.Join(finite(w), errors.New("failure")) }),
		method("crashing", func(w io.Writer) error { panic(finite(w)) }))
	s.options.Timeouts.Write, s.options.Logger = write, slog.New(slog.DiscardHandler)
	s.Streams = NewSemaphore(1)
	s.http = httptest.NewServer(s)
	t.Cleanup(s.http.Close)
	return s
}

// transports send a request, and return a function that reads the response.
var transports = map[string]func(t *testing.T, url, request string) func() ([]byte, error){
	"HTTP": func(t *testing.T, url, request string) func() ([]byte, error) {
		var response *http.Response
		done := make(chan error, 1)
		go func() {
			r, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url+"/key/"+secret, strings.NewReader(request))
			if err == nil {
				r.Header.Set("Content-Type", "application/json")
				response, err = http.DefaultClient.Do(r)
			}
			done <- err
		}()
		return func() ([]byte, error) {
			if err := <-done; err != nil {
				return nil, err
			}
			defer response.Body.Close()
			return io.ReadAll(response.Body)
		}
	},
	"WebSocket": func(t *testing.T, url, request string) func() ([]byte, error) {
		c, _, err := websocket.DefaultDialer.Dial("ws"+strings.TrimPrefix(url, "http")+"/key/"+secret, nil)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { c.Close() })
		if err := c.WriteMessage(websocket.TextMessage, []byte(request)); err != nil {
			t.Fatal(err)
		}
		return func() ([]byte, error) {
			_, response, err := c.ReadMessage()
			return response, err
		}
	},
}

// onEachTransport runs a test with a new server for each transport.
func onEachTransport(t *testing.T, write time.Duration, test func(*testing.T, *streamServer, func(string) func() ([]byte, error))) {
	for name, send := range transports {
		t.Run(name, func(t *testing.T) {
			s := newStreamServer(t, write)
			test(t, s, func(request string) func() ([]byte, error) { return send(t, s.http.URL, request) })
		})
	}
}

var finiteResponse = `{"jsonrpc":"2.0","id":1,"result":` + finiteResult + `}`

func TestClientsThatDoNotReadDoNotBlockOtherStreams(t *testing.T) {
	onEachTransport(t, time.Hour, func(t *testing.T, s *streamServer, send func(string) func() ([]byte, error)) {
		fillMemory(t, s.Server)
		for range 3 {
			send(callOf("endless"))
			<-s.started
		}
		if got, err := send(callOf("finite"))(); err != nil || string(got) != finiteResponse {
			t.Errorf("%.100s: %v", got, err)
		}
	})
}

func TestStreamEndsIfTheClientDoesNotReadInTime(t *testing.T) {
	onEachTransport(t, 10*time.Millisecond, func(t *testing.T, s *streamServer, send func(string) func() ([]byte, error)) {
		send(callOf("endless"))
		if err := <-s.ended; endOf(err) != "blocked" {
			t.Error(err)
		}
	})
}

func TestStreamsQueueWithoutLimit(t *testing.T) {
	onEachTransport(t, time.Hour, func(t *testing.T, s *streamServer, send func(string) func() ([]byte, error)) {
		s.Streams.TryAcquire()
		var reads []func() ([]byte, error)
		for range 3 * queueFactor {
			reads = append(reads, send(callOf("finite")))
		}
		for s.Streams.Waiting() < len(reads) {
			time.Sleep(time.Millisecond)
		}
		s.Streams.Release()
		for _, read := range reads {
			if got, err := read(); err != nil || string(got) != finiteResponse {
				t.Errorf("%.100s: %v", got, err)
			}
		}
	})
}

// slowWriter takes some time for each write, which a deadline for the whole stream would subtract.
type slowWriter struct{}

func (slowWriter) Write(p []byte) (int, error) {
	time.Sleep(10 * time.Millisecond)
	return len(p), nil
}

func TestEachPieceOfAStreamHasItsOwnDeadline(t *testing.T) {
	s := newStreamServer(t, time.Hour)
	var deadline time.Time
	sender := streamSender{
		server: s.Server, ctx: t.Context(), grant: &grant{version: s.accessVersion.Load(), key: &s.key}, out: slowWriter{}, timeout: time.Hour,
		setDeadline: func(at time.Time) error { deadline = at; return nil },
	}
	var resumed time.Time
	err := sender.send(func(w io.Writer) error {
		_, err := w.Write(make([]byte, pieceBytes+1))
		if !deadline.IsZero() {
			t.Error("a deadline runs between writes")
		}
		resumed = time.Now()
		return err
	})
	if err != nil || deadline.Sub(resumed) < time.Hour {
		t.Errorf("the last deadline is after %s: %v", deadline.Sub(resumed), err)
	}
}

func TestStreamFinishesDuringShutdown(t *testing.T) {
	onEachTransport(t, time.Hour, func(t *testing.T, s *streamServer, send func(string) func() ([]byte, error)) {
		s.Streams.TryAcquire()
		read := send(callOf("finite"))
		for s.Streams.Waiting() == 0 {
			time.Sleep(time.Millisecond)
		}
		s.stop()
		s.Streams.Release()
		if got, err := read(); err != nil || string(got) != finiteResponse {
			t.Errorf("%.100s: %v", got, err)
		}
	})
}

func TestMemoryThatAStreamKeepsCountsAsUnsent(t *testing.T) {
	s := newStreamServer(t, time.Hour)
	fillMemory(t, s.Server)
	if got, err := transports["HTTP"](t, s.http.URL, callOf("keeping"))(); err != nil || !strings.Contains(string(got), `"busy"`) {
		t.Errorf("%.100s: %v", got, err)
	}
}

func TestInterruptedStreamIsNeverACompleteResponse(t *testing.T) {
	onEachTransport(t, time.Hour, func(t *testing.T, s *streamServer, send func(string) func() ([]byte, error)) {
		read := send(callOf("endless"))
		<-s.started
		s.expire()
		if _, err := read(); err == nil {
			t.Error("the response ended normally after the key had expired")
		}
	})
	onEachTransport(t, time.Hour, func(t *testing.T, s *streamServer, send func(string) func() ([]byte, error)) {
		for _, method := range []string{"failing", "crashing"} {
			if _, err := send(callOf(method))(); err == nil {
				t.Errorf("%s: the response ended normally", method)
			}
		}
		if got, err := send(callOf("finite"))(); err != nil || string(got) != finiteResponse {
			t.Errorf("%.100s: %v", got, err)
		}
	})
}

func TestStreamsOfABatchAreLimitedLikeOtherResults(t *testing.T) {
	s := newStreamServer(t, time.Hour)
	batch := "[" + callOf("finite") + "," + callOf("endless") + "," + callOf("endless") + "]"
	got, err := transports["HTTP"](t, s.http.URL, batch)()
	rest, ok := strings.CutPrefix(string(got), "["+finiteResponse+",")
	if err != nil || !ok || strings.Count(rest, KindResponse.Name) != 2 || len(s.started) != 1 {
		t.Errorf("%d streams started for %.300s: %v", len(s.started), rest, err)
	}
}

func TestStreamOfANotificationIsNotSent(t *testing.T) {
	s := newStreamServer(t, time.Hour)
	if got, err := transports["HTTP"](t, s.http.URL, `{"jsonrpc":"2.0","method":"finite"}`)(); err != nil || len(got) > 0 {
		t.Errorf("%.100s: %v", got, err)
	}
}
