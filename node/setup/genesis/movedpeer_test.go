package genesis

import (
	"errors"
	"slices"
	"testing"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

func TestJoiningKeepsTheAddressOfAFounderThatHasMoved(t *testing.T) {
	_, a := founder(t, 'a')
	_, b := founder(t, 'b')
	document, moved := foundedBy(t, "two-banks", a, b), a.NodeID.String()+"@moved.example:1"
	for name, join := range map[string]func(nodehome.Dir, string) error{
		"join": Join,
		"install": func(home nodehome.Dir, path string) error {
			_, err := Install(home, path, true)
			return err
		},
	} {
		home, _ := founder(t, 'c')
		if err := errors.Join(config.AddPeers(home.ConfigFile(), []string{moved}), join(home, document)); err != nil {
			t.Fatal(err)
		}
		settings, err := config.Load(home.ConfigFile())
		if err != nil || !slices.Equal(settings.P2P.Peers, []string{moved, b.Peer()}) {
			t.Errorf("%s: peers %v, %v", name, settings.P2P.Peers, err)
		}
	}
}
