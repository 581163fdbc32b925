package remotesigner

import (
	"context"
	"errors"
	"log/slog"
	"sync"
	"testing"
	"time"

	"github.com/cometbft/cometbft/crypto/ed25519"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"

	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/node/validator/signer"
)

// tmkms closes the connection if a request is outdated, and dials again.
func TestSignerThatDisconnectsAtEveryVoteIsNotMerelyUnreachable(t *testing.T) {
	t.Parallel()
	k, _ := newKeeper(t)
	e := newNode(t, k.Public(), "")
	s := &Server{Keeper: k, Key: ed25519.GenPrivKey(), ChainID: chainID, Log: slog.New(slog.DiscardHandler)}
	var dialling sync.WaitGroup
	defer dialling.Wait()
	ctx, cancel := context.WithCancel(soon(t))
	defer cancel()
	dialling.Go(func() {
		for awake.Sleep(ctx, 200*time.Millisecond) {
			if link, err := s.dial(ctx, e.addressed()); err == nil {
				serveUntilVote(ctx, s, link)
			}
		}
	})
	for { // on a busy machine, a request can time out instead
		err := errors.Join(e.client.WaitReady(ctx), e.client.SignVote(chainID, vote(cmtproto.PrecommitType, 1, 0, 1, 1)))
		if errors.Is(err, signer.ErrDisconnected) {
			return
		}
		if ctx.Err() != nil {
			t.Fatalf("got %v, want %v", err, signer.ErrDisconnected)
		}
	}
}

func serveUntilVote(ctx context.Context, s *Server, link *connection) {
	defer s.release(link)
	defer link.Close()
	for ctx.Err() == nil {
		request, err := link.receive(patience)
		if err != nil || request.GetSignVoteRequest() != nil {
			return
		}
		response, _ := s.answer(link, request)
		_ = link.send(response, patience) // the next read fails too
	}
}
