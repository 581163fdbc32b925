package query

import (
	"cmp"
	"context"
	"encoding/binary"
	"slices"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/explorer"
	"github.com/tallystick/tallystick/explorer/store"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/rpc/wire"
)

// Validators is the validator set of one block.
type Validators struct {
	Stamp
	Height     uint64      `json:"height"` // the newest block whose votes are known
	TotalPower uint64      `json:"totalPower"`
	Window     uint64      `json:"window"` // number of blocks that Signed and Missed cover
	Items      []Validator `json:"items"`
}

// Validator is a consensus key and its voting record. With a short commit timeout, a healthy
// validator's vote can arrive too late for many commits, so Missed does not determine the uptime.
type Validator struct {
	ConsensusAddress wire.Bytes      `json:"consensusAddress"`
	Member           *crypto.Address `json:"member"` // null on a network without members
	Name             string          `json:"name"`
	Power            uint64          `json:"power"`
	Signed           uint64          `json:"signed"`
	Missed           uint64          `json:"missed"`   // counts only blocks for which the key was in the validator set
	Proposed         uint64          `json:"proposed"` // blocks proposed within the window
	LastSigned       *uint64         `json:"lastSigned"`
	Availability
}

// HeatMap records a validator's vote on each recent block.
type HeatMap struct {
	Stamp
	ConsensusAddress wire.Bytes      `json:"consensusAddress"`
	Member           *crypto.Address `json:"member"`
	Name             string          `json:"name"`
	From             uint64          `json:"from"` // the height of the first vote
	// Votes has one letter per block, starting at From: s for signed, p for proposed and signed, m for
	// missed, n for a nil vote, and - if the key was not a validator.
	Votes string `json:"votes"`
}

// PowerPoint is a validator's power starting at a height.
type PowerPoint struct {
	Height uint64 `json:"height"`
	Time   uint64 `json:"time"`
	Power  uint64 `json:"power"` // 0 if the key was not in the validator set
	Total  uint64 `json:"total"` // the total power of all validators
}

// voteIn returns a validator's vote. ok is false if it was not in the validator set.
func voteIn(b *store.Commit, a ledger.ConsensusAddress) (flag explorer.VoteFlag, ok bool) {
	for i, v := range b.Votes {
		if at := i * store.ValidatorBytes; string(b.Set[at:at+20]) == string(a[:]) {
			return explorer.VoteFlag(v), true
		}
	}
	return 0, false
}

// lastVotes returns the votes on recent blocks, newest first. The votes on a block are stored with
// the next block. The times of the commits are not set.
func (q *reading) lastVotes(blocks int) []store.Commit {
	var sets []int64
	wanted := map[int64][]byte{}
	out := all(q, "votes", func(scan store.Scanner) (b store.Commit, err error) {
		var set int64
		err = scan(&b.Height, &b.Proposer, &set, &b.Votes)
		wanted[set], sets = nil, append(sets, set)
		return b, err
	},
		"SELECT p.height, p.proposer, b.set_height, b.votes FROM (SELECT height, set_height, votes FROM blocks "+
			"WHERE set_height >= 0 ORDER BY height DESC LIMIT ?) b JOIN blocks p ON p.height = b.height - 1 "+
			"ORDER BY b.height DESC",
		blocks)
	for height := range wanted {
		var validators []byte
		q.row("validators", "SELECT validators FROM validator_sets WHERE height = ?", []any{height}, &validators)
		wanted[height] = validators
	}
	for i := range out {
		if out[i].Set = wanted[sets[i]]; len(out[i].Set) != len(out[i].Votes)*store.ValidatorBytes {
			q.fail(ErrCorrupt)
			return nil
		}
	}
	return out
}

// validatorsAt is the result of Reader.Validators at one indexed height.
type validatorsAt struct {
	height ledger.Height
	result *Validators
}

// Validators returns the newest validator set whose votes are known, sorted by power. Each validator includes
// its votes over the last UptimeWindow blocks, and its availability. The result is cached until the next block.
func (r *Reader) Validators(ctx context.Context) (*Validators, error) {
	return view(ctx, r, func(q *reading) *Validators {
		var height ledger.Height
		q.find("the cursor", "SELECT height FROM progress WHERE id = 1", nil, &height)
		if cached := q.cachedValidators.Load(); cached != nil && cached.height == height {
			return cached.result
		}
		result := q.countVotes()
		if q.err == nil {
			q.cachedValidators.Store(&validatorsAt{height, result})
		}
		return result
	})
}

func (q *reading) countVotes() *Validators {
	blocks := q.lastVotes(UptimeWindow)
	out := &Validators{Window: uint64(len(blocks)), Items: []Validator{}}
	if len(blocks) == 0 {
		return out
	}
	out.Height = uint64(blocks[0].Height)
	index := map[string]int{}
	for set := blocks[0].Set; len(set) > 0; set = set[store.ValidatorBytes:] {
		val := Validator{ConsensusAddress: append(wire.Bytes{}, set[:20]...), Power: binary.BigEndian.Uint64(set[20:])}
		val.Member, val.Name = q.memberOf(set[:20])
		index[string(set[:20])] = len(out.Items)
		out.TotalPower += val.Power
		out.Items = append(out.Items, val)
	}
	for _, b := range blocks {
		for i, flag := range b.Votes {
			if at, ok := index[string(b.Set[i*store.ValidatorBytes:][:20])]; ok {
				out.Items[at].count(explorer.VoteFlag(flag), uint64(b.Height))
			}
		}
		if at, ok := index[string(b.Proposer)]; ok {
			out.Items[at].Proposed++
		}
	}
	period := q.uptimePeriod()
	for i := range out.Items {
		out.Items[i].Availability = q.availability(out.Items[i].ConsensusAddress, period)
	}
	slices.SortStableFunc(out.Items, func(a, b Validator) int { return cmp.Compare(b.Power, a.Power) })
	return out
}

func (val *Validator) count(flag explorer.VoteFlag, height uint64) {
	if flag != explorer.VoteSigned {
		val.Missed++
		return
	}
	val.Signed++
	if val.LastSigned == nil {
		val.LastSigned = &height
	}
}

// memberOf returns the member that uses or once used a consensus address.
func (q *reading) memberOf(consensus []byte) (member *crypto.Address, name string) {
	q.find("validator",
		"SELECT m.member, m.name FROM validator_keys k JOIN members m ON m.member = k.member WHERE k.address = ?",
		[]any{consensus}, store.OrNil(&member), &name)
	return member, name
}

// HeatMap returns a validator's votes on up to UptimeWindow recent blocks.
func (r *Reader) HeatMap(ctx context.Context, validator ledger.ConsensusAddress, blocks int) (*HeatMap, error) {
	if blocks < 1 || blocks > UptimeWindow {
		return nil, &InvalidError{"blocks", "must be from 1 to 1000"}
	}
	return view(ctx, r, func(q *reading) *HeatMap {
		list := q.lastVotes(blocks)
		out := &HeatMap{ConsensusAddress: append(wire.Bytes{}, validator[:]...)}
		out.Member, out.Name = q.memberOf(validator[:])
		known := out.Member != nil
		letters := make([]byte, len(list))
		for i, b := range list {
			letter := byte('-')
			if flag, ok := voteIn(&b, validator); ok {
				known = true
				letter = "msn"[min(flag, 2)]
				if letter == 's' && string(b.Proposer) == string(validator[:]) {
					letter = 'p'
				}
			}
			letters[len(list)-1-i] = letter
			out.From = uint64(b.Height)
		}
		if !known {
			q.fail(ErrNotFound)
		}
		out.Votes = string(letters)
		return out
	})
}

// setsPerPage limits the validator set changes on one page.
const setsPerPage = 200

// PowerHistory lists a validator's power at each change of the validator set, newest first.
func (r *Reader) PowerHistory(ctx context.Context, validator ledger.ConsensusAddress, p Page) (*List[PowerPoint], error) {
	l := &list{letter: 'P', what: "validators", from: "validator_sets", where: "1 = 1", numbers: []string{"height"}, span: everything,
		columns: "d.height, b.time_ms, d.power, d.validators", joins: "JOIN blocks b ON b.height = d.height"}
	return view(ctx, r, func(q *reading) *List[PowerPoint] {
		p.Limit, p.Ascending = min(q.limit(p), setsPerPage), false
		return page(q, l, q.matchCursor(p, validator), func(scan store.Scanner) (point PowerPoint, err error) {
			var ms uint64
			var set []byte
			err = scan(&point.Height, &ms, &point.Total, &set)
			point.Time = ms / 1000
			for one := range slices.Chunk(set, store.ValidatorBytes) {
				if string(one[:20]) == string(validator[:]) {
					point.Power = binary.BigEndian.Uint64(one[20:])
				}
			}
			return point, err
		})
	})
}
