package main

import (
	"os"
	"path/filepath"
	"strconv"
	"time"

	"github.com/tallystick/tallystick/test/compat/homes"
)

// recordSuccessor exports the stopped home to a successor whose only member is Bank A, following
// docs/recover/successor.md. It runs the successor for one payment, and saves its responses and its home.
func (m *maker) recordSuccessor() {
	must(os.CopyFS(filepath.Join(m.dir, "predecessor"), os.DirFS(m.output(homes.Stopped))))
	must(os.Remove(filepath.Join(m.dir, "predecessor", "keys", "priv_validator_key.json")))
	admin, err := filepath.Glob(filepath.Join(m.home(), "keys", "UTC--*"))
	must(err)
	id := m.networkID() + "-2"
	m.homeName = homes.SuccessorNode
	m.tally("init", "--home", m.homeName, "--name", banks[0], "--light", "--address", local(p2pPort))
	m.write("successor-card.json", m.tally("member", "card", "--home", m.homeName, "--network-id", id, "--admin", admin[0]))
	m.tally("genesis", "export", "--network-id", id, "--time", time.Now().UTC().Format(time.RFC3339), "--from", "predecessor",
		"--last-block", strconv.FormatUint(m.recording.Height, 10), "--abandon-member", m.address("Bank D"), "--accept", "strandedDeposits",
		"--output", "successor", "successor-card.json")
	// The export's report is not saved, because it contains the absolute path of its source.
	must(os.Remove(filepath.Join(m.dir, "successor", "report.json")))
	must(os.CopyFS(filepath.Dir(m.output(homes.SuccessorGenesis)), os.DirFS(filepath.Join(m.dir, "successor"))))
	m.tally("genesis", "install", "--home", m.homeName, m.output(homes.SuccessorGenesis))
	m.configureNode()

	m.start()
	var account struct{ NextNonce uint64 } // the predecessor continued after the exported block
	m.call(&account, "ledger_getAccount", m.address("alice"))
	m.nonces = map[string]uint64{"alice": account.NextNonce}
	m.sent = nil
	m.proposal = 0
	m.pay("on the successor")
	m.waitIdle()
	m.recording.Successor = &homes.Recording{APIKey: m.apiKey, Passphrase: passphrase, Height: m.height()}
	r := recorder{m, m.recording.Successor}
	r.blocks()
	r.state()
	for _, path := range []string{"/movements?limit=1000", "/accounts?limit=1000", "/assets", "/holds?limit=1000", "/members", "/allowances", "/totals"} {
		r.read(true, "%s", path)
	}
	m.stop(os.Interrupt)
	m.saveHome(homes.SuccessorNode)
}
