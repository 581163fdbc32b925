package remotesigner

import (
	"context"
	"log/slog"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cometbft/cometbft/crypto/ed25519"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"
)

// cosigner simulates one process of a Horcrux threshold signer cluster. It redials as soon as its connection ends.
type cosigner struct {
	dials, pings, votes atomic.Int64
	hung                atomic.Bool
	stop                context.CancelFunc
}

func startCluster(t *testing.T, k *Keeper, node Node, size int) (cluster []*cosigner) {
	for range size {
		ctx, stop := context.WithCancel(t.Context())
		c, s := &cosigner{stop: stop}, &Server{Keeper: k, Key: ed25519.GenPrivKey(), ChainID: chainID, Log: slog.New(slog.DiscardHandler)}
		cluster = append(cluster, c)
		go func() {
			for link, err := s.dial(ctx, node); err == nil; link, err = s.dial(ctx, node) {
				c.dials.Add(1)
				context.AfterFunc(ctx, func() { _ = link.Close() })
				c.serve(ctx, s, link)
			}
		}()
	}
	return cluster
}

func (c *cosigner) serve(ctx context.Context, s *Server, link *connection) {
	defer link.Close()
	defer s.release(link)
	for request, err := link.receive(patience); err == nil && ctx.Err() == nil; request, err = link.receive(patience) {
		switch {
		case c.hung.Load():
			continue
		case request.GetPingRequest() != nil:
			c.pings.Add(1)
		case request.GetSignVoteRequest() != nil:
			c.votes.Add(1)
		}
		response, _ := s.answer(link, request)
		_ = link.send(response, patience) // if the connection is broken, the next read fails and ends this loop
	}
}

func until(t *testing.T, what string, condition func() bool) {
	t.Helper()
	for ctx := soon(t); !condition(); time.Sleep(time.Millisecond) {
		if ctx.Err() != nil {
			t.Fatal("timed out waiting until", what)
		}
	}
}

// Standby cosigners keep their connections, sign nothing, and take over from one that stops or hangs.
func TestStandbySignerTakesOverIfTheActiveSignerStopsOrHangs(t *testing.T) {
	t.Parallel()
	k, _ := newKeeper(t)
	e := newNode(t, k.Public(), "")
	cluster := startCluster(t, k, e.addressed(), 3)
	for _, c := range cluster {
		until(t, "the cosigner is pinged or redials", func() bool { return c.pings.Load() > 0 || c.dials.Load() > 10 })
		if c.dials.Load() > 10 {
			t.Fatal("the node keeps disconnecting a cosigner")
		}
	}
	for height := int64(1); height <= 3; height++ {
		until(t, "a vote is signed", func() bool { return e.client.SignVote(chainID, vote(cmtproto.PrevoteType, height, 0, 1, 1)) == nil })
		asked := slices.DeleteFunc(slices.Clone(cluster), func(c *cosigner) bool { return c.votes.Swap(0) == 0 })
		if len(asked) != 1 {
			t.Fatalf("%d cosigners were asked to sign at height %d", len(asked), height)
		}
		if height == 1 {
			asked[0].stop()
		} else {
			asked[0].hung.Store(true)
		}
	}
}

func TestRejectedCosignersAreThrottledAndLoggedOnce(t *testing.T) {
	t.Parallel()
	k, _ := newKeeper(t)
	e, began := newNode(t, k.Public(), "another ID"), time.Now()
	cluster := startCluster(t, k, e.addressed(), 3)
	for _, c := range cluster {
		until(t, "the cosigner has redialled twice", func() bool { return c.dials.Load() > 2 })
	}
	if elapsed := time.Since(began); elapsed < 2*rejectDelay {
		t.Errorf("the cosigners redialled twice in %s", elapsed)
	}
	if err := e.client.Close(); err != nil {
		t.Fatal(err)
	}
	if lines := strings.Count(e.log.String(), "\n"); lines != len(cluster) {
		t.Errorf("the node logged %d lines", lines)
	}
}
