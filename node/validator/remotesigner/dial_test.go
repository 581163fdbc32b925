package remotesigner

import (
	"context"
	"net"
	"strings"
	"testing"
	"time"
)

func TestDialSucceedsEvenIfTheDNSLookupIsSlow(t *testing.T) {
	node, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer node.Close()
	answersAt := time.Now().Add(20 * time.Second)
	slow := func(ctx context.Context, _ string) ([]string, error) {
		if deadline, limited := ctx.Deadline(); limited && deadline.Before(answersAt) {
			return nil, context.DeadlineExceeded
		}
		return []string{"127.0.0.1"}, nil
	}
	conn, err := dialTCP(t.Context(), strings.Replace(node.Addr().String(), "127.0.0.1", "node.example", 1), slow)
	if err != nil {
		t.Fatal(err)
	}
	conn.Close()
}
