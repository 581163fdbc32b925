package retention

import (
	"errors"
	"reflect"
	"testing"

	"github.com/cometbft/cometbft/p2p"
)

func TestFindGap(t *testing.T) {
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

type rejectingReactor struct{ p2p.Reactor }

func (rejectingReactor) FilterMsgBytes(byte, p2p.Peer, []byte) error { return errors.ErrUnsupported }

func TestRecorderKeepsMessageFilter(t *testing.T) {
	var filter p2p.MsgBytesFilter = recorder{rejectingReactor{}}
	if err := filter.FilterMsgBytes(0, nil, nil); !errors.Is(err, errors.ErrUnsupported) {
		t.Errorf("the message was not filtered: %v", err)
	}
}
