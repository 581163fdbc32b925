//go:build long

package query

import (
	"errors"
	"math"
	"strings"
	"testing"

	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/ledger"
)

// voteOf returns validator a's vote on block h, if there is one.
func voteOf(chain *explorertest.Chain, h ledger.Height, a ledger.ConsensusAddress) (explorer.Vote, bool) {
	for _, v := range votesOn(chain, h) {
		if v.Validator == a {
			return v, true
		}
	}
	return explorer.Vote{}, false
}

// HeatMap returns one letter per recent block, showing how a validator voted. The test checks every past and current
// validator.
func TestHeatMapShowsAValidatorsVoteOnEachBlock(t *testing.T) {
	eachVotes(t, func(t *testing.T, r *Reader, chain *explorertest.Chain) {
		for _, key := range everyKey(chain) {
			for _, blocks := range []int{1, 7, 100, UptimeWindow} {
				from := max(int64(chain.Top())-int64(blocks), 1)
				var want strings.Builder
				for h := ledger.Height(from); h < chain.Top(); h++ {
					v, ok := voteOf(chain, h, key)
					switch {
					case !ok:
						want.WriteByte('-')
					case v.Vote == explorer.VoteMissing:
						want.WriteByte('m')
					case v.Vote == explorer.VoteNil:
						want.WriteByte('n')
					case chain.At(h).Proposer == key:
						want.WriteByte('p')
					default:
						want.WriteByte('s')
					}
				}
				got, err := r.HeatMap(t.Context(), key, blocks)
				if err != nil || got.Votes != want.String() || got.From != uint64(from) {
					t.Fatalf("%d blocks of %x: %+v (%v), want from %d %s", blocks, key, got, err, from, want.String())
				}
			}
		}
		if _, err := r.HeatMap(t.Context(), ledger.ConsensusAddress{1}, 10); !errors.Is(err, ErrNotFound) {
			t.Errorf("of nobody: %v", err)
		}
		var invalid *InvalidError
		for _, n := range []int{0, -1, UptimeWindow + 1, math.MaxInt, math.MinInt} {
			if _, err := r.HeatMap(t.Context(), ledger.ConsensusAddress{1}, n); !errors.As(err, &invalid) {
				t.Errorf("%d blocks: %v", n, err)
			}
		}
	})
}
