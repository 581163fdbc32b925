//go:build long

package explorerhost

import (
	"context"
	"errors"
	"testing"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/node/api/backend"
)

// The explorer builds one receipt proof at a time. A queued request stops waiting when its context ends.
func TestExplorerBuildsOneProofAtATime(t *testing.T) {
	s := NewSource(&backend.Backend{}, nil, nil).(*nodeSource)
	s.proving.TryAcquire("another key")
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	if p, err := s.ReceiptProof(ctx, crypto.Hash{1}); p != nil || !errors.Is(err, context.Canceled) {
		t.Fatalf("while another is made: %v, %v", p, err)
	}
	if _, free := s.proving.TryAcquire(""); free {
		t.Fatal("who had no turn has given one back")
	}
}
