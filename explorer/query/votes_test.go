package query

import (
	"fmt"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/explorer/explorertest"
	"github.com/tallystick/tallystick/ledger"
)

// tally holds a validator's expected voting statistics, computed directly from the blocks' commits.
type tally struct {
	power, signed, missed, proposed uint64
	last                            *uint64
}

// votesOn returns the votes on a block, which are stored in the next block.
func votesOn(chain *explorertest.Chain, h ledger.Height) []explorer.Vote {
	return chain.At(h + 1).LastCommit
}

// everyKey returns the consensus address of every validator that has voted on the chain.
func everyKey(chain *explorertest.Chain) (keys []ledger.ConsensusAddress) {
	for h := ledger.Height(1); h < chain.Top(); h++ {
		for _, v := range votesOn(chain, h) {
			if !slices.Contains(keys, v.Validator) {
				keys = append(keys, v.Validator)
			}
		}
	}
	return keys
}

// eachVotes runs a test on chains of several lengths, both below and above UptimeWindow blocks.
func eachVotes(t *testing.T, test func(*testing.T, *Reader, *explorertest.Chain)) {
	for _, blocks := range []int{0, 1, 2, 90, UptimeWindow + 60} {
		t.Run(fmt.Sprint(blocks), func(t *testing.T) {
			chain := explorertest.New(t, 61)
			chain.Grow(min(blocks, 90))
			for int(chain.Top()) < blocks-20 {
				chain.Block()
			}
			chain.Grow(blocks - int(chain.Top()))
			explorertest.Each(t, func(t *testing.T, d explorertest.Database) {
				r, _ := indexed(t, d, chain)
				test(t, r, chain)
			})
		})
	}
}

// Voting power and the counts of signed, missed and proposed blocks match the last 1,000 commits. Occasional
// missed votes do not reduce the uptime.
func TestValidatorPowerAndVoteCountsMatchRecentCommits(t *testing.T) {
	eachVotes(t, func(t *testing.T, r *Reader, chain *explorertest.Chain) {
		got, err := r.Validators(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		want := map[string]*tally{}
		window := uint64(0)
		total := uint64(0)
		if chain.Top() < 2 {
			if got.Window != 0 || len(got.Items) != 0 || got.Items == nil {
				t.Fatalf("without votes: %+v", got)
			}
			return
		}
		newest := chain.Top() - 1
		for _, v := range votesOn(chain, newest) {
			want[string(v.Validator[:])] = &tally{power: v.Power}
			total += v.Power
		}
		for h := newest; h >= 1 && window < UptimeWindow; h-- {
			window++
			for _, v := range votesOn(chain, h) {
				w := want[string(v.Validator[:])]
				switch {
				case w == nil:
				case v.Vote == explorer.VoteSigned:
					if w.signed++; w.last == nil {
						w.last = new(uint64)
						*w.last = uint64(h)
					}
				default:
					w.missed++
				}
			}
			if w := want[string(chain.At(h).Proposer[:])]; w != nil {
				w.proposed++
			}
		}
		if got.Height != uint64(newest) || got.Window != window || got.TotalPower != total || len(got.Items) != len(want) {
			t.Fatalf("%d validators of power %d at %d over %d, want %d, %d, %d, %d",
				len(got.Items), got.TotalPower, got.Height, got.Window, len(want), total, newest, window)
		}
		for i, v := range got.Items {
			w := want[string(v.ConsensusAddress)]
			if w == nil || v.Power != w.power || v.Signed != w.signed || v.Missed != w.missed ||
				v.Proposed != w.proposed || i > 0 && got.Items[i-1].Power < v.Power {
				t.Fatalf("validator %d is %+v, want %+v", i, v, w)
			}
			if (v.LastSigned == nil) != (w.last == nil) || w.last != nil && *v.LastSigned != *w.last {
				t.Fatalf("validator %x signed last %v, want %v", v.ConsensusAddress, v.LastSigned, w.last)
			}
			if v.Uptime != 1 || v.Outages != 0 {
				t.Fatalf("validator %x missed only single votes, but has %+v", v.ConsensusAddress, v.Availability)
			}
			if v.Name == "" || v.Member == nil {
				t.Fatalf("validator %+v is nobody's", v)
			}
		}
	})
}

// A validator's power history matches the validator set changes in the commits.
func TestVotingPowerHistoryMatchesValidatorSetChanges(t *testing.T) {
	eachVotes(t, func(t *testing.T, r *Reader, chain *explorertest.Chain) {
		for _, key := range append(everyKey(chain), ledger.ConsensusAddress{1}) {
			want, before := []string{}, ""
			for h := ledger.Height(1); h < chain.Top(); h++ {
				set := ""
				power := uint64(0)
				total := uint64(0)
				for _, v := range votesOn(chain, h) {
					set += fmt.Sprintf("%x %d ", v.Validator, v.Power)
					total += v.Power
					if v.Validator == key {
						power = v.Power
					}
				}
				if set != before {
					want = append(want, fmt.Sprintf("%d at %d: %d of %d", h, chain.At(h).Time, power, total))
				}
				before = set
			}
			for _, limit := range []int{1, 3, 1000} {
				got := []string{}
				for _, p := range pages(t, limit, false, func(p Page) (*List[PowerPoint], error) { return r.PowerHistory(t.Context(), key, p) }) {
					got = append(got, fmt.Sprintf("%d at %d: %d of %d", p.Height, p.Time, p.Power, p.Total))
				}
				slices.Reverse(got)
				sameList(t, fmt.Sprintf("%x, %d a page", key, limit), got, want)
			}
		}
	})
}
