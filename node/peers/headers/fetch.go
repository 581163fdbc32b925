package headers

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sort"
	"time"

	"github.com/cometbft/cometbft/evidence"
	"github.com/cometbft/cometbft/p2p"
	sm "github.com/cometbft/cometbft/state"
	"github.com/cometbft/cometbft/types"

	"github.com/tallystick/tallystick/internal/awake"
	"github.com/tallystick/tallystick/node/comet/chaindb"
	"github.com/tallystick/tallystick/node/internal/reactor"
	"github.com/tallystick/tallystick/node/storage/chainproof"
)

const (
	// A peer's timeout is the time that it has used so far, within these limits. A silent peer therefore causes only a short
	// delay at first, and a slow link gets more time.
	minResponseTimeout = time.Second
	maxResponseTimeout = 10 * time.Second
	// throttleFactor leaves CPU time for consensus: after each response, Fetch sleeps for this multiple of
	// the time spent processing the response.
	throttleFactor = 2
	// After a failure, the retry delay doubles from minRetryDelay up to maxRetryDelay.
	minRetryDelay = time.Second
	maxRetryDelay = time.Minute
)

// Options connect Fetch to its node.
type Options struct {
	// State returns CometBFT's latest state.
	State func() (sm.State, error)
	// Save stores headers that are directly below the lowest stored one. They are in descending order.
	// Their commits' rounds are unverified.
	Save func([]*types.SignedHeader) error
	Log  *slog.Logger
}

var errUnavailable = errors.New("no peer has these headers")

// Fetch fetches the missing headers of all heights for which double-signing evidence is still accepted. It
// returns when it has all the headers or ctx ends.
func (r *Reactor) Fetch(ctx context.Context, o Options) {
	first, delay := chaindb.FirstHeader(r.blocks), minRetryDelay
	for ctx.Err() == nil {
		took, err := r.step(ctx, o)
		switch {
		case errors.Is(err, errDone):
			if now := chaindb.FirstHeader(r.blocks); now < first {
				o.Log.Info("fetched the older headers needed to verify double-signing evidence", "from", now, "to", first-1)
			}
			return
		case err == nil:
			delay = minRetryDelay
			awake.Sleep(ctx, throttleFactor*took)
		case ctx.Err() == nil:
			if 2*delay > maxRetryDelay && delay < maxRetryDelay { // true only once
				o.Log.Warn("cannot fetch older headers yet; until they are fetched, this node votes against blocks "+
					"that include double-signing evidence for those heights",
					"below", chaindb.FirstHeader(r.blocks), "err", err)
			}
			awake.Sleep(ctx, delay)
			delay = min(2*delay, maxRetryDelay)
		}
	}
}

// errDone means that the backfill has reached block 1 or the height where evidence expires.
var errDone = errors.New("no further header is needed")

// step fetches and stores one batch of headers, and returns the time spent storing it.
func (r *Reactor) step(ctx context.Context, o Options) (took time.Duration, err error) {
	above := chaindb.FirstHeader(r.blocks)
	if r.first > 0 && above > r.first { // the lowest header has expired and was pruned, so all earlier ones have expired too
		return 0, errDone
	}
	r.first = above
	state, err := o.State()
	if err != nil {
		return 0, err
	}
	expired := func(h *types.Header) bool {
		return evidence.IsEvidenceExpired(state.LastBlockHeight, state.LastBlockTime, h.Height, h.Time, state.ConsensusParams.Evidence)
	}
	meta := r.blocks.LoadBlockMeta(above)
	if above <= 1 || meta == nil || expired(&meta.Header) {
		return 0, errDone
	}
	headers, sender, err := r.ask(ctx, &meta.Header, o.Log)
	if err != nil {
		return 0, err
	}
	began := time.Now()
	needed := sort.Search(len(headers), func(i int) bool { return expired(headers[i].Header) })
	if needed > 0 {
		err = o.Save(headers[:needed])
	}
	if err == nil && needed < len(headers) {
		err = errDone
	}
	took = time.Since(began)
	r.used[sender] += (1 + throttleFactor) * took
	return took, err
}

// ask requests the ancestors of the given header from each peer in turn, and returns the first valid response and its
// sender. It starts with the peer that has used the least time, so no peer can take more than an equal share, however
// slowly or sparingly it answers.
func (r *Reactor) ask(ctx context.Context, above *types.Header, log *slog.Logger) ([]*types.SignedHeader, p2p.ID, error) {
	peers := r.Switch.Peers().Copy()
	slices.SortStableFunc(peers, func(a, b p2p.Peer) int { return cmp.Compare(r.used[a.ID()], r.used[b.ID()]) })
	for _, p := range peers {
		if !reactor.HasChannel(p, Channel) || r.banned[p.ID()] {
			continue
		}
		asked := time.Now()
		headers, err := read(above, r.answer(ctx, p, above.Height))
		r.used[p.ID()] += time.Since(asked)
		if err != nil {
			log.Warn("peer sent invalid headers and will not be asked again", "peer", p.ID(), "err", err)
			r.banned[p.ID()] = true
		} else if len(headers) > 0 {
			return headers, p.ID(), nil
		}
		if ctx.Err() != nil {
			return nil, "", ctx.Err()
		}
	}
	return nil, "", errUnavailable
}

// answer returns one peer's response. It is empty if the request cannot be sent or times out.
func (r *Reactor) answer(ctx context.Context, p p2p.Peer, below int64) *Message {
	q := &request{p.ID(), below, make(chan *Message, 1)}
	r.pending.Store(q)
	defer r.pending.Store(nil)
	if !p.TrySend(p2p.Envelope{ChannelID: Channel, Message: &Message{Below: below}}) {
		return &Message{}
	}
	select {
	case m := <-q.answer:
		return m
	case <-time.After(min(max(r.used[p.ID()], minResponseTimeout), maxResponseTimeout)):
	case <-ctx.Done():
	}
	return &Message{}
}

// read decodes a response and verifies that its headers are the ancestors of the given header.
func read(above *types.Header, m *Message) (headers []*types.SignedHeader, err error) {
	for _, message := range m.Headers {
		header, err := types.SignedHeaderFromProto(message)
		if err == nil {
			if c := header.Commit; c != nil { // an honest peer serves these fields as a faulty block misstated them
				c.Height, c.BlockID = above.Height-1, above.LastBlockID
			}
			err = chainproof.CheckBelow(above.ChainID, above, header)
		}
		if err != nil {
			return nil, fmt.Errorf("below block %d: %w", above.Height, err)
		}
		headers, above = append(headers, header), header.Header
	}
	return headers, nil
}
