package audit

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	cmtstate "github.com/cometbft/cometbft/proto/tendermint/state"
	sm "github.com/cometbft/cometbft/state"

	"github.com/tallystick/tallystick/config/atomicfile"
	"github.com/tallystick/tallystick/crypto"
	"github.com/tallystick/tallystick/ledger"
	"github.com/tallystick/tallystick/node/nodehome"
)

// An audit works in Options.Dir/ledger. Now and then it copies that, by links and not by bytes, to
// Options.Dir/saved/HEIGHT, and then names the copy in progress.json, which is replaced in one step.
// Who goes on moves the copy back. So where it is missing, it was moved, and nothing has run since.
func (a *auditor) ledgerDir() string    { return filepath.Join(a.Dir, "ledger") }
func (a *auditor) savedDir() string     { return filepath.Join(a.Dir, "saved") }
func (a *auditor) progressFile() string { return filepath.Join(a.Dir, "progress.json") }

func (a *auditor) copyDir(height ledger.Height) string {
	return filepath.Join(a.savedDir(), fmt.Sprint(height))
}

// progress is what an audit goes on with besides the ledger's state.
type progress struct {
	Source   string           `json:"source"`
	Genesis  crypto.Hash      `json:"genesis"`
	Began    int64            `json:"began"` // the height of the state that it began with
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

// save lets an audit that ends now go on where it is.
func (a *auditor) save() error {
	if a.store == nil || a.whole == a.saved || a.whole != a.store.Height() { // what was saved before stays
		return nil
	}
	made := a.copyDir(a.whole)
	begun := made + ".new"
	if err := errors.Join(os.RemoveAll(begun), os.RemoveAll(made)); err != nil {
		return err
	}
	if err := a.store.Checkpoint(begun); err != nil {
		return err
	}
	if err := atomicfile.Rename(begun, made); err != nil {
		return err
	}
	p := progress{a.Name, a.Genesis.Hash, a.began(), a.chain.state.Bytes(), a.punished, a.report, a.before}
	if err := nodehome.WriteJSON(a.progressFile(), 0o600, p); err != nil {
		return err
	}
	old := a.copyDir(a.saved)
	a.saved = a.whole
	return os.RemoveAll(old)
}

// resume puts what an audit of the same has saved into its place, and reports whether there was
// something.
func (a *auditor) resume() (bool, error) {
	text, err := os.ReadFile(a.progressFile())
	if missing(err) {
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
	a.chain.state, a.punished, a.report, a.before = *state, p.Punished, p.Report, p.Before
	a.whole = p.Report.Last
	if _, err := os.Stat(a.copyDir(a.whole)); missing(err) {
		return true, nil
	}
	return true, errors.Join(os.RemoveAll(a.ledgerDir()), atomicfile.Rename(a.copyDir(a.whole), a.ledgerDir()))
}

// forget removes what is saved, and first what says that it is whole.
func (a *auditor) forget() error {
	err := os.RemoveAll(a.progressFile())
	if err == nil {
		err = errors.Join(os.RemoveAll(a.savedDir()), os.RemoveAll(a.ledgerDir()))
	}
	return err
}

// removeDir removes the locked work directory of a finished audit, unless it has other files or is
// a link.
func (a *auditor) removeDir(lock string) error {
	if err := errors.Join(a.forget(), atomicfile.RemoveTemporary(a.Dir), os.Remove(lock)); err != nil {
		return err
	}
	if info, err := os.Lstat(a.Dir); err == nil && info.IsDir() {
		_ = os.Remove(a.Dir) // fails unless it is empty
	}
	return nil
}
