package ledger

import "testing"

func TestPositionInTheChainCanStepAcrossBlockBoundaries(t *testing.T) {
	order := []Place{FirstPlace(3), {3, 0}, {3, 1}}
	for _, p := range append(order, Place{3, 7}, LastPlace(3)) {
		next := p.Next()
		if next.Compare(p) != 1 || p.Compare(next) != -1 {
			t.Errorf("%v comes after %v", p, next)
		}
		if back, ok := next.Previous(); !ok || back != p {
			t.Errorf("before %v comes %v, not %v", next, back, p)
		}
	}
	for i := range order[1:] {
		if order[i].Next() != order[i+1] {
			t.Errorf("after %v comes %v", order[i], order[i].Next())
		}
	}
	if LastPlace(3).Next() != FirstPlace(4) {
		t.Error("a place was left out at the end of a block")
	}
	if p, ok := FirstPlace(0).Previous(); ok {
		t.Errorf("before the genesis comes %v", p)
	}
}
