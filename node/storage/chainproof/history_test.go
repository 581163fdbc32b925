package chainproof

import (
	"math/rand/v2"
	"testing"

	"github.com/tallystick/tallystick/node/storage/chainproof/chaintest"
)

func TestOnlyProofsOfDifferentChainsConflict(t *testing.T) {
	build := func(plan map[int64]int64, faults map[int64]chaintest.Fault) *chain {
		return &chain{chaintest.NewFaulty(t, rand.New(rand.NewPCG(1, 1)), 32, plan, faults)}
	}
	proof := func(c *chain, height int64) *Proof {
		p, err := Links(t.TempDir()).Build(c, height, 3)
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	steady, changed := build(map[int64]int64{}, nil), build(map[int64]int64{10: 500}, nil)
	forked := build(map[int64]int64{}, map[int64]chaintest.Fault{10: {Round: 1}})
	returned := build(map[int64]int64{5: 500, 10: 1000}, nil)
	abridged := proof(returned, 30)
	abridged.Signed = abridged.Signed[2:]
	for name, c := range map[string]struct {
		a, b *Proof
		want bool
	}{
		"the same proof":                    {proof(changed, 20), proof(changed, 20), false},
		"just before a change":              {proof(changed, 10), proof(changed, 30), false},
		"just after a change":               {proof(changed, 11), proof(changed, 30), false},
		"before the fork":                   {proof(steady, 5), proof(changed, 30), false},
		"a period is omitted":               {abridged, proof(returned, 20), false},
		"other blocks of the same set":      {proof(steady, 20), proof(forked, 22), true},
		"the first set has a longer chain":  {proof(steady, 30), proof(changed, 20), true},
		"the first set has a shorter chain": {proof(steady, 20), proof(changed, 30), true},
	} {
		if a, b := c.a.History(), c.b.History(); a.Conflicts(b) != c.want || b.Conflicts(a) != c.want {
			t.Errorf("%s: want a conflict: %t", name, c.want)
		}
	}
}
