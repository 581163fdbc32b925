package comet

import (
	"reflect"
	"strings"
	"testing"

	"github.com/cometbft/cometbft/p2p"
)

func TestReleaseVersionAnnouncedByAPeerIsParsed(t *testing.T) {
	future, old := Release{Version: "v9.0.0-rc.1+dirty", Protocols: []uint64{1, 9}}, &Release{"0.2.0", []uint64{1, 2}, true}
	for text, want := range map[string]*Release{
		future.announcement("ab"): &future,
		Release{Version: "é", Protocols: []uint64{1}}.announcement(""): {"dev", []uint64{1}, false},
		`{"version":"v1","protocols":[1],"Inferred":true,"later":1}`:   {"v1", []uint64{1}, false},

		"":                      old,
		"tcp://127.0.0.1:26657": old,

		`{`:                                  nil,
		`{"version":"v1"}`:                   nil,
		`{"protocols":[1]}`:                  nil,
		`{"version":"v1\n","protocols":[1]}`: nil,
		`{"version":"\u001b[2J","protocols":[1]}`:         nil,
		`{"version":"v1: enough","protocols":[1]}`:        nil,
		`{"version":"v1","protocols":[-1]}`:               nil,
		`{"version":"v1","protocols":[9007199254740993]}`: nil,

		`{"version":"` + strings.Repeat("v", 65) + `","protocols":[1]}`:              nil,
		`{"version":"v1","protocols":[` + strings.Repeat("1,", maxProtocols) + `1]}`: nil,
	} {
		info := p2p.DefaultNodeInfo{Channels: []byte("\x72\x70\x71" + cometChannels), Other: p2p.DefaultNodeInfoOther{RPCAddress: text}}
		if got := ReleaseOf(info); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, want %+v", text, got, want)
		}
	}
	for _, channels := range []string{"", "\x60\x61", cometChannels + "\x70"} {
		if got := ReleaseOf(p2p.DefaultNodeInfo{Channels: []byte(channels)}); got != nil {
			t.Errorf("the channels %x are taken for %+v", channels, got)
		}
	}
}
