package keepalive

import (
	"net"
	"testing"

	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/p2p/mock"
	"github.com/cosmos/gogoproto/proto"

	"github.com/tallystick/tallystick/internal/fuzztest"
)

// FuzzStatus checks that the reactor records any status that can be decoded.
func FuzzStatus(tf *testing.F) {
	f := fuzztest.New(tf)
	seed, err := proto.Marshal(&Status{Height: 1 << 63, Time: -1 << 63})
	if err != nil {
		tf.Fatal(err)
	}
	f.Add(seed)
	f.Add([]byte{1 << 3, 7, 9<<3 | 2, 1, 0}) // with a field of a later release
	r := New(nil)
	peer := r.InitPeer(mock.NewPeer(net.IPv4(127, 0, 0, 1)))
	f.Fuzz(func(t *testing.T, in []byte) {
		var status Status
		if proto.Unmarshal(in, &status) != nil {
			return
		}
		r.Receive(p2p.Envelope{Src: peer, Message: &status})
		if got := PeerStatusOf(peer); uint64(got.Height) != status.Height {
			t.Errorf("recorded %+v for %v", got, &status)
		}
	})
}
