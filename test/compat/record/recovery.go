package main

import (
	"bytes"
	"os"
	"path/filepath"
	"strconv"

	"github.com/tallystick/tallystick/node/setup/nodehome"
	"github.com/tallystick/tallystick/test/compat/homes"
)

// This file records what a node stores only around a restart or a recovery.

// exitBlocksMissing is the exit code of a sole validator that has lost blocks.
const exitBlocksMissing = 3

// inCopy runs a step with a new copy of homes.Stopped as the node's home.
func (m *maker) inCopy(name string, step func()) {
	original := m.homeName
	m.homeName = name
	must(os.CopyFS(m.home(), os.DirFS(m.output(homes.Stopped))))
	step()
	m.homeName = original
}

// recordMempool stops the node while it has a pending payment, and saves its mempool. No block can include that payment, because
// the remote signer has stopped. The signer runs in a copy of its home, which must stay in step with homes.SignerNode.
func (m *maker) recordMempool() {
	home := filepath.Join(m.dir, homes.Signer)
	must(os.CopyFS(home, os.DirFS(m.output(homes.Signer))))
	signer := m.startSigner(home)
	defer signer.Process.Kill()
	m.start()
	stopSigner(signer)
	m.call(&m.recording.PendingHash, "ledger_sendTransaction", m.sign("dave", "transfer", legs(m.leg("dave", "bob", "EUR", 1, "pending"))))
	m.stop(os.Interrupt)
	copyFile(nodehome.Dir(m.home()).MempoolFile(), m.output(homes.Mempool))
}

// recordLostBlocks backs up the node, and then starts it on an old copy of its data. It then abandons the later blocks.
func (m *maker) recordLostBlocks() {
	current := m.home()
	m.tally("backup", "--home", current, "--new", "later-backup")
	m.inCopy(homes.Outdated, func() {
		for _, file := range copyRecords {
			copyFile(filepath.Join(current, file), filepath.Join(m.home(), file))
		}
		mustExit(exitBlocksMissing, m.command("start", "--home", m.home()))
		must(os.CopyFS(m.output(homes.Outdated), os.DirFS(m.home())))
		m.tally("resume-votes", "--home", m.home(), "--height", strconv.FormatUint(m.recording.Height+1, 10), "--abandon-blocks")
		must(os.CopyFS(m.output(homes.Abandoned), os.DirFS(m.home())))
	})
}

// recordCursors restores the backup, and saves the webhook's cursor. It then starts a node without a cursor, and with a `from`
// beyond the next block. That node is not the restored one, because only a node that has caught up rejects a `from`.
func (m *maker) recordCursors() {
	m.inCopy("restored", func() {
		must(os.RemoveAll(nodehome.Dir(m.home()).DataDir()))
		m.tally("restore", "--home", m.home(), m.output(homes.Backup))
		copyFile(m.cursorFile(), m.output(homes.RestoredCursor))
	})
	m.inCopy("without-cursor", func() {
		must(os.Remove(m.cursorFile()))
		m.writeWebhook("from = 1000000\n")
		m.launch()
		until("the webhook's `from` is rejected", func() bool {
			text, _ := os.ReadFile(m.cursorFile())
			return bytes.Contains(text, []byte(`"cursor":null`))
		})
		m.stop(os.Kill)
		copyFile(m.cursorFile(), m.output(homes.LostCursor))
	})
}
