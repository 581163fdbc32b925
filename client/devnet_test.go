package client_test

import (
	"context"
	"os"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/devnet"
	"github.com/tallystick/tallystick/node/devnet/devnettest"
	"github.com/tallystick/tallystick/node/setup/layout"
)

// startDevnet runs a network of two validators in this process, and returns their URLs and a function that stops it.
func startDevnet() (urls []string, stop func()) {
	dir, err := os.MkdirTemp("", "client-example-")
	if err != nil {
		panic(err)
	}
	base, release, err := devnettest.ReservePorts(2)
	if err != nil {
		panic(err)
	}
	ctx, cancel := context.WithCancel(context.Background())
	ready, done := make(chan devnet.Description, 1), make(chan error, 1)
	go func() {
		done <- devnet.Run(ctx, devnet.Options{
			Network: layout.Network{Validators: 2, Dir: dir, BasePort: base, Protocol: ledger.Protocol},
			Ready:   func(d devnet.Description) { ready <- d },
		})
	}()
	select {
	case d := <-ready:
		return d.RPC, func() {
			cancel()
			if err := <-done; err != nil {
				panic(err)
			}
			release()
			_ = os.RemoveAll(dir)
		}
	case err := <-done:
		panic(err)
	}
}

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}
