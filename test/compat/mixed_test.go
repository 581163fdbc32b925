//go:build long

package compat

import (
	"bytes"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/pelletier/go-toml/v2"

	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/ledger/ledgertest"
	"github.com/tallystick/tallystick/rpc/wire"
	"github.com/tallystick/tallystick/test/compat/released"
	"github.com/tallystick/tallystick/test/network"
)

// Validators of the latest release and of the current code run in the same networks. No block can be committed without a vote
// of each.
func TestMixedReleasesRunInOneNetwork(t *testing.T) {
	latest := released.Latest()
	old := releaseBinary(t, latest)
	t.Run("downgrade", func(t *testing.T) { testDowngrade(t, old) })
	t.Run("rolling upgrade", func(t *testing.T) { testRollingUpgrade(t, latest, old) })
	t.Run("newest protocol", func(t *testing.T) { testNewestProtocol(t, latest, old) })
	if network.InCampaign() {
		t.Run("median switch", func(t *testing.T) { testMedianSwitch(t, old) })
	}
}

// binaries has the paths of the releases that have been built.
var binaries = map[released.Release]string{}

// releaseBinary returns the path of a release's binary, which it builds from the Git history on first use. It is not
// safe for concurrent use.
func releaseBinary(t *testing.T, r released.Release) string {
	t.Helper()
	if binaries[r] == "" {
		source, err := r.CachedSource()
		check(t, err)
		program, err := r.Build(source, network.Dir(t))
		check(t, err)
		binaries[r] = program
	}
	return binaries[r]
}

// testRollingUpgrade runs validators 0 and 1 on a release, and 2 and 3 on the current code.
// They must agree on blocks, exchange pending transactions, allow a rolling upgrade,
// activate the newest protocol version they share, and halt before an unknown one.
func testRollingUpgrade(t *testing.T, r released.Release, binary string) {
	old := []int{0, 1}
	today := network.Build(t)
	m := &mixed{t: t, nonces: map[string]ledger.Nonce{}, Network: network.New(t, 4, network.Options{People: []string{payer}})}
	for _, i := range old {
		m.useRelease(i, binary)
	}
	m.StartAll()
	for _, i := range old {
		if version := m.WaitHeight(i, 1).Version; version != r.Name {
			t.Fatalf("validator %d runs version %q, want %s", i, version, r.Name)
		}
	}
	load := m.StartLoad(network.LoadOptions{})
	load.WaitReceipts(200)
	m.allPropose()
	load.WaitReceipts(50)
	// Check transaction gossip while the load is running. On an idle network, an empty block follows each transaction, so
	// only every second validator would get to propose a transaction.
	for _, i := range old {
		m.gossip(i, 2, 3)
		m.gossip(2, i)
	}
	load.Stop()
	load.Verify(m.All()...)
	m.SameChain(m.All()...)
	m.connected()
	m.showsRelease(r, old...)

	m.install(0)
	m.WaitCaughtUp(0)
	load.Verify(0)
	m.connected()
	m.activate(r.Protocol)
	m.SameChain(m.All()...)
	m.VotedOnce()

	height := m.upgrade()
	m.goOnWithout(today, height)
}

// payer names an account that the background load generator does not use.
const payer = "payer"

// mixed is a network of released and current validators.
type mixed struct {
	*network.Network
	t         *testing.T
	nonces    map[string]ledger.Nonce // the next nonce, by sender
	proposals uint64                  // the number of proposals so far
}

// useRelease switches validator i to a released binary, and removes the settings that the
// release does not know from its configuration.
func (m *mixed) useRelease(i int, program string) {
	m.t.Helper()
	m.Replace(i, program, "start")
	home := filepath.Join(m.t.TempDir(), "released")
	if out, err := exec.Command(program, "init", "--home", home).CombinedOutput(); err != nil {
		m.t.Fatalf("%v: %s", err, out)
	}
	known := m.settings(filepath.Join(home, "config.toml"))
	file := m.Home(i).ConfigFile()
	settings := m.settings(file)
	// Keep the test's [comet] overrides. They are absent from the default config.toml, so retain would delete them.
	if overrides, _ := settings["comet"].(map[string]any); len(overrides) > 0 {
		known["comet"] = overrides
	}
	retain(settings, known)
	text, err := toml.Marshal(settings)
	if err != nil {
		m.t.Fatal(err)
	}
	if err := os.WriteFile(file, text, 0o600); err != nil {
		m.t.Fatal(err)
	}
}

func (m *mixed) settings(file string) (settings map[string]any) {
	m.t.Helper()
	text, err := os.ReadFile(file)
	if err == nil {
		err = toml.Unmarshal(text, &settings)
	}
	if err != nil {
		m.t.Fatal(err)
	}
	return settings
}

// retain deletes the settings that are not in `known`.
func retain(settings, known map[string]any) {
	for name, value := range settings {
		other, ok := known[name]
		if !ok {
			delete(settings, name)
		} else if section, ok := value.(map[string]any); ok {
			retain(section, other.(map[string]any))
		}
	}
}

// install restarts a validator with the current release.
func (m *mixed) install(i int) {
	m.t.Helper()
	m.Stop(i)
	m.Replace(i, network.Build(m.t), "start")
	m.Start(i)
}

// last is the validator with the highest index, which runs the current code.
func (m *mixed) last() int { return len(m.All()) - 1 }

// proposer is the validator that proposed a block.
func (m *mixed) proposer(height uint64) int {
	m.t.Helper()
	m.WaitHeight(m.last(), height)
	var block wire.Block
	m.Read(m.last(), &block, network.Ask("ledger_getBlock", height))
	for _, i := range m.All() {
		address, err := hex.DecodeString(m.Identity(i).ValidatorAddress)
		if err != nil {
			m.t.Fatal(err)
		}
		if bytes.Equal(address, block.Proposer) {
			return i
		}
	}
	m.t.Fatalf("block %d was proposed by %x, which is no validator here", height, block.Proposer)
	return 0
}

// allPropose waits until each validator has proposed a committed block.
func (m *mixed) allPropose() {
	m.t.Helper()
	seen, looked := map[int]bool{}, uint64(0)
	m.Until("each validator has proposed a block", func() error {
		for top := m.WaitHeight(m.last(), 1).Height; looked < top; {
			looked++
			seen[m.proposer(looked)] = true
		}
		if len(seen) < len(m.All()) {
			return fmt.Errorf("up to block %d only %v have", looked, seen)
		}
		return nil
	})
}

// connected waits until each validator is connected with all others.
func (m *mixed) connected() {
	m.t.Helper()
	m.Until("all validators are connected", func() error {
		for _, i := range m.All() {
			var peers wire.Peers
			if err := m.RPC(i).Read(m.t.Context(), &peers, network.Ask("ledger_peers")); err != nil {
				return err
			}
			if len(peers.Items) != len(m.All())-1 {
				return fmt.Errorf("validator %d is connected with %d", i, len(peers.Items))
			}
		}
		return nil
	})
}

// gossip sends transactions to a single validator until one of `others` proposes one, which proves that gossip
// delivered it.
func (m *mixed) gossip(from int, others ...int) {
	m.t.Helper()
	m.Until(fmt.Sprintf("a transaction goes from validator %d to one of %v", from, others), func() error {
		receipt, err := m.send(from, payer, m.payment())
		if err != nil {
			return err
		}
		proposer := m.proposer(receipt.Height)
		for _, other := range others {
			if proposer == other {
				return nil
			}
		}
		return fmt.Errorf("block %d with it is by validator %d", receipt.Height, proposer)
	})
}

func (m *mixed) payment() ledger.Operation {
	return &ledger.Transfer{Legs: []ledger.Leg{{
		From: ledgertest.Address(payer), To: ledgertest.Address("issuer"), Asset: m.Ledger.Settlement, Amount: ledger.NewAmount(1),
	}}}
}

// send signs an operation, sends it to a validator, and waits for its receipt. After an
// error the same nonce is used again.
func (m *mixed) send(to int, sender string, op ledger.Operation) (receipt wire.Receipt, err error) {
	key := ledgertest.Key(sender)
	body := &ledger.Body{Sender: key.Address(), Nonce: m.nonces[sender], Op: op}
	signature := ledger.Signature{Scheme: ledger.SchemeBodyHash, Signature: key.Sign(m.Ledger.BodyHash(body))}
	raw := wire.Bytes(ledger.EncodeNative(m.Ledger, body, []ledger.Signature{signature}))
	if err := m.RPC(to).Read(m.t.Context(), &receipt, network.Ask("ledger_sendRawTransactionSync", raw, 2000)); err != nil {
		return receipt, err
	}
	m.nonces[sender]++
	if receipt.Code != 0 {
		m.t.Fatalf("%T of %s: %s", op, sender, receipt.Message)
	}
	return receipt, nil
}

// mustSend repeats send until the operation has a receipt.
func (m *mixed) mustSend(to int, sender string, op ledger.Operation) (receipt wire.Receipt) {
	m.t.Helper()
	m.Until(fmt.Sprintf("%s has its receipt", sender), func() (err error) {
		receipt, err = m.send(to, sender, op)
		return err
	})
	return receipt
}

// vote passes a proposal for a protocol upgrade, and returns the upgrade height.
func (m *mixed) vote(protocol uint64, release string) (height uint64) {
	m.t.Helper()
	m.proposals++
	height = m.Height() + 60
	m.mustSend(3, "validator0", &ledger.Propose{VotingPeriod: 3600, Actions: ledger.ActionList{
		&ledger.ScheduleUpgradeAction{Version: protocol, Height: height, Name: release},
	}})
	for i := 1; i < m.last(); i++ {
		m.mustSend(3, fmt.Sprint("validator", i), &ledger.CastVote{Proposal: m.proposals, Choice: ledger.ChoiceYes})
	}
	return height
}

// schedule is like vote, but also advances the chain to the block before the upgrade.
func (m *mixed) schedule(protocol uint64, release string) (height uint64) {
	m.t.Helper()
	height = m.vote(protocol, release)
	m.Until(fmt.Sprintf("the network is at height %d", height-1), func() error {
		if top := m.Height(); top < height-1 {
			_, err := m.send(2, payer, m.payment())
			return errors.Join(err, fmt.Errorf("it is at %d", top))
		}
		return nil
	})
	return height
}

// activate upgrades the network to a protocol version that all validators support.
func (m *mixed) activate(protocol uint64) {
	m.t.Helper()
	height := m.schedule(protocol, "supported")
	m.Until("a payment is committed after the upgrade", func() error {
		_, err := m.send(1, payer, m.payment())
		return err
	})
	for _, i := range m.All() {
		m.WaitHeight(i, height+1)
		var params struct{ Protocol uint64 }
		if m.Read(i, &params, network.Ask("ledger_getParams")); params.Protocol != protocol {
			m.t.Errorf("validator %d uses protocol %d, want %d", i, params.Protocol, protocol)
		}
	}
}

// upgrade schedules a protocol version that no validator supports. All must halt before
// the upgrade height and name the required release, both after the vote and on restart.
func (m *mixed) upgrade() (height uint64) {
	m.t.Helper()
	const release = "of the far future"
	height = m.schedule(1000, release)
	for _, i := range m.All() {
		m.WaitHeight(i, height-1)
	}
	if top := m.SameChain(m.All()...); top != height-1 {
		m.t.Errorf("they agree up to %d, want %d", top, height-1)
	}
	for _, i := range m.All() {
		if log := m.Log(i); !strings.Contains(log, "install the release before then") || !strings.Contains(log, release) {
			m.t.Errorf("validator %d has not warned:\n%s", i, log)
		}
	}
	m.Kill(m.All()...)
	for _, i := range m.All() {
		m.Start(i)
		if code, log := m.WaitExit(i); code != 1 || !strings.Contains(log, `install release "`+release+`"`) {
			m.t.Errorf("validator %d ends with exit code %d, and does not say what it needs:\n%s", i, code, log)
		}
	}
	return height
}

// goOnWithout skips the upgrade at a height: every validator runs the current code, and is configured to skip that
// height.
func (m *mixed) goOnWithout(today string, height uint64) {
	m.t.Helper()
	for _, i := range m.All() {
		file := m.Home(i).ConfigFile()
		settings := m.settings(file)
		settings["consensus"].(map[string]any)["skip_upgrades"] = []uint64{height}
		text, err := toml.Marshal(settings)
		if err == nil {
			err = os.WriteFile(file, text, 0o600)
		}
		if err != nil {
			m.t.Fatal(err)
		}
		m.Replace(i, today, "start")
		m.Start(i)
	}
	for _, i := range m.All() {
		m.WaitHeight(i, height+1)
	}
	if _, err := m.send(0, payer, m.payment()); err != nil {
		m.t.Error(err)
	}
	m.SameChain(m.All()...)
}
