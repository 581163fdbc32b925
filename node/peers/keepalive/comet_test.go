package keepalive

import (
	"testing"
	"time"

	cometconfig "github.com/cometbft/cometbft/config"
	"github.com/cometbft/cometbft/p2p"
	"github.com/cometbft/cometbft/p2p/conn"

	"github.com/tallystick/tallystick/ledger"
)

// The reactor relies on CometBFT's concrete node info type and on its count of received bytes.
func TestCometBFTExposesAPeersChannelsAndReceivedByteCount(t *testing.T) {
	switches := p2p.MakeConnectedSwitches(cometconfig.DefaultP2PConfig(), 2, func(_ int, s *p2p.Switch) *p2p.Switch {
		s.AddReactor("KEEPALIVE", New(func() ledger.Height { return 7 }))
		t.Cleanup(func() { _ = s.Stop() })
		return s
	}, p2p.Connect2Switches)
	p := switches[0].Peers().Copy()[0]
	if limit := idleLimit(p); limit != maxIdleChecks {
		t.Errorf("the peer's channel is not recognized: the limit is %d checks", limit)
	}
	poll, timeout := time.Tick(10*time.Millisecond), time.After(time.Minute)
	for before := p.Status().RecvMonitor.Bytes; p.Status().RecvMonitor.Bytes == before; {
		select {
		case <-poll:
		case <-timeout:
			t.Fatal("the count of received bytes does not increase")
		}
	}
}

func TestIdleTimeoutForJoiningPeersIsAtLeastTwoCometBFTPingIntervals(t *testing.T) {
	if ping := conn.DefaultMConnConfig().PingInterval; maxIdleChecksJoining*interval < 2*ping {
		t.Errorf("CometBFT pings only every %s", ping)
	}
}
