//go:build long

package retention

import (
	"reflect"
	"testing"
)

func TestFindGapReportsBlocksThatNoPeerRetains(t *testing.T) {
	for name, c := range map[string]struct {
		peers []Range
		want  *Gap
	}{
		"no peers":                         {nil, nil},
		"a peer has full history":          {[]Range{{500, 900}, {1, 900}}, nil},
		"a peer starts at the block":       {[]Range{{101, 900}}, nil},
		"the block is not committed yet":   {[]Range{{50, 100}}, nil},
		"all peers are pruned":             {[]Range{{500, 900}, {102, 900}, {700, 900}}, &Gap{101, 102}},
		"the other peers are also lagging": {[]Range{{0, 0}, {1, 100}, {500, 900}}, &Gap{101, 500}},
	} {
		if got := FindGap(101, c.peers); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
