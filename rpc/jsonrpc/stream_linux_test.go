package jsonrpc

import (
	"context"
	"io"
	"net"
	"testing"
	"time"

	"github.com/tallystick/tallystick/rpc/ratelimit"
)

// Behind a queue of megabytes, one write would last until the client has read many pieces, and so miss its deadline.
func TestStreamDoesNotRunFarAheadOfItsClient(t *testing.T) {
	for name, send := range transports {
		t.Run(name, func(t *testing.T) {
			written := make(chan int, 1)
			s := newKeyedServer(t, nil, &Method{Name: "endless", Handle: func(context.Context, *Request) (any, error) {
				return Stream(func(w io.Writer) error {
					for total := 0; ; total += pieceBytes {
						if _, err := w.Write(make([]byte, pieceBytes)); err != nil {
							written <- total
							return err
						}
					}
				}), nil
			}})
			s.options.Timeouts.Write = 200 * time.Millisecond
			listener, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				t.Fatal(err)
			}
			server := ratelimit.NewServer(s, ratelimit.ServerOptions{HeaderTimeout: time.Hour, HandlerDeadlines: true})
			defer server.Close()
			go server.Serve(listener)

			send(t, "http://"+listener.Addr().String(), `{"jsonrpc":"2.0","id":1,"method":"endless"}`)
			if total := <-written; total > 24*pieceBytes { // allows for the client's receive buffer
				t.Errorf("the server wrote %d bytes to a client that reads nothing", total)
			}
		})
	}
}
