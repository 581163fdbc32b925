package main

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"time"

	"github.com/tallystick/tallystick/node/control"
	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/test/compat/homes"
)

// output returns a path in the directory that is packed at the end.
func (m *maker) output(name string) string { return filepath.Join(m.dir, "output", name) }

// copyRecords are the files in which a home records its backups and archives.
var copyRecords = []string{"archives.json", "backups.json", "last-copy.json"}

// saveHome copies the node's home to the output directory. It omits copyRecords, which have absolute paths on this machine.
func (m *maker) saveHome(name string) {
	_ = os.Remove(control.SocketFile(nodehome.Dir(m.home()).DataDir())) // left by a killed node; os.CopyFS rejects it
	must(os.CopyFS(m.output(name), os.DirFS(m.home())))
	for _, file := range copyRecords {
		must(os.RemoveAll(filepath.Join(m.output(name), file)))
	}
}

// backUp adds a generation to the backup. The chain must be idle.
func (m *maker) backUp() {
	var status homes.Status
	m.call(&status, "ledger_status")
	m.recording.Generations = append(m.recording.Generations, status)
	m.tally("backup", "--home", m.home(), m.output(homes.Backup))
}

// exportSnapshot takes a snapshot and exports it. A snapshot is complete only once later blocks confirm its
// state root, so exportSnapshot sends payments to produce those blocks.
func (m *maker) exportSnapshot() {
	create := m.command("snapshot", "create", "--home", m.home())
	create.Stderr = os.Stderr
	must(create.Start())
	defer create.Process.Kill()
	done := make(chan error, 1)
	go func() { done <- create.Wait() }()
	for {
		select {
		case err := <-done:
			must(err)
			m.tally("snapshot", "export", "--home", m.home(), m.output(homes.Snapshot))
			return
		case <-time.After(2 * time.Second):
			m.pay("during the snapshot")
		}
	}
}

// useRemoteSigner moves the stopped node's consensus key to a remote signer, commits payments using that
// signer, and stops both processes.
func (m *maker) useRemoteSigner() {
	home := m.output(homes.Signer)
	var ids struct{ Invitation, Checksum, SignerID, ConsensusKey string }
	must(json.Unmarshal([]byte(m.tally("signer", "invite", "--home", home, "--json")), &ids))
	m.write("moved.json", m.tally("signer", "send", "--home", m.home(), "--to", ids.Invitation, "--checksum", ids.Checksum))
	must(json.Unmarshal([]byte(m.tally("signer", "receive", "--home", home, "--json", "moved.json")), &ids))
	m.configure(map[string]string{
		"signer.listen": strconv.Quote(local(signerPort)), "signer.key": strconv.Quote(ids.ConsensusKey), "signer.id": strconv.Quote(ids.SignerID),
	})

	signer := m.startSigner(home)
	defer signer.Process.Kill()
	m.start()
	m.pay("with a remote signer")
	m.waitIdle()
	m.stop(os.Interrupt)
	m.recordLock()
	stopSigner(signer)
}

func (m *maker) startSigner(home string) *exec.Cmd {
	signer := m.command("signer", "start", "--home", home, "--network", m.networkID(), "--node", m.nodeID+"@"+local(signerPort))
	signer.Stderr = os.Stderr
	must(signer.Start())
	return signer
}

func stopSigner(signer *exec.Cmd) {
	must(signer.Process.Signal(os.Interrupt))
	must(signer.Wait())
}

// recordLock makes the stopped node write a lock record, and saves a copy. A height that is committed promptly in its
// first round leaves no record, so the node runs with a timeout that is too short for a remotely signed proposal.
func (m *maker) recordLock() {
	file := nodehome.Dir(m.home()).ValidatorLockFile()
	must(os.RemoveAll(file))
	m.configure(map[string]string{"consensus.timeout_propose": `"1ms"`})
	m.start()
	until("the node has written a lock record", func() bool {
		m.pay("in a later round")
		m.waitIdle()
		_, err := os.Stat(file)
		return err == nil
	})
	m.stop(os.Interrupt)
	m.configure(map[string]string{"consensus.timeout_propose": `"1s"`})
	copyFile(file, m.release.Testdata("homes/lock-record.json"))
}

func copyFile(from, to string) {
	data, err := os.ReadFile(from)
	must(err)
	must(os.MkdirAll(filepath.Dir(to), 0o700))
	must(os.WriteFile(to, data, 0o644))
}
