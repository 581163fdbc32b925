package rpc

import (
	"context"
	"slices"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/eth"
	"github.com/tallystick/tallystick/rpc/feed"
	"github.com/tallystick/tallystick/rpc/jsonrpc"
	"github.com/tallystick/tallystick/rpc/native"
)

// Backend is the node interface that the native and Ethereum methods need.
type Backend interface {
	native.Backend
	eth.Backend

	// WaitHeight waits until Height is at least height, or until ctx ends.
	WaitHeight(ctx context.Context, height ledger.Height) error
}

// Server is a node's JSON-RPC server.
type Server struct {
	*jsonrpc.Server
	native   *native.API
	ethereum *eth.API
}

// NewServer creates a server for a node. It returns an error if an option is
// out of range or the metrics cannot be registered.
func NewServer(b Backend, o jsonrpc.Options) (*Server, error) {
	server, err := jsonrpc.NewServer(o)
	if err != nil {
		return nil, err
	}
	o = server.Options()
	native := native.New(server.Stopping(), b, feed.New(server.Stopping(), feedSource{b}))
	ethereum := eth.New(b, native, o.Version, max(o.MaxConcurrent/2, 1), o.Now)
	server.Handle(append(slices.Concat(native.Methods(), ethereum.Methods()), discoverMethod(o.Version)))
	return &Server{server, native, ethereum}, nil
}

// Feed returns the chain as one stream, for other readers in the same process.
// The stream ends when Shutdown begins.
func (s *Server) Feed() *feed.Feed { return s.native.Feed }
