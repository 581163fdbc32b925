//go:build long

package sweep

import (
	"slices"
	"testing"

	"github.com/cometbft/cometbft/p2p"
	tmp2p "github.com/cometbft/cometbft/proto/tendermint/p2p"
)

func TestGeneratedTestCasesHaveUniqueNames(t *testing.T) {
	seen, counts := map[string]bool{}, map[string]int{}
	for _, c := range Cases() {
		if seen[c.Name] {
			t.Error("two cases are named ", c.Name)
		}
		seen[c.Name] = true
		counts[c.Subject()]++
	}
	t.Log(len(seen), "cases:", counts)
}

func TestCoverageCheckReportsAnUntestedPeerChannel(t *testing.T) {
	gaps := Gaps([]*p2p.ChannelDescriptor{{ID: 0x7f, MessageType: &tmp2p.Message{}}})
	for _, want := range []string{
		"channel 0x7f has no subject",
		"p2p.PexRequest has no case, and is not excluded",
		"p2p.NetAddress.Port has no row in ranges.txt",
		"gossip.Message.bytes is in ranges.txt, but in no message",
	} {
		if !slices.Contains(gaps, want) {
			t.Errorf("the gaps lack %q: %q", want, gaps)
		}
	}
}
