//go:build long

package network

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/btcsuite/btcd/btcec/v2"

	"github.com/tallystick/tallystick/config"
)

const (
	cosigners = 3
	// horcruxNode is the address that the cosigners dial, on the host of validator 0.
	horcruxNode = "127.0.0.1:26659"
)

// horcrux is a Horcrux cluster with a threshold of two, which has the key of validator 0. It runs on that validator's host,
// because a cosigner listens on every interface.
type horcrux struct {
	*installation
	program, dir string
	processes    [cosigners]*process
}

// startHorcrux moves the key of the stopped validator 0 to a cluster, as docs/operate/remote-signers.md describes.
func startHorcrux(n *Network, program string) *horcrux {
	h := &horcrux{installation: &installation{Network: n}, program: program, dir: n.t.TempDir()}
	run := func(arguments ...string) {
		n.inside(n.validators[0].host, "", append([]string{program}, arguments...)...)
	}
	shards := []string{"--shards", fmt.Sprint(cosigners), "--out", h.dir, "--home", h.dir}
	for intact := false; !intact; intact = h.eciesKeysAreIntact() {
		run(append([]string{"create-ecies-shards"}, shards...)...)
	}
	run(append([]string{"create-ed25519-shards", "--chain-id", n.Ledger.ID, "--key-file", n.Home(0).ValidatorKeyFile(), "--threshold", "2"}, shards...)...)
	h.listenForSigner("signer.listen", horcruxNode)
	configure := []string{"config", "init", "--node", "tcp://" + horcruxNode, "--threshold", "2"}
	for i := range cosigners {
		configure = append(configure, "--cosigner", fmt.Sprint("tcp://127.0.0.1:", 2221+i))
	}
	for i := range cosigners {
		run(append(configure, "--home", h.home(i))...)
		h.start(i)
	}
	n.t.Cleanup(h.cleanUp)
	return h
}

// eciesKeysAreIntact reports whether the cosigners' public encryption keys are valid. Horcrux v3.3.2 writes an invalid key
// if a coordinate starts with a zero byte, and then cannot sign while that key's cosigner is the leader.
func (h *horcrux) eciesKeysAreIntact() bool {
	data, err := os.ReadFile(filepath.Join(h.home(0), "ecies_keys.json"))
	h.check(err)
	var file struct {
		Keys [][]byte `json:"eciesPubs"`
	}
	h.check(json.Unmarshal(data, &file))
	for _, key := range file.Keys {
		if _, err := btcec.ParsePubKey(key); err != nil {
			return false
		}
	}
	return true
}

func (h *horcrux) home(i int) string { return filepath.Join(h.dir, fmt.Sprint("cosigner_", i+1)) }

func (h *horcrux) start(i int) {
	p, err := launch(h.validators[0].host, h.home(i)+".log", []string{h.program, "start", "--home", h.home(i)}, nil)
	h.check(err)
	h.processes[i] = p
}

// stop stops cosigner i as a service manager does.
func (h *horcrux) stop(i int) {
	h.check(h.processes[i].cmd.Process.Signal(syscall.SIGTERM))
	h.Until("the cosigner has stopped", h.processes[i].running)
}

func (h *horcrux) waitConnected(i int) {
	h.Until("the cosigner has connected", func() error {
		if log := h.processes[i].output(); !strings.Contains(log, "Connected to Sentry") {
			return fmt.Errorf("its log ends with:\n%s", lastLines(log, shownLines))
		}
		return nil
	})
}

func (h *horcrux) cleanUp() {
	for i, p := range h.processes {
		_ = p.cmd.Process.Kill() // it may have exited
		<-p.done
		if h.t.Failed() {
			h.t.Logf("the end of the log of cosigner %d:\n%s", i+1, lastLines(p.output(), shownLines))
		}
	}
}

// horcruxNetwork is a network whose validator 0 uses Horcrux.
type horcruxNetwork struct {
	name       string
	validators int
	running    []int
	config     func(int, *config.Config)
	// suspended is the validators that are suspended once a cosigner has stopped. Until then, the others can leave a round
	// without validator 0, which must then repeat its unanswered precommit as a probe.
	suspended []int
}

var horcruxNetworks = []horcruxNetwork{
	{name: "sole validator", validators: 1, running: []int{0}},
	{name: "three of four validators", validators: 4, running: []int{0, 1, 2}},
	{name: "probes", validators: 4, running: []int{0, 1, 2, 3}, config: manyRounds, suspended: []int{3}},
}

// manyRounds is an Options.Config under which most proposals are late, so that a height takes several rounds.
func manyRounds(_ int, c *config.Config) {
	c.Consensus.TimeoutPropose, c.Consensus.TimeoutProposeDelta = time.Millisecond, 3*time.Millisecond
	c.Consensus.TimeoutPrevote, c.Consensus.TimeoutPrevoteDelta = time.Millisecond, time.Millisecond
	c.Consensus.TimeoutPrecommit, c.Consensus.TimeoutPrecommitDelta = time.Millisecond, time.Millisecond
}

// The environment variable HORCRUX is the path of a Horcrux binary. With -older, the nodes run an earlier release.
func TestChainThatNeedsHorcruxContinuesAfterEachRestartOfACosigner(t *testing.T) {
	program := os.Getenv("HORCRUX")
	if program == "" {
		t.Skip("set HORCRUX to the absolute path of a Horcrux binary")
	}
	for _, network := range horcruxNetworks {
		t.Run(network.name, func(t *testing.T) {
			t.Parallel()
			network.restartCosigners(t, program)
		})
	}
}

func (o horcruxNetwork) restartCosigners(t *testing.T, program string) {
	n, random := New(t, o.validators, Options{Hosts: true, Config: o.config}), Random(t)
	h := startHorcrux(n, program)
	n.omitDefaultSettings()
	for _, i := range o.running {
		if *olderBinary != "" {
			n.Replace(i, *olderBinary, "start")
		}
		n.Start(i)
	}
	n.WaitCaughtUp(o.running...)
	load := n.StartLoad(LoadOptions{To: []int{0}})
	restarts := 0
	t.Cleanup(func() {
		log := n.FullLog(0)
		t.Logf("%d restarts of a cosigner, %d refused probes, %d payments",
			restarts, strings.Count(log, "its signer refuses to vote in an earlier round"), load.Receipts())
	})
	for range Rounds(t, 3, 10, 100) {
		load.WaitReceipts(1 + random.IntN(4*accounts))
		cosigner := random.IntN(cosigners)
		h.stop(cosigner)
		n.Pause(o.suspended...)
		h.start(cosigner)
		h.waitConnected(cosigner)
		restarts++
		n.WaitHeight(0, n.WaitHeight(0, 0).Height+3)
		n.Resume(o.suspended...)
	}
	load.Stop()
	load.Verify(o.running...)
	n.SameChain(o.running...)
	n.VotedOnce()
}
