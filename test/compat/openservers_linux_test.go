//go:build long

package compat

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/pelletier/go-toml/v2"

	"github.com/tallystick/tallystick/config"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/test/compat/released"
	"github.com/tallystick/tallystick/test/network"
)

// Four validators of the latest release listen on every address. The last requires API keys for JSON-RPC, from a file that
// the release wrote, and the others are open. Their operators first upgrade without reading anything, and then follow
// `tally config check`.
func TestRollingUpgradeWithOpenServersNeverHaltsTheChain(t *testing.T) {
	const keyed = 3
	old, current := releaseBinary(t, released.Latest()), network.Build(t)
	m := &mixed{t: t, nonces: map[string]ledger.Nonce{}, Network: network.New(t, 4, network.Options{
		People: []string{payer}, Hosts: true,
		Config: func(i int, c *config.Config) {
			c.RPC.Listen, c.Explorer.Listen = "0.0.0.0:8545", "0.0.0.0:8845"
			if i == keyed {
				c.RPC.KeysFile = "apikeys.toml"
			}
		},
	})}
	keysFile := filepath.Join(string(m.Home(keyed)), "apikeys.toml")
	operator := newAPIKey(t, old, "--file", keysFile, "--name", "operator", "--scope", "read,submit")
	customer := newAPIKey(t, old, "--file", keysFile, "--name", "customer", "--scope", "read,submit", "--account", ledgertest.Address(payer).String())
	m.RPC(keyed).APIKey = operator
	for _, i := range m.All() {
		m.useRelease(i, old)
	}
	m.StartAll()
	m.mustSend(0, payer, m.payment())
	configCheck := func(i int) (string, error) {
		out, err := exec.Command(current, "config", "check", "--home", string(m.Home(i))).CombinedOutput()
		return string(out), err
	}

	t.Log("without the upgrade steps")
	for _, i := range m.All() {
		m.install(i)
		m.proposesAgain(i)
	}
	for i := range keyed {
		if _, err := m.RPC(i).Status(t.Context()); !errors.Is(err, syscall.ECONNREFUSED) {
			t.Errorf("the open JSON-RPC server of validator %d is not closed: %v", i, err)
		}
		report, err := configCheck(i)
		for _, remedy := range []string{"rpc.public", "explorer.public"} {
			if err == nil || !strings.Contains(report, remedy) || !strings.Contains(m.Log(i), remedy) {
				t.Errorf("the check or the log of validator %d does not name %s: %v\n%s", i, remedy, err, report)
			}
		}
	}
	m.RPC(keyed).APIKey = customer
	m.mustSend(keyed, payer, m.payment())
	m.RPC(keyed).APIKey = operator

	t.Log("with the upgrade steps")
	for i := range keyed {
		settings := m.settings(m.Home(i).ConfigFile())
		settings["rpc"].(map[string]any)["public"] = true
		settings["explorer"].(map[string]any)["public"] = true
		text, err := toml.Marshal(settings)
		check(t, err)
		check(t, os.WriteFile(m.Home(i).ConfigFile(), text, 0o600))
		if report, err := configCheck(i); err != nil {
			t.Fatalf("validator %d: %v\n%s", i, err, report)
		}
		m.install(i)
		m.proposesAgain(i)
		m.mustSend(i, payer, m.payment())
	}
	m.SameChain(m.All()...)
	m.VotedOnce()
}

// newAPIKey runs `tally apikey new`, and returns the secret.
func newAPIKey(t *testing.T, program string, flags ...string) string {
	t.Helper()
	out, err := exec.Command(program, append([]string{"apikey", "new", "--json"}, flags...)...).Output()
	check(t, err)
	var created struct{ Secret string }
	check(t, json.Unmarshal(out, &created))
	return created.Secret
}

var heightMetric = regexp.MustCompile(`(?m)^tallystick_app_height (\d+)$`)

// proposesAgain waits until the restarted validator i has proposed a new block and committed it. It does not use that
// validator's JSON-RPC.
func (m *mixed) proposesAgain(i int) {
	m.t.Helper()
	height := m.WaitHeight(m.last(), 1).Height + 2 // the next blocks may have been proposed before the restart
	m.Until(fmt.Sprintf("validator %d proposes a block", i), func() error {
		if m.proposer(height) != i {
			height++
			return fmt.Errorf("no block before %d is its own", height)
		}
		metrics, err := m.Monitor(i, "/metrics")
		if match := heightMetric.FindSubmatch(metrics); match != nil {
			if reached, _ := strconv.ParseUint(string(match[1]), 10, 64); reached >= height {
				return nil
			}
		}
		return errors.Join(err, fmt.Errorf("it has not committed block %d", height))
	})
}
