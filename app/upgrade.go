package app

import (
	"fmt"
	"runtime"
	"slices"
	"strings"

	abci "github.com/cometbft/cometbft/abci/types"
	cmtproto "github.com/cometbft/cometbft/proto/tendermint/types"

	"github.com/tallystick/tallystick/ledger"
)

// OutdatedError reports that the members have approved a protocol version that this
// release does not support. Committed data is not affected.
type OutdatedError struct {
	Needs     ledger.Upgrade // Name is empty if the state no longer records it
	Committed ledger.Height  // the last committed block
	Known     []uint64       // the supported protocol versions
	Release   string         // this binary's release; may be empty
	Starting  bool           // the error occurred at startup, so the node will not serve requests
}

// Error implements error. An on-call operator may be the reader, so the message says
// what is wrong, what still works and what to do.
func (e *OutdatedError) Error() string {
	var t strings.Builder
	subject := fmt.Sprintf("block %d requires", e.Needs.Height)
	if e.Needs.Height <= e.Committed {
		subject = fmt.Sprintf("the stored blocks, up to %d, require", e.Committed)
	}
	release := ""
	if e.Release != "" {
		release = " (release " + e.Release + ")"
	}
	fmt.Fprintf(&t, "%s protocol version %d, but this binary%s supports only %s: ", subject, e.Needs.Version, release, versions(e.Known))
	fmt.Fprintf(&t, "every block up to %d is committed and nothing is lost; ", e.Committed)
	if e.Starting {
		t.WriteString("the node cannot start with this binary; ")
	} else {
		t.WriteString("the node has halted, but still serves reads and sends blocks to peers; ")
	}
	install := "the release that the other validators run"
	if e.Needs.Name != "" {
		install = fmt.Sprintf("release %q or later", e.Needs.Name)
	}
	fmt.Fprintf(&t, "install %s and start it on the same directory", install)
	if e.Needs.Height > e.Committed {
		fmt.Fprintf(&t,
			"; if no such release exists, the operators can agree to skip the upgrade: "+
				"each sets consensus.skip_upgrades = [%d] and restarts the node", e.Needs.Height)
	}
	return t.String()
}

// versions formats protocol versions for a message.
func versions(known []uint64) string {
	names := make([]string, len(known))
	for i, v := range known {
		names[i] = fmt.Sprint(v)
	}
	return "version " + strings.Join(names, ", ")
}

// outdated returns an error if the block after c needs an unsupported protocol version.
func (a *Application) outdated(c *committed) *OutdatedError {
	u := c.due()
	if u == nil || a.supportsProtocol(u.Version) || a.skips(c) {
		return nil
	}
	return a.outdatedBy(*u, c)
}

func (a *Application) outdatedBy(needs ledger.Upgrade, c *committed) *OutdatedError {
	return &OutdatedError{Needs: needs, Committed: c.height, Known: a.options.Protocols, Release: a.options.Version}
}

// warnUnsupportedUpgrade warns once about a scheduled upgrade that this release does
// not support, while there is still time to install a new release.
func (a *Application) warnUnsupportedUpgrade(before, now *committed) {
	u := now.upgrade
	if u == nil || a.supportsProtocol(u.Version) || slices.Contains(a.options.SkipUpgrades, u.Height) || before.upgrade != nil && *before.upgrade == *u {
		return
	}
	a.log.Warn("the members approved a protocol version that this binary does not support; "+
		"the node will halt at the upgrade height, so install the release before then",
		"height", u.Height, "protocol", u.Version, "release", u.Name, "known", a.options.Protocols, "committed", now.height)
}

// Protocol returns the protocol version of the committed state. It changes when the block at an upgrade height is committed.
func (a *Application) Protocol() uint64 { return a.latest.Load().protocol }

// Protocols returns the protocol versions that this release supports.
func (a *Application) Protocols() []uint64 { return a.options.Protocols }

func (a *Application) supportsProtocol(version uint64) bool {
	return slices.Contains(a.options.Protocols, version)
}

// checkProtocol returns an error if the committed state or the next block needs an
// unsupported protocol version.
func (a *Application) checkProtocol() *OutdatedError {
	c := a.latest.Load()
	if c.net == nil {
		return nil
	}
	if !a.supportsProtocol(c.protocol) {
		return a.outdatedBy(ledger.Upgrade{Version: c.protocol, Height: c.height}, c)
	}
	if err := a.outdated(c); err != nil {
		return err
	}
	a.warnUnsupportedUpgrade(&committed{}, c)
	a.logPendingSkip(c)
	return nil
}

// announce tells CometBFT the new application version, if an upgrade takes effect in
// the next block.
func announce(response *abci.ResponseFinalizeBlock, next *ledger.Upgrade, height ledger.Height) {
	if next != nil && next.Height == height+1 {
		response.ConsensusParamUpdates = versionUpdate(next.Version)
	}
}

func versionUpdate(version uint64) *cmtproto.ConsensusParams {
	return &cmtproto.ConsensusParams{Version: &cmtproto.VersionParams{App: version}}
}

// Outdated returns an OutdatedError if this release cannot execute the next block, and
// nil otherwise.
func (a *Application) Outdated() error {
	if passed := a.missedUpgrade.Load(); passed != nil {
		return passed
	}
	if err := a.outdated(a.latest.Load()); err != nil {
		return err
	}
	return nil
}

// logUpgradeStatus logs the upgrade status that an operator needs to know after a
// commit.
func (a *Application) logUpgradeStatus(e *execution, before, now *committed) {
	a.warnUnsupportedUpgrade(before, now)
	a.logPendingSkip(now)
	if e.block.WithoutUpgrade {
		a.log.Warn("the validators skipped an upgrade", "height", now.height, "protocol", before.upgrade.Version, "release", before.upgrade.Name)
	}
	if !a.catchingUp() { // during block sync, the next block already exists and may skip the upgrade
		a.logOutdated()
	}
}

func (a *Application) catchingUp() bool { return a.options.CatchingUp != nil && a.options.CatchingUp() }

// logOutdated logs once that this release cannot execute the next block.
func (a *Application) logOutdated() {
	if err := a.Outdated(); err != nil {
		a.outdatedOnce.Do(func() { a.log.Error("this binary is too old for the next block", "err", err) })
	}
}

// checkDecidedBlock is like checkNextBlock, for a block that is already decided. The
// block determines whether the upgrade is skipped, regardless of this node's
// configuration.
func (a *Application) checkDecidedBlock(txs [][]byte) error {
	c := a.latest.Load()
	if c.skipped(txs) {
		return nil
	}
	if u := c.due(); u != nil && a.skips(c) && !a.supportsProtocol(u.Version) {
		a.missedUpgrade.Store(a.outdatedBy(*u, c)) // the other validators did not skip the upgrade
	}
	return a.checkNextBlock()
}

// checkNextBlock checks that this release can execute the next block. If not, the outcome depends on the
// node's mode. During consensus, checkNextBlock returns an error, which stops only consensus. During block
// sync, an error would cause a panic, so checkNextBlock instead waits until Release is called, and then
// terminates the calling goroutine, which holds no locks.
func (a *Application) checkNextBlock() error {
	err := a.Outdated()
	if err == nil {
		return nil
	}
	a.logOutdated()
	if a.catchingUp() {
		<-a.released
		runtime.Goexit()
	}
	return err
}

// Release unblocks any call that is waiting in the application. The node calls it when
// it starts to shut down.
func (a *Application) Release() { a.releaseOnce.Do(func() { close(a.released) }) }
