//go:build long

package compat

import (
	"testing"

	"github.com/tallystick/tallystick/test/compat/homes"
	"github.com/tallystick/tallystick/test/compat/released"
	"github.com/tallystick/tallystick/test/network"
)

// A node loses power while it migrates an old release's data. After a restart, it must give the recorded
// responses without rebuilding the explorer's index. By default only the first release is tested, because it
// needs the most migrations.
func TestPowerCutsDuringMigrationLoseNoData(t *testing.T) {
	releases := released.All[:1]
	if network.InCampaign() {
		releases = released.All
	}
	forEach(t, releases, testPowerCuts)
}

func testPowerCuts(t *testing.T, r released.Release) {
	random, program := network.Random(t), network.Build(t)
	env := []string{"TALLY_P2P_LISTEN=" + anyPort, "TALLY_RPC_LISTEN=" + anyPort, "TALLY_METRICS_LISTEN=" + anyPort, "TALLY_EXPLORER_LISTEN=" + anyPort}
	home := unpack(t, r, homes.Stopped).home
	operations := network.NewDisk(t, home, random).Measure("node started", env, program, "start", "--home", home)
	rounds := network.Rounds(t, 1, 1, 30)
	for range rounds {
		loss := network.Losses[random.IntN(len(network.Losses))]
		t.Run(string(loss), func(t *testing.T) {
			n := unpack(t, r, homes.Stopped)
			n.markExplorer()
			disk := network.NewDisk(t, n.home, random)
			disk.Run(random.IntN(operations), loss, env, program, "start", "--home", n.home)
			n.start()
			n.explorerAt(n.pay())
			n.ask(func(q homes.Question) bool { return !q.Newest && isRPC(q) })
			n.sameExplorer()
		})
	}
	t.Logf("%d power cuts for each release, within %d disk operations for %s", rounds, operations, r.Name)
}
