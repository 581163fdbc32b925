//go:build long

package compat

import (
	"encoding/json"
	"errors"
	"os/exec"
	"strings"
	"testing"
	"time"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/test/byzantine"
	"github.com/tallystick/tallystick/test/network"
)

// testFaultyWithOldValidators runs two validators of an old release, a current one, and a faulty one that pads its blocks.
// The old and the faulty validators commit those blocks. The current validator votes against them, but must follow the chain.
func testFaultyWithOldValidators(t *testing.T, old string) {
	const current, faulty = 2, 3
	m := &mixed{t: t, Network: network.New(t, 4, network.Options{
		Config: func(_ int, c *config.Config) {
			c.Consensus.TimeoutPropose, c.Consensus.TimeoutCommit = 5*time.Second, 100*time.Millisecond
		},
	})}
	relay := m.Corrupt(faulty, 1, byzantine.Member{OnlyAlters: byzantine.PadBlock}, 1)
	m.useRelease(0, old)
	m.useRelease(1, old)
	for i := range faulty {
		m.Start(i)
	}
	m.StartFaulty(faulty)
	for _, i := range m.All() {
		m.WaitHeight(i, 1)
	}
	load := m.StartLoad(network.LoadOptions{To: []int{0, 1, current}})
	load.WaitReceipts(16)
	relay.Start(0)
	m.Until("the current validator rejects a padded block", func() error {
		if !strings.Contains(m.Log(current), "encoding is not canonical") {
			return errors.New("its log does not say so")
		}
		return nil
	})
	m.WaitHeight(current, m.Height()+16)
	m.Kill(faulty) // without the faulty validator, a quorum needs the current validator's votes
	load.WaitReceipts(50)
	load.Stop()
	m.SameChain(0, 1, current)

	m.Stop(current)
	out, err := exec.Command(network.Build(t), "audit", "--json", "--home", string(m.Home(current)), "--work", t.TempDir()).Output()
	var report struct{ FaultyBlocks []json.RawMessage }
	if err := errors.Join(err, json.Unmarshal(out, &report)); err != nil || len(report.FaultyBlocks) == 0 {
		t.Fatalf("the audit reports no padded block: %v\n%s", err, out)
	}
	for _, block := range report.FaultyBlocks {
		if !strings.Contains(string(block), strings.ToLower(m.Identity(faulty).ValidatorAddress)) {
			t.Errorf("the audit does not name the faulty member: %s", block)
		}
	}
}
