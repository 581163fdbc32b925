package comet

import (
	"reflect"
	"strings"
	"testing"

	"github.com/cometbft/cometbft/p2p"
)

func TestReleaseVersionAnnouncedByAPeerIsParsed(t *testing.T) {
	future := Release{Version: "v9.0.0-rc.1+dirty", Protocols: []uint64{1, 9}}
	for text, want := range map[string]*Release{
		future.announcement("ab"): &future,
		Release{Version: "é", Protocols: []uint64{1}}.announcement(""): {"dev", []uint64{1}},
		`{"version":"v1","protocols":[1],"later":1}`:                   {"v1", []uint64{1}},

		"":                      nil,
		"tcp://127.0.0.1:26657": nil,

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
		info := p2p.DefaultNodeInfo{Other: p2p.DefaultNodeInfoOther{RPCAddress: text}}
		if got := ReleaseOf(info); !reflect.DeepEqual(got, want) {
			t.Errorf("%s: got %+v, want %+v", text, got, want)
		}
	}
}

// Peers of other releases read the same field.
func TestAnnouncementIncludesAnyRound(t *testing.T) {
	got := Release{Version: "v1", Protocols: []uint64{1}}.announcement("ab")
	if want := `{"version":"v1","protocols":[1],"anyRound":true,"genesis":"ab"}`; got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
