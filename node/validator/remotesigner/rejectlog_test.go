package remotesigner

import (
	"fmt"
	"log/slog"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/cometbft/cometbft/crypto/ed25519"
)

func TestRejectedSignersCannotFloodTheLogByChangingTheirIDs(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		near, far := net.Pipe()
		defer near.Close()
		go func() { _, _ = handshake(far, ed25519.GenPrivKey()) }()
		link, err := handshake(near, ed25519.GenPrivKey())
		if err != nil {
			t.Fatal(err)
		}
		var log strings.Builder
		c := &Client{ClientOptions: ClientOptions{Log: slog.New(slog.NewTextHandler(&log, nil))}, changed: make(chan struct{})}
		for range 2 {
			for i := range 1000 {
				c.reject(link, fmt.Errorf("signer %d is unknown", i))
			}
			if n := strings.Count(log.String(), "\n"); n != 16 {
				t.Errorf("logged %d lines in a minute", n)
			}
			log.Reset()
			<-time.After(time.Minute)
		}
	})
}
