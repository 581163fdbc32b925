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

// Validators are those of one block.
type Validators struct {
	Stamp
	Height     uint64      `json:"height"` // the newest block whose votes are known
	TotalPower uint64      `json:"totalPower"`
	Window     uint64      `json:"window"` // how many blocks Signed and Missed are counted over
	Items      []Validator `json:"items"`
}

// Validator is a key that votes, and what it signed. With a short commit timeout a
// healthy validator's vote may come too late for many commits.
type Validator struct {
	ConsensusAddress wire.Bytes      `json:"consensusAddress"`
	Member           *crypto.Address `json:"member"` // null on a network without members
	Name             string          `json:"name"`
	Power            uint64          `json:"power"`
	Signed           uint64          `json:"signed"`
	Missed           uint64          `json:"missed"`   // of the blocks of the window for which it was a validator
	Proposed         uint64          `json:"proposed"` // blocks of the window
	LastSigned       *uint64         `json:"lastSigned"`
	Uptime           float64         `json:"uptime"` // Signed of Signed + Missed, 0..1; 1 where there was nothing to sign
}

// HeatMap is how a validator voted on each of the last blocks.
type HeatMap struct {
	Stamp
	ConsensusAddress wire.Bytes      `json:"consensusAddress"`
	Member           *crypto.Address `json:"member"`
	Name             string          `json:"name"`
	From             uint64          `json:"from"` // height of the first
	// Votes has a letter for each block from From on: s signed, m missing, n voted
	// for no block, p signed what it had proposed itself, - was no validator.
	Votes string `json:"votes"`
}

// PowerPoint is a validator's power from a height on.
type PowerPoint struct {
	Height uint64 `json:"height"`
	Time   uint64 `json:"time"`
	Power  uint64 `json:"power"` // 0: no validator
	Total  uint64 `json:"total"` // of all
}

// voted is a block with the votes on it.
type voted struct {
	height   int64 // of the block that the votes are on
	proposer []byte
	set      []byte // its validators
	votes    []byte // one for each of them
}

// vote is how a validator voted; ok is false where it was none.
func (b *voted) vote(a ledger.ConsensusAddress) (flag explorer.VoteFlag, ok bool) {
	for i, v := range b.votes {
		if at := i * store.ValidatorBytes; string(b.set[at:at+20]) == string(a[:]) {
			return explorer.VoteFlag(v), true
		}
	}
	return 0, false
}

// lastVotes are the votes on the last blocks, the newest first: they stand in the
// blocks after them.
func (q *reading) lastVotes(blocks int) []voted {
	var sets []int64
	wanted := map[int64][]byte{}
	out := all(q, "votes", func(scan store.Scanner) (b voted, err error) {
		var set int64
		err = scan(&b.height, &b.proposer, &set, &b.votes)
		wanted[set], sets = nil, append(sets, set)
		return b, err
	}, "SELECT p.height, p.proposer, b.set_height, b.votes FROM (SELECT height, set_height, votes FROM blocks WHERE set_height >= 0 ORDER BY height DESC LIMIT ?) b JOIN blocks p ON p.height = b.height - 1 ORDER BY b.height DESC", blocks)
	for height := range wanted {
		var validators []byte
		q.row("validators", "SELECT validators FROM validator_sets WHERE height = ?", []any{height}, &validators)
		wanted[height] = validators
	}
	for i := range out {
		if out[i].set = wanted[sets[i]]; len(out[i].set) != len(out[i].votes)*store.ValidatorBytes {
			q.fail(errDamaged)
			return nil
		}
	}
	return out
}

// Validators are those of the newest block of which the votes are known, by
// power, with what they signed of the last UptimeWindow.
// The answer of a height is kept.
func (r *Reader) Validators(ctx context.Context) (*Validators, error) {
	return view(ctx, r, func(q *reading) *Validators {
		var height ledger.Height
		q.find("the cursor", "SELECT height FROM progress WHERE id = 1", nil, &height)
		q.mu.Lock()
		kept, of := q.validators, q.of
		q.mu.Unlock()
		if kept != nil && of == height {
			return kept
		}
		made := q.countVotes()
		if q.err == nil {
			q.mu.Lock()
			defer q.mu.Unlock()
			q.validators, q.of = made, height
		}
		return made
	})
}

func (q *reading) countVotes() *Validators {
	blocks := q.lastVotes(UptimeWindow)
	out := &Validators{Window: uint64(len(blocks)), Items: []Validator{}}
	if len(blocks) == 0 {
		return out
	}
	out.Height = uint64(blocks[0].height)
	index := map[string]int{}
	for set := blocks[0].set; len(set) > 0; set = set[store.ValidatorBytes:] {
		val := Validator{ConsensusAddress: append(wire.Bytes{}, set[:20]...), Power: binary.BigEndian.Uint64(set[20:])}
		val.Member, val.Name = q.memberOf(set[:20])
		index[string(set[:20])] = len(out.Items)
		out.TotalPower += val.Power
		out.Items = append(out.Items, val)
	}
	for _, b := range blocks {
		for i, flag := range b.votes {
			if at, ok := index[string(b.set[i*store.ValidatorBytes:][:20])]; ok {
				out.Items[at].count(explorer.VoteFlag(flag), uint64(b.height))
			}
		}
		if at, ok := index[string(b.proposer)]; ok {
			out.Items[at].Proposed++
		}
	}
	for i := range out.Items {
		val := &out.Items[i]
		val.Uptime = 1
		if all := val.Signed + val.Missed; all > 0 {
			val.Uptime = float64(val.Signed) / float64(all)
		}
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

// memberOf is the member that ever had a consensus key.
func (q *reading) memberOf(consensus []byte) (member *crypto.Address, name string) {
	q.find("a validator", "SELECT m.member, m.name FROM validator_keys k JOIN members m ON m.member = k.member WHERE k.address = ?", []any{consensus}, address{&member}, &name)
	return member, name
}

// HeatMap is how a validator voted on each of the last blocks, at most
// UptimeWindow.
func (r *Reader) HeatMap(ctx context.Context, validator ledger.ConsensusAddress, blocks int) (*HeatMap, error) {
	if blocks < 1 || blocks > UptimeWindow {
		return nil, &InvalidError{"blocks", "it is from 1 to 1000"}
	}
	return view(ctx, r, func(q *reading) *HeatMap {
		list := q.lastVotes(blocks)
		out := &HeatMap{ConsensusAddress: append(wire.Bytes{}, validator[:]...)}
		out.Member, out.Name = q.memberOf(validator[:])
		known := out.Member != nil
		letters := make([]byte, len(list))
		for i, b := range list {
			letter := byte('-')
			if flag, ok := b.vote(validator); ok {
				known = true
				letter = "msn"[min(flag, 2)]
				if letter == 's' && string(b.proposer) == string(validator[:]) {
					letter = 'p'
				}
			}
			letters[len(list)-1-i] = letter
			out.From = uint64(b.height)
		}
		if !known {
			q.fail(ErrNotFound)
		}
		out.Votes = string(letters)
		return out
	})
}

// setsAPage is how many changes of the validators one page looks at.
const setsAPage = 200

// PowerHistory is the validator's power at each height where the set of
// validators changed, the newest first.
func (r *Reader) PowerHistory(ctx context.Context, validator ledger.ConsensusAddress, p Page) (*List[PowerPoint], error) {
	l := &list{letter: 'P', what: "validators", from: "validator_sets", where: "1 = 1", numbers: []string{"height"}, span: everything,
		columns: "d.height, b.time_ms, d.power, d.validators", joins: "JOIN blocks b ON b.height = d.height"}
	return view(ctx, r, func(q *reading) *List[PowerPoint] {
		p.Limit, p.Ascending = min(q.limit(p), setsAPage), false
		return page(q, l, p, func(scan store.Scanner) (point PowerPoint, err error) {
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
