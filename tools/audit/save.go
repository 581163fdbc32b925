package audit

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	cmtstate "github.com/cometbft/cometbft/proto/tendermint/state"
	sm "github.com/cometbft/cometbft/state"

	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/internal/atomicfile"
	"github.com/tallystick/tallystick/internal/textfile"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/setup/nodehome"
)

// An audit works in Options.Dir/ledger. It periodically hard-links that store to Options.Dir/saved/HEIGHT, and
// then atomically replaces progress.json to name the checkpoint. Resuming moves the checkpoint back to
// Options.Dir/ledger. A missing checkpoint therefore means that it has already been moved back, and that no
// block has been executed since.
func (a *auditor) ledgerDir() string    { return filepath.Join(a.Dir, "ledger") }
func (a *auditor) savedDir() string     { return filepath.Join(a.Dir, "saved") }
func (a *auditor) progressFile() string { return filepath.Join(a.Dir, "progress.json") }

func (a *auditor) checkpointDir(height ledger.Height) string {
	return filepath.Join(a.savedDir(), fmt.Sprint(height))
}

// progress is the data needed to resume an audit, besides the ledger's state.
type progress struct {
	Source   string           `json:"source"`
	Genesis  crypto.Hash      `json:"genesis"`
	Began    int64            `json:"began"` // the height at which the audit started
	Chain    []byte           `json:"chain"` // CometBFT's state
	Punished map[string]int64 `json:"punished"`
	Report   *Report          `json:"report"`
	Before   Top              `json:"before"`
}

func (a *auditor) began() int64 {
	if a.Start == nil {
		return 0
	}
	return a.Start.State.LastBlockHeight
}

// save writes a checkpoint from which the audit can resume.
func (a *auditor) save() error {
	if a.store == nil || a.verified == a.saved || a.verified != a.store.Height() { // keep the previous checkpoint
		return nil
	}
	checkpoint := a.checkpointDir(a.verified)
	partial := checkpoint + ".new"
	if err := errors.Join(os.RemoveAll(partial), os.RemoveAll(checkpoint)); err != nil {
		return err
	}
	if err := a.store.Checkpoint(partial); err != nil {
		return err
	}
	if err := atomicfile.Rename(partial, checkpoint); err != nil {
		return err
	}
	p := progress{a.Name, a.Genesis.Hash, a.began(), a.chain.state.Bytes(), a.punished, a.report, a.before}
	if err := nodehome.WriteJSON(a.progressFile(), 0o600, p); err != nil {
		return err
	}
	old := a.checkpointDir(a.saved)
	a.saved = a.verified
	return os.RemoveAll(old)
}

// maxProgressBytes limits the progress file, whose report grows with the history.
const maxProgressBytes = 1 << 30

// resume restores the checkpoint of a matching audit, and reports whether one existed.
func (a *auditor) resume() (bool, error) {
	text, _, err := textfile.ReadRegular(a.progressFile(), maxProgressBytes)
	if errors.Is(err, os.ErrNotExist) {
		return false, nil
	}
	if err != nil {
		return false, err
	}
	var p progress
	if json.Unmarshal(text, &p) != nil || p.Source != a.Name || p.Genesis != a.Genesis.Hash || p.Began != a.began() || p.Report == nil || p.Report.Last > a.To {
		return false, nil
	}
	var message cmtstate.State
	if message.Unmarshal(p.Chain) != nil {
		return false, nil
	}
	state, err := sm.FromProto(&message)
	if err != nil {
		return false, nil
	}
	a.chain.state = *state
	a.punished = p.Punished
	a.report = p.Report
	a.before = p.Before
	a.verified = p.Report.Last
	if _, err := os.Stat(a.checkpointDir(a.verified)); errors.Is(err, os.ErrNotExist) {
		return true, nil
	}
	return true, errors.Join(os.RemoveAll(a.ledgerDir()), atomicfile.Rename(a.checkpointDir(a.verified), a.ledgerDir()))
}

// removeSaved deletes the saved state, starting with the file that marks it as complete.
func (a *auditor) removeSaved() error {
	if err := os.RemoveAll(a.progressFile()); err != nil {
		return err
	}
	return errors.Join(os.RemoveAll(a.savedDir()), os.RemoveAll(a.ledgerDir()))
}

// removeDir removes the locked work directory of a finished audit, unless the directory contains
// other files or is a symbolic link.
func (a *auditor) removeDir(lock string) error {
	if err := errors.Join(a.removeSaved(), atomicfile.RemoveTemporary(a.Dir), os.Remove(lock)); err != nil {
		return err
	}
	if info, err := os.Lstat(a.Dir); err == nil && info.IsDir() {
		_ = os.Remove(a.Dir) // fails unless it is empty
	}
	return nil
}
